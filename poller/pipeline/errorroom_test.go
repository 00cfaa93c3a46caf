package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// A site with too many open alerts still gets its newest errors, as fast as ever, and the others once there is room.
func TestTheLastPlacesOfTheDeliveredMapAreForNewErrors(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval, c.ReservedForErrors = 0, 20 })
		r.state.room = 50
		r.scom.perPoll = 10 * time.Millisecond
		r.begin()
		r.pass(10 * time.Second)
		for n := range 40 {
			r.scom.set(n, 0, 0)
		}
		r.pass(time.Minute)
		if s := r.p.Status(); s.Blocked == "" || len(r.lam.taken()) != 30 {
			t.Errorf("blocked %q, %d delivered, want 30", s.Blocked, len(r.lam.taken()))
		}
		for n := range 15 {
			r.scom.put(alert.Alert{ID: id(200 + n), LastModified: r.scom.now(), Severity: alert.Error}, 0)
			r.pass(2 * time.Second)
			if got := len(r.lam.taken()); got != 31+n {
				t.Fatalf("%d delivered 2 s after error %d, want %d", got, n+1, 31+n)
			}
		}
		for n := range 40 {
			r.scom.set(n, 255, 0)
		}
		r.pass(10 * time.Minute)
		if s := r.p.Status(); s.Blocked != "" {
			t.Errorf("with room: blocked %q", s.Blocked)
		}
		r.end()
		r.delivered()
		r.wantOwn("full 5", "full 0")
		if n := r.repeated(); n > 0 {
			t.Errorf("%d versions twice", n)
		}
	})
}

func TestAnAlertThatOnlyAReconcileFindsIsNotLeftOutSilently(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = time.Minute })
		r.state.room = 5
		r.setRange(0, 5, 0)
		r.begin()
		r.pass(10 * time.Second)
		r.scom.setAt(5, 0, r.scom.now().Add(-time.Hour), 0)
		blocked := false
		for range 2 * 60 * 10 {
			r.pass(100 * time.Millisecond)
			blocked = blocked || r.p.Status().Blocked != ""
		}
		if r.wantStates(5); !blocked {
			t.Error("the status has never said that the delivered map is full")
		}
		r.state.get(func(s *fakeState) { s.room++ })
		r.pass(2 * time.Minute)
		r.end()
		r.wantStates(5, 0)
	})
}
