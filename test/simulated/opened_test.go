package simulated

import (
	"fmt"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestEachDestinationCountsAnAlertAsOpenedOnce_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, reminding(t, "pagerduty", 3), site{nodes: 3}, func(v *vendorSite) {
		counts := func(destination, severity string, n int) string {
			return fmt.Sprintf("alerts_opened_total{destination=%q,severity=%q} %d\n", destination, severity, n)
		}
		// Prometheus would miss a standby's first alerts if their series began with the failover.
		v.pass(time.Minute)
		v.serves("secondary", "/metrics", counts("pagerduty", "Error", 0))

		id := v.incident(diskFull)
		v.group.Update(id, onCall, func(a *scomtest.Alert) { a.Owner = onCall })
		v.pass(4 * time.Minute)
		v.group.Repeat(id)
		v.pass(time.Minute)
		v.group.Update(id, onCall, func(a *scomtest.Alert) { a.ResolutionState = 255 })
		v.pass(time.Minute)
		v.serves("primary", "/metrics", "reminders_total 1\n", counts("pagerduty", "Error", 1), counts("default", "Error", 1))

		v.lams[0].SetFaults(publishertest.Faults{AcceptThenCut: true})
		warning := diskFull
		warning.Severity = scomtest.Warning
		v.group.Raise(warning)
		v.pass(time.Minute)
		v.lams[0].SetFaults(publishertest.Faults{})
		v.pass(2 * time.Minute)
		v.serves("primary", "/metrics", counts("pagerduty", "Warning", 0), counts("default", "Warning", 1))
	})
}
