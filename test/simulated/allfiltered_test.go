package simulated

import (
	"slices"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/testmain"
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
	if cause == "" && v.Level != v1.OK || cause != "" && (v.Level != v1.Degraded || !wordingtest.HasExplanation(v.Text, cause)) {
		w.t.Fatalf("%s: got %s: %s; want the finding %q", when, v.Level, v.Text, cause)
	}
}

func (w *world) crashAndStart(id string) {
	w.crash(id)
	w.start(id)
}

func TestAFilterThatLetsNothingThroughIsOnlyAWarning_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	inWorld(t, site{settings: onlyErrors}, func(w *world) {
		wantWarning := func(when string, want bool) {
			w.wantFinding(when, "")
			s := w.status("primary")
			counts := s.Pipelines[0].Filter
			text := wording.AllFiltered.Fill(wording.Facts{Subject: "default", Count: counts.Held, Time: counts.Since.UTC().Format("15:04 UTC")})
			if slices.Contains(s.Warnings, text) != want {
				w.t.Errorf("%s: got %q; the warning is wanted: %v", when, s.Warnings, want)
			}
		}
		w.raiseWarnings(30)
		wantWarning("at first", true)
		w.raise(1)
		wantWarning("after an error", false)
		w.change("primary", "severity == 'Error'", "name == 'Rare'")
		wantWarning("with another Filter", true)
		w.crashAndStart("primary")
		wantWarning("after a restart", true)
		w.raiseNamed("Rare", 1)
		wantWarning("after an alert has passed it", false)
	})
}
