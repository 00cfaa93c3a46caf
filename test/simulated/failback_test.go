package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// newPair is a pair with the settings that init writes.
func newPair() site { return patchSite(false) }

// isFailbackPostponed reports whether the Secondary's status gives this reason.
func (w *world) isFailbackPostponed(reason string) bool {
	return slices.ContainsFunc(w.status("secondary").Warnings, func(warning string) bool {
		return strings.Contains(warning, "back to primary is postponed") && strings.Contains(warning, reason)
	})
}

func (w *world) awaitLeader(id string, limit time.Duration) {
	w.t.Helper()
	w.await(id+" leads", limit, func() bool { return w.leader() == id })
}

func TestFailbackWaitsWhileDeliveryIsBehind_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, newPair(), func(w *world) {
		w.formed()
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 45 * time.Second})
		w.crash("primary")
		w.raise(1)
		w.pass(20 * time.Second)
		w.start("primary")
		w.await("the status says why failback waits", 30*time.Second, func() bool {
			return w.isFailbackPostponed("delivery is behind")
		})
		w.awaitDelivered(3 * time.Minute)
		w.pass(5 * time.Minute)
		if c := w.lastChange("secondary"); c.Node != "secondary" {
			t.Fatalf("got the change %+v while SCOM is slow, want that the Secondary stays", c)
		}

		w.consoles[0].Heal()
		w.await("the status promises no time yet", 2*time.Minute, func() bool { return w.isFailbackPostponed("a moment ago") })
		w.awaitLeader("primary", 3*time.Minute)
	})
}

func TestFailbackDoesNotWaitForTheEndOfAnOutage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for name, begin := range map[string]func(*world){
		"SCOM":     func(w *world) { w.consoles[0].SetFaults(scomtest.Faults{ServiceDown: true}) },
		"Moogsoft": func(w *world) { w.lams[0].SetFaults(publishertest.Faults{Status: 503}) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, newPair(), func(w *world) {
				w.formed()
				begin(w)
				w.raise(1)
				w.stop("primary")
				w.pass(2 * time.Minute)
				w.start("primary")
				w.awaitLeader("primary", 90*time.Second)
			})
		})
	}
}

func TestALateDeliveryDoesNotRestartALongFailbackDelay_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := newPair()
	s.settings = `"FailbackDelay": 600,`
	inWorld(t, s, func(w *world) {
		w.formed()
		w.stop("primary")
		w.start("primary")
		w.pass(4 * time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 45 * time.Second})
		w.await("delivery is behind", 3*time.Minute, func() bool { return w.isFailbackPostponed("delivery is behind") })
		w.consoles[0].Heal()
		w.awaitLeader("primary", 6*time.Minute)
	})
}
