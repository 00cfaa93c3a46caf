package pipeline

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

// fullRig runs with a delivered map whose 50 places are taken by the open alerts 0 to 49.
func fullRig(t *testing.T, change func(*Config)) *rig {
	r := newRig(t, change)
	r.cfg.ReconcileInterval, r.state.room, r.scom.perPoll = 0, 50, 10*time.Millisecond
	for n := range 50 {
		r.scom.set(n, 0, 0)
	}
	r.begin()
	r.pass(time.Minute)
	return r
}

func (r *rig) setError(n int, state uint8) alert.Version {
	return r.scom.put(alert.Alert{ID: id(n), LastModified: r.scom.now(), ResolutionState: state, Severity: alert.Error}, 0)
}

// makeRoom closes the alerts of fullRig, and checks that everything arrives then.
func (r *rig) makeRoom() {
	r.t.Helper()
	for n := range 50 {
		r.scom.set(n, alert.StateClosed, 0)
	}
	r.pass(10 * time.Minute)
	if s := r.p.Status(); s.Blocked != "" {
		r.t.Errorf("with room: blocked %q", s.Blocked)
	}
	r.delivered()
}

func TestErrorsWaitInSCOMOnceTheDeliveredMapIsFull(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := fullRig(t, nil)
		r.setError(200, 0)
		r.pass(time.Minute)
		if s := r.p.Status(); len(r.lam.taken()) != 50 || s.BlockedCause != alert.CauseTooManyAlerts {
			t.Errorf("%d delivered, want 50; blocked %q", len(r.lam.taken()), s.Blocked)
		}
		r.makeRoom()
		r.end()
	})
}

// The next term reads the hours since the cursor in slices. Those that hold nothing back must not move the cursor.
func TestAlertsWithoutRoomOutliveATerm(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := fullRig(t, nil)
		r.scom.set(100, 0, 0)
		r.pass(time.Hour)
		r.scom.set(0, 1, 0)
		r.end()
		r.begin()
		r.pass(10 * time.Minute)
		r.makeRoom()
		r.end()
	})
}

func TestASliceOfMoreEventsThanThereIsRoomForLosesNone(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newEventRig(t, 100, nil)
		r.state.room = 50
		for i := range 300 {
			r.scom.setAt(1000+i, alert.StateClosed, r.scom.now().Add(-20*time.Hour-time.Duration(i)*time.Second), 0)
		}
		r.begin()
		r.pass(time.Hour)
		r.end()
		r.delivered()
		if n := r.repeated(); n > 0 {
			t.Errorf("%d events were sent twice", n)
		}
	})
}

func TestRandomChangesAndTermsAtAFullMapLoseNothing(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for seed := range uint64(20) {
		runInBubble(t, fmt.Sprint("seed=", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, seed))
			r := fullRig(t, func(c *Config) { c.MaxBatchEvents, c.SliceWidth = 3, time.Minute })
			r.state.get(func(s *fakeState) { s.faults = 3 })
			for range 150 {
				state := []uint8{0, 1, alert.StateClosed}[rng.IntN(3)]
				switch n := rng.IntN(40); {
				case n == 0:
					r.end()
					r.begin()
				case n < 3:
					r.scom.set(rng.IntN(50), state, 0)
				case n < 10:
					r.scom.set(100+n, state, 0)
				default:
					r.setError(100+n, state)
				}
				r.pass(time.Duration(rng.IntN(2)*rng.IntN(10_000)) * time.Millisecond)
			}
			r.makeRoom()
			r.end()
		})
	}
}
