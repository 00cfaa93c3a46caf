package simulated

import (
	"slices"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/kit/wording"
	"scomconnector/test/testmain"
)

// The partner of a node in a forgotten maintenance goes down.
func TestTheNoLeaderAlarmNamesAMaintenanceAndItsCommand_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	takeover := action(cluster.ImpasseLeaderLost.Cause(), wording.Facts{Subject: "primary", Away: anyText, URL: anyText})
	leave := action(cluster.ImpasseMaintenance.Cause(), wording.Facts{Subject: "primary", URL: anyText})
	why := explanation(cluster.ImpasseMaintenance.Cause(), wording.Facts{
		Detail: wording.NodesInMaintenance.Fill(wording.Facts{Node: "primary", Count: 1}) + anyText,
	})
	for name, c := range map[string]struct {
		nodes     int
		restarted bool
		advice    string
	}{
		"in a pair":                  {nodes: 2, advice: takeover},
		"in a pair, after a restart": {nodes: 2, restarted: true, advice: takeover},
		"with a witness":             {nodes: 3, advice: leave},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: c.nodes, settings: quick + `"OutageAlertAfter": 60,`}, func(w *world) {
				w.formed()
				if _, err := w.maintain("primary", "primary", "enter", true); err != nil {
					w.t.Fatal(err)
				}
				w.pass(5 * time.Second)
				w.serves("secondary", "/metrics",
					`scomconnector_maintenance{member="primary",self="false"} 1`, `scomconnector_maintenance{member="secondary",self="true"} 0`)
				w.crash("secondary")
				if c.restarted {
					w.stop("primary")
					w.start("primary")
				}
				w.pass(90 * time.Second)
				if got := w.own("noleader"); !slices.Equal(got, []int{5}) {
					w.t.Fatalf("got the alarms %v, want one", got)
				}
				all := w.lams[0].Received()
				if text := string(all[len(all)-1].Body); !contains(text, why) || !contains(text, c.advice) {
					w.t.Errorf("got %s, want %q and %q", text, why, c.advice)
				}
			})
		})
	}
}
