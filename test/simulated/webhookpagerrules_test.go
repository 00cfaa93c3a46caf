package simulated

import (
	"net/http"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

var pagingTypes = []string{"jira", "ntfy"}

// pages counts the alerts at Jira, or the loud messages at ntfy.
func (v *vendorSite) pages() int {
	if v.jira != nil {
		return len(v.jira.Alerts())
	}
	return strings.Count(v.seen(), "priority-5")
}

func (v *vendorSite) expectPages(after string, want int) {
	v.t.Helper()
	v.pass(30 * time.Second)
	if got := v.pages(); got != want {
		v.t.Fatalf("after %s: got %d pages, want %d", after, got, want)
	}
}

func TestNtfyIsSentEachRiseAndNoFall(t *testing.T) {
	withRecipe(t, printedRecipe(t, "ntfy"), site{}, func(v *vendorSite) {
		id := v.group.Raise(diskFull)
		v.sees("the raise", "priority-5")
		v.group.Update(id, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
		v.sees("the fall", "priority-5")
		v.group.Update(id, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Error })
		v.sees("the rise", "priority-5 priority-5")
	})
}

func TestJiraAndNtfyGetNoRulesAlertAtTheEndOfAMuteWithMonitors_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, pagingTypes, site{}, func(v *vendorSite, _ string) {
		mute := v1.MuteOrder{MuteSelection: v1.MuteSelection{All: true}, Until: time.Now().Add(time.Minute), AtEnd: v1.AtEndMonitors}
		if _, err := v.operator("primary").Mute(v.t.Context(), mute); err != nil {
			v.t.Fatal(err)
		}
		v.pass(10 * time.Second)
		monitor := diskFull
		monitor.IsMonitorAlert = true
		v.group.Raise(monitor)
		v.group.Raise(diskFull)
		v.pass(2 * time.Minute)
		v.expectPages("the end of the mute", 1)
	})
}

func TestANewPageDoesNotWaitBehindAStormThatHasClosed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	entry := printedRecipe(t, "ntfy")
	entry["SummariseAfter"] = 0 // all alerts queue, and the last one does not wait in a batch
	withRecipe(t, entry, site{}, func(v *vendorSite) {
		var storm []string
		for range 60 {
			storm = append(storm, v.group.Raise(diskFull))
		}
		v.pass(20 * time.Second)
		for _, id := range storm {
			v.closeInSCOM(id)
		}
		v.pass(10 * time.Second)
		sent := v.pages()

		v.group.Raise(diskFull)
		v.expectPages("the storm", sent+1)
		v.pass(5 * time.Minute)
		if closes := strings.Count(v.seen(), "priority-2"); closes > sent+1 {
			v.t.Errorf("got %d closes for %d alerts that were sent", closes, sent)
		}
	})
}

func TestAPagerThatRejectsItsCredentialsStaysDownWithoutAnAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := printedRecipe(t, "hook")
	r["Pages"] = true
	r["CloseUrl"] = "none"
	withRecipe(t, r, site{}, func(v *vendorSite) {
		v.server.SetFaults(publishertest.Faults{Status: http.StatusUnauthorized})
		id := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.closeInSCOM(id)
		v.pass(2 * time.Minute)
		v.awaitLevel(v1.Stopped)

		v.server.SetFaults(publishertest.Faults{})
		v.group.Raise(diskFull)
		v.pass(keyPause)
		v.awaitLevel(v1.OK)
	})
}

func TestNtfyAndTheChatsNameAVanishedAlertAfterARestart_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := site{settings: `"ReconcileMinutes": 5, "MinPollCycleTime": 15,`}
	atEach(t, []string{"ntfy", "google-chat", "mattermost"}, s, func(v *vendorSite, _ string) {
		id := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.stop("primary")
		v.group.Delete(id)
		v.start("primary")
		v.pass(25 * time.Minute)

		shown := v.webhookMessages()
		last := shown[len(shown)-1].Text
		if !strings.Contains(last, "Closed: ") || !strings.Contains(last, "Disk full on sql01.emea.contoso.com") {
			v.t.Errorf("got %q, want the close with the alert's title", last)
		}
		if parked := v.status("primary").Parked; parked.Count > 0 {
			v.t.Errorf("got %+v, want nothing parked", parked)
		}
	})
}
