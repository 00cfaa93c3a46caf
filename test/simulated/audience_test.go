package simulated

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/decide"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

// incidentTableEntry is a ticket system that can only create tickets.
const incidentTableEntry = `{"Name": "tickets", "Type": "webhook", "Url": "https://contoso.service-now.com/api/now/table/incident",
	"Body": "object", "FirstStart": "now", "CloseUrl": "none", "Filter": "severity == 'Error'",
	"Mapping": {"correlation_id": "event.signature", "short_description": "event.title"}}`

// entriesThatShowEnds returns the webhooks for two chats and for a pager that shows each end as a
// message, and that pager's own type.
func entriesThatShowEnds(t *testing.T) []recipe {
	return []recipe{pastedRecipe(t, "google-chat"), pastedRecipe(t, "mattermost"), pastedRecipe(t, "ntfy"), printedRecipe(t, "ntfy")}
}

// atEachEntry runs f in a world of its own for each entry.
func atEachEntry(t *testing.T, entries []recipe, f func(v *vendorSite)) {
	t.Parallel()
	for _, r := range entries {
		t.Run(r.text("Name")+" as "+r.text("Type"), func(t *testing.T) { withRecipe(t, r, site{}, f) })
	}
}

// wantEvents waits for the slowest destination, and checks how many events it has received in all.
func (v *vendorSite) wantEvents(after string, want int) {
	v.t.Helper()
	v.pass(time.Minute)
	// Jira gets a close for each possible alias. Only the one for the bare signature counts here.
	isFurtherClose := func(e publishertest.Event) bool {
		return strings.Contains(e.Target, "/close") && strings.Count(e.Target, "::") > 1
	}
	if got := len(slices.DeleteFunc(v.server.Received(), isFurtherClose)); got != want {
		v.t.Fatalf("after %s: got %d events, want %d", after, got, want)
	}
}

// raiseOlder raises an alert that dates from before the destination's first start, and lets a
// reconcile find it.
func (v *vendorSite) raiseOlder() (id string) {
	older := diskFull
	older.TimeAdded = time.Now().Add(-24 * time.Hour)
	older.LastModified = older.TimeAdded
	id = v.group.Raise(older)
	v.restarted()
	v.pass(time.Minute)
	return id
}

func TestTidyingUpAlertsOpensNothingAtAWebhookThatPeopleRead(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, append(entriesThatShowEnds(t), parseRecipes(t, "["+incidentTableEntry+"]")...), func(v *vendorSite) {
		v.group.SetState(v.raiseOlder(), 249, onCall)
		v.wantEvents("the acknowledgement of an older alert", 0)
		older := v.raiseOlder()
		v.group.SetState(older, 254, onCall)
		v.wantEvents("the resolve of an older alert", 0)
		v.closeInSCOM(older)
		v.wantEvents("its close", 0)
		v.group.Update(v.raiseOlder(), onCall, func(a *scomtest.Alert) { a.Owner = onCall })
		v.wantEvents("a new owner of an older alert", 0)

		resolved := diskFull
		resolved.ResolutionState = 254
		v.group.Raise(resolved)
		v.wantEvents("a new alert that is first read as Resolved", 0)
		v.closeInSCOM(v.group.Raise(diskFull))
		v.wantEvents("an alert that no poll saw open", 0)

		v.group.Repeat(v.raiseOlder())
		v.wantEvents("a new failure of an older alert's rule", 1)
	})
}

// skipQuietInterval advances only SCOM's clock, which is far cheaper than polling for so long.
func (v *vendorSite) skipQuietInterval() {
	v.group.StepClock(decide.QuietInterval)
	v.pass(20 * time.Second)
}

func TestEveryPagerAndChatGetsARulesNewFaultWithoutReminders(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withCloseURL := pastedRecipe(t, "jira")
	createOnly := parseRecipes(t, "["+incidentTableEntry+"]")[0]
	delete(withCloseURL, "RemindMinutes")
	createOnly["Pages"] = true
	atEachEntry(t, append(entriesThatShowEnds(t), withCloseURL, createOnly), func(v *vendorSite) {
		rule := v.group.Raise(diskFull)
		v.group.Raise(unhealthyMonitor())
		v.wantEvents("a rule's and a monitor's alert", 2)
		v.repeatAfter(time.Minute, rule)
		v.wantEvents("an early repeat", 2)

		v.skipQuietInterval()
		v.group.Repeat(rule)
		v.wantEvents("a new fault", 3)
		if v.ntfy != nil && v.pages() != 3 {
			v.t.Errorf("got %s, want three loud notifications", v.seen())
		}
	})
}

func TestPeopleReadNoCloseOfAMutedAlertAfterARestart_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, entriesThatShowEnds(t), func(v *vendorSite) {
		sent := v.group.Raise(diskFull)
		v.wantEvents("an alert before the mute", 1)

		v.orderMute(v1.MuteSelection{Host: "sql*"}, time.Hour, "patching")
		v.pass(10 * time.Second)
		closedBefore := v.group.Raise(diskFull)
		closedAfter := v.group.Raise(diskFull)
		v.pass(10 * time.Second)
		v.group.SetState(closedBefore, 255, onCall)
		v.pass(5 * time.Second)
		v.restarted()
		v.group.SetState(closedAfter, 255, onCall)
		v.wantEvents("the closes of muted alerts", 1)

		v.group.SetState(sent, 255, onCall)
		v.wantEvents("the close of the alert that was sent", 2)
	})
}

func TestAPagerThatShowsEndsGetsOnlyOneForEachPage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, []recipe{pastedRecipe(t, "ntfy"), printedRecipe(t, "ntfy")}, func(v *vendorSite) {
		warning := diskFull
		warning.Severity = scomtest.Warning
		inMaintenance := diskFull
		inMaintenance.InMaintenance = true
		ids := []string{v.group.Raise(diskFull), v.group.Raise(warning), v.group.Raise(inMaintenance)}
		v.wantEvents("three alerts, of which the Filter selects one", 1)

		v.restarted()
		for _, state := range []int{254, 255} {
			for _, id := range ids {
				v.group.SetState(id, state, onCall)
			}
			v.wantEvents("their ends", 2)
		}
	})
}

// After the outage, a chat may get the alert and then its close. A pager must not get the alert.
func TestPeopleReadNoCloseWithoutItsAlertAfterAnOutage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	for _, r := range entriesThatShowEnds(t) {
		for _, status := range []int{http.StatusServiceUnavailable, http.StatusForbidden} {
			t.Run(fmt.Sprint(r.text("Name"), " as ", r.text("Type"), ", HTTP ", status), func(t *testing.T) {
				withRecipe(t, r, site{}, func(v *vendorSite) {
					v.pass(time.Minute)
					v.server.SetFaults(publishertest.Faults{Status: status})
					id := v.group.Raise(diskFull)
					v.pass(time.Minute)
					v.closeInSCOM(id)
					v.pass(time.Minute)

					v.server.SetFaults(publishertest.Faults{})
					if status == http.StatusForbidden {
						v.pass(keyPause)
					}
					want := 2
					if r.text("Name") == "ntfy" {
						want = 0
					}
					v.wantEvents("the outage", want)
					v.group.Raise(diskFull)
					v.wantEvents("the next alert", want+1)
					v.awaitLevel(v1.OK)
				})
			})
		}
	}
}

func TestAnOmittedCloseDoesNotEndAPagersOutage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, []recipe{pastedRecipe(t, "ntfy"), printedRecipe(t, "ntfy")}, func(v *vendorSite) {
		v.server.SetFaults(publishertest.Faults{Status: http.StatusForbidden})
		id := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.closeInSCOM(id)
		v.pass(5 * time.Minute)
		v.expectLevel("after the close", v1.Stopped)
	})
}

func TestAPageWhoseResponseWasLostGetsItsClose_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEachEntry(t, []recipe{pastedRecipe(t, "ntfy"), printedRecipe(t, "ntfy")}, func(v *vendorSite) {
		v.pass(time.Minute)
		v.server.SetFaults(publishertest.Faults{Status: http.StatusGatewayTimeout})
		id := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.closeInSCOM(id)
		v.pass(time.Minute)

		v.server.SetFaults(publishertest.Faults{})
		v.wantEvents("the outage", 1)
	})
}
