package writeback

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// A console that starts, or whose database has failed over, shows nothing for a while and says that alerts are not found.
func TestNoCloseIsLostWhileSCOMShowsNothing(t *testing.T) {
	for what, c := range map[string]struct {
		blind  time.Duration
		closes int
		before int // closes of other alerts shortly before
	}{
		"ten seconds":                    {10 * time.Second, 50, 0},
		"nine minutes, few closes":       {9 * time.Minute, 3, 0},
		"an hour":                        {time.Hour, 50, 0},
		"an hour, few after many others": {time.Hour, 4, 60},
		"an hour, as many as before":     {time.Hour, 50, 60},
	} {
		runInBubble(t, what, func(t *testing.T) {
			r := newRig(t)
			for n := range c.closes {
				r.parked.delivered = append(r.parked.delivered, id(n))
			}
			r.begin()
			for n := range c.before {
				r.scom.set(1000+n, 0)
				r.out.close(1000 + n)
			}
			r.pass(10 * time.Second)
			r.scom.change(func(s *fakeSCOM) { s.blind = true })
			var asked []string
			for n := range c.closes {
				r.scom.set(n, 0)
				asked = append(asked, r.out.ask(Request{Alert: id(n), State: alert.StateClosed, Comment: strings.Repeat("x", n%2)}))
			}
			r.pass(c.blind)
			for _, q := range asked {
				r.want(q, 0)
			}
			if s := r.w.Explain(r.out.Waiting(1)); len(s) != 1 || !strings.Contains(s[0], "does not show this alert") {
				t.Errorf("the first one stands: %q", s)
			}
			r.scom.change(func(s *fakeSCOM) { s.blind = false })
			r.pass(2 * time.Minute)
			for _, q := range asked {
				r.want(q, RequestDone)
			}
			r.end()
		})
	}
}

func TestClosesAreLeftToAPersonIfSCOMHidesTheOpenAlerts(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.parked.delivered = []alert.ID{id(1000)}
		r.begin()
		var asked []string
		for n := range 20 {
			asked = append(asked, r.out.close(n))
		}
		r.pass(giveUpTimeout - time.Hour)
		for _, q := range asked {
			r.want(q, 0)
		}
		r.pass(2 * time.Hour)
		for _, q := range asked {
			r.want(q, RequestRejected, "nor most others", "retry this")
		}
	})
}

// The alerts of removed servers can be the newest that are open at a destination.
func TestUnknownAlertsAmongOthersAreSettled(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		var asked []string
		for n := range 20 {
			asked = append(asked, r.out.close(n))
			r.parked.delivered = append(r.parked.delivered, id(n))
		}
		r.scom.set(1000, 0)
		r.parked.delivered = append(r.parked.delivered, id(1000))
		r.begin()
		r.pass(absenceTimeout + recheckInterval)
		for _, q := range asked {
			r.want(q, RequestAlreadyDone, "unknown to SCOM")
		}
	})
}

func TestEachCloseOfTheMoobotEndsIfItsAlertIsDeleted(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.begin()
		resolve := r.out.ask(Request{Alert: id(1), State: alert.StateResolved})
		withTicket := r.out.ask(Request{Alert: id(2), State: alert.StateClosed, Fields: ticket(2).Fields})
		r.pass(absenceTimeout + recheckInterval)
		r.want(resolve, RequestAlreadyDone, "unknown to SCOM")
		r.want(withTicket, RequestAlreadyDone, "unknown to SCOM")
	})
}

func TestClosesAreAskedForInPortionsThatTheConsoleAnswers(t *testing.T) {
	for _, class := range []alert.FaultClass{alert.FaultTimeout, alert.FaultTransport} {
		runInBubble(t, class.String(), func(t *testing.T) {
			r := newRig(t)
			var asked []string
			for n := range 80 {
				r.scom.set(n, 0)
				asked = append(asked, r.out.close(n))
			}
			failed := 0
			r.scom.setFault(func(q alert.Query) error {
				if len(q.IDs) > 15 || slices.Contains(q.IDs, id(0)) { // a query for alert 0 always fails
					failed++
					return &alert.Fault{Class: class, Console: "scom1", AllConsolesFailed: true, Err: errors.New("no answer within 10 s")}
				}
				return nil
			})
			r.begin()
			for range 150 {
				r.pass(2 * time.Second)
				r.w.Wake() // polls succeed
			}
			for _, q := range asked[1:] {
				r.want(q, RequestDone)
			}
			r.want(asked[0], 0)
			if failed > 40 {
				t.Errorf("%d questions failed", failed)
			}
			r.end()
		})
	}
}

// One answer may hold the same alert twice: as it is, and as it was before it was opened again.
func TestTheNewerOfTwoRowsCounts(t *testing.T) {
	for _, c := range []struct {
		what  string
		older time.Duration
	}{{"an older closed row", time.Hour}, {"a closed row of the same time", 0}} {
		runInBubble(t, c.what, func(t *testing.T) {
			r := newRig(t)
			v := r.scom.set(1, 0)
			r.scom.again = func(id alert.ID) *alert.Alert {
				return &alert.Alert{ID: id, ResolutionState: alert.StateClosed, LastModified: v.LastModified.Time().Add(-c.older)}
			}
			r.begin()
			q := r.out.close(1)
			r.pass(time.Second)
			r.want(q, RequestDone)
			r.wantStates(1, 255)
			r.end()
		})
	}
}

// An alert that SCOM cannot change costs the time of its own tries, and nobody else's.
func TestAnAlertThatSCOMCannotChangeHoldsUpNoOtherCloses(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.hangs = 10 * time.Second
		r.scom.fate = func(ids []alert.ID, _ uint8) fate {
			if slices.Contains(ids, id(0)) {
				return requestLost
			}
			return goesWell
		}
		r.begin()
		r.scom.set(0, 0)
		poison := r.out.close(0)
		r.pass(15 * time.Second) // the first try
		var worst time.Duration
		for n := 1; n <= 300; n++ {
			r.scom.set(n, 0)
			q, asked := r.out.close(n), time.Now()
			for r.out.outcome(q).Outcome == 0 && time.Since(asked) < time.Minute {
				r.pass(100 * time.Millisecond)
			}
			worst = max(worst, time.Since(asked))
			r.pass(time.Second)
		}
		if worst > time.Second {
			t.Errorf("another close took %v", worst)
		}
		r.want(poison, 0)
		// The retries do not go on for ever if other requests are carried out.
		for n := range 25 {
			r.pass(time.Hour - time.Minute)
			r.scom.set(1000+n, 0)
			r.out.close(1000 + n)
			r.pass(time.Minute)
		}
		r.pass(10 * time.Minute)
		r.want(poison, RequestRejected, "for a day SCOM has not responded")
	})
}

// However many alerts SCOM does not know: they are looked for again and again, and the others are closed at once.
func TestManyUnknownAlertsHoldUpNoOtherCloses(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.perPoll, r.scom.perWrite = 50*time.Millisecond, 500*time.Millisecond
		r.begin()
		for n := range 1500 {
			r.out.close(n)
		}
		r.pass(30 * time.Second)
		for n := range 30 {
			r.scom.set(10000+n, 0)
			q := r.out.close(10000 + n)
			r.pass(time.Second)
			r.want(q, RequestDone)
			r.pass(10 * time.Second)
		}
	})
}

// A console that refuses every question about alerts by their ids, and answers polls, is not asked without a pause.
func TestAConsoleThatShowsNoAlertByItsIDIsLeftAlone(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.setFault(faultAll(alert.FaultCriteria))
		r.begin()
		var asked []string
		for n := range 200 {
			r.scom.set(n, 0)
			asked = append(asked, r.out.close(n))
		}
		for range 300 {
			r.pass(2 * time.Second)
			r.w.Wake() // polls succeed
		}
		if n := r.scom.asked; n > 700 {
			t.Errorf("%d questions in ten minutes", n)
		}
		r.scom.setFault(nil)
		r.pass(2 * r.cfg.UpperBackoff)
		for _, q := range asked {
			r.want(q, RequestDone)
		}
	})
}
