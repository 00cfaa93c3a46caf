package pipeline

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
	"scomconnector/test/testmain"
)

func TestReconcileFindsWhatTheDeltasNeverShowed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		for n := range 100 {
			r.scom.set(n, 0, 0)
			r.pass(time.Second)
		}
		r.pass(5 * time.Minute)
		r.scom.set(500, 0, 20*time.Minute) // committed far later than any overlap
		r.scom.set(1, 255, 20*time.Minute) // a close just as late
		for n := range 30 {
			r.scom.set(200+n, 0, 0)
			r.pass(time.Minute)
		}
		r.pass(35 * time.Minute)
		r.end()
		r.delivered()
		if n := r.repeated(); n > 0 {
			t.Errorf("%d versions twice", n)
		}
	})
}

func TestReconcileClosesWhatHasVanishedTwice(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		var gone alert.Version
		for n := range 30 {
			if v := r.scom.set(n, 0, 0); n == 4 {
				gone = v
			}
		}
		r.pass(2 * time.Minute) // the first pass sees all
		r.scom.groom(4)
		before := len(r.lam.taken())
		r.pass(36 * time.Minute) // absent once
		if n := len(r.lam.taken()) - before; n != 0 {
			t.Errorf("%d events after the first absence, want none", n)
		}
		r.pass(13 * time.Minute) // absent twice
		got := r.lam.taken()[before:]
		want := alert.Version{ID: id(4), LastModified: gone.LastModified, State: 255}
		if len(got) != 1 || got[0].v != want {
			t.Fatalf("got %v, want the close with the last time %v", got, want)
		}
		// Should it return, it is sent again.
		r.scom.set(4, 0, 0)
		r.pass(10 * time.Second)
		r.end()
		r.delivered()
	})
}

func TestReconcileDoesNotCloseWhatReturnsBetweenThePasses(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		for n := range 30 {
			r.scom.set(n, 0, 0)
		}
		r.pass(2 * time.Minute)
		r.scom.mu.Lock()
		kept := r.scom.alerts[id(4)]
		delete(r.scom.alerts, id(4))
		r.scom.mu.Unlock()
		r.pass(36 * time.Minute)
		r.scom.mu.Lock()
		r.scom.alerts[id(4)] = kept
		r.scom.mu.Unlock()
		r.pass(2 * time.Hour)
		r.end()
		if n := len(r.lam.taken()); n != 30 {
			t.Errorf("%d events, want 30: each alert once, and no close", n)
		}
	})
}

func TestReconcileClosesNothingWhenTooManyVanish(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		for n := range 100 {
			r.scom.set(n, 0, 0)
		}
		r.pass(2 * time.Minute)
		for n := range 21 {
			r.scom.groom(n)
		}
		r.pass(3 * time.Hour)
		if n := len(r.lam.taken()); n != 100 {
			t.Errorf("%d events, want 100 and no close", n)
		}
		s := r.p.Status()
		if s.Vanished != 21 || !slices.ContainsFunc(s.Warnings, func(w string) bool { return strings.Contains(w, "reconcile confirm") }) {
			t.Errorf("the status says %d vanished, %q", s.Vanished, s.Warnings)
		}
		r.p.ConfirmVanished()
		r.pass(time.Minute)
		if n := len(r.lam.taken()); n != 121 {
			t.Errorf("%d events, want 121: a person has confirmed", n)
		}
		if s := r.p.Status(); s.Vanished != 0 || len(s.Warnings) != 0 {
			t.Errorf("the status still says %d vanished, %q", s.Vanished, s.Warnings)
		}
		// One word, one time.
		for n := range 30 {
			r.scom.groom(30 + n)
		}
		r.pass(3 * time.Hour)
		r.end()
		if n := len(r.lam.taken()); n != 121 {
			t.Errorf("%d events: the confirmation was used twice", n)
		}
	})
}

// A mass close between two deltas is no scope change: asked for by id, all are found.
func TestReconcileFindsVanishedAlertsByTheirIds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		for n := range 300 {
			r.scom.set(n, 0, 0)
		}
		r.pass(3 * time.Minute)
		before := alert.MillisOf(r.scom.now())
		r.scom.set(300, 0, 0) // moves the cursor past the closes
		for n := range 200 {  // closed long ago, says SCOM, and shown only now
			r.scom.setAt(n, 255, before.Time().Add(-2*time.Minute+time.Duration(n)*time.Millisecond), 10*time.Minute)
		}
		r.pass(time.Hour)
		r.end()
		r.delivered()
		if s := r.p.Status(); s.Vanished != 0 {
			t.Errorf("%d vanished", s.Vanished)
		}
	})
}

func TestReconcileTrustsNoIncompleteAnswer(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		for n := range 30 {
			r.scom.set(n, 0, 0)
		}
		r.pass(2 * time.Minute)
		r.scom.groom(4)
		r.scom.mu.Lock()
		r.scom.cut = 3
		r.scom.mu.Unlock()
		r.scom.setFault(func(q alert.Query) error {
			if q.Open {
				return &alert.Fault{Class: alert.FaultTransport, Console: "scom1", AllConsolesFailed: true, Err: errors.New("cut")}
			}
			return nil
		})
		r.pass(3 * time.Hour)
		r.end()
		if n := len(r.lam.taken()); n != 30 {
			t.Errorf("%d events, want 30 and no close", n)
		}
	})
}

// allOpen reports whether a question is one of the reconcile's for open alerts.
func allOpen(q alert.Query) bool { return q.Open && !q.OpenOrChanged }

func TestReconcileHoldsUpNewAlertsForOneQuestionOnly(t *testing.T) {
	for _, c := range []struct {
		what    string
		takes   func(q alert.Query) time.Duration
		most    int // rows of an answer
		groomed int
		worst   time.Duration
	}{
		{"all open alerts take 20 s", func(q alert.Query) time.Duration { return time.Duration(boolInt(allOpen(q))) * 20 * time.Second }, 1000, 0, 23 * time.Second},
		{"they come in many parts", func(q alert.Query) time.Duration { return time.Duration(boolInt(allOpen(q))) * 10 * time.Second }, 150, 0, 13 * time.Second},
		{"many have vanished", func(q alert.Query) time.Duration { return time.Duration(len(q.IDs)) * 100 * time.Millisecond }, 1000, 300, 13 * time.Second},
	} {
		runInBubble(t, c.what, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 3 * time.Minute })
			for n := range 400 {
				r.scom.setAt(n, 0, r.scom.now().Add(-time.Duration(n)*time.Hour), 0)
			}
			r.begin()
			r.pass(20 * time.Second)
			r.scom.change(func(s *fakeSCOM) { s.takes = c.takes })
			r.scom.failOn(alert.FaultTimeout, func(rows []*alert.Alert) bool { return len(rows) > c.most })
			for n := range c.groomed {
				r.scom.groom(n)
			}
			made := make(map[alert.Version]time.Time)
			for n := 1000; n < 1600; n++ {
				made[r.scom.set(n, 255, 0)] = time.Now()
				r.pass(time.Second)
			}
			r.pass(time.Minute)
			r.end()
			r.delivered()
			late, passes := time.Duration(0), 0
			for _, x := range r.lam.taken() {
				if at, ok := made[x.v]; ok {
					late = max(late, x.at.Sub(at))
				}
			}
			for _, q := range r.scom.polls {
				passes += boolInt(allOpen(q))
			}
			if late > c.worst || passes < 2 {
				t.Errorf("a new alert came %v late, want at most %v; %d reads of open alerts", late, c.worst, passes)
			}
		})
	}
}

func TestReconcileAsksForFewerIdsWhereTheConsoleIsSlow(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		for n := range 600 {
			r.scom.setAt(n, 0, r.scom.now().Add(-time.Hour), 0)
		}
		r.begin()
		r.pass(2 * time.Minute)
		open := 0
		r.scom.setFault(func(q alert.Query) error {
			open += boolInt(allOpen(q))
			if len(q.IDs) > 5 || slices.Contains(q.IDs, id(7)) { // and for one it never has an answer
				return &alert.Fault{Class: alert.FaultTimeout, Console: "scom1", AllConsolesFailed: true, Err: errors.New("no answer within 10 s")}
			}
			return nil
		})
		for n := range 20 {
			r.scom.groom(n)
		}
		r.pass(time.Hour)
		closed := 0
		for _, x := range r.lam.taken() {
			closed += boolInt(x.v.State == alert.StateClosed)
		}
		if closed != 19 || open > 5 {
			t.Errorf("after an hour %d vanished alerts are closed, want 19; all open alerts were read %d times", closed, open)
		}
		s := r.p.Status()
		if len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], id(7).String()) || s.Faults.Poll.Error != "" || s.ConsolesDown {
			t.Errorf("the status says %+v", s)
		}
		r.end()
	})
}

func TestAReconcileThatDoesNotSucceedIsAWarning(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.begin()
		r.scom.set(1, 0, 0)
		r.pass(2 * time.Minute)
		r.scom.setFault(func(q alert.Query) error {
			if allOpen(q) {
				return &alert.Fault{Class: alert.FaultTransport, Console: "scom1", AllConsolesFailed: true, Err: errors.New("HTTP 500")}
			}
			return nil
		})
		r.pass(50 * time.Minute)
		if s := r.p.Status(); len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], "could not be compared") {
			t.Errorf("after a pass that was given up: %q", s.Warnings)
		}
		if r.p.Status().OverdueAt.Before(time.Now()) {
			t.Error("overdue after a single failed pass")
		}
		r.pass(time.Hour)
		if s := r.p.Status(); !strings.Contains(strings.Join(s.Warnings, "\n"), "could not be compared") || s.Faults.Poll.Error != "" {
			t.Errorf("after two intervals: %q, error %q", s.Warnings, s.Faults.Poll.Error)
		}
		if s := r.p.Status(); s.OverdueAt.After(time.Now()) || !s.ReconcileFails {
			t.Error("nothing is overdue, although the open alerts were not compared")
		}
		r.scom.setFault(nil)
		r.pass(7 * time.Minute)
		if s := r.p.Status(); len(s.Warnings) > 0 || s.ReconcileFails || s.OverdueAt.Before(time.Now()) {
			t.Errorf("once it succeeds: %q, overdue at %v", s.Warnings, s.OverdueAt)
		}
		if n := strings.Count(r.log.String(), "the reconcile keeps failing"); n != 1 {
			t.Errorf("the log says so %d times", n)
		}
		if strings.Contains(r.log.String(), "does not show some") {
			t.Errorf("the log blames single alerts, although every query failed:\n%s", r.log.String())
		}
		r.end()
	})
}

func TestAReconcileNamesAdjacentUnreadableSecondsOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		from := r.scom.now().Add(-48 * time.Hour).Truncate(time.Second)
		r.scom.setAt(1, 0, from, 0)
		r.scom.setAt(2, 0, from.Add(time.Second), 0)
		r.begin()
		r.pass(2 * time.Minute)
		r.scom.failOn(alert.FaultTransport, func(rows []*alert.Alert) bool { return len(rows) > 0 })
		r.pass(50 * time.Minute)
		want := window.Span{From: alert.MillisOf(from), To: alert.MillisOf(from.Add(2 * time.Second))}.String()
		if log := r.log.String(); strings.Count(log, "does not show some") != 1 || !strings.Contains(log, want) {
			t.Errorf("want one line about the alerts %s:\n%s", want, log)
		}
		r.end()
	})
}

func TestAReconcileThatCannotAskByIDIsAWarning_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, class := range []alert.FaultClass{alert.FaultTimeout, alert.FaultTransport} {
		runInBubble(t, class.String(), func(t *testing.T) {
			r := newRig(t, nil)
			for n := range 100 {
				r.scom.set(n, 0, 0)
			}
			r.begin()
			r.pass(2 * time.Minute)
			r.scom.setFault(func(q alert.Query) error {
				if len(q.IDs) > 0 {
					return faultAll(class)(q)
				}
				return nil
			})
			for n := range 5 {
				r.scom.groom(n)
			}
			r.pass(3 * time.Hour)
			if s := r.p.Status(); !strings.Contains(strings.Join(s.Warnings, "\n"), "could not be compared") {
				t.Errorf("after 3 hours without an answer by id: warnings %q", s.Warnings)
			}
			r.scom.setFault(nil)
			r.pass(time.Hour)
			r.end()
			if s := r.p.Status(); len(s.Warnings) > 0 || len(r.lam.taken()) != 105 {
				t.Errorf("once SCOM answers: warnings %q, %d events; want the 5 closes", s.Warnings, len(r.lam.taken()))
			}
		})
	}
}

// A console that answers no question by id is not asked for each of many alerts in turn: the open alerts are compared on time.
func TestAReconcileThatCannotAskByIDEndsSoon(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		for n := range 200 {
			r.scom.set(n, 0, 0)
		}
		r.begin()
		r.pass(2 * time.Minute)
		open := 0
		r.scom.setFault(func(q alert.Query) error {
			open += boolInt(allOpen(q))
			if len(q.IDs) > 0 {
				return faultAll(alert.FaultTimeout)(q)
			}
			return nil
		})
		for n := range 150 {
			r.scom.groom(n)
		}
		r.pass(2 * time.Hour)
		r.end()
		if open < 3 {
			t.Errorf("the open alerts were read %d times in 2 hours, want every half hour", open)
		}
	})
}

// A row whose id cannot be read is one of those that are asked for: the others are closed all the same.
func TestReconcileFindsTheAlertWithoutAReadableId(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		for n := range 30 {
			r.scom.set(n, 0, 0)
		}
		r.begin()
		r.pass(2 * time.Minute)
		for n := range 4 {
			r.scom.groom(n)
		}
		r.scom.change(func(s *fakeSCOM) { s.nameless = id(2) })
		r.pass(time.Hour)
		r.end()
		var closed []alert.ID
		for _, x := range r.lam.taken() {
			if x.v.State == alert.StateClosed {
				closed = append(closed, x.v.ID)
			}
		}
		if slices.SortFunc(closed, func(a, b alert.ID) int { return slices.Compare(a[:], b[:]) }); !slices.Equal(closed, []alert.ID{id(0), id(1), id(3)}) {
			t.Errorf("closed %v, want those that SCOM does not show in any way", closed)
		}
	})
}

// A first read sends an alert and ends unfinished. The alert closes, and the next first read does not look back that far.
func TestAfterAnUnfinishedFirstReadNothingIsVouchedForBeforeAPass(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.InitialLookback = time.Minute })
		open := r.scom.set(1, alert.StateNew, 0)
		r.state.get(func(s *fakeState) { s.sent[open.ID] = asSent(open) })
		r.pass(time.Second)
		r.scom.set(1, alert.StateClosed, 0)
		r.pass(5 * time.Minute)
		r.begin()
		defer r.end()
		for waited := time.Duration(0); r.p.Status().Starting; waited += 10 * time.Millisecond {
			if waited >= r.cfg.ReconcileDelay {
				t.Fatal("the pass did not begin at once")
			}
			r.pass(10 * time.Millisecond)
		}
		r.delivered()
	})
}

func TestAMissingAlertThatCannotBeAskedForIsNamed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.scom.set(1, 0, 0)
		r.scom.set(2, 0, 0)
		r.begin()
		r.pass(2 * time.Minute)
		r.scom.setFault(func(q alert.Query) error {
			if len(q.IDs) > 0 {
				return faultAll(alert.FaultTransport)(q)
			}
			return nil
		})
		r.scom.groom(1)
		r.pass(3 * time.Hour)
		if s := r.p.Status(); len(s.Warnings) != 1 || !strings.Contains(s.Warnings[0], id(1).String()) || s.ReconcileFails {
			t.Errorf("got the warnings %q, and ReconcileFails %t; want only a warning with the id", s.Warnings, s.ReconcileFails)
		}
		r.scom.setFault(nil)
		r.pass(time.Hour)
		r.end()
		if s := r.p.Status(); len(s.Warnings) > 0 || len(r.lam.taken()) != 3 {
			t.Errorf("once SCOM answers: warnings %q, %d events; want the close", s.Warnings, len(r.lam.taken()))
		}
	})
}
