package simulated

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// SCOM's web monitors search the status as text. Indented JSON, or a second field named level, would break them unnoticed.
func TestTheManualsMonitorsForSCOMSeeEachFaultOnEveryNode_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	row := regexp.MustCompile("(?m)^\\| scomconnector ([^|]+) \\| (contains|does not contain) `([^`]+)`")
	monitors := row.FindAllStringSubmatch(rig.ReadManualPage(t, "docs/monitoring.md").Text, -1)
	inWorld(t, site{nodes: 3, node: rig.DefaultTiming}, func(w *world) {
		expect := func(situation string, want ...string) {
			w.t.Helper()
			w.raise(1)
			w.pass(time.Minute)
			for id := range w.running {
				response := w.get(id, "/api/v1/status")
				var failing []string
				for _, m := range monitors {
					if name, criterion, text := m[1], m[2], m[3]; strings.Contains(response, text) == (criterion == "contains") {
						failing = append(failing, name)
					}
				}
				if !slices.Equal(failing, want) {
					w.t.Errorf("%s: the monitors %q fail for %s, want %q", situation, failing, id, want)
				}
			}
		}
		w.formed()
		expect("all is well")
		w.lams[0].SetFaults(publishertest.Faults{Status: http.StatusBadGateway})
		expect("Moogsoft is down", "stopped", "not OK")
		w.lams[0].SetFaults(publishertest.Faults{})
		expect("Moogsoft is back")
		w.crash("primary")
		expect("one node is down", "not OK")
		w.crash("secondary")
		expect("there is no leader", "stopped", "not OK")
	})
}
