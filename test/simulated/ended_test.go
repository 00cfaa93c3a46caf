package simulated

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/browser"
	"scomconnector/test/testmain"
)

func (w *world) serves(node, path string, texts ...string) {
	w.t.Helper()
	got := w.get(node, path)
	for _, text := range texts {
		if text, absent := strings.CutPrefix(text, "!"); strings.Contains(got, text) == absent {
			w.t.Errorf("%s of %s has %q: got %t, want %t", path, node, text, absent, !absent)
		}
	}
}

func endedSeries(cause string, n int) string {
	return fmt.Sprintf("scomconnector_syncback_ended_alerts{cause=%q,destination=\"pagerduty\"} %d\n", cause, n)
}

// endSome has one alert ended without a person, and then more by the timer than the page lists.
func (v *vendorSite) endSome() (undecided string, timedOut []string) {
	target := v.incident(diskFull)
	undecided = v.incident(diskFull)
	v.pager.Merge(v.keyOf(undecided), v.keyOf(target), responder)
	v.pager.ResolveAlert(v.keyOf(undecided), responder)
	timedOut = v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 22))
	v.pass(time.Minute)
	for _, id := range timedOut {
		v.pager.AutoResolve(v.keyOf(id))
	}
	v.pass(2 * time.Minute)
	return undecided, timedOut
}

func TestEndedAlertsAreCountedListedAndSentAgain(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{nodes: 3, node: fewHeartbeats()}, func(v *vendorSite) {
		v.serves("secondary", "/metrics", endedSeries("no_person", 0), endedSeries("timer", 0))
		undecided, timedOut := v.endSome()
		v.serves("primary", "/metrics", endedSeries("no_person", 1), endedSeries("timer", 22), endedSeries("skipped", 0))
		const command = "scomconnector send --ended --destination pagerduty"
		for _, node := range []string{"primary", "secondary"} {
			v.serves(node, "/destinations", "Needs a decision", command, "20 of 23", `href="/alerts/`+undecided)
			if got := v.status(node).Verdict; !wordingtest.HasExplanation(got.Text, alert.CauseEndedButOpenInSCOM) || !strings.Contains(got.Do, command) {
				v.t.Errorf("%s: got %+v", node, got)
			}
		}

		_, err := v.operator("witness").SendOpen(v.t.Context(), v1.OpenOrder{Destination: "default", Ended: true})
		v.refusedWith(err, 422, "has no SyncBack")
		before := len(v.server.Received())
		for _, c := range []struct {
			dryRun        bool
			count, events int
		}{{true, 23, 0}, {false, 23, 23}, {false, 0, 23}} {
			sent, err := v.operator("witness").SendOpen(v.t.Context(), v1.OpenOrder{Destination: "pagerduty", Ended: true, DryRun: c.dryRun})
			if v.pass(2 * time.Minute); err != nil || sent.Open != c.count || len(v.server.Received())-before != c.events {
				v.t.Fatalf("got %+v, %v and %d events, want %+v", sent, err, len(v.server.Received())-before, c)
			}
		}
		for _, id := range append(timedOut, undecided) {
			if _, open := v.pager.IncidentOf(v.keyOf(id)); !open {
				v.t.Errorf("%s has no open incident", id)
			}
		}
		v.awaitLevel(v1.OK)
		v.serves("primary", "/destinations", "Working", "!"+command)

		v.change("primary", `"SyncBack":["close","acknowledge","ticket"]`, `"SyncBack":[]`)
		v.pass(time.Minute)
		v.serves("primary", "/metrics", "!syncback_ended_alerts")
		v.serves("secondary", "/destinations", "!SyncBack")
	})
}

func TestThousandsOfEndedAlertsAreSentAgain_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "servicenow", site{}, func(v *vendorSite) {
		ids := v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 3000))
		v.pass(2 * time.Minute)
		for _, id := range ids {
			v.now.CloseAlert(v.keyOf(id), "system")
		}
		v.await("all have ended", 5*time.Minute, func() bool { v.pass(15 * time.Second); return v.status("primary").SyncBacks[0].Undecided == len(ids) })
		if sent, err := v.operator("primary").SendOpen(v.t.Context(), v1.OpenOrder{Destination: "servicenow", Ended: true}); err != nil || sent.Open != len(ids) {
			v.t.Fatalf("got %+v, %v", sent, err)
		}
		v.pass(3 * time.Minute)
		if s := v.status("primary"); s.Verdict.Level != v1.OK || s.SyncBacks[0].Ended != 0 || s.SyncBacks[0].Compared != len(ids) {
			v.t.Errorf("got %s, %+v", s.Verdict.Text, s.SyncBacks[0])
		}
		if slices.ContainsFunc(v.now.Alerts(), func(a publishertest.ServiceNowAlert) bool { return a.Closed }) {
			v.t.Error("some alert is still closed in ServiceNow")
		}
	})
}

func TestANewLeaderSaysHowManyAlertsAreLeftToCompare_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		v.incident(diskFull)
		v.group.RaiseAll(slices.Repeat([]scomtest.Alert{diskFull}, 200))
		v.pass(3 * time.Minute)
		v.stop("primary")
		v.start("primary")
		says := func() bool { return strings.Contains(fmt.Sprint(v.status("primary").Destinations), "left to compare") }
		v.await("an OK status with the number", time.Minute, func() bool { return says() && v.status("primary").Verdict.Level == v1.OK })
		v.serves("primary", "/", "left to compare")
		v.serves("primary", "/destinations", "Comparing")
		v.await("the end of the comparison", 5*time.Minute, func() bool { return !says() })
		if got := v.status("primary").SyncBacks[0]; got.Compared != 201 {
			v.t.Errorf("got %+v, want 201 compared", got)
		}
	})
}

func TestDoctorIsGivenOnlyOpenAlertsThatWereSentAMinuteAgo(t *testing.T) {
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		after := func(d time.Duration, want ...string) {
			v.t.Helper()
			if v.pass(d); !slices.Equal(v.status("primary").SyncBacks[0].SampleKeys, want) {
				v.t.Errorf("got %q, want %q", v.status("primary").SyncBacks[0].SampleKeys, want)
			}
		}
		v.setConditions(publishertest.VendorConditions{EventDelay: time.Hour})
		id := v.group.Raise(diskFull)
		after(55 * time.Second)
		after(time.Minute, v.keyOf(id))
		v.group.SetState(id, scomtest.Closed, onCall)
		after(30 * time.Second)
	})
}

func TestTheFirstScreenWithEndedAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	browser.Require(t)
	var ended scene
	r := syncBackRecipe(t, "pagerduty")
	withRecipe(t, r, site{unnamed: true}, func(v *vendorSite) {
		v.endSome()
		ended = v.scene("ended", "primary", v1.Degraded)
	})
	showScene(t, ended)
}

func TestAnAcknowledgedAlertThatIsSentAgainPages(t *testing.T) {
	withSyncBack(t, "pagerduty", site{}, func(v *vendorSite) {
		ids := []string{v.incident(unhealthyDisk()), v.incident(unhealthyDisk())}
		for _, id := range ids {
			v.acknowledge(id)
			v.scomShows(id, 249)
			v.resolve(id)
		}
		v.group.Repeat(ids[0]) // so that the order finds a version that no poll has shown
		if _, err := v.operator("primary").Send(v.t.Context(), v1.SendOrder{Alert: ids[0], Destination: "pagerduty"}); err != nil {
			v.t.Fatal(err)
		}
		v.keepsEscalating(ids[0])

		v.consoles[0].SetFaults(scomtest.Faults{Down: true}) // so that the next leader has to send it
		if sent, err := v.operator("primary").SendOpen(v.t.Context(), v1.OpenOrder{Destination: "pagerduty", Ended: true}); err != nil || sent.Open != 1 {
			v.t.Fatalf("got %+v, %v", sent, err)
		}
		v.restarted()
		v.consoles[0].Heal()
		v.keepsEscalating(ids[1])
	})
}
