package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

const (
	heartbeatName = "Health Service Heartbeat Failure"
	stormTitle    = heartbeatName + " on 290 objects"
	flapTitle     = heartbeatName + " (keeps returning) on srv000.contoso.com"
)

// deadServer passes the Filter of every recipe.
func deadServer(number int) scomtest.Alert {
	return scomtest.Alert{
		Name: heartbeatName, Severity: scomtest.Error, Priority: 2, IsMonitorAlert: true, Description: fmt.Sprintf("srv%03d is silent", number),
		PrincipalName: fmt.Sprintf("srv%03d.contoso.com", number), ObjectID: fmt.Sprintf("00000000-0000-4000-8000-%012d", number),
	}
}

// atPagerDuty runs f with the printed entry of PagerDuty, changed by keys.
func atPagerDuty(t *testing.T, keys recipe, s site, f func(v *vendorSite)) {
	entry := printedRecipe(t, "pagerduty")
	for key, value := range keys {
		entry[key] = value
	}
	withRecipe(t, entry, s, f)
}

// raiseStorm raises the alerts of n servers at once.
func (v *vendorSite) raiseStorm(n int, edit ...func(*scomtest.Alert)) (ids []string) {
	for i := range n {
		a := deadServer(i)
		for _, change := range edit {
			change(&a)
		}
		ids = append(ids, v.group.Raise(a))
	}
	return ids
}

func (v *vendorSite) closeAll(ids []string) {
	for _, id := range ids {
		v.group.SetState(id, scomtest.Closed, "System")
	}
}

// held returns those of ids that PagerDuty has never had.
func (v *vendorSite) held(ids []string) []string {
	incidents := v.pager.Incidents()
	return lists.Filter(ids, func(id string) bool {
		return !slices.ContainsFunc(incidents, func(i publishertest.Incident) bool { return strings.HasSuffix(i.Key, id) })
	})
}

// wantIncidents lets d pass, and checks how many incidents there have been, and how many are open.
func (v *vendorSite) wantIncidents(when string, d time.Duration, pages, open int) {
	v.t.Helper()
	v.pass(d)
	all := v.pager.Incidents()
	gotOpen := lists.Count(all, func(i publishertest.Incident) bool { return i.Status != "resolved" })
	if len(all) != pages || gotOpen != open {
		v.t.Fatalf("%s: %d pages and %d open incidents, want %d and %d; the status: %s",
			when, len(all), gotOpen, pages, open, v.status(v.leader()).Verdict.Text)
	}
}

// incidentTitled returns the newest incident with this title.
func (v *vendorSite) incidentTitled(title string) publishertest.Incident {
	v.t.Helper()
	for _, i := range slices.Backward(v.pager.Incidents()) {
		if i.Summary == title {
			return i
		}
	}
	v.t.Fatalf("no incident is called %q: %+v", title, v.pager.Incidents())
	return publishertest.Incident{}
}

// flap lets one monitor fail n times, each time for 7 of 8 seconds.
func (v *vendorSite) flap(n int) {
	for range n {
		id := v.group.Raise(deadServer(0))
		v.pass(7 * time.Second)
		v.closeAll([]string{id})
		v.pass(time.Second)
	}
}

func TestAStormIsOneIncidentAndItsLastAlertsPage(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 3}, func(v *vendorSite) { v.playStorm(true) })
}

func TestAStormIsOneIncidentWithOneNodeOrWithoutCrashes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, c := range []struct {
		nodes   int
		crashes bool
	}{{nodes: 1}, {nodes: 1, crashes: true}, {nodes: 3}} {
		t.Run(fmt.Sprintf("%d nodes, crashes %t", c.nodes, c.crashes), func(t *testing.T) {
			atPagerDuty(t, nil, site{nodes: c.nodes}, func(v *vendorSite) { v.playStorm(c.crashes) })
		})
	}
}

func (v *vendorSite) playStorm(crashes bool) {
	mayCrash := func() {
		if crashes {
			v.crashAndStart(v.leader())
		}
	}
	ids := v.raiseStorm(300)
	v.wantIncidents("while the summary gathers", 15*time.Second, 10, 10)
	mayCrash()
	v.wantIncidents("in the storm", 40*time.Second, 11, 11)
	summary := v.incidentTitled(stormTitle)
	if text := fmt.Sprint(summary.Details); strings.Count(text, "srv") != 20 || !strings.Contains(text, "and 270 more") {
		v.t.Errorf("the summary does not name 20 servers: %s", text)
	}
	v.textHas(v.status(v.leader()).Verdict.Text, "290 open alerts that a summary stands for")

	mayCrash()
	lasting := v.held(ids)[:3]
	v.closeAll(lists.Filter(ids, func(id string) bool { return !slices.Contains(lasting, id) }))
	v.wantIncidents("in the recovery", 4*time.Minute, 11, 1)
	v.wantIncidents("after the storm", 2*time.Minute, 14, 3)
	if left := v.held(lasting); len(left) > 0 || v.incidentTitled(stormTitle).Status != "resolved" {
		v.t.Errorf("%v have not paged, or the summary is open", left)
	}
	if requests := len(v.server.Received()); requests > 14+11+2 { // a crash may repeat a request
		v.t.Errorf("%d requests, want none for the closes of the held alerts", requests)
	}
	if s := v.status(v.leader()); len(s.Pipelines[0].Summaries) > 0 || s.Verdict.Level != v1.OK {
		v.t.Errorf("after the storm: %+v, %s", s.Pipelines[0].Summaries, s.Verdict.Text)
	}
}

func TestASummaryOpensWhileSCOMIsDown(t *testing.T) {
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(300)
		v.pass(10 * time.Second)
		v.consoles[0].SetFaults(scomtest.Faults{Status: 503})
		v.crashAndStart("primary")
		v.pass(25 * time.Second)
		v.incidentTitled(stormTitle)
	})
}

func TestAChatReadsTheSummarysTitleInItsCloseAfterARestart_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "slack"), site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(300)
		v.pass(time.Minute)
		v.stop("primary")
		v.closeAll(ids)
		v.start("primary")
		v.pass(7 * time.Minute)
		text, _ := v.shown()
		v.textHas(text, "Closed: "+stormTitle+" (only the summary)")
		if all := fmt.Sprint(v.messages()); strings.Contains(all, "Opened and closed") {
			v.t.Errorf("the chat got the closes of held alerts: %s", all)
		}
	})
}

func TestAFlappingMonitorIsOneIncident(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.flap(20)
		v.crashAndStart("primary")
		v.flap(20)
		v.textHas(fmt.Sprint(v.incidentTitled(flapTitle).Details), "srv000 is silent", "keeps opening and closing")
		v.group.Raise(deadServer(0))
		v.wantIncidents("after 40 flaps", 9*time.Minute, 4, 1)
		v.change("primary", `"Name":"pagerduty"`, `"Name":"pagerduty","Alarms":false`) // restarts no timer
		v.wantIncidents("down for good", time.Minute, 5, 2)
		v.group.StepClock(20 * time.Minute)
		v.wantIncidents("when it is calm", time.Minute, 5, 1)
	})
}

func TestFlappingPagesDespiteHoldSecondsOnceItHasLastedAsLong_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, recipe{"HoldSeconds": 60.0}, site{nodes: 1}, func(v *vendorSite) {
		v.flap(8)
		v.wantIncidents("after 56 s of faults", 5*time.Second, 0, 0)
		v.flap(1)
		v.wantIncidents("after 63 s of faults", 5*time.Second, 1, 1)
		v.incidentTitled(flapTitle)
		v.wantIncidents("when it is calm", 31*time.Minute, 1, 0)
	})
}

func TestASummaryNeverSharesAMappedKeyWithItsAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, recipe{"Mapping": recipe{"signature": "host"}}, site{nodes: 1}, func(v *vendorSite) {
		v.flap(4)
		v.group.Raise(deadServer(0))
		v.wantIncidents("down for good", 32*time.Minute, 5, 1)
	})
}

func TestAHeldAlertThatBecomesMoreSeverePages(t *testing.T) {
	atPagerDuty(t, recipe{"Filter": ""}, site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(50, func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
		v.wantIncidents("in the storm", time.Minute, 11, 11)
		v.group.Raise(deadServer(500))
		v.wantIncidents("a Critical alert of the same name", 5*time.Second, 12, 12)
		v.escalate(v.held(ids)[0])
		v.wantIncidents("after the rise", 5*time.Second, 13, 13)
		v.group.Update(v.held(ids)[0], "System", func(a *scomtest.Alert) { a.Severity = scomtest.Information })
		v.wantIncidents("after a fall", 5*time.Second, 13, 13)
	})
}

func TestARulesHeldAlertRepeatsItsSummaryUntilItsFaultIsNew_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	waitsForLookups := recipe{"Filter": "managementPack != 'Other'"} // so after a restart, a row is decided twice
	atPagerDuty(t, waitsForLookups, site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(15, ofARule)
		v.wantIncidents("in the storm", time.Minute, 11, 11)
		held := v.held(ids)
		v.pager.Resolve(v.incidentTitled(heartbeatName+" on 5 objects").Key, "Sam")
		v.wantIncidents("without a repeat", 10*time.Minute, 11, 10)
		v.group.Repeat(held[0])
		v.wantIncidents("after a repeat", 10*time.Second, 12, 11)

		v.stop("primary")
		v.pass(2 * time.Hour)
		v.group.Repeat(held[1])
		v.group.Update(held[1], onCall, func(a *scomtest.Alert) { a.Owner = onCall })
		v.start("primary")
		v.wantIncidents("after a new fault that no node saw", 10*time.Second, 13, 12)
		if slices.Contains(v.held(ids), held[1]) {
			v.t.Error("the new fault has not paged by name")
		}
		v.closeAll(ids)
		v.wantIncidents("when all are closed", 6*time.Minute, 13, 0)
	})
}

func TestResolvingASummaryChangesNothingInSCOMAndItIsReminded_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, syncBackRecipe(t, "pagerduty"), site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(300)
		v.pass(time.Minute)
		key := v.incidentTitled(stormTitle).Key
		v.pager.Resolve(key, "Sam")
		_, id, _ := strings.Cut(key, "::")
		v.ask("primary", id, "Acknowledged")
		v.wantIncidents("after the resolve", time.Minute, 11, 10)
		if s := v.status("primary"); v.closedIn(ids) > 0 || s.Verdict.Level != v1.OK || s.Outbox.Pending > 0 {
			v.t.Errorf("%d alerts are closed, and %d requests wait: %s", v.closedIn(ids), s.Outbox.Pending, s.Verdict.Text)
		}
		v.closeAll(v.held(ids)[:90])
		v.wantIncidents("after the reminder", time.Hour, 12, 11)
		v.textHas(fmt.Sprint(v.incidentTitled(stormTitle).Details), "200 open alerts")
	})
}

func TestAMuteEmptiesASummaryAndItsEndPagesOnce_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(300)
		v.pass(10 * time.Second)
		v.muteForMinutes(20, v1.MuteSelection{Host: "srv*"})
		v.wantIncidents("during the mute", 19*time.Minute, 10, 10)
		v.wantIncidents("after the mute", 3*time.Minute, 11, 11)
	})
}

func TestTurningSummariesOffSendsTheHeldAlertsAndThenClosesTheSummary(t *testing.T) {
	atPagerDuty(t, recipe{"SummariseAfter": 5}, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(40)
		v.wantIncidents("in the storm", time.Minute, 6, 6)
		v.change("primary", `"SummariseAfter":5`, `"SummariseAfter":0`)
		v.wantIncidents("without summaries", time.Minute, 41, 40)
	})
}

func TestOnlyPagersAndChatsGetSummaries_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"servicenow", "hook", "tickets"}, site{nodes: 1}, func(v *vendorSite, _ string) {
		v.raiseStorm(30)
		v.pass(v.hold + time.Minute)
		if got := len(v.server.Received()); got != 30 {
			v.t.Errorf("got %d events, want all 30", got)
		}
	})
}

func TestASummarysLinkListsItsAlertsOnEveryNode_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 2}, func(v *vendorSite) {
		ids := v.raiseStorm(620, func(a *scomtest.Alert) { a.ObjectDisplayName = "<b>" })
		v.pass(time.Minute)
		held := v.held(ids)
		v.closeAll(held[:5])
		v.pass(time.Minute)
		link := v.incidentTitled(heartbeatName + " on 610 objects").Links[0]
		_, summaryID, _ := strings.Cut(link, "/alerts/")
		for _, node := range v.members {
			page := v.get(node, "/alerts/"+summaryID)
			v.textHas(mainText(page), "Summary of 605 open alerts", "All 605")
			if strings.Contains(page, "Open in SCOM") {
				v.t.Errorf("%s treats the summary as one of SCOM's alerts: %s", node, page)
			}
			members := v.linkTo(page, `/alerts\?summary=`)
			v.textHas(v.get(node, members+"&text=srv619"), held[609], heartbeatName+" on srv619.contoso.com: &lt;b&gt;")
			closed, _ := v.group.Get(held[0])
			if got := v.rowsOf(node, members+"&text="+closed.PrincipalName); len(got) > 0 {
				v.t.Errorf("%s lists the closed alert %q", node, got)
			}
			v.textHas(v.get(node, "/destinations"), "/alerts/"+summaryID, "holds 605")
		}
		v.traceSays(held[5], "In a summary")
		v.traceSays(held[5], summaryID)

		v.closeAll(held[6:])
		v.pass(6 * time.Minute)
		v.traceSays(held[5], "after it was no longer held back")
	})
}

func TestAPreviewKnowsOfSummaries(t *testing.T) {
	atPagerDuty(t, recipe{"SummariseAfter": 5, "Filter": "severity == 'Error'"}, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(40)
		v.raiseStorm(30, func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
		v.pass(time.Minute)
		for _, test := range []struct {
			old, next          string
			opened, summarised int
		}{
			{`"SummariseAfter":5`, `"SummariseAfter":0`, 35, 0},
			{`"SummariseAfter":5`, `"SummariseAfter":6`, 0, 0},
			{"severity == 'Error'", "severity != 'Information'", 5, 25},
			{`"severity == 'Error'"`, `"severity == 'Error' or host < 'srv008'"`, 8, 0}, // three are too few for a summary
		} {
			s, err := v.operator("primary").Simulate(v.t.Context(), v.edited(test.old, test.next), v1.SimulateQuery{})
			if err != nil {
				v.t.Fatal(err)
			}
			d, _ := lists.Find(s.Destinations, func(d v1.SimulatedDestination) bool { return d.Name == "pagerduty" })
			if e := d.Effect; e == nil || e.Opened != test.opened || e.Summarised != test.summarised {
				v.t.Errorf("with %s: got %+v, want %d opened and %d summarised", test.next, e, test.opened, test.summarised)
			}
		}
	})
}
