package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// These tests are about the storms of rules, whose alerts stay open and repeat.

// The first night's ten alerts have been sent. They must count too, or each night would page more.
// The second night has an edit of the destination, and the third a mute.
func TestEachNightsFailuresOfARuleAreAStormOfTheirOwn(t *testing.T) {
	testmain.SkipUnlessReal(t)
	entry := printedRecipe(t, "ntfy")
	entry["MaxRequestsPerMinute"] = 0
	withRecipe(t, entry, site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(40, ofARule)
		for night := 1; night <= 3; night++ {
			v.pass(time.Second)
			if night == 2 {
				v.change("primary", `"Name":"ntfy"`, `"Name":"ntfy","Alarms":false`)
			}
			v.pass(2 * time.Minute)
			all := v.ntfy.Notifications()
			if last := all[len(all)-1]; len(all) != 11*night || !strings.HasPrefix(last.Title, heartbeatName+" on 30 objects") {
				v.t.Fatalf("night %d: %d notifications, and the last is %+v", night, len(all), last)
			}
			v.group.StepClock(24 * time.Hour)
			v.pass(time.Minute)
			if night == 2 {
				v.muteForMinutes(1, v1.MuteSelection{Host: "srv*"})
			}
			slices.Reverse(ids)
			for _, id := range ids {
				v.group.Repeat(id)
				v.pass(200 * time.Millisecond)
			}
		}
	})
}

// keepFailing lets the rules fail every 25 minutes, for longer than a new fault must be quiet.
func (v *vendorSite) keepFailing(ids []string) {
	for range 3 {
		v.group.StepClock(25 * time.Minute)
		v.pass(10 * time.Second)
		for _, id := range ids {
			v.group.Repeat(id)
		}
		v.pass(10 * time.Second)
	}
}

func TestNeitherARestartNorAMuteMakesSteadyFailuresNew(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		ids := v.raiseStorm(20, ofARule)
		v.pass(time.Minute)
		v.keepFailing(ids)
		ids = append(ids, v.raiseStorm(8, ofARule)...) // an hour later, these are sent by name too
		v.wantIncidents("at first", 10*time.Second, 19, 19)

		v.stop("primary")
		for _, id := range ids {
			v.group.Repeat(id)
		}
		v.start("primary")
		v.wantIncidents("after a restart", time.Minute, 19, 19)
		v.muteForMinutes(2, v1.MuteSelection{Host: "srv*"})
		v.keepFailing(ids)
		v.wantIncidents("after a mute", 3*time.Minute, 19, 19)
	})
}

func TestABatchDoesNotPageForAlertsThatHaveEnteredMaintenanceMode_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atPagerDuty(t, nil, site{nodes: 1}, func(v *vendorSite) {
		var last []string
		for _, pause := range []time.Duration{40 * time.Second, time.Minute, 2 * time.Minute, 75 * time.Second} {
			last = v.raiseStorm(15, ofARule)
			v.pass(pause)
		}
		v.group.Raise(scomtest.Alert{Name: "later", Severity: scomtest.Warning}) // no poll returns the others again
		v.wantIncidents("while the fourth batch waits", time.Minute, 13, 11)
		v.setMaintenanceMode(true, last)
		v.wantIncidents("afterwards", 4*time.Minute, 13, 11)
	})
}
