package pipeline

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

func TestNoDestinationClosesVanishedAlertsWhileAnyWaitsForAConfirmation(t *testing.T) {
	testmain.SkipUnlessReal(t)
	bubble(t, func(t *testing.T) {
		shared := &Shared{}
		all := newRig(t, func(c *Config) { c.ReconcileInterval = 24 * time.Hour })
		few := newRig(t, func(c *Config) { c.Name = "few" })
		all.shared, few.shared, few.selects = shared, shared, "few"
		few.scom, few.enc.wants = all.scom, func(a *alert.Alert) bool { return a.ID[15] <= 4 }
		all.setRange(0, 108, 0)
		all.begin()
		few.begin()
		all.pass(5 * time.Minute)
		for n := range 98 {
			all.scom.groom(n)
		}
		for range 3 {
			all.pass(time.Hour)
			all.restart()
		}
		all.pass(2 * time.Minute)
		few.wantStates(0, 0)
		all.p.ConfirmVanished()
		few.p.ConfirmVanished()
		all.pass(30 * time.Minute)
		all.end()
		few.end()
		few.wantStates(0, 0, 255)
		all.wantStates(0, 0, 255)
	})
}

func TestADestinationAsksIfMostOfItsAlertsVanish(t *testing.T) {
	for _, c := range []struct {
		vanished, all int
		want          bool
	}{{4, 4, false}, {5, 9, true}, {5, 10, false}, {8, 8, true}, {20, 100, false}, {21, 100, true}} {
		if got := tooManyVanished(c.vanished, c.all); got != c.want {
			t.Errorf("%d of %d: got %t", c.vanished, c.all, got)
		}
	}
}

func TestAConfirmationCoversOnlyTheAlertsThatWereCounted(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, counted := range map[string]int{"none": 0, "some": 30, "more than a pass asks for": maxAbsentPerReconcile + 300} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, nil)
			all := counted + 200
			r.setRange(0, all, 0)
			r.begin()
			r.pass(5 * time.Minute)
			for n := range counted {
				r.scom.groom(n)
			}
			r.pass(time.Hour)
			for n := range 100 {
				r.scom.groom(counted + n)
			}
			r.p.ConfirmVanished()
			r.pass(time.Hour)
			if closed, s := len(r.lam.taken())-all, r.p.Status(); closed != counted || s.Vanished != 100 || s.VanishedConfirmed != 0 {
				t.Errorf("got %d closed, %d waiting and %d confirmed; want %d, 100 and 0", closed, s.Vanished, s.VanishedConfirmed, counted)
			}
			r.end()
		})
	}
}
