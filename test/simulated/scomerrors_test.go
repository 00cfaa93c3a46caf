package simulated

import (
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestNoTimeIsSkippedForAFaultOfTheDatabase_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: quick}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		w.pass(3 * time.Minute)
		w.consoles[0].SetFaults(scomtest.Faults{Throws: "UnknownDatabaseException", OnlyWithRows: true})
		w.group.SetState(w.raise(1)[0], scomtest.Closed, "x")
		w.pass(5 * time.Minute)
		for range 10 {
			w.pass(7 * time.Second)
			if v := w.status("primary").Verdict; !wordingtest.HasAction(v.Do, alert.CauseDatabase) {
				t.Fatalf("the page says %q, do %q", v.Text, v.Do)
			}
		}
		w.consoles[0].Heal()
		w.awaitDelivered(2 * time.Minute)
	})
}

func TestAFailingReconcileStaysAmberUntilOneSucceeds_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: `"ReconcileMinutes": 10,` + hook}, func(w *world) {
		defer w.openHook().Close()
		w.raise(1)
		w.wantFinding("at first", "")
		w.consoles[0].SetFaults(scomtest.Faults{FailsCriteria: "ResolutionState <> '255'"})
		w.pass(45 * time.Minute)
		w.wantFinding("after two intervals", alert.CauseOverdue)
		logged := len(w.log.String())
		w.crashAndStart("primary")
		for second := range 120 {
			w.pass(time.Second)
			if v := w.status("primary").Verdict; v.Level == v1.OK || second > 20 && !wordingtest.HasExplanation(v.Text, alert.CauseOverdue) {
				t.Fatalf("after a restart: got %+v", v)
			}
		}
		if got := w.status("primary").Warnings; strings.Count(strings.Join(got, "\n"), "could not be compared") != 1 {
			t.Errorf("got %q, want one warning for both destinations", got)
		}
		if !strings.Contains(w.log.String()[logged:], "the reconcile keeps failing:") {
			t.Errorf("the new process does not log the cause: %s", w.log.String()[logged:])
		}
		w.consoles[0].Heal()
		w.pass(5 * time.Minute)
		w.wantFinding("after the repair", "")
		w.consoles[0].SetFaults(scomtest.Faults{FailsCriteria: "ResolutionState <> '255'"})
		w.crashAndStart("primary")
		w.wantFinding("after one more failure", "")
	})
}

// The next regular pass is a day away. So the one at the start must be repeated until it has read
// all open alerts, or its warnings would stay that long.
func TestAnIncompleteFirstPassIsRepeatedAlthoughReconcilesAreRare_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	byHost := strings.Replace(hook, `"Type"`, `"Computers": ["*.corp"], "FirstStart": "open", "Type"`, 1)
	inWorld(t, site{settings: `"ReconcileMinutes": 1440,` + byHost}, func(w *world) {
		defer w.openHook().Close()
		w.printerFails()
		w.wantFinding("at first", "")

		w.consoles[0].SetFaults(scomtest.Faults{FailsCriteria: "ResolutionState <> '255'"})
		w.crashAndStart("primary")
		w.pass(3 * time.Minute)
		w.consoles[0].Heal()
		w.pass(15 * time.Minute)

		w.wantFinding("after the repair", "")
		if warnings := w.status("primary").Warnings; strings.Contains(strings.Join(warnings, "\n"), "SCOM does not show") {
			w.t.Errorf("got %q, want no warning about unread alerts", warnings)
		}
	})
}

func TestReconcileMinutesOfZeroStillFindsACloseThatNoPollShows(t *testing.T) {
	inWorld(t, site{node: fewHeartbeats(), settings: slowly + `"ReconcileMinutes": 0,`}, func(w *world) {
		id := w.raise(2)[0]
		w.awaitDelivered(2 * time.Minute)
		w.pass(5 * time.Minute) // the reconcile at the start is over

		w.consoles[0].SetFaults(scomtest.Faults{Down: true})
		w.group.SetState(id, scomtest.Closed, "anna")
		w.pass(5 * time.Minute)
		if removed := w.group.Groom(w.group.Now()); removed != 1 {
			t.Fatalf("SCOM has removed %d alerts, want 1", removed)
		}
		w.consoles[0].Heal()
		w.pass(30 * time.Minute)

		isClose := func(e publishertest.Event) bool { return strings.EqualFold(e.ExternalID, id) && e.Severity == 0 }
		if !slices.ContainsFunc(w.lams[0].Received(), isClose) {
			t.Errorf("the alert is still open at the LAM; the status: %s", w.status("primary").Verdict.Text)
		}
	})
}
