package simulated

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

func asSecondAlert(a *scomtest.Alert) { a.Name = "Failed to Connect to Computer" }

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
		v.crashAndStart("primary") // the new leader lists the open alerts
		v.wantIncidents("after a first alert has vanished", 7*time.Minute, 6, 5)
	})
}

// SCOM returns the rows of a poll, of a reconcile and of a preview in any order.
func TestDeadServersAreOneStormIfBothAlertsComeAtOnce(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, reading := range []string{"poll", "reconcile"} {
		t.Run(reading, func(t *testing.T) {
			atPagerDuty(t, recipe{"Filter": "severity == 'Warning'"}, site{nodes: 1}, func(v *vendorSite) {
				const narrow, wide = "'Warning'", "'Error'"
				if reading == "poll" {
					v.change("primary", narrow, wide)
					v.pass(10 * time.Second)
				}
				v.raiseStorm(31, asSecondAlert)
				v.raiseStorm(30)
				if reading == "reconcile" {
					v.pass(10 * time.Second)
					s, err := v.operator("primary").Simulate(v.t.Context(), v.edited(narrow, wide), v1.SimulateQuery{})
					d, _ := lists.Find(s.Destinations, func(d v1.SimulatedDestination) bool { return d.Name == "pagerduty" })
					if err != nil || d.Effect.Opened != 11 {
						v.t.Errorf("the preview is %+v, %v, want 11 opened", d.Effect, err)
					}
					v.change("primary", narrow, wide)
				}
				v.wantIncidents("in the storm", time.Minute, 12, 12)
				v.incidentTitled(heartbeatName + " on 20 objects")
				v.incidentTitled("Failed to Connect to Computer on srv030.contoso.com")
			})
		})
	}
}

func TestAFirstAlertThatIsDismissedStandsForNoSecond_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, dismiss := range map[string]func(v *vendorSite){
		"by the Filter": func(v *vendorSite) { v.change("primary", "!inMaintenance", "name != '"+heartbeatName+"'") },
		"by a mute":     func(v *vendorSite) { v.muteForMinutes(600, v1.MuteSelection{Alert: heartbeatName}) },
	} {
		t.Run(name, func(t *testing.T) {
			atPagerDuty(t, recipe{"RemindMinutes": 2}, site{nodes: 1}, func(v *vendorSite) {
				v.raiseStorm(1)
				v.raiseStorm(1, asSecondAlert)
				v.wantIncidents("at first", 10*time.Second, 1, 1)
				v.resolveAll()
				dismiss(v)
				v.wantIncidents("afterwards", 8*time.Minute, 2, 1)
			})
		})
	}
}
