package simulated

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// startOnDisk gives the node a real data folder, where it keeps its machine's ID and its alarms.
func (w *world) startOnDisk(id string) {
	w.dataDir = filepath.Join(w.records, id)
	w.start(id)
}

// linkPrimary cuts or heals the Primary's links to the other nodes.
func (w *world) linkPrimary(change func(a, b string)) {
	for _, id := range w.members[1:] {
		change("primary", id)
	}
}

func (w *world) awaitOwn(kind string, severities ...int) {
	w.t.Helper()
	w.await("the alarm "+kind, 5*time.Minute, func() bool { return slices.Equal(w.own(kind), severities) })
}

// waysToBeTold end the isolation of a Primary that was removed meanwhile.
var waysToBeTold = map[string]func(w *world){
	"while it runs": func(w *world) { w.linkPrimary(w.heal) },
	"at its boot": func(w *world) {
		w.stop("primary")
		w.linkPrimary(w.heal)
		w.startOnDisk("primary")
	},
	"after a restart alone": func(w *world) {
		w.stop("primary")
		w.startOnDisk("primary")
		w.pass(2 * time.Minute)
		w.linkPrimary(w.heal)
	},
	"while the LAM is down, and restarted": func(w *world) {
		w.lams[0].SetFaults(publishertest.Faults{Status: 503})
		w.linkPrimary(w.heal)
		w.pass(30 * time.Second)
		w.stop("primary")
		w.lams[0].SetFaults(publishertest.Faults{})
		w.startOnDisk("primary")
	},
}

// retirePrimary lets isolate cut off the Primary, removes it, and checks which alarms it clears once it is told.
func retirePrimary(t *testing.T, nodes int, isolate func(w *world), wantCleared ...string) {
	t.Parallel()
	for name, tell := range waysToBeTold {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, site{nodes: nodes, node: rig.DefaultTiming, settings: quick + `"OutageAlertAfter": 30,`})
				defer w.close()
				for _, id := range w.members {
					w.startOnDisk(id)
				}
				w.formed()
				w.pass(5 * time.Second)
				isolate(w)
				w.await("the Secondary leads", 2*time.Minute, func() bool { return w.leads("secondary") })
				if err := w.operator("secondary").RemoveMember(t.Context(), "primary"); err != nil {
					t.Fatal(err)
				}
				before := len(w.lams[0].Received())
				tell(w)
				w.pass(30 * time.Second)
				w.stop("primary")
				w.startOnDisk("primary") // it repeats no clear
				w.pass(5 * time.Second)
				if got := w.get("primary", "/healthz"); !strings.Contains(got, v1.CauseRetired) {
					t.Errorf("the Primary answers %s, want that it is retired", got)
				}
				var cleared []string
				for _, e := range w.lams[0].Received()[before:] {
					if cleared = append(cleared, strings.TrimPrefix(e.ExternalID, "scomconnector::test::")); e.Severity != 0 {
						t.Errorf("got %s, want only clears", e.Body)
					}
				}
				if !slices.Equal(cleared, wantCleared) {
					t.Errorf("got the clears %q, want %q", cleared, wantCleared)
				}
			})
		})
	}
}

func TestARetiredMachineClearsItsNoLeaderAlarm(t *testing.T) {
	testmain.SkipUnlessReal(t)
	retirePrimary(t, 3, func(w *world) {
		w.linkPrimary(w.cut)
		w.awaitOwn("noleader", 5)
	}, "noleader")
}

func TestARetiredMachineClearsTheAlarmThatItRaisedAlone_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	retirePrimary(t, 2, func(w *world) {
		w.linkPrimary(w.cut)
		w.pass(20 * time.Second)
		w.sever("primary", "scom1")
		w.awaitOwn("scom-outage", 5)
	}, "scom-outage")
}

func TestARetiredMachineLeavesTheClustersAlarmOpen_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	retirePrimary(t, 2, func(w *world) {
		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		w.awaitOwn("scom-outage", 5)
		w.pass(5 * time.Second)
		w.linkPrimary(w.cut)
		w.pass(20 * time.Second)
		if _, err := w.operator("secondary").TakeOver(w.t.Context(), v1.TakeoverOrder{Force: true}); err != nil {
			w.t.Fatal(err)
		}
	})
}
