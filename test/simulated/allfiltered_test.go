package simulated

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
)

const onlyErrors = `"Filter": "severity == 'Error'",` + quick

func (w *world) raiseWarnings(n int) (ids []string) {
	for range n {
		ids = append(ids, w.group.Raise(scomtest.Alert{Name: "Slow", Severity: scomtest.Warning, PrincipalName: "srv.contoso.com"}))
	}
	return ids
}

// wantFinding lets a reconcile pass, and checks the leader's verdict; an empty cause: OK.
func (w *world) wantFinding(when string, cause alert.Cause) {
	w.t.Helper()
	w.pass(2 * time.Minute)
	v := w.status(w.leader()).Verdict
	if cause == "" && v.Level != v1.OK || cause != "" && (v.Level != v1.Degraded || !wordingtest.Says(v.Text, cause)) {
		w.t.Fatalf("%s: got %s: %s; want the finding %q", when, v.Level, v.Text, cause)
	}
}

func (w *world) crashAndStart(id string) {
	w.crash(id)
	w.start(id)
}

func TestAFilterThatHasLetAlertsThroughIsNoFindingAfterARestart(t *testing.T) {
	inWorld(t, site{settings: onlyErrors}, func(w *world) {
		w.raiseWarnings(30)
		passed := w.raise(1)[0]
		w.wantFinding("at first", "")
		w.crashAndStart("primary")
		w.wantFinding("with an open error", "")
		w.group.SetState(passed, scomtest.Closed, onCall)
		w.pass(10 * time.Minute)
		w.raiseWarnings(1) // moves the cursor past the close
		w.pass(10 * time.Minute)
		w.crashAndStart("primary")
		w.wantFinding("without an open error", "")
	})
}

func TestAFilterThatLetsNothingThroughStaysAFinding(t *testing.T) {
	inWorld(t, site{settings: onlyErrors}, func(w *world) {
		warnings := w.raiseWarnings(30)
		w.wantFinding("at first", alert.CauseAllFiltered)
		w.crashAndStart("primary")
		w.wantFinding("after a restart", alert.CauseAllFiltered)
		if _, err := w.operator("primary").Send(w.t.Context(), v1.SendOrder{Alert: warnings[0]}); err != nil {
			w.t.Fatal(err)
		}
		w.wantFinding("after one was sent by order", alert.CauseAllFiltered)
		open := w.raise(1)[0]
		w.wantFinding("after an error", "")

		w.change("primary", "severity == 'Error'", "name == 'Rare'")
		w.group.Repeat(open)
		w.wantFinding("with another Filter", alert.CauseAllFiltered)
		w.crashAndStart("primary")
		w.wantFinding("with another Filter, after a restart", alert.CauseAllFiltered)
		w.raiseNamed("Rare", 1)
		w.wantFinding("after an alert has passed it", "")
		w.crashAndStart("primary")
		w.wantFinding("after the last restart", "")
	})
}

func TestAFilterThatHasLetAlertsThroughIsNoFindingAfterAFailover(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: onlyErrors, node: fewHeartbeats()}, func(w *world) {
		w.formed()
		w.raiseWarnings(30)
		w.raise(1)
		w.wantFinding("at first", "")
		for _, id := range w.members {
			w.stop(id)
		}
		for _, id := range w.members {
			w.start(id)
		}
		w.wantFinding("after a restart of all nodes", "")
		if _, err := w.maintain("primary", "primary", "enter", true); err != nil {
			w.t.Fatal(err)
		}
		w.wantFinding("after a failover", "")
	})
}
