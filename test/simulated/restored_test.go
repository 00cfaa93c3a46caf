package simulated

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/memdisk"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// fromBackup replaces a stopped node by what join makes of its backup.
func (v *vendorSite) fromBackup(id string) {
	v.disks[id] = memdisk.New()
	rig.WriteSecret(v.t, v.folder(id), settings.RestoredFileName, "")
}

// afterLoss runs f in a cluster that was rebuilt from backups, after three rules and a monitor have
// raised errors while it was down.
func afterLoss(t *testing.T, s site, f func(v *vendorSite)) {
	withRecipe(t, printedRecipe(t, "pagerduty"), s, func(v *vendorSite) {
		for _, id := range v.members {
			v.stop(id)
			v.fromBackup(id)
		}
		for _, name := range []string{"Backup failed", "Job failed", "Logon failed"} {
			v.group.Raise(scomtest.Alert{Name: name, Severity: scomtest.Error})
		}
		v.raise(1)
		v.pass(10 * time.Minute)
		for _, id := range v.members {
			v.start(id)
		}
		v.wantFinding("after the restore", alert.CauseSkippedAfterLoss)
		v.sees("the restore", "triggered triggered")
		v.expectPagerAlarms("after the restore", "data-lost", "trigger")
		f(v)
	})
}

func TestARestoreIsAFindingAndAnAlarmUntilItIsConfirmed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	afterLoss(t, site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		if _, err := v.maintain("primary", "primary", "enter", true); err != nil {
			v.t.Fatal(err)
		}
		v.pass(10 * time.Second)
		for _, id := range v.members {
			if got := v.status(id).Verdict; got.Level != v1.Degraded ||
				!wordingtest.HasExplanation(got.Text, alert.CauseSkippedAfterLoss) || !strings.Contains(got.Text, " 3 ") {
				t.Errorf("%s after a failover: got %s: %s; want the 3 skipped alerts", id, got.Level, got.Text)
			}
		}
		if got, err := v.operator("secondary").Confirm(v.t.Context()); err != nil || got != (v1.Vanished{Skipped: 3, DataLoss: true}) {
			t.Errorf("got %+v, %v; want 3 skipped alerts accepted", got, err)
		}
		v.wantFinding("after the confirmation", "")
		v.crashAndStart("secondary")
		v.wantFinding("after a restart", "")
		v.expectPagerAlarms("in the end", "data-lost", "trigger", "resolve")
		if got := len(v.pager.Incidents()); got != 2 {
			t.Errorf("got %d incidents, want those of the monitor and the alarm", got)
		}
	})
}

func TestTheAlertsThatARestoreHasSkippedCanBeSent(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, send := range map[string]func(v *vendorSite){
		"FirstStart": func(v *vendorSite) { v.change("primary", `"Type":`, `"FirstStart":"open","Type":`) },
		"rewind": func(v *vendorSite) {
			if _, err := v.operator("primary").Rewind(v.t.Context(), v1.RewindOrder{Pipeline: "alerts/pagerduty", To: time.Now().Add(-time.Hour)}); err != nil {
				v.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			afterLoss(t, site{}, func(v *vendorSite) {
				send(v)
				v.sees("the request", "triggered triggered triggered triggered triggered")
			})
		})
	}
}

func TestAPagerThatIsAddedAfterARestoreSkipsWithoutAFinding(t *testing.T) {
	afterLoss(t, site{}, func(v *vendorSite) {
		v.change("primary", `"Name":"pagerduty"`, `"Name":"another"`, "file:pagerduty-key", "plain:"+strings.Repeat("a", 32))
		v.wantFinding("with a new pager", "")
	})
}

func TestABackupInAClusterThatHasItsStateIsNoFinding_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		v.formed()
		v.raise(3)
		v.pass(10 * time.Minute)
		v.change("primary", `"Name":"pagerduty"`, `"Name":"another"`, "file:pagerduty-key", "plain:"+strings.Repeat("a", 32)) // which skips them
		v.stop("primary")
		v.fromBackup("primary")
		v.start("primary")
		v.wantFinding("after the restore", "")
	})
}

func TestVanishedAlertsAreAFindingUntilTheyAreClosed_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withRecipe(t, printedRecipe(t, "pagerduty"), site{nodes: 3, node: fewHeartbeats(), settings: `"ReconcileMinutes": 5,`}, func(v *vendorSite) {
		ids := v.raise(6)
		v.sees("the errors", strings.TrimSpace(strings.Repeat("triggered ", 6)))
		for _, id := range ids[1:] {
			v.group.Delete(id)
		}
		v.pass(6 * time.Minute)
		v.wantFinding("after the grooming", alert.CauseVanished)
		if got := v.trace("primary", ids[1]).Alerts[0].Why; !strings.Contains(got, "SCOM no longer shows 5 of") {
			v.t.Errorf("trace: got %q, want the vanished alerts", got)
		}
		v.crash("primary")
		for range 1200 {
			if v.pass(100 * time.Millisecond); v.leader() == "secondary" && v.status("secondary").Verdict.Level == v1.OK {
				v.t.Fatal("the status is OK after the failover")
			}
		}
		v.start("primary")
		v.wantFinding("after the failover", alert.CauseVanished)
		if got, err := v.operator(v.leader()).Confirm(v.t.Context()); err != nil || got.Vanished != 10 {
			v.t.Fatalf("got %+v, %v; want 5 vanished alerts at each of two destinations", got, err)
		}
		v.await("the status is OK", time.Minute, func() bool { return v.status(v.leader()).Verdict.Level == v1.OK })
		v.pass(10 * time.Second)
		if got := v.seen(); strings.Count(got, "resolved") != 5 {
			v.t.Errorf("got %q, want 5 resolved", got)
		}
		v.crashAndStart(v.leader())
		v.wantFinding("after the closes", "")
	})
}

func TestTheStatusAsksAgainIfTheClosesOfVanishedAlertsAreInterrupted_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, interrupt := range map[string]func(v *vendorSite){
		"failover": func(v *vendorSite) { v.crashAndStart(v.leader()) },
		"settings": func(v *vendorSite) { v.change(v.leader(), `"MaxRequestsPerMinute":6`, `"MaxRequestsPerMinute":7`) },
	} {
		t.Run(name, func(t *testing.T) {
			entry := printedRecipe(t, "pagerduty").withoutSummaries()
			withRecipe(t, entry, site{nodes: 3, node: fewHeartbeats(), settings: `"ReconcileMinutes": 5,`}, func(v *vendorSite) {
				confirm := func(when string, resolved int) {
					v.wantFinding(when, alert.CauseVanished)
					if _, err := v.operator(v.leader()).Confirm(v.t.Context()); err != nil {
						v.t.Fatal(err)
					}
					v.await("the resolves "+when, 2*time.Minute, func() bool { return strings.Count(v.seen(), "resolved") == resolved })
				}
				ids := v.raise(16)
				v.sees("the errors", strings.TrimSpace(strings.Repeat("triggered ", 16)))
				v.change("primary", `"Type":`, `"MaxRequestsPerMinute":6,"Type":`)
				for _, id := range ids[:10] {
					v.group.Delete(id)
				}
				v.pass(6 * time.Minute)
				confirm("after the grooming", 7) // the other three alone would be too few to ask about
				interrupt(v)
				v.pass(time.Minute)
				confirm("after the interruption", 10)
				v.wantFinding("in the end", "")
			})
		})
	}
}
