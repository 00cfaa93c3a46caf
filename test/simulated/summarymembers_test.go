package simulated

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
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

func TestMutedAlertsAndThoseInMaintenanceModeKeepNoOtherInASummary(t *testing.T) {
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
		for _, id := range ids[4:8] {
			a, _ := v.group.Get(id)
			a.InMaintenance = true
			v.group.Raise(a) // unlike Update, this keeps LastModified, as SCOM does
		}
		v.wantIncidents("when the others are silenced", 11*time.Minute, 12, 12)
		if held := v.held(ids); !slices.Equal(held, ids[:8]) {
			v.t.Errorf("%v are held, want all but the last of %v", held, ids)
		}
		v.wantIncidents("after the mute", 10*time.Minute, 13, 12)
		v.incidentTitled(heartbeatName + " on 4 objects")
	})
}

// The first night's ten alerts have been sent. They must count too, or each night would page more.
func TestEachNightsFailuresOfARuleAreAStormOfTheirOwn(t *testing.T) {
	testmain.SkipUnlessReal(t)
	entry := printedRecipe(t, "ntfy")
	entry["MaxRequestsPerMinute"] = 0
	withRecipe(t, entry, site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(40, ofARule)
		for night := 1; night <= 3; night++ {
			v.pass(time.Second)
			if night == 3 {
				v.change("primary", `"Name":"ntfy"`, `"Name":"ntfy","Alarms":false`)
			}
			v.pass(2 * time.Minute)
			all := v.ntfy.Notifications()
			if last := all[len(all)-1]; len(all) != 11*night || !strings.HasPrefix(last.Title, heartbeatName+" on 30 objects") {
				v.t.Fatalf("night %d: %d notifications, and the last is %+v", night, len(all), last)
			}
			v.group.StepClock(24 * time.Hour)
			v.pass(time.Minute)
			slices.Reverse(ids)
			for _, id := range ids {
				v.group.Repeat(id)
				v.pass(200 * time.Millisecond)
			}
		}
	})
}

func TestNoEndReadsAsAnAllClearWhileAlertsAreHeld(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, vendor := range []string{"ntfy", "slack"} {
		t.Run(vendor, func(t *testing.T) {
			withRecipe(t, printedRecipe(t, vendor), site{nodes: 1}, func(v *vendorSite) {
				named := v.raiseStorm(10)
				v.pass(5 * time.Second)
				held := v.raiseStorm(8, func(a *scomtest.Alert) {
					a.PrincipalName = "held-" + a.PrincipalName
					a.ObjectID = ""
				})
				v.pass(2 * time.Minute)
				v.closeAll(named)
				v.pass(2 * time.Minute)
				v.textHas(v.lastBody(), "Closed: ", "Still open: 8 other alerts of this name")

				v.closeAll(held[1:])
				v.pass(6 * time.Minute)
				if last := v.lastBody(); !strings.Contains(last, "held-srv000") || strings.Contains(last, "Closed") {
					v.t.Errorf("the last message is %s, want the server that is still down", last)
				}
			})
		})
	}
}

func (v *vendorSite) lastBody() string {
	all := v.server.Received()
	return string(all[len(all)-1].Body)
}

func TestADeadServerIsOnePageInEveryLanguage(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, recipe{}.withoutSummaries(), site{nodes: 1}, func(v *vendorSite) {
		heartbeat := scomtest.Rule{Name: "Microsoft.SystemCenter.HealthService.Heartbeat", DisplayName: "Taktfehler", Monitor: true}
		ping := scomtest.Rule{Name: "Microsoft.SystemCenter.HealthService.ComputerDown", DisplayName: "Keine Verbindung", Monitor: true}
		raise := func(monitor scomtest.Rule, host string) string {
			monitor.Pack = "Microsoft.SystemCenter.2007"
			v.group.SetRule(monitor)
			id := v.group.Raise(monitor.Alert(scomtest.Alert{
				Severity: scomtest.Error, ObjectPath: alert.WatchersPath, ObjectDisplayName: host + ".contoso.com",
			}))
			v.pass(5 * time.Second)
			return id
		}
		raise(heartbeat, "first")
		raise(ping, "first")
		v.wantIncidents("before the monitors are known", 0, 2, 2)

		closed := raise(heartbeat, "recovers")
		second := raise(ping, "recovers")
		vanished := raise(heartbeat, "vanishes")
		raise(ping, "vanishes")
		v.crashAndStart("primary")
		v.wantIncidents("afterwards", 6*time.Minute, 4, 4)
		v.traceSays(second, "the first stands for both")

		v.closeAll([]string{closed})
		v.wantIncidents("while the second alert may still close", 4*time.Minute, 4, 3)
		v.crashAndStart("primary") // restarts no timer
		v.wantIncidents("when it has outlasted the first", 70*time.Second, 5, 4)
		v.group.Delete(vanished)
		v.muteForMinutes(1, v1.MuteSelection{Host: "other"}) // its end starts a reconcile
		v.wantIncidents("after a first alert has vanished", 7*time.Minute, 6, 5)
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

func TestTheEndOfAMuteIsOneStormOfDeadServers(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		v.muteForMinutes(1, v1.MuteSelection{Host: "srv*"})
		v.raiseStorm(30)
		v.raiseStorm(31, func(a *scomtest.Alert) { a.Name = "Failed to Connect to Computer" })
		v.wantIncidents("after the mute", 2*time.Minute, 12, 12)
		v.incidentTitled(heartbeatName + " on 20 objects")
		v.incidentTitled("Failed to Connect to Computer on srv030.contoso.com")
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
