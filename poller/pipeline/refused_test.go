package pipeline

import (
	"context"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
)

// While the parked entries are at their limit, a refused alert waits, the others are delivered, and a parked one can be sent again.
func TestParkedEntriesCanBeSentAgainWhileTheyAreAtTheirLimit(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.state.maxPark = 1
		r.lam.refuse = func(e alert.Event) bool { return e.ID == id(1) || e.ID == id(2) }
		r.begin()
		r.pass(5 * time.Second)
		for n := 1; n < 20; n++ {
			r.scom.set(n, 0, 0)
			r.pass(5 * time.Second)
		}
		s := r.p.Status()
		if len(r.state.parked) != 1 || s.Retrying != 1 || len(r.lam.taken()) != 17 || s.Blocked != "" ||
			!wordingtest.HasExplanation(strings.Join(s.Warnings, "\n"), alert.CauseTooManyParked) {
			t.Errorf("parked %d, set aside %d, delivered %d, blocked %q, warnings %q", len(r.state.parked), s.Retrying, len(r.lam.taken()), s.Blocked, s.Warnings)
		}
		r.lam.set(func(l *fakeLAM) { l.refuse = nil }) // it is repaired
		for key := range r.state.parked {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if got, err := r.p.Resend(ctx, key); err != nil || got.Outcome != ResendDelivered {
				t.Errorf("got %+v, %v", got, err)
			}
			cancel()
		}
		r.pass(6 * time.Minute)
		if s := r.p.Status(); len(r.state.parked) != 0 || s.Retrying != 0 || len(s.Warnings) != 0 {
			t.Errorf("parked %d, set aside %d, warnings %q", len(r.state.parked), s.Retrying, s.Warnings)
		}
		r.end()
		r.delivered()
	})
}

func TestALAMThatFailsAtTimesGetsNoGoodAlertParked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.lam.status = 502
		random := rand.New(rand.NewPCG(1, 2))
		r.lam.refuse = func(alert.Event) bool { return random.IntN(27) == 0 } // three failures in a row, each with a chance of 1 in 3
		r.begin()
		for n := range 3000 {
			r.scom.set(n, 0, 0)
			r.pass(time.Second)
		}
		r.pass(10 * time.Minute)
		r.end()
		r.delivered()
		if n := len(r.state.parked); n > 0 {
			t.Errorf("%d good alerts are parked", n)
		}
	})
}
