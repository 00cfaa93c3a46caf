package simulated

import (
	"maps"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

func (w *world) scrape() rig.Scrape { return rig.ParseScrape(w.get("primary", "/metrics")) }

// A node without a majority exports every series that does not depend on the settings.
func TestEverySeriesExistsFromTheStart(t *testing.T) {
	atTerminal(t, site{nodes: 3}, func(w *world) {
		w.start("primary")
		w.pass(time.Second)
		s := w.scrape()
		want := maps.Clone(rig.InitialSeries)
		want["peer_last_contact_seconds"] = rig.Labels{"peer": w.members[1:]}
		want["maintenance"] = rig.Labels{"member": w.members, "self": {"true", "false"}}
		s.Check(w.t, want)
		for series, v := range s.Values {
			if name, _, _ := strings.Cut(series, "{"); strings.HasSuffix(name, "_total") && v != 0 {
				w.t.Errorf("scomconnector_%s is %v on a node that has done nothing", series, v)
			}
		}
	})
}

func TestEverySeriesOfADestinationExistsBeforeTheFirstAlert(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.pass(10 * time.Second)
		before := w.scrape()
		before.Check(w.t, rig.ConfiguredSeries)
		for series, v := range before.Values {
			if strings.HasPrefix(series, "publish_total{") && v != 0 {
				w.t.Errorf("scomconnector_%s is %v, and there was no alert", series, v)
			}
		}
		w.raise(30)
		w.pass(10 * time.Second)
		after := w.scrape()
		after.Check(w.t, rig.ConfiguredSeries)
		if a, b := len(before.Values), len(after.Values); a != b {
			w.t.Errorf("%d series before the first alert, %d after it", a, b)
		}
		polled := after.Values[`poll_total{outcome="ok",stream="alerts"}`] > 0
		leads := after.Values["is_leader"] == 1 && after.Values["has_leader"] == 1
		if after.Values[`alerts_total{outcome="sent",stream="alerts"}`] != 30 || !polled || !leads {
			w.t.Errorf("the figures do not count:\n%s", after.Text)
		}
	})
}
