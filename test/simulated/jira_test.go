package simulated

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// otherJiraKey belongs to a second team of the same site.
const otherJiraKey = "5107a7ed-0000-4000-8000-000000000002"

// wantInJira lets a minute pass, and checks each of Jira's alerts: its priority, followed by "acknowledged"
// or "closed".
func (v *vendorSite) wantInJira(after string, want ...string) {
	v.t.Helper()
	v.pass(time.Minute)
	var got []string
	for _, a := range v.jira.Alerts() {
		switch {
		case a.Closed:
			got = append(got, a.Priority+" closed")
		case a.AcknowledgedBy != "":
			got = append(got, a.Priority+" acknowledged")
		default:
			got = append(got, a.Priority)
		}
	}
	if !slices.Equal(got, want) {
		v.t.Fatalf("after %s: Jira has %q, want %q", after, got, want)
	}
}

func TestEachJiraTeamGetsItsOwnAlertsAndAlarms(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "jira"), site{settings: `"OutageAlertAfter": 30, "MinPollCycleTime": 10,`}, func(v *vendorSite) {
		v.jira.Configure(publishertest.JiraSetup{OtherKeys: []string{otherJiraKey}})
		rig.WriteSecret(v.t, v.folder("primary"), "erp-key", otherJiraKey)
		erp := strings.NewReplacer(`"Name":"jira"`, `"Name":"erp"`, "file:jira-key", "file:erp-key").Replace(v.entry)
		v.change("primary", v.entry, v.entry+","+erp)
		v.pass(20 * time.Second)

		id := v.group.Raise(diskFull)
		v.wantInJira("the raise", "P1", "P1")
		v.change("primary", `"Name":"erp"`, `"Name":"sap"`)
		v.closeInSCOM(id)
		v.wantInJira("a rename and the close", "P1 closed", "P1 closed")

		v.consoles[0].SetFaults(scomtest.Faults{Status: http.StatusServiceUnavailable})
		v.wantInJira("SCOM has failed", "P1 closed", "P1 closed", "P1", "P1")
		v.consoles[0].SetFaults(scomtest.Faults{})
		v.wantInJira("SCOM is back", slices.Repeat([]string{"P1 closed"}, 4)...)
	})
}

// The new key may be another team's, so the open alert pages again.
func TestANewKeyLeavesNoAlertOpenAtJira_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "jira"), site{settings: `"MinPollCycleTime": 10,`}, func(v *vendorSite) {
		first := v.group.Raise(diskFull)
		second := v.group.Raise(diskFull)
		v.wantInJira("the raises", "P1", "P1")

		v.jira.Configure(publishertest.JiraSetup{OtherKeys: []string{otherJiraKey}})
		rig.WriteSecret(v.t, v.folder("primary"), "jira-key", "5107a7ed-0000-4000-8000-00000000dead")
		v.pass(time.Minute)
		v.closeInSCOM(first)
		v.wantInJira("a mistyped key", "P1", "P1")

		v.stop("primary")
		rig.WriteSecret(v.t, v.folder("primary"), "jira-key", otherJiraKey)
		v.start("primary")
		v.wantInJira("the right key", "P1 closed", "P1 closed", "P1")
		v.closeInSCOM(second)
		v.wantInJira("the last close", "P1 closed", "P1 closed", "P1 closed")
	})
}

func TestARisePagesAtJiraAndAnAcknowledgementSilencesIt_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := printedRecipe(t, "jira")
	r["Filter"] = "severity != 'Information'"
	r["Changes"] = "state"
	r["RemindMinutes"] = 1
	r["Url"] = "https://api.atlassian.com/jsm/ops/integration/" // as Atlassian publishes it
	withRecipe(t, r, site{settings: `"MinPollCycleTime": 10,`}, func(v *vendorSite) {
		monitor := diskFull
		monitor.IsMonitorAlert = true
		monitor.Severity = scomtest.Warning
		id := v.group.Raise(monitor)
		v.wantInJira("the raise", "P3")
		v.group.SetState(id, int(alert.StateAcknowledged), onCall)
		v.wantInJira("the acknowledgement", "P3 acknowledged")
		v.escalate(id)
		v.wantInJira("the rise", "P3 closed", "P1")

		v.group.Update(id, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
		v.pass(2 * time.Minute)
		v.wantInJira("a fall and reminders", "P3 closed", "P1")
		v.closeInSCOM(id)
		v.crashAndStart("primary")
		v.wantInJira("the close", "P3 closed", "P1 closed")
	})
}
