package pipeline

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// failOn has questions fail whose rows the console cannot show.
func (s *fakeSCOM) failOn(class alert.FaultClass, cannot func(rows []*alert.Alert) bool) {
	s.setFault(func(q alert.Query) error {
		if cannot(s.answer(q)) {
			return &alert.Fault{Class: class, Console: "scom1", AllConsolesFailed: true, Err: errors.New("HTTP 500: the length of the string exceeds maxJsonLength")}
		}
		return nil
	})
}

// atMost has answers fail that would have more rows.
func (s *fakeSCOM) atMost(most int, class alert.FaultClass) {
	s.failOn(class, func(rows []*alert.Alert) bool { return len(rows) > most })
}

// until lets time go by until it is so, and returns how long that took.
func (r *rig) until(so func() bool) time.Duration {
	r.t.Helper()
	began := time.Now()
	for !so() {
		if r.pass(time.Second); time.Since(began) > time.Hour {
			r.t.Fatal("not so after an hour")
		}
	}
	return time.Since(began)
}

func TestAnAnswerThatIsTooLargeIsAskedForInParts(t *testing.T) {
	for what, class := range map[string]alert.FaultClass{
		"timeout": alert.FaultTimeout, "transport": alert.FaultTransport, "criteria": alert.FaultCriteria, "auth": alert.FaultAuth, "answer": alert.FaultResponse,
	} {
		runInBubble(t, what, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			r.scom.atMost(300, class)
			for n := range 500 {
				r.scom.setAt(n, 0, r.scom.now().Add(-time.Duration(n)*10*time.Minute), 0)
			}
			r.begin()
			if d := r.until(func() bool { return len(r.lam.taken()) == 500 }); d > time.Minute {
				t.Errorf("the first read took %v", d)
			}
			r.scom.setFault(faultAll(alert.FaultTransport))
			for n := range 400 {
				r.scom.set(1000+n, 0, 0)
				r.pass(100 * time.Millisecond)
			}
			r.scom.atMost(300, class)
			if d := r.until(func() bool { return len(r.lam.taken()) == 900 }); d > 2*time.Minute {
				t.Errorf("what came during an outage took %v", d)
			}
			r.end()
			r.delivered()
			r.all()
		})
	}
}

// A storm that lasts must not make the console fail again and again.
func TestAStormPassesAConsoleOfSmallAnswers(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.scom.perPoll = 50 * time.Millisecond
		r.begin()
		r.pass(time.Minute)
		r.scom.atMost(150, alert.FaultTransport)
		made := make(map[alert.Version]time.Time)
		for n := range 3000 {
			made[r.scom.set(n, 0, 0)] = time.Now()
			r.pass(200 * time.Millisecond)
		}
		r.pass(time.Minute)
		r.end()
		r.delivered()
		var late []time.Duration
		for _, x := range r.lam.taken() {
			late = append(late, x.at.Sub(made[x.v]))
		}
		if worst, middle := slices.Max(late), median(late); worst > time.Minute || middle > 5*time.Second {
			t.Errorf("alerts arrived after %v, at worst after %v", middle, worst)
		}
		if asked, answered := r.scom.questions(); asked-answered > asked/5 {
			t.Errorf("%d of %d questions failed", asked-answered, asked)
		}
	})
}

// An outage makes questions fail, too, but says nothing about their size.
func TestAfterAnOutageEverythingIsAskedForAtOnce(t *testing.T) {
	for _, class := range []alert.FaultClass{alert.FaultTimeout, alert.FaultTransport} {
		runInBubble(t, class.String(), func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			r.begin()
			r.pass(time.Minute)
			back := make(chan struct{})
			r.scom.setFault(func(alert.Query) error {
				return &alert.Fault{Class: class, Console: "scom1", AllConsolesFailed: true, Recovered: back, Err: errors.New("switched off")}
			})
			for n := range 200 {
				r.scom.set(n, 0, 0)
				r.pass(15 * time.Second)
			}
			r.scom.setFault(nil)
			close(back)
			asked := r.asked()
			r.pass(2 * time.Second)
			if n := r.asked() - asked; len(r.lam.taken()) != 200 || n > 25 {
				t.Errorf("two seconds after the console is back %d of 200 alerts have arrived, by %d questions", len(r.lam.taken()), n)
			}
			r.end()
		})
	}
}

// One alert that SCOM stumbles over must not keep the others away.
func TestAnAlertThatSCOMCannotShowHoldsUpNoOthers(t *testing.T) {
	for what, class := range map[string]alert.FaultClass{"no answer": alert.FaultTransport, "an answer that breaks off": alert.FaultResponse} {
		runInBubble(t, what, func(t *testing.T) {
			r := newRig(t, nil)
			r.scom.failOn(class, func(rows []*alert.Alert) bool {
				return slices.ContainsFunc(rows, func(a *alert.Alert) bool { return a.ID == id(0) })
			})
			for n := range 100 {
				r.scom.setAt(n, 0, r.scom.now().Add(-time.Duration(n+1)*time.Hour), 0)
			}
			r.begin()
			if d := r.until(func() bool { return len(r.lam.taken()) == 99 }); d > 2*time.Minute {
				t.Errorf("the first read took %v", d)
			}
			r.scom.set(0, 0, 0) // it repeats
			r.pass(time.Second)
			for n := range 10 {
				r.scom.set(200+n, 0, 0)
				r.pass(time.Second)
			}
			if d := r.until(func() bool { return len(r.lam.taken()) == 109 }); d > 2*time.Minute {
				t.Errorf("the alerts after it took %v", d)
			}
			if s := r.p.Status(); !strings.Contains(strings.Join(s.Warnings, "\n"), "does not show the alerts last modified from") || s.Faults.Poll.Error != "" {
				t.Errorf("warnings %q, error %q; want the time that SCOM does not show", s.Warnings, s.Faults.Poll.Error)
			}
			if r.pass(5 * time.Minute); r.p.Status().OverdueAt.After(time.Now()) {
				t.Error("nothing is overdue, although an open alert is unread")
			}
			r.scom.setFault(nil)
			r.pass(2 * time.Minute) // a reconcile
			if s := r.p.Status(); len(s.Warnings) > 0 || s.OverdueAt.Before(time.Now()) {
				t.Errorf("once SCOM shows it: %q, overdue at %v", s.Warnings, s.OverdueAt)
			}
			r.end()
			r.delivered()
		})
	}
}

// New alerts must come although SCOM never answers for those that are open already.
func TestAFirstReadThatNeverSucceedsEnds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.scom.setAt(1, 0, r.scom.now().Add(-48*time.Hour), 0)
		r.scom.setFault(func(q alert.Query) error {
			if q.Open {
				return &alert.Fault{Class: alert.FaultTransport, Console: "scom1", AllConsolesFailed: true, Err: errors.New("HTTP 500")}
			}
			return nil
		})
		r.begin()
		r.pass(10 * time.Minute)
		r.scom.set(2, 0, 0)
		r.pass(time.Minute)
		if s := r.p.Status(); len(r.lam.taken()) != 1 || !strings.Contains(strings.Join(s.Warnings, "\n"), "does not show the alerts") {
			t.Errorf("%d delivered, warnings %q, error %q; want the new alert, and a warning", len(r.lam.taken()), s.Warnings, s.Faults.Poll.Error)
		}
		r.scom.setFault(nil)
		r.pass(time.Hour)
		r.end()
		r.delivered()
	})
}

// A console that answers nothing but the smallest question is away: nothing is passed over, and it is left alone for longer and longer.
func TestNothingIsPassedOverForLongWhereNothingIsAnswered(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.begin()
		r.pass(time.Minute)
		r.scom.setFault(func(q alert.Query) error {
			if len(q.IDs) == 0 {
				return &alert.Fault{Class: alert.FaultCriteria, Console: "scom1", AllConsolesFailed: true, Err: errors.New("HTTP 400: invalid criteria")}
			}
			return nil
		})
		r.pass(time.Hour)
		asked := r.asked()
		for n := range 100 {
			r.scom.set(n, 0, 0)
			r.pass(time.Minute)
		}
		if n := r.asked() - asked; n > 150 {
			t.Errorf("%d questions in 100 minutes", n)
		}
		if s := r.p.Status(); !s.ConsolesDown || s.SCOMNextTry.IsZero() {
			t.Errorf("the status says %+v", s)
		}
		r.scom.setFault(nil)
		r.pass(10 * time.Minute)
		r.end()
		r.delivered()
	})
}

// What the first console does not answer in time says nothing about how much the second one can answer.
func TestAnotherConsoleIsAskedForEverything(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.scom.perPoll = 50 * time.Millisecond
		r.begin()
		r.pass(time.Minute)
		failed := 0
		r.scom.setFault(func(alert.Query) error {
			if failed++; failed == 1 {
				return &alert.Fault{Class: alert.FaultTimeout, Console: "scom0", Err: errors.New("no answer within 10 s")}
			}
			return nil
		})
		for n := range 500 {
			r.scom.set(n, 0, 0)
		}
		asked := r.asked()
		r.pass(5 * time.Second)
		if n := r.asked() - asked; len(r.lam.taken()) != 500 || n > 8 {
			t.Errorf("%d of 500 delivered by %d questions", len(r.lam.taken()), n)
		}
		r.end()
	})
}
