package simulated

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/testmain"
)

// withIdlePager runs f in a pair whose pager gets no alert, and whose outages raise an alarm after
// five minutes.
func withIdlePager(t *testing.T, f func(v *vendorSite)) {
	pair := site{nodes: 2, node: fewHeartbeats(), settings: `"OutageAlertAfter": 300,`}
	withRecipe(t, printedRecipe(t, "pagerduty"), pair, func(v *vendorSite) {
		v.awaitVoters()
		f(v)
	})
}

// cutOffPager makes the pager unreachable for all nodes, and waits for the red status.
func (v *vendorSite) cutOffPager() {
	for _, id := range v.members {
		v.net.Cut(host(id), vendorHost)
	}
	v.await("a red status", 3*time.Minute, func() bool { return v.status(v.leader()).Verdict.Level == v1.Stopped })
}

func (v *vendorSite) reconnectPager() {
	for _, id := range v.members {
		v.net.Heal(host(id), vendorHost)
	}
}

func (v *vendorSite) expectRecoveryWithoutIncident() {
	v.t.Helper()
	if verdict := v.status(v.leader()).Verdict; verdict.Level == v1.Stopped || v.seen() != "" {
		v.t.Errorf("got %+v and the incidents %q, want no red status and no incident", verdict, v.seen())
	}
}

func TestAnIdlePagersOutageRaisesAndClearsItsAlarm(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withIdlePager(t, func(v *vendorSite) {
		v.cutOffPager()
		v.pass(4 * time.Minute)
		v.reconnectPager()
		v.pass(3 * time.Minute)
		v.expectMoogsoftAlarms("after a short outage", pagerOutage)
		v.expectRecoveryWithoutIncident()

		v.cutOffPager()
		v.pass(295 * time.Second)
		v.expectMoogsoftAlarms("before OutageAlertAfter", pagerOutage)

		v.pass(30 * time.Second)
		v.expectMoogsoftAlarms("after OutageAlertAfter", pagerOutage, 5)

		v.reconnectPager()
		v.pass(time.Minute)
		v.expectMoogsoftAlarms("after the repair", pagerOutage, 5, 0)
		v.expectRecoveryWithoutIncident()
	})
}

func TestAnIdlePagersOutageOutlastsItsPipeline_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	moments := map[string]time.Duration{"before the alarm": 4 * time.Minute, "after the alarm": 6 * time.Minute}
	for moment, redFor := range moments {
		for event, replace := range newPipelines {
			t.Run(event+" "+moment, func(t *testing.T) {
				withIdlePager(t, func(v *vendorSite) {
					v.cutOffPager()
					v.pass(redFor)
					replace(v.world)
					v.pass(150 * time.Second)
					v.expectMoogsoftAlarms("soon afterwards", pagerOutage, 5)

					v.pass(5 * time.Minute)
					v.expectMoogsoftAlarms("long afterwards", pagerOutage, 5)

					v.reconnectPager()
					v.pass(time.Minute)
					v.expectMoogsoftAlarms("after the repair", pagerOutage, 5, 0)
					v.expectRecoveryWithoutIncident()
				})
			})
		}
	}
}

func TestAHealthyIdlePagerGetsNoRequestAndRaisesNoAlarm_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withIdlePager(t, func(v *vendorSite) {
		v.pass(8 * time.Minute)
		v.stop("primary")
		v.pass(8 * time.Minute)
		v.expectMoogsoftAlarms("after a failover", pagerOutage)
		if got := v.pager.Received(); len(got) > 0 {
			v.t.Errorf("the pager got %d events, want none", len(got))
		}
	})
}

func TestALeaderThatAloneCannotReachAnIdlePagerHandsOver_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withIdlePager(t, func(v *vendorSite) {
		v.net.Cut(host("primary"), vendorHost)
		v.await("a handover", 10*time.Minute, func() bool { return v.leader() == "secondary" })
		v.pass(time.Minute)
		v.expectRecoveryWithoutIncident()
		if got := v.own(pagerOutage); len(got) > 0 && got[len(got)-1] != 0 {
			v.t.Errorf("got the severities %v, want no open alarm", got)
		}
	})
}
