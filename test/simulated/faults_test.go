package simulated

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
)

// quick makes back-offs short against the hours that pass in a bubble, long against its milliseconds.
const quick = `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20, "HeartbeatSeconds": 0,`

// inBothModes runs a test against consoles in network mode, and again in Windows mode.
func inBothModes(t *testing.T, test func(t *testing.T, windows bool)) {
	t.Parallel()
	t.Run("network", func(t *testing.T) { test(t, false) })
	t.Run("windows", func(t *testing.T) { test(t, true) })
}

// checkWell demands that the page is green again, that no alert came twice, and that so many are parked.
func (w *world) checkWell(parked int) {
	w.t.Helper()
	w.await("the page is green", 2*time.Minute, func() bool {
		v := w.status("primary").Verdict
		return v.Level == "ok" || parked > 0 && wordingtest.HasExplanation(v.Text, alert.CauseParked)
	})
	if n := w.status("primary").Parked.Count; n != parked {
		w.t.Errorf("%d entries are parked, want %d", n, parked)
	}
	if d := w.duplicates(); d > 0 {
		w.t.Errorf("%d events arrived twice, want none", d)
	}
}

// A SCOM that takes connections and answers nothing is told on the page once a poll has timed out, by the
// leader after that, too, and since when it hangs.
func TestTheVerdictTellsOfASCOMThatHangs_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.raise(3)
		w.awaitDelivered(30 * time.Second)
		hung := time.Now()
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.pass(80 * time.Second) // a slow question may take 60
		if v := w.status("primary").Verdict; v.Level == "ok" || claimsDelivery(v.Text) || v.Do == "" {
			t.Errorf("80 s into it the page says %s %q, do %q", v.Level, v.Text, v.Do)
		}
		w.pass(70 * time.Second)
		v := w.status("primary").Verdict
		if v.Level != "stopped" || v.Since.Before(hung) || v.Since.After(hung.Add(80*time.Second)) {
			t.Errorf("150 s into it the page says %s %q since %v; it hangs since %v", v.Level, v.Text, v.Since, hung)
		}
		if got := w.own("scom-outage"); len(got) != 0 {
			t.Errorf("self-alerts before OutageAlertAfter: %v", got)
		}
		w.stop("primary")
		w.pass(80 * time.Second)
		if next := w.status("secondary").Verdict; next.Level == "ok" || next.Since.Sub(v.Since).Abs() > time.Second {
			t.Errorf("80 s into its term the next leader says %s %q since %v; the last one said since %v", next.Level, next.Text, next.Since, v.Since)
		}
		w.start("primary")
		w.consoles[0].Heal()
		w.raise(2)
		w.awaitDelivered(5 * time.Minute)
		w.pass(10 * time.Second)
		if v := w.status(w.leader()).Verdict; v.Level != "ok" {
			t.Errorf("afterwards the page says %s %q", v.Level, v.Text)
		}
	})
}

// SCOM is away from the very first day, when not even its management group's name is known: that is
// an outage like any other.
func TestSCOMAwayFromTheFirstDayIsTold(t *testing.T) { inBothModes(t, scomAwayFromTheFirstDay) }

func scomAwayFromTheFirstDay(t *testing.T, windows bool) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{windows: windows, unnamed: true, settings: `"LowerTimeoutBound": 2, "UpperTimeoutBound": 20,`})
		defer w.close()
		w.raise(3)
		w.consoles[0].SetFaults(scomtest.Faults{Hang: true})
		w.start("primary")
		w.pass(7 * time.Minute)
		if v := w.status("primary").Verdict; !contains(v.Text, notDelivering) {
			t.Errorf("the page says %q", v.Text)
		}
		if got, want := fmt.Sprint(w.own("scom-outage")), "[5]"; got != want {
			t.Errorf("self-alerts after 7 minutes: severities %s, want %s", got, want)
		}
		if !windows { // another term clears the alarm
			w.stop("primary")
			w.start("primary")
			w.pass(5 * time.Second)
		}
		w.consoles[0].Heal()
		w.awaitDelivered(2 * time.Minute)
		w.pass(time.Minute)
		if got, want := fmt.Sprint(w.own("scom-outage")), "[5 0]"; got != want {
			t.Errorf("self-alerts after recovery: severities %s, want %s", got, want)
		}
		signatures := map[string]bool{}
		for _, e := range w.lams[0].Received() {
			if strings.HasSuffix(e.ExternalID, "::scom-outage") {
				signatures[e.ExternalID] = true
			}
		}
		if len(signatures) != 1 {
			t.Errorf("the alarm and its end have different signatures: %v", signatures)
		}
		w.checkWell(0)
	})
}

// Rows that are committed up to 30 s after the time they carry are not missed.
func TestLateCommitsArrive(t *testing.T) { inBothModes(t, lateCommitsArrive) }

func lateCommitsArrive(t *testing.T, windows bool) {
	late := func(r *rand.Rand) time.Duration { return time.Duration(r.Int64N(int64(30 * time.Second))) }
	inWorld(t, site{windows: windows, scom: scomtest.Options{LateCommit: late, Seed: 7}, settings: quick}, func(w *world) {
		for range 60 {
			w.raise(5)
			w.pass(2 * time.Second)
		}
		w.pass(30 * time.Second)
		w.awaitDelivered(time.Minute)
		w.checkWell(0)
	})
}

// 15,000 rows in one answer: duplicates among them, in no order.
func TestStormOf15000_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inBothModes(t, stormOf15000)
}

func stormOf15000(t *testing.T, windows bool) {
	inWorld(t, site{windows: windows, scom: scomtest.Options{DuplicateEvery: 10}, settings: quick}, func(w *world) {
		w.raise(10)
		w.awaitDelivered(30 * time.Second)
		w.raise(15_000)
		w.awaitDelivered(2 * time.Minute)
		w.checkWell(0)
		if got := w.status("primary").Totals.Processed; got != 15_010 {
			t.Errorf("total alerts processed: %d, want 15010", got)
		}
	})
}
