package poller

import (
	"testing"
	"time"
)

// wantVouching checks whether the status says that the destination has everything.
func (r *rig) wantVouching(want bool, when string) {
	r.t.Helper()
	s := r.p.Status()
	if got := !s.Starting && time.Now().Before(s.OverdueAt); got != want {
		r.t.Errorf("%s: the pipeline vouches for the destination: got %t, want %t", when, got, want)
	}
}

func TestNothingIsVouchedForWhileRepeatsAreSlow(t *testing.T) {
	for name, restart := range map[string]bool{"a new pipeline": true, "a running one": false} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T) {
				r := newRig(t, func(c *Config) { c.LifeCycle.Forgets, c.MaxBatchEvents = true, 1 })
				r.setRange(0, 100, 0)
				r.begin()
				r.pass(90 * time.Second)
				r.wantVouching(true, "at first")
				r.lam.set(func(l *fakeLAM) { l.slow = 3 * time.Second })
				if restart {
					r.restart()
					r.pass(30 * time.Second)
				} else {
					r.pass(2 * repeatEvery)
				}
				r.wantVouching(false, "during a round of five minutes")
				r.lam.set(func(l *fakeLAM) { l.slow = 0 })
				r.pass(repeatEvery)
				r.wantVouching(true, "afterwards")
				r.end()
			})
		})
	}
}

func TestANewLeaderDoesNotVouchWhileALateAlertIsLookedUp(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.lookups = &fakeWorkflows{found: make(chan struct{})}
		r.begin()
		r.pass(time.Minute)
		r.setRaised(0, 0, r.scom.now())
		r.pass(50 * time.Second)
		r.restart()
		r.pass(20 * time.Second)
		r.wantStates(0)
		r.wantVouching(false, "70 s after the alert was raised")
		close(r.lookups.found)
		r.pass(20 * time.Second)
		r.wantStates(0, 0)
		r.wantVouching(true, "after its delivery")
		r.end()
	})
}
