package simulated

import (
	"net/http"
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestADestinationThatAnswersOnly429CountsAsDown_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "pagerduty"), site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite) {
		expect := func(when string, level v1.Level, severities ...int) {
			v.t.Helper()
			verdict := v.status(v.leader()).Verdict
			alarms := v.own("destination-outage-pagerduty")
			if verdict.Level != level || !slices.Equal(alarms, severities) {
				v.t.Fatalf("%s: got %+v and alarms of the severities %v, want %s and %v", when, verdict, alarms, level, severities)
			}
		}
		for range 2 { // an accepted request restarts the time
			v.server.SetFaults(publishertest.Faults{Status: http.StatusTooManyRequests})
			v.group.Raise(diskFull)
			v.pass(110 * time.Second)
			expect("within two minutes", v1.Degraded)
			v.server.SetFaults(publishertest.Faults{})
			v.pass(5 * time.Second)
		}
		v.server.SetFaults(publishertest.Faults{Status: http.StatusTooManyRequests})
		v.group.Raise(diskFull)
		v.pass(140 * time.Second)
		expect("after two minutes", v1.Stopped, 5)
		v.server.SetFaults(publishertest.Faults{})
		v.pass(time.Minute)
		expect("after the limit", v1.OK, 5, 0)
	})
}
