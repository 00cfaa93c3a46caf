package writeback

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil"

	"scomconnector/poller/alert"
)

var unhealthy = alert.WriteRejection{Kind: alert.RejectionUnhealthy, Text: "the monitor that has generated this alert is still unhealthy"}

func TestAnUnhealthyMonitorsAlertIsReportedInScomsWords(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.set(1, 0)
		r.scom.set(2, 0)
		r.scom.object[id(1)] = []alert.WriteRejection{unhealthy}
		r.begin()
		q1, q2 := r.out.close(1), r.out.close(2)
		r.pass(time.Second)
		r.want(q1, RequestRejected, "still unhealthy")
		r.want(q2, RequestDone)
		if len(r.scom.resets) != 0 {
			t.Error("a monitor was reset, want a report only")
		}
	})
}

func TestAnUnhealthyMonitorIsResetWhereTheSettingsSaySo(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.cfg.ResetMonitors = true
		for n := range 3 {
			r.scom.set(n, 0)
		}
		r.scom.object[id(1)] = []alert.WriteRejection{unhealthy} // the monitor stays unhealthy
		r.begin()
		q := r.out.close(1)
		r.pass(time.Minute)
		r.want(q, RequestRejected, "still unhealthy", "was reset")
		if n := r.scom.resets[id(1)]; n != 1 {
			t.Errorf("the monitor was reset %d times, want once", n)
		}
		r.scom.get(func() { r.scom.object[id(2)] = []alert.WriteRejection{unhealthy, unhealthy, {}} })
		q = r.out.close(2)
		r.pass(1500 * time.Millisecond)
		r.scom.get(func() { delete(r.scom.object, id(2)) }) // the monitor is healthy by then
		r.pass(10 * time.Second)
		r.want(q, RequestDone)
		r.wantStates(2, 255)
		r.scom.noReset = true
		r.scom.get(func() { r.scom.object[id(0)] = []alert.WriteRejection{unhealthy} })
		q = r.out.close(0)
		r.pass(time.Second)
		r.want(q, RequestRejected, "still unhealthy", "cannot reset a monitor")
	})
}

func TestAnAlertThatTheResetMonitorClosesItselfIsDone(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.cfg.ResetMonitors = true
		r.scom.set(1, 0)
		r.scom.object[id(1)] = []alert.WriteRejection{unhealthy}
		r.begin()
		q := r.out.close(1)
		r.pass(500 * time.Millisecond)
		r.scom.set(1, 255) // the monitor closes its alert
		r.pass(5 * time.Second)
		r.want(q, RequestDone)
		r.wantStates(1)
	})
}

func TestWhatPassesIsTriedAgainInOrder(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.set(1, 0)
		r.scom.object[id(1)] = []alert.WriteRejection{{Kind: alert.RejectionTransient, Text: "the SDK service is not running"}}
		r.begin()
		q1 := r.out.close(1)
		q2 := r.out.ask(Request{Alert: id(1), State: 0})
		r.pass(time.Hour)
		r.want(q1, 0)
		r.want(q2, 0)
		if s := r.w.Explain(r.out.Waiting(10)); !strings.Contains(s[0], "SDK service") || s[1] != "waiting behind 1 of the same alert" {
			t.Errorf("they stand: %q", s)
		}
		if s := r.w.Status(); !strings.Contains(s.Error, "SDK service") {
			t.Errorf("the status does not show the overdue request: %+v", s)
		}
		r.scom.get(func() { delete(r.scom.object, id(1)) })
		r.pass(3 * time.Minute)
		r.want(q1, RequestDone)
		if s := r.w.Status(); s.Error != "" {
			t.Errorf("the status still says %q", s.Error)
		}
		r.want(q2, RequestDone)
		r.wantStates(1, 255, 0)
	})
}

func TestAnObjectionThatNobodyCanClassIsFinalAfterSomeTries(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.set(1, 0)
		r.scom.set(2, 0)
		odd := alert.WriteRejection{Text: "something odd"}
		r.scom.object[id(1)] = []alert.WriteRejection{odd}
		r.scom.object[id(2)] = []alert.WriteRejection{odd}
		r.begin()
		q1, q2 := r.out.close(1), r.out.close(2)
		r.pass(time.Second)
		r.want(q1, 0)
		r.scom.get(func() { delete(r.scom.object, id(2)) })
		r.pass(20 * time.Second)
		r.want(q1, RequestRejected, "something odd")
		r.want(q2, RequestDone)
	})
}

func TestARefusalThatNamesNoAlertFindsTheGuiltyOne(t *testing.T) {
	for name, bad := range map[string]fate{"a vague answer": goesWell, "a bad request": badRequest} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t)
			if bad == goesWell {
				r.scom.vague = true
				r.scom.object[id(7)] = []alert.WriteRejection{{Text: "no"}}
			} else {
				r.scom.fate = func(ids []alert.ID, _ uint8) fate {
					if slices.Contains(ids, id(7)) {
						return bad
					}
					return goesWell
				}
			}
			r.begin()
			var asked []string
			for n := range 30 {
				r.scom.set(n, 0)
				asked = append(asked, r.out.close(n))
			}
			r.pass(time.Minute)
			for n, q := range asked {
				if n == 7 {
					r.want(q, RequestRejected)
				} else {
					r.want(q, RequestDone)
				}
			}
			r.end()
		})
	}
}

func TestAnAlertThatIsGoneCountsAsClosedAndNothingElse(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.begin()
		q1 := r.out.close(1)
		q2 := r.out.ask(Request{Alert: id(2), State: 249})
		q3 := r.out.ask(Request{Alert: id(3), KeepState: true, Fields: []alert.Field{{Name: "TicketId", Value: "INC1"}}})
		r.pass(absenceTimeout - time.Second)
		for _, q := range []string{q1, q2, q3} {
			r.want(q, 0)
		}
		r.pass(recheckInterval + time.Second)
		r.want(q1, RequestAlreadyDone, "unknown to SCOM", "never had this alert", "has removed it since it was closed")
		count := func(o string) float64 { return testutil.ToFloat64(r.w.metrics.completed.WithLabelValues(o)) }
		if count("unknown_alert") != 1 || count("already_closed") != 0 {
			t.Errorf("unknown alerts %v, already closed %v; want 1 and 0", count("unknown_alert"), count("already_closed"))
		}
		r.want(q2, RequestRejected, "no longer shows this alert")
		r.want(q3, RequestRejected, "no longer shows this alert")
	})
}

func TestScomsNotFoundIsNotBelievedOfAnAlertThatItShows(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.set(1, 0)
		r.scom.object[id(1)] = []alert.WriteRejection{{Kind: alert.RejectionNoAlert, Text: "user was not found"}}
		r.begin()
		q := r.out.close(1)
		r.pass(time.Minute)
		r.want(q, RequestRejected, "user was not found")
	})
}

func TestFieldsAreChangedBesideTheState(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.set(1, 0)
		r.scom.set(2, 0)
		r.begin()
		ticket := []alert.Field{{Name: "TicketId", Value: "INC1"}}
		q1 := r.out.ask(Request{Alert: id(1), State: 255, Fields: ticket})
		r.pass(time.Second)
		r.want(q1, RequestDone)
		q2 := r.out.ask(Request{Alert: id(1), State: 255, Fields: ticket})
		r.pass(time.Second)
		r.want(q2, RequestAlreadyDone)
		q3 := r.out.ask(Request{Alert: id(2), KeepState: true, Comment: "see the ticket", Fields: ticket})
		r.pass(time.Second)
		r.want(q3, RequestDone)
		r.wantStates(1, 255)
		r.wantStates(2, 0)
		if c := r.scom.comments[id(2)]; len(c) != 1 || c[0] != "see the ticket [sc:"+q3+"]" {
			t.Errorf("comments %q", c)
		}
		if a, _ := r.scom.newest(id(2)); a.TicketID != "INC1" || a.ResolutionState != 0 {
			t.Errorf("alert 2: %+v", a)
		}
		r.scom.noFields = true
		q4 := r.out.ask(Request{Alert: id(2), State: 255, Fields: ticket})
		r.pass(time.Second)
		r.want(q4, RequestRejected, "state was set to 255", "cannot change TicketId")
		r.wantStates(2, 0, 255)
	})
}

func TestFullParkedRequestsHoldUpOnlyWhatIsRefused(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		for n := range 3 {
			r.scom.set(n, 0)
		}
		r.scom.object[id(0)] = []alert.WriteRejection{unhealthy}
		r.scom.object[id(1)] = []alert.WriteRejection{unhealthy}
		r.out.fail = func(s []RequestResult) error {
			if slices.ContainsFunc(s, func(s RequestResult) bool { return s.Outcome == RequestRejected }) {
				return ErrParkedFull
			}
			return nil
		}
		r.begin()
		q0, q1, q2 := r.out.close(0), r.out.close(1), r.out.close(2)
		r.pass(time.Minute)
		r.want(q0, 0)
		r.want(q1, 0)
		r.want(q2, RequestDone)
		if s := r.w.Status(); !strings.Contains(s.Blocked, "parked list") {
			t.Errorf("status %+v, want what to do", s)
		}
		if r.scom.writes > 3 {
			t.Errorf("%d writes, want SCOM to be left alone with what it has refused", r.scom.writes)
		}
		r.out.mu.Lock()
		r.out.fail = nil
		r.out.mu.Unlock()
		r.pass(10 * time.Second)
		r.want(q0, RequestRejected, "unhealthy")
		r.want(q1, RequestRejected, "unhealthy")
		if s := r.w.Status(); s.Blocked != "" {
			t.Errorf("still blocked: %s", s.Blocked)
		}
	})
}

func TestTheTermsEndEndsTheWriteback(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.scom.set(1, 0)
		r.begin()
		r.out.fail = func([]RequestResult) error { return ErrTermOver }
		r.out.close(1)
		r.pass(time.Second)
		if err := <-r.done; !errors.Is(err, ErrTermOver) {
			t.Errorf("Run: %v, want that the term is over", err)
		}
	})
}

func TestTheSameStateByTheSameAccountLaterIsNoEcho(t *testing.T) {
	bubble(t, func(t *testing.T) {
		var e echoStore
		e.init()
		began := time.Now()
		date := alert.MillisOf(began)
		before := alert.Alert{ID: id(1), LastModified: began.Add(-time.Hour), Name: "disk full"}
		now := snapshot{alerts: map[alert.ID]*alert.Alert{id(1): &before}, serverDate: date, queryStart: began}
		e.begin(now, Request{Alert: id(1), State: 255}, 255, ourAccount)
		row := before
		row.ResolutionState, row.LastModifiedBy = 255, strings.ToUpper(ourAccount)
		check := func(what string, want bool, change func(*alert.Alert, *alert.Version)) {
			t.Helper()
			a, old := row, before.Version()
			a.LastModified = began.Add(time.Second)
			change(&a, &old)
			if got := e.isEcho(&a, old); got != want {
				t.Errorf("%s: echo %v, want %v", what, got, want)
			}
		}
		check("while the write is under way", true, func(*alert.Alert, *alert.Version) {})
		synctest.Sleep(time.Second)
		e.finish(id(1), now)
		check("within the write", true, func(*alert.Alert, *alert.Version) {})
		check("with the fields that a pipeline adds", true, func(a *alert.Alert, _ *alert.Version) {
			a.Host, a.Computer, a.NoComputerList = "sql07", "sql07.contoso.com", true
		})
		check("a minute later", false, func(a *alert.Alert, _ *alert.Version) { a.LastModified = began.Add(time.Minute) })
		check("before the write", false, func(a *alert.Alert, _ *alert.Version) { a.LastModified = began.Add(-time.Minute) })
		check("by a person", false, func(a *alert.Alert, _ *alert.Version) { a.LastModifiedBy = "jensen" })
		check("another state", false, func(a *alert.Alert, _ *alert.Version) { a.ResolutionState = 0 })
		check("with another owner", false, func(a *alert.Alert, _ *alert.Version) { a.Owner = "jensen" })
		check("with a repeat", false, func(a *alert.Alert, _ *alert.Version) { a.RepeatCount++ })
		check("over a version that was not sent", false, func(_ *alert.Alert, old *alert.Version) { old.LastModified-- })
	})
}

func TestSettledRequestsAreCountedByOutcomeOnceTheyAreRecorded(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		for n := range 3 {
			r.scom.set(n, uint8(n/2*255))
		}
		r.scom.object[id(1)] = []alert.WriteRejection{unhealthy}
		r.begin()
		r.out.fail = func([]RequestResult) error { return errors.New("no quorum") }
		for n := range 3 {
			r.out.close(n)
		}
		r.pass(3 * time.Second)
		count := func(o string) float64 { return testutil.ToFloat64(r.w.metrics.completed.WithLabelValues(o)) }
		if n := count("closed") + count("already_closed") + count("refused"); n != 0 {
			t.Errorf("%v counted before anything is recorded", n)
		}
		r.out.mu.Lock()
		r.out.fail = nil
		r.out.mu.Unlock()
		r.pass(5 * time.Second)
		if count("closed") != 1 || count("already_closed") != 1 || count("refused") != 1 {
			t.Errorf("done %v, already %v, refused %v; want one each", count("closed"), count("already_closed"), count("refused"))
		}
	})
}
