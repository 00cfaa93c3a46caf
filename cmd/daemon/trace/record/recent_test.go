package record

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// One destination is blocks behind the other, and some alerts change again and again.
func TestRecentHasTheLastChangesWithAllTheirEntries(t *testing.T) {
	const n = 50
	r, rnd, now := Open(config(t.TempDir())), rand.New(rand.NewPCG(1, 2)), noon()
	fast := some(rnd, 3*entriesPerBlock, now.Add(-time.Hour))
	for i := range fast {
		fast[i].Outcome, fast[i].ID = alert.OutcomeDelivered, fast[rnd.IntN(200)].ID
	}
	slow := slices.Clone(fast)
	for i := range slow {
		slow[i].Pipeline, slow[i].At = "alerts/hook", slow[i].At.Add(time.Hour)
	}
	events := some(rnd, 2*entriesPerBlock, now)
	for i := range events {
		events[i].Pipeline = "events/default"
	}
	r.local.add(slices.Concat(fast, slow, events), 0)
	must(t, r.local.save())
	slices.SortFunc(fast, func(a, b Entry) int { return NewestFirst(a.Version, b.Version) })
	var want, got []alert.Version
	for _, e := range fast {
		if len(want) < n && !slices.ContainsFunc(want, func(v alert.Version) bool { return v.ID == e.ID }) {
			want = append(want, e.Version)
		}
	}
	for _, a := range r.Recent(t.Context(), n, "alerts/").Alerts {
		got = append(got, a.Match.Version)
		if e := a.Entries; len(e) != 2 || e[0].Pipeline != "alerts/default" || e[1].Pipeline != "alerts/hook" || e[0].Version != e[1].Version {
			t.Errorf("got %+v, want the last change at both destinations", e)
		}
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
	late, cancel := context.WithCancel(t.Context())
	cancel()
	if r.Recent(late, n, "alerts/").StoppedAt == 0 {
		t.Error("a search that was cut short does not say so")
	}
}
