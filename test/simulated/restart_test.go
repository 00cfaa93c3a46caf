package simulated

import (
	"context"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

func TestAPlannedHandoverRepeatsNothingAtASlowWebhook(t *testing.T) {
	for name, handOver := range map[string]func(w *world){
		"transfer": func(w *world) {
			if _, err := w.operator("primary").Transfer(context.Background(), v1.TransferOrder{To: "secondary"}); err != nil {
				w.t.Fatal(err)
			}
		},
		"stop": func(w *world) { w.stop("primary") },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, site{nodes: 3, settings: strings.Replace(hook, "wrapped", "object", 1)}, func(w *world) {
				slow := publishertest.NewWebhook(publishertest.Webhook{Body: "object"})
				ln, err := w.net.Listen("hook:80")
				if err != nil {
					w.t.Fatal(err)
				}
				slow.Serve(ln)
				defer slow.Close()
				w.awaitLevel(v1.OK)
				w.pass(10 * time.Second)
				slow.SetFaults(publishertest.Faults{Delay: 3 * time.Second})
				requests := slow.Counts().Requests
				w.raise(60)
				w.await("several requests are in flight", time.Minute, func() bool { return slow.Counts().Requests >= requests+2 })

				began, id := time.Now(), w.raise(1)[0]
				handOver(w)
				w.await("the webhook has all", 2*time.Minute, func() bool { return slow.IDCount() >= 61 })
				w.pass(10 * time.Second)
				if e, has := w.lams[0].Latest(id); !has || e.At.Sub(began) >= 2*time.Second {
					w.t.Errorf("the LAM has the new alert: %v, after %v; want it within 2 s", has, e.At.Sub(began))
				}
				if n := slow.Counts().Duplicates + w.duplicates(); n != 0 {
					w.t.Errorf("%d events arrived twice, want none", n)
				}
			})
		})
	}
}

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
