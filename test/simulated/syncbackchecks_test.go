package simulated

import (
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

// configurePager keeps the recipe's API key.
func (v *vendorSite) configurePager(setup publishertest.PagerSetup) {
	setup.APIKey = recipeSecrets["pagerduty-api-key"]
	v.pager.Configure(setup)
}

// keepsEscalating checks that the alert's incident is still triggered a minute later, and that no event has tried to silence it.
func (v *vendorSite) keepsEscalating(id string) {
	v.t.Helper()
	v.pass(time.Minute)
	if i, open := v.pager.IncidentOf(v.keyOf(id)); !open || i.Status != "triggered" {
		v.t.Errorf("got the incident %d %s, want it triggered", i.Number, i.Status)
	}
	for _, e := range v.pager.Received() {
		if strings.Contains(string(e.Body), `"event_action":"acknowledge"`) {
			v.t.Errorf("PagerDuty got %s", e.Body)
		}
	}
}

// staysOK lets time pass, and fails as soon as the leader's status is anything else.
func (w *world) staysOK(d time.Duration) {
	w.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); w.pass(5 * time.Second) {
		if got := w.status(w.leader()).Verdict; got.Level != v1.OK {
			w.t.Fatalf("got %s, want OK throughout", got.Text)
		}
	}
}

// restarted returns when the only node leads again, and has had time for a poll.
func (w *world) restarted() {
	w.stop("primary")
	w.start("primary")
	w.pass(10 * time.Second)
}

// awaitState returns within a millisecond of the change.
func (w *world) awaitState(id string, state int) {
	w.t.Helper()
	for end := time.Now().Add(time.Minute); time.Now().Before(end); w.pass(time.Millisecond) {
		if a, _ := w.group.Get(id); a.ResolutionState == state {
			return
		}
	}
	w.t.Fatalf("the alert did not get the state %d within a minute", state)
}

// endedThere checks that the alert stays open with an amber status, until somebody closes it in SCOM.
func (v *vendorSite) endedThere(id string) {
	v.t.Helper()
	v.wantFinding("after it has ended there", alert.CauseEndedButOpenInSCOM)
	v.scomShows(id, 0)
	v.group.SetState(id, scomtest.Closed, onCall)
	v.wantFinding("after it was closed in SCOM", "")
}
