package simulated

import (
	"bytes"
	"net/http"
	"regexp"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func (w *world) expectLevel(when string, want v1.Level) v1.Verdict {
	w.t.Helper()
	got := w.status(w.leader()).Verdict
	if got.Level != want {
		w.t.Fatalf("%s: got %s (%s), want %s", when, got.Level, got.Text, want)
	}
	return got
}

// keepsLevel checks the status each second.
func (w *world) keepsLevel(when string, d time.Duration, want v1.Level) {
	w.t.Helper()
	for range int(d.Seconds()) {
		w.pass(time.Second)
		w.expectLevel(when, want)
	}
}

// rejectsOpenAlerts fails the requests that afterFailedPage's webhook posts to its Url.
func rejectsOpenAlerts(status int) publishertest.Faults {
	opens := func(event []byte) bool { return bytes.Contains(event, []byte(`"open":true`)) }
	return publishertest.Faults{RejectRules: []publishertest.RejectRule{{If: opens, Status: status}}}
}

const ticketsAlarm = "destination-outage-tickets"

var closeURLs = map[string]string{"closes work": "https://tickets.contoso.com/api/events", "no closes": "none"}

// afterFailedPage runs f once an alert has closed that a paging webhook has not accepted.
func afterFailedPage(t *testing.T, closeURL string, nodes int, fail func(v *vendorSite), f func(v *vendorSite)) {
	r := printedRecipe(t, "tickets")
	r["Pages"] = true
	r["CloseUrl"] = closeURL
	r["Filter"] = "name != 'excluded'"
	r["Mapping"] = map[string]string{"key": "event.signature", "open": "!closed && event.severity > 0"}
	withRecipe(t, r, site{nodes: nodes, settings: `"OutageAlertAfter": 120,`}, func(v *vendorSite) {
		v.awaitVoters()
		fail(v)
		id := v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.closeInSCOM(id)
		f(v)
	})
}

// withWrongURL runs f after a paging webhook has responded to an alert with 404, and the alert has closed.
func withWrongURL(t *testing.T, closeURL string, nodes int, f func(v *vendorSite)) {
	fail := func(v *vendorSite) { v.server.SetFaults(rejectsOpenAlerts(http.StatusNotFound)) }
	afterFailedPage(t, closeURL, nodes, fail, func(v *vendorSite) {
		v.keepsLevel("after the close", 40*time.Second, v1.Stopped)
		f(v)
	})
}

func TestAWrongURLIsAnOutageUntilItAcceptsAnAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, closeURL := range closeURLs {
		for event, replace := range newPipelines {
			t.Run(name+"/"+event, func(t *testing.T) {
				withWrongURL(t, closeURL, 2, func(v *vendorSite) {
					before := v.expectLevel("before "+event, v1.Stopped)
					replace(v.world)
					v.pass(2 * time.Minute)
					if after := v.expectLevel("after "+event, v1.Stopped); before.Since.Sub(after.Since).Abs() > time.Second {
						v.t.Errorf("got an outage since %v, want %v", after.Since, before.Since)
					}
					v.expectMoogsoftAlarms("after "+event, ticketsAlarm, 5)

					v.server.SetFaults(publishertest.Faults{})
					v.group.Raise(diskFull)
					v.pass(30 * time.Second)
					v.expectMoogsoftAlarms("after an accepted alert", ticketsAlarm, 5, 0)
				})
			})
		}
	}
}

func TestOnlyACorrectedURLEndsItsOutageWithoutAnAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withWrongURL(t, "none", 1, func(v *vendorSite) {
		v.change("primary", "'excluded'", "'another'")
		v.keepsLevel("after a change of the Filter", time.Minute, v1.Stopped)
		_, tried := v.callAPI("primary", http.MethodPost, "/api/v1/try", `{"what": "lam"}`)
		v.textHas(tried, "no alert waits")

		v.change("primary", vendorHost+"/api/events", vendorHost+"/api/v2/events")
		v.pass(30 * time.Second)
		v.expectLevel("after the correction", v1.OK)
		v.expectMoogsoftAlarms("after the correction", ticketsAlarm, 5, 0)
	})
}

func TestAFailureThatMayHavePassedIsAmberAndWakesNobody_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, c := range map[string]struct {
		closeURL string
		status   int
	}{
		"503, closes work":             {closeURL: closeURLs["closes work"], status: http.StatusServiceUnavailable},
		"503, no closes":               {closeURL: "none", status: http.StatusServiceUnavailable},
		"broken connection, no closes": {closeURL: "none"},
	} {
		t.Run(name, func(t *testing.T) {
			fail := func(v *vendorSite) { v.server.SetFaults(rejectsOpenAlerts(c.status)) }
			afterFailedPage(t, c.closeURL, 1, fail, func(v *vendorSite) {
				v.pass(time.Minute)
				v.keepsLevel("after the close", 5*time.Minute, v1.Degraded)
				v.crashAndStart("primary")
				v.pass(3 * time.Minute)
				verdict := v.expectLevel("after a restart", v1.Degraded)
				if !wordingtest.HasExplanation(verdict.Text, alert.CauseRecoveryUnconfirmed) {
					v.t.Errorf("got %q, want that the recovery is not confirmed", verdict.Text)
				}
				v.expectMoogsoftAlarms("while nothing waits", ticketsAlarm)

				v.group.Raise(diskFull)
				v.pass(2 * time.Minute)
				v.expectMoogsoftAlarms("after the next failure", ticketsAlarm, 5)
				v.server.SetFaults(publishertest.Faults{})
				v.pass(5 * time.Minute)
				v.expectLevel("after the repair", v1.OK)
			})
		})
	}
}

func TestAConnectionProvesTheRecoveryOfAPagerThatHadNone_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	afterFailedPage(t, "none", 1, func(v *vendorSite) { v.net.Cut(host("primary"), vendorHost) }, func(v *vendorSite) {
		v.pass(3 * time.Minute)
		v.expectLevel("after the close", v1.Stopped)
		v.reconnectPager()
		v.pass(30 * time.Second)
		v.expectLevel("after the repair", v1.OK)
	})
}

func TestARestartDoesNotEndTheOutageOfAnIdleLAM_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: quick}, func(w *world) {
		w.raise(1)
		w.awaitDelivered(time.Minute)
		w.net.Cut(host("primary"), "lam1")
		w.pass(3 * time.Minute)
		before := w.expectLevel("before the restart", v1.Stopped)
		w.stop("primary")
		w.start("primary")
		w.pass(5 * time.Second)
		w.keepsLevel("after the restart", 150*time.Second, v1.Stopped)
		if after := w.expectLevel("after the restart", v1.Stopped); before.Since.Sub(after.Since).Abs() > time.Second {
			w.t.Errorf("got an outage since %v, want %v", after.Since, before.Since)
		}
		w.net.Heal(host("primary"), "lam1")
		w.pass(30 * time.Second)
		w.expectLevel("after the repair", v1.OK)
	})
}

func TestAPagerThatRejectsEverythingIsDown_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"jira", "pagerduty"}, site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite, name string) {
		v.group.Raise(diskFull)
		v.pass(20 * time.Second)
		v.server.SetFaults(publishertest.Faults{Status: http.StatusUnprocessableEntity})
		v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.keepsLevel("after one rejected alert", time.Minute, v1.Stopped)
		v.expectMoogsoftAlarms("after one rejected alert", "destination-outage-"+name, 5)

		v.server.SetFaults(publishertest.Faults{})
		v.pass(2 * time.Minute)
		v.expectLevel("after the repair", v1.OK)
		v.expectMoogsoftAlarms("after the repair", "destination-outage-"+name, 5, 0)
	})
}

var pagers = []string{"jira", "pagerduty", "ntfy"}

// opensAtPager matches an event that opens a critical alert at one of the pagers.
var opensAtPager = regexp.MustCompile(`"P1"|"trigger"|"priority":5`)

// findsDiskFullInvalid fails the events that open the alert diskFull. Tests and closes are accepted.
var findsDiskFullInvalid = publishertest.Faults{RejectRules: []publishertest.RejectRule{{
	If: func(event []byte) bool {
		return opensAtPager.Match(event) && bytes.Contains(event, []byte(diskFull.Name))
	},
	Status: http.StatusUnprocessableEntity,
}}}

func (v *vendorSite) raiseAcceptedAlert() {
	accepted := diskFull
	accepted.Name = "Service stopped"
	v.group.Raise(accepted)
	v.pass(time.Minute)
}

func TestAPagerThatRejectsAlertsIsDownAlthoughItAcceptsTests(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, pagers, site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite, name string) {
		v.server.SetFaults(findsDiskFullInvalid)
		first := v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.closeInSCOM(first)
		v.keepsLevel("after the first alert has closed", time.Minute, v1.Degraded)
		v.crashAndStart("primary")
		v.pass(time.Minute)
		v.expectLevel("after a restart", v1.Degraded)
		v.expectMoogsoftAlarms("after the first alert", "destination-outage-"+name)

		second := v.group.Raise(diskFull)
		v.pass(time.Minute)
		v.expectMoogsoftAlarms("after the second alert", "destination-outage-"+name, 5)
		v.closeInSCOM(second)
		v.keepsLevel("after the second alert has closed", time.Minute, v1.Stopped)
		v.crashAndStart("primary")
		v.pass(time.Minute)
		v.expectLevel("after another restart", v1.Stopped)

		v.raiseAcceptedAlert()
		v.expectLevel("after an accepted alert", v1.OK)
		v.expectMoogsoftAlarms("after an accepted alert", "destination-outage-"+name, 5, 0)
	})
}

func TestNeitherATestNorACloseProvesThatAPagerAcceptsAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, status := range []int{http.StatusForbidden, http.StatusNotFound} {
		t.Run(http.StatusText(status), func(t *testing.T) {
			atEach(t, []string{"pagerduty", "ntfy"}, site{}, func(v *vendorSite, _ string) {
				earlier := v.group.Raise(diskFull) // ntfy gets only the close of an alert that it has shown
				v.pass(20 * time.Second)
				v.server.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{{If: opensAtPager.Match, Status: status}}})
				id := v.group.Raise(diskFull)
				v.pass(time.Minute)
				v.closeInSCOM(id)
				v.closeInSCOM(earlier)
				v.pass(2 * time.Minute)
				v.expectLevel("after the close", v1.Degraded)

				v.server.SetFaults(publishertest.Faults{})
				v.raiseAcceptedAlert()
				v.expectLevel("after an accepted alert", v1.OK)
			})
		})
	}
}

func TestAPagersAlarmStaysOpenUntilItAcceptsAnAlert_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"pagerduty"}, site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite, name string) {
		blocksAlerts := publishertest.RejectRule{If: opensAtPager.Match, Status: http.StatusForbidden}
		v.server.SetFaults(publishertest.Faults{RejectRules: []publishertest.RejectRule{blocksAlerts}})
		for _, levelAfterClose := range []v1.Level{v1.Degraded, v1.Stopped} {
			id := v.group.Raise(diskFull)
			v.pass(time.Minute)
			v.closeInSCOM(id)
			v.pass(3 * time.Minute)
			v.expectLevel("after the close", levelAfterClose)
			v.expectMoogsoftAlarms("after the close", "destination-outage-"+name, 5)
		}

		v.server.SetFaults(publishertest.Faults{})
		v.raiseAcceptedAlert()
		v.expectMoogsoftAlarms("after an accepted alert", "destination-outage-"+name, 5, 0)
	})
}

func TestAnAcceptedCloseIsNoReasonToParkAPage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, pagers, site{}, func(v *vendorSite, _ string) {
		earlier := v.group.Raise(diskFull)
		v.pass(20 * time.Second)
		v.server.SetFaults(findsDiskFullInvalid)
		v.group.Raise(diskFull)
		v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.closeInSCOM(earlier)
		v.pass(time.Minute)

		v.server.SetFaults(publishertest.Faults{})
		v.pass(7 * time.Minute)
		v.expectLevel("after the repair", v1.OK)
	})
}

func TestARejectedPageIsRetriedAsSoonAsATestIsAccepted_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, []string{"pagerduty"}, site{}, func(v *vendorSite, _ string) {
		v.change("primary", quick, "") // for the usual UpperTimeoutBound

		for _, outage := range []time.Duration{3 * time.Minute, 4 * time.Minute, 5 * time.Minute} { // the backoff is random
			v.server.SetFaults(publishertest.Faults{Status: http.StatusUnprocessableEntity})
			v.group.Raise(diskFull)
			v.pass(outage)
			v.server.SetFaults(publishertest.Faults{})
			v.pass(25 * time.Second)
			v.expectLevel("after the repair", v1.OK)
		}
	})
}

func TestMalformedAlertsAmongAcceptedOnesAreNoOutage_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	atEach(t, pagers, site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite, name string) {
		v.server.SetFaults(findsDiskFullInvalid)
		for range 2 {
			v.group.Raise(diskFull)
			v.pass(30 * time.Second)
			v.crashAndStart("primary") // the next pipeline posts the same alert again
			v.pass(20 * time.Second)
			v.keepsLevel("after the rejection", time.Minute, v1.Degraded)
			v.raiseAcceptedAlert()
		}
		v.expectMoogsoftAlarms("after the rejections", "destination-outage-"+name)
	})
}

func TestACorrectedMappingEndsTheFaultOfRejectedAlerts_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	fail := func(v *vendorSite) { v.server.SetFaults(rejectsOpenAlerts(http.StatusUnprocessableEntity)) }
	afterFailedPage(t, "none", 1, fail, func(v *vendorSite) {
		v.keepsLevel("after the close", time.Minute, v1.Degraded)
		v.change("primary", "!closed", "not closed")
		v.pass(30 * time.Second)
		v.expectLevel("after the correction", v1.OK)
	})
}
