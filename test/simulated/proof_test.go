package simulated

import (
	"bytes"
	"net/http"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/publisher/publishertest"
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

// rejectsOpenAlerts fails the requests that withWrongURL's webhook posts to its Url.
func rejectsOpenAlerts(status int) publishertest.Faults {
	opens := func(event []byte) bool { return bytes.Contains(event, []byte(`"open":true`)) }
	return publishertest.Faults{RejectRules: []publishertest.RejectRule{{If: opens, Status: status}}}
}

// withWrongURL runs f after a paging webhook has responded to an alert with 404, and the alert has closed.
func withWrongURL(t *testing.T, closeURL string, nodes int, f func(v *vendorSite)) {
	r := printedRecipe(t, "tickets")
	r["Pages"] = true
	r["CloseUrl"] = closeURL
	r["Mapping"] = map[string]string{"key": "event.signature", "open": "!closed && event.severity > 0"}
	withRecipe(t, r, site{nodes: nodes, settings: `"OutageAlertAfter": 120,`}, func(v *vendorSite) {
		v.awaitVoters()
		v.server.SetFaults(rejectsOpenAlerts(http.StatusNotFound))
		id := v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.closeInSCOM(id)
		v.keepsLevel("after the close", 40*time.Second, v1.Stopped)
		f(v)
	})
}

func TestAWrongURLIsAnOutageUntilItAcceptsAnAlert(t *testing.T) {
	const alarm = "destination-outage-tickets"
	for name, closeURL := range map[string]string{"closes work": "https://tickets.contoso.com/api/events", "no closes": "none"} {
		for event, replace := range newPipelines {
			t.Run(name+"/"+event, func(t *testing.T) {
				withWrongURL(t, closeURL, 2, func(v *vendorSite) {
					before := v.expectLevel("before "+event, v1.Stopped)
					replace(v.world)
					v.pass(2 * time.Minute)
					if after := v.expectLevel("after "+event, v1.Stopped); before.Since.Sub(after.Since).Abs() > time.Second {
						v.t.Errorf("got an outage since %v, want %v", after.Since, before.Since)
					}
					v.expectMoogsoftAlarms("after "+event, alarm, 5)

					v.server.SetFaults(publishertest.Faults{})
					v.group.Raise(diskFull)
					v.pass(30 * time.Second)
					v.expectMoogsoftAlarms("after an accepted alert", alarm, 5, 0)
				})
			})
		}
	}
}

func TestACorrectedURLEndsItsOutageWithoutAnAlert(t *testing.T) {
	withWrongURL(t, "none", 1, func(v *vendorSite) {
		v.pass(time.Minute)
		v.change("primary", vendorHost+"/api/events", vendorHost+"/api/v2/events")
		v.pass(30 * time.Second)
		v.expectLevel("after the correction", v1.OK)
		v.expectMoogsoftAlarms("after the correction", "destination-outage-tickets", 5, 0)
	})
}

func TestAConnectionProvesTheRecoveryOfAPagerThatHadNone(t *testing.T) {
	r := printedRecipe(t, "ntfy")
	withRecipe(t, r, site{}, func(v *vendorSite) {
		v.net.Cut(host("primary"), vendorHost)
		id := v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.closeInSCOM(id)
		v.keepsLevel("after the close", time.Minute, v1.Stopped)
		v.reconnectPager()
		v.pass(30 * time.Second)
		v.expectLevel("after the repair", v1.OK)
	})
}

func TestARestartDoesNotEndTheOutageOfAnIdleLAM(t *testing.T) {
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

func TestARestartKeepsTheBeginningOfAnOutageOfSCOM(t *testing.T) {
	inWorld(t, site{settings: quick}, func(w *world) {
		w.pass(20 * time.Second)
		alarmedOutages["SCOM"].begin(w)
		w.pass(100 * time.Second)
		before := w.expectLevel("before the restart", v1.Stopped)
		w.crashAndStart("primary")
		w.pass(20 * time.Second)
		if after := w.expectLevel("after the restart", v1.Stopped); before.Since.Sub(after.Since).Abs() > time.Second {
			w.t.Errorf("got an outage since %v, want %v", after.Since, before.Since)
		}
	})
}

func TestAPagerThatRejectsEverythingIsDown(t *testing.T) {
	atEach(t, []string{"jira", "pagerduty", "ntfy"}, site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite, name string) {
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

func TestAPagerThatRejectsOneAlertAndAcceptsItsTestIsNotDown(t *testing.T) {
	atEach(t, []string{"jira", "pagerduty"}, site{settings: `"OutageAlertAfter": 20,`}, func(v *vendorSite, name string) {
		v.server.SetFaults(publishertest.Faults{RejectIf: func(event []byte) bool { return bytes.Contains(event, []byte(diskFull.Name)) }})
		v.group.Raise(diskFull)
		v.pass(30 * time.Second)
		v.keepsLevel("after the rejection", time.Minute, v1.Degraded)
		v.expectMoogsoftAlarms("after the rejection", "destination-outage-"+name)
	})
}
