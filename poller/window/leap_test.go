package window

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// answerFirstSlice answers a term's first query, and returns the next one.
func answerFirstSlice(w *Window, newest, server alert.Millis) Plan {
	at := time.Unix(0, 0)
	p := w.Next(at, 0)
	w.DecideLeap(p, newest, server)
	w.OnResponse(p, Response{Date: server, Rows: 1, Newest: newest, FinishedAt: at}, at)
	return w.Next(at, server)
}

func TestOnlyAQuietFirstSliceIsFollowedByALeap(t *testing.T) {
	const firstEnd = t0 + 840_000
	for name, c := range map[string]struct {
		events         bool
		newest, server alert.Millis
		to             alert.Millis
	}{
		"a quiet night":              {newest: t0, server: t0.Add(20 * time.Hour)},
		"the cursor had not settled": {newest: t0 + 30_000, server: t0.Add(20 * time.Hour)},
		"a quiet week":               {newest: t0, server: t0.Add(7 * 24 * time.Hour)},
		"a backlog":                  {newest: t0 + 600_000, server: t0.Add(20 * time.Hour), to: firstEnd.Add(30 * time.Minute)},
		"events":                     {events: true, newest: t0, server: t0.Add(20 * time.Hour), to: firstEnd.Add(30 * time.Minute)},
	} {
		cfg := defaults
		cfg.Events = c.events
		p := answerFirstSlice(New(cfg, Position{Started: true, Cursor: t0}), c.newest, c.server)
		if p.Query.From != firstEnd || p.Query.To != c.to {
			t.Errorf("%s: got %+v, want from %d to %d", name, p.Query, firstEnd, c.to)
		}
	}
}

func TestALeapAfterAnIncompleteSliceCoversThatSliceToo(t *testing.T) {
	w, at, server := started(t0), time.Unix(0, 0), t0.Add(6*time.Hour)
	if !w.DecideLeap(w.Next(at, 0), 0, server) {
		t.Fatal("no leap is due")
	}
	if p := w.Next(at, server); p.Query.From != w.EarliestRead() || p.Query.To != 0 {
		t.Errorf("got %+v, want everything since the cursor's overlap", p.Query)
	}
}

func TestALeapThatFailsIsReadInSlicesAndSetsNoLimit(t *testing.T) {
	w, at, server := started(t0), time.Unix(0, 0), t0.Add(20*time.Hour)
	leap := answerFirstSlice(w, t0, server)
	if smaller, skipped := w.OnFailure(leap, true, server); !smaller || skipped != (Span{}) {
		t.Fatalf("smaller: %t, skipped: %v", smaller, skipped)
	}
	w.OnResponse(w.Next(at, server), Response{Date: server}, at) // the probe

	p := w.Next(at, server)
	if p.Query.From != leap.Query.From || p.Query.To != leap.Query.From.Add(30*time.Minute) {
		t.Errorf("got %+v, want the second slice", p.Query)
	}
	w.OnResponse(p, Response{Date: server}, at)
	if w.limit.maxRows != 0 {
		t.Error("the console counts as limited")
	}
}
