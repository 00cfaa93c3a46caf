package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

func (v *vendorSite) triggers() map[string][]time.Time {
	return (&rig.Pager{PagerDuty: v.pager}).Triggers()
}

// pagesPromptly raises new errors for a while. The time is simulated, so only the order of requests can delay them.
func (v *vendorSite) pagesPromptly(during, limit time.Duration) {
	v.t.Helper()
	for end := time.Now().Add(during); time.Now().Before(end); v.pass(17 * time.Second) {
		raised := time.Now()
		v.incident(diskFull)
		if got := v.status(v.leader()).Verdict; got.Level != v1.OK || time.Since(raised) > limit {
			v.t.Fatalf("a page took %v, and the status is %+v", time.Since(raised), got)
		}
	}
}

func TestEachAlertOfAStormGetsOneReminderInAnInterval_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	n := testmain.Size(100, 2000)
	interval := time.Duration(n) * 1800 * time.Millisecond
	withRecipe(t, reminding(t, "pagerduty", int(interval.Minutes())).withoutSummaries(), site{}, func(v *vendorSite) {
		ids := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{unhealthyMonitor()}, n))
		v.pass(interval - 10*time.Second)
		v.pagesPromptly(interval-20*time.Second, 5*time.Second)
		triggers := v.triggers()
		for _, id := range ids {
			if got := triggers[strings.ToLower(id)]; len(got) != 2 {
				v.t.Fatalf("got triggers at %v, want the first one and a reminder", got)
			}
		}
		if got := len(v.pager.Incidents()); got != len(triggers) {
			v.t.Errorf("got %d incidents for %d alerts", got, len(triggers))
		}
	})
}

func TestTooManyRemindersStretchTheIntervalAndLeaveNobodyOut_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := reminding(t, "pagerduty", 1).withoutSummaries()
	r["MaxRequestsPerMinute"] = 24 // so a round of 36 takes over three minutes
	withRecipe(t, r, site{}, func(v *vendorSite) {
		rule := v.incident(diskFull)
		ids := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{unhealthyMonitor()}, 36))
		v.pass(2 * time.Minute)
		for range 20 {
			v.group.Repeat(rule)
			v.pagesPromptly(time.Second, 6*time.Second)
		}
		triggers := v.triggers()
		for _, id := range ids {
			if got := triggers[strings.ToLower(id)]; len(got) < 2 || len(got) > 4 {
				v.t.Fatalf("a monitor's alert got triggers at %v, want one in each round", got)
			}
		}
		if got := triggers[strings.ToLower(rule)]; len(got) < 7 {
			v.t.Errorf("a rule that keeps failing got triggers at %v, want one in each minute", got)
		}
	})
}

func TestRemindersOfRulesThatFillTheQueueLeaveNoMonitorOut_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	r := reminding(t, "pagerduty", 1).withoutSummaries()
	r["MaxRequestsPerMinute"] = 24
	withRecipe(t, r, site{}, func(v *vendorSite) {
		rules := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 40))
		v.pass(2 * time.Minute)
		monitor := v.incident(unhealthyMonitor())
		for _, id := range slices.Repeat(rules, 4) {
			v.group.Repeat(id)
			v.pass(1600 * time.Millisecond)
		}
		if got := v.triggers()[strings.ToLower(monitor)]; len(got) < 3 {
			v.t.Errorf("the monitor's alert got triggers at %v, want reminders", got)
		}
	})
}
