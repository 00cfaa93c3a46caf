package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

func TestOpenAlertsThatFirstNowSkipsAreCountedUntilTheyAreSent(t *testing.T) {
	for _, reconcile := range []time.Duration{24 * time.Hour, 30 * time.Minute} {
		bubble(t, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.FirstStart, c.ReconcileInterval = FirstStartNow, reconcile })
			r.enc.wants = func(a *alert.Alert) bool { return a.ID != id(0) }
			for n := range 5 {
				r.scom.setAt(n, 0, r.scom.now().Add(-48*time.Hour), 0)
			}
			wantAfter := func(d time.Duration, skipped, sent int) {
				t.Helper()
				r.pass(d)
				if s, got := r.p.Status(), len(r.lam.taken()); s.Skipped != skipped || got != sent {
					t.Errorf("got %d skipped and %d sent, want %d and %d", s.Skipped, got, skipped, sent)
				}
			}
			r.begin()
			wantAfter(5*time.Second, 4, 0)
			r.scom.set(1, 249, 0)
			wantAfter(5*time.Second, 3, 1)
			r.restart()
			wantAfter(2*time.Minute, 3, 1)
			r.cfg.SendSkipped = true
			r.restart()
			wantAfter(5*time.Second, 0, 4)
			r.end()
		})
	}
}

func TestAPagerThatStartsNowGetsOldResolvesBehindNewAlerts(t *testing.T) {
	const old = longQueueLength + 500
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.FirstStart, c.Changes, c.LifeCycle = FirstStartNow, decide.ChangesState, pager })
		ago := func(n int, state uint8, d time.Duration) { r.scom.setAt(n, state, r.scom.now().Add(-d), 0) }
		ago(0, 0, time.Hour)
		ago(1, 249, time.Hour)
		ago(2, 254, time.Hour)
		ago(3, 255, 25*time.Hour)
		for n := range old {
			ago(10+n, 255, time.Duration(n+1)*time.Second)
		}
		r.lam.slow = 100 * time.Millisecond
		r.begin()
		r.pass(3 * time.Second)
		r.scom.set(4, 0, 0)
		r.pass(3 * time.Second)
		r.wantStates(4, 0)
		if s := r.p.Status(); s.Undelivered < old-100 || r.p.live.inFlight.alertCount() > longQueueLength {
			t.Errorf("%d are shown as waiting, %d in memory; want most of %d, and at most %d", s.Undelivered, r.p.live.inFlight.alertCount(), old, longQueueLength)
		}
		r.p.Drain()
		r.pass(time.Second)
		r.restart()
		r.pass(4 * time.Minute)
		r.end()
		r.wantStates(2, 254)
		if got := len(r.lam.taken()); got != old+2 || r.repeated() > 0 {
			t.Errorf("got %d events, %d of them twice, want %d once", got, r.repeated(), old+2)
		}
	})
}

func TestAPagerGetsAnOldResolveThatWasEditedAfterItsClose(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.FirstStart, c.Changes, c.LifeCycle = FirstStartNow, decide.ChangesState, pager })
		r.putEdited(0, r.scom.now().Add(-2*time.Hour), r.scom.now().Add(-time.Hour))
		r.scom.setAt(1, 0, r.scom.now().Add(-time.Minute), 0)
		r.begin()
		r.pass(time.Minute)
		r.end()
		r.wantStates(0, 255)
	})
}
