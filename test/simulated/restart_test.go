package simulated

import (
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

func TestAnUnaffectedPipelineKeepsItsCountsAndTracesTheNewVersion(t *testing.T) {
	inWorld(t, site{settings: quick + hook + `"Filter": "name != 'held'",`}, func(w *world) {
		defer w.openHook().Close()
		w.raise(3)
		w.awaitDelivered(time.Minute)
		w.pass(time.Minute)
		before := w.status("primary").Pipelines
		version := w.change("primary", `"Body"`, `"Headers": {"X-Key": "plain:key"}, "Body"`)
		id := w.group.Raise(scomtest.Alert{Name: "held"})
		w.pass(10 * time.Second)

		s := w.status("primary")
		if lam := s.Pipelines[0].Flow; !lam.Since.Equal(before[0].Flow.Since) || lam.Accepted.Count != 3 || !lam.RatesKnown {
			t.Errorf("the LAM's flow is %+v, want it to go on from %+v", lam, before[0].Flow)
		}
		if other := s.Pipelines[1].Flow; !other.Since.After(before[1].Flow.Since) || other.Accepted.Count != 0 {
			t.Errorf("the webhook's flow is %+v, want it to begin again", other)
		}
		since := `Since <time datetime="` + s.Pipelines[1].Flow.Since.UTC().Format(time.RFC3339)
		if n := strings.Count(w.get("primary", "/destinations"), since); n != 1 || s.Verdict.Level != v1.OK {
			t.Errorf("the page gives %d pipelines the new beginning and is %s, want 1 and ok", n, s.Verdict.Level)
		}
		if trace := w.get("primary", "/api/v1/trace?q="+id); strings.Contains(trace, "settings version 1") || !strings.Contains(trace, "settings version 2") {
			t.Errorf("want only version %d of the settings in the trace: %s", version, trace)
		}
	})
}
