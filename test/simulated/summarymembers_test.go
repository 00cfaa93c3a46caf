package simulated

import (
	"net/http"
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

// These tests check that a summary pages when, and only when, one of its alerts would.

func ofARule(a *scomtest.Alert) { a.IsMonitorAlert = false }

func (v *vendorSite) resolveAll() {
	for _, i := range v.pager.Incidents() {
		v.pager.Resolve(i.Key, "Sam")
	}
}

func TestSilencedAlertsKeepNoOtherInASummary(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(10)
		v.pass(5 * time.Second)
		var ids []string
		for _, server := range []int{100, 101, 102, 103, 200, 201, 202, 203, 300} {
			ids = append(ids, v.group.Raise(deadServer(server)))
		}
		v.wantIncidents("in the storm", time.Minute, 11, 11)
		v.muteForMinutes(15, v1.MuteSelection{Host: "srv1*"})
		v.setMaintenanceMode(true, ids[4:7])
		v.group.SetState(ids[7], 250, onCall) // Scheduled
		v.wantIncidents("when the others are silenced", 11*time.Minute, 12, 12)
		if held := v.held(ids); !slices.Equal(held, ids[:8]) {
			v.t.Errorf("%v are held, want all but the last of %v", held, ids)
		}
		v.wantIncidents("after the mute", 10*time.Minute, 13, 12)
		v.incidentTitled(heartbeatName + " on 4 objects")
	})
}

func TestAFlappingMonitorThatReturnsTriggersItsResolvedSummary_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.flap(5)
		v.pass(time.Minute)
		v.resolveAll()
		v.wantIncidents("while it is healthy", 15*time.Minute, 4, 0)
		v.group.Raise(deadServer(0))
		v.wantIncidents("after its return", 5*time.Second, 5, 1)
	})
}

func TestTheEndOfAMuteDoesNotPageForAlertsOfASentSummary_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(60, ofARule)
		v.pass(time.Minute)
		v.muteForMinutes(20, v1.MuteSelection{Host: "srv*"})
		v.wantIncidents("during the mute", 19*time.Minute, 11, 11)
		v.resolveAll()
		v.wantIncidents("after the mute", 10*time.Minute, 11, 0)
	})
}

func TestAMuteCountsTheAlertsOfASummaryThatItsEndPagesAgain(t *testing.T) {
	atPagerDuty(t, recipe{"RemindMinutes": 3}, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(30)
		v.pass(time.Minute)
		v.muteForMinutes(6, v1.MuteSelection{Host: "srv*"})
		v.resolveAll()
		v.wantIncidents("during the mute", 5*time.Minute, 11, 0)
		if got := v1.HeldBackText(v.status("primary").Mutes...); got != "30 alerts held back" {
			v.t.Errorf("got %q, want all 30", got)
		}
		v.wantIncidents("after the mute", 2*time.Minute, 22, 11)
	})
}

func TestASummaryIsNotRemindedUnlessOneOfItsAlertsWouldBe_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, silence := range map[string]func(v *vendorSite, ids []string){
		"scheduled": func(v *vendorSite, ids []string) {
			for _, id := range ids {
				v.group.SetState(id, 250, onCall)
			}
		},
		"muted": func(v *vendorSite, _ []string) { v.muteForMinutes(480, v1.MuteSelection{Host: "srv*"}) },
		"closed": func(v *vendorSite, ids []string) {
			v.pass(57 * time.Minute)
			v.closeAll(ids)
		},
	} {
		t.Run(name, func(t *testing.T) {
			atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
				ids := v.raiseStorm(30)
				v.pass(time.Minute)
				silence(v, ids)
				v.resolveAll()
				v.wantIncidents("after the reminder's time", 65*time.Minute, 11, 0)
			})
		})
	}
}

func TestAQueuedSummaryIsWithdrawnWithItsAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.server.SetFaults(publishertest.Faults{Status: http.StatusServiceUnavailable})
		ids := v.raiseStorm(30)
		v.pass(time.Minute)
		v.closeAll(ids)
		v.pass(10 * time.Second)
		v.server.SetFaults(publishertest.Faults{})
		v.wantIncidents("after the outage", 10*time.Minute, 0, 0)
	})
}

func TestASummaryIsAcknowledgedWithItsAlerts(t *testing.T) {
	atPagerDuty(t, recipe{"Changes": "state"}, site{nodes: 1}, func(v *vendorSite) {
		v.flap(3)
		id := v.group.Raise(deadServer(0))
		v.pass(10 * time.Second)
		v.group.SetState(id, 249, onCall)
		v.pass(10 * time.Second)
		if got := v.incidentTitled(flapTitle).Status; got != "acknowledged" {
			v.t.Errorf("the summary is %s", got)
		}
	})
}

func TestAlertsShareASummaryOnlyIfTheMappingRoutesThemAlike(t *testing.T) {
	mapping := recipe{"severity": "host startsWith 'prod' ? 5 : 2", "custom_info.team": "host startsWith 'prod' ? 'ops' : 'lab'"}
	atPagerDuty(t, recipe{"Mapping": mapping}, site{nodes: 1}, func(v *vendorSite) {
		v.raiseStorm(14)
		v.raiseStorm(15, func(a *scomtest.Alert) { a.PrincipalName = "prod-" + a.PrincipalName })
		v.wantIncidents("in both storms", time.Minute, 22, 22)
		production := v.incidentTitled(heartbeatName + " on 5 objects")
		if production.Severity != "critical" || production.Details["team"] != "ops" {
			v.t.Errorf("got %+v, want it critical and for ops", production)
		}
	})
}

func TestASummaryHasAKeyOfItsOwnAtAPagingWebhook_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	entry := recipe{
		"Name": "tickets", "Type": "webhook", "Url": "https://example.com/events", "Body": "object", "Pages": true,
		"Mapping": recipe{"key": "host", "ended": "closed"},
	}
	withRecipe(t, entry, site{nodes: 1}, func(v *vendorSite) {
		v.flap(4)
		v.group.Raise(deadServer(0))
		v.pass(32 * time.Minute)
		bodies := lists.Map(v.server.Received(), func(e publishertest.Event) string { return string(e.Body) })
		ofServer := lists.Filter(bodies, func(body string) bool { return strings.Contains(body, `"key":"srv000`) })
		if len(ofServer) != 7 || !strings.Contains(ofServer[6], `"ended":false`) {
			v.t.Errorf("the server's incident is not open in the end: %s", bodies)
		}
	})
}

func TestARulesNewFailureOvertakesWarnings_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, recipe{"Filter": ""}.withoutSummaries(), site{nodes: 1}, func(v *vendorSite) {
		id := v.group.Raise(diskFull)
		v.pass(10 * time.Minute)
		v.resolveAll()
		v.raiseStorm(600, func(a *scomtest.Alert) { a.Severity = scomtest.Warning })
		v.pass(5 * time.Second)
		v.group.Repeat(id)
		v.pass(5 * time.Second)
		if !slices.ContainsFunc(v.pager.Incidents()[1:], func(i publishertest.Incident) bool { return strings.HasSuffix(i.Key, id) }) {
			v.t.Errorf("it has not paged again among %d incidents", len(v.pager.Incidents()))
		}
	})
}
