package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// setRaised changes an alert that was raised at added.
func (r *rig) setRaised(n int, state uint8, added time.Time) {
	r.scom.put(alert.Alert{ID: id(n), LastModified: r.scom.now(), ResolutionState: state, TimeAdded: added}, 0)
}

func TestOnlyAnAlertThatOutlivesItsHoldIsSent(t *testing.T) {
	const hold = 10 * time.Minute
	for name, c := range map[string]struct {
		prepare  func(r *rig)
		failover bool
	}{
		"one term":        {prepare: func(*rig) {}},
		"failover":        {prepare: func(*rig) {}, failover: true},
		"no look-back":    {prepare: func(r *rig) { r.cfg.InitialLookback = 0 }, failover: true},
		"no Date header":  {prepare: func(r *rig) { r.scom.noDate = true }, failover: true},
		"SCOM is ahead":   {prepare: func(r *rig) { r.scom.skew = time.Hour }, failover: true},
		"closes filtered": {prepare: func(r *rig) { r.enc.wants = func(a *alert.Alert) bool { return !a.Closed() } }},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Hold, c.ReconcileInterval, c.MinCycle = hold, 0, 2*time.Second })
			c.prepare(r)
			added, began := r.scom.now(), time.Now()
			for n := range 3 {
				r.setRaised(n, 0, added)
			}
			r.begin()
			for n := range 9 { // other alerts move the cursor on
				r.pass(time.Minute)
				r.scom.set(10+n, 0, 0)
				if n == 1 {
					r.setRaised(1, 249, added)
					r.setRaised(2, 255, added)
				}
				if c.failover && n%4 == 0 {
					r.restart()
				}
			}
			r.pass(30 * time.Second)
			r.scom.change(func(s *fakeSCOM) {
				if back := alert.MillisOf(s.now()).Sub(s.polls[len(s.polls)-1].From); back > 3*time.Minute {
					t.Errorf("a poll reaches back %s", back)
				}
			})
			if s := r.p.Status(); s.OnHold != 2 || s.Starting || s.Lag > 0 || s.Undelivered > 0 || time.Now().After(s.BehindAt) {
				t.Errorf("got %+v, want two alerts on hold, and no delay", s)
			}
			r.pass(time.Minute)
			r.wantStates(0, 0)
			r.wantStates(1, 249)
			r.wantStates(2)
			for _, x := range r.lam.taken() {
				if took := x.at.Sub(began); x.v.ID == id(0) && (took < hold || took > hold+5*time.Second) {
					t.Errorf("it was sent after %s, want %s", took, hold)
				}
			}
			r.pass(30 * time.Second) // the cursor waits at the beginning of a term
			if s := r.p.Status(); s.Lateness > 0 || s.Cursor < alert.MillisOf(added.Add(8*time.Minute)) {
				t.Errorf("got a lateness of %s and the cursor %s afterwards", s.Lateness, s.Cursor)
			}
			r.setRaised(0, 255, added)
			r.pass(5 * time.Second)
			r.end()
			r.wantStates(0, 0, 255)
		})
	}
}

func TestAnAlertWithoutACredibleTimeIsNotHeld(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Hold = time.Minute })
		r.setRaised(0, 0, time.Time{})
		r.setRaised(1, 0, r.scom.now().Add(time.Hour))
		r.begin()
		r.pass(5 * time.Second)
		r.end()
		r.delivered()
	})
}

// SCOM shows a close late, so that the alert is posted, and the leader fails before it has the receipt.
func TestAHeldAlertThatWasPostedIsClosed(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Hold = time.Minute })
		added := r.scom.now()
		r.setRaised(0, 0, added)
		r.lam.away = true
		r.begin()
		r.pass(55 * time.Second)
		r.scom.put(alert.Alert{ID: id(0), LastModified: r.scom.now(), ResolutionState: 255, TimeAdded: added}, 15*time.Second)
		r.pass(20 * time.Second)
		r.end()
		r.lam.set(func(l *fakeLAM) { l.away = false })
		r.begin()
		r.pass(5 * time.Second)
		r.end()
		r.wantStates(0, 255)
	})
}

func TestAHoldIsKeptIfTheClockWasSetBackWhileTheReaderWaited(t *testing.T) {
	for name, firstRead := range map[string]bool{"in the first read": true, "later": false} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.Hold, c.MaxBatchEvents = 2*time.Minute, 1 })
			if !firstRead {
				r.begin()
				r.pass(5 * time.Second)
			}
			r.lam.set(func(l *fakeLAM) { l.away = true })
			r.setRange(1, 10, 0) // more than the pipeline holds
			if firstRead {
				r.begin()
			}
			r.pass(10 * time.Minute)
			r.stepClock(-5 * time.Minute)
			r.setRaised(0, 0, r.scom.now())
			r.lam.set(func(l *fakeLAM) { l.away = false })
			r.pass(time.Minute)
			r.wantStates(0)
			r.pass(2 * time.Minute)
			r.end()
			r.wantStates(0, 0)
		})
	}
}

func TestAnAlertThatIsRaisedWhileSCOMAnswersKeepsItsHold(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Hold = 10 * time.Minute })
		r.begin()
		r.pass(5 * time.Second)
		r.scom.change(func(s *fakeSCOM) { s.perPoll = 100 * time.Second })
		added := r.scom.now().Add(90 * time.Second) // the fake chooses its rows before it waits
		r.scom.put(alert.Alert{ID: id(0), LastModified: added, TimeAdded: added}, 0)
		r.pass(5 * time.Second)
		r.scom.change(func(s *fakeSCOM) { s.perPoll = 0 })
		r.pass(10 * time.Minute)
		r.wantStates(0)
		r.pass(2 * time.Minute)
		r.end()
		r.wantStates(0, 0)
	})
}
