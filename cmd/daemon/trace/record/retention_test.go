package record

import (
	"context"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

const oneDay = 24 * time.Hour

// keeper is a record that lives through days, each with a few entries.
type keeper struct {
	*Record
	t   *testing.T
	cfg Config
	rnd *rand.Rand
}

func newKeeper(t *testing.T, days int) *keeper {
	cfg := config(t.TempDir())
	cfg.Retention = time.Duration(days) * oneDay
	return &keeper{Record: Open(cfg), t: t, cfg: cfg, rnd: rand.New(rand.NewPCG(21, 22))}
}

// day passes by a clock that shows now at its end.
func (k *keeper) day(now time.Time, entries int) {
	for _, e := range some(k.rnd, entries, now) {
		e.Host = now.Format(time.DateOnly)
		k.Append(e)
	}
	k.save()
	k.prune(now)
}

// has are the days of which a search finds alerts, the oldest first.
func (k *keeper) has() []string {
	k.t.Helper()
	var days []string
	k.scan(context.Background(), &Query{}, func(e *Entry) bool {
		if !e.ID.IsZero() && !slices.Contains(days, e.Host) {
			days = append(days, e.Host)
		}
		return true
	})
	slices.Sort(days)
	return days
}

// noon keeps the entries of a day on that day.
func noon() time.Time { return time.Now().UTC().Truncate(oneDay).Add(12 * time.Hour) }

// The clock of a virtual machine may jump, for days, and be put right. That must not cost the record.
func TestAClockThatJumpsDeletesNothing(t *testing.T) {
	for name, jump := range map[string]time.Duration{"a month ahead": 31 * oneDay, "a year ahead": 366 * oneDay, "years back": -2000 * oneDay} {
		t.Run(name, func(t *testing.T) {
			k, now := newKeeper(t, 14), noon()
			for range 14 {
				k.day(now, 50)
				now = now.Add(oneDay)
			}
			before := k.has()
			if len(before) != 14 {
				t.Fatalf("there are %d days before", len(before))
			}
			for range 4 {
				k.day(now.Add(jump), 50)
				now = now.Add(oneDay)
			}
			k.Record = Open(k.cfg)
			k.prune(now.Add(jump))
			if got := k.has(); len(got) < 14 || !slices.Contains(got, before[13]) || !slices.Contains(got, before[4]) {
				t.Errorf("after 4 days with that clock it has %v", got)
			}
			k.day(now, 50)
			if got := k.has(); !slices.Contains(got, before[13]) || !slices.Contains(got, before[6]) {
				t.Errorf("when the clock is right again it has %v", got)
			}
			for range 20 {
				now = now.Add(oneDay)
				k.day(now, 50)
			}
			if got, first := k.has(), now.Add(-13*oneDay).Format(time.DateOnly); len(got) != 14 || got[0] != first {
				t.Errorf("20 days later it has %v, want 14 days from %s on", got, first)
			}
		})
	}
}

// However wrong the clock is, the disk has its limit.
func TestAClockThatJumpsLeavesTheDiskItsLimit(t *testing.T) {
	k, now := newKeeper(t, 14), noon()
	k.Record.cfg.MaxBytes = 1 << 20
	for i := range 20 {
		k.day(now.Add(time.Duration(i%3)*400*oneDay), entriesPerBlock)
		if size := k.local.snapshot.Load().segmentBytes(); size > 1<<20 {
			t.Fatalf("%d bytes on day %d", size, i)
		}
		now = now.Add(oneDay)
	}
	if got := k.has(); len(got) < 3 {
		t.Errorf("only %v is left", got)
	}
}

// A site with few alerts keeps them no longer than others do, and a node that has not led for long keeps nothing.
func TestFewEntriesAreDeletedToo(t *testing.T) {
	k, now := newKeeper(t, 14), noon()
	other := newKeeper(t, 14)
	other.Append(Entry{Change: alert.Change{
		Version: alert.Version{ID: alert.ID{7}},
		Facts:   alert.Facts{Host: "old"},
		Outcome: alert.OutcomeDelivered,
		At:      alert.MillisOf(now),
	}})
	other.save()
	parts, _ := other.Export(Holdings{}, new(MaxExportBytes))
	must(t, k.Import(Part{Node: "scomc2", Block: parts[0].Block}))
	for range 40 {
		k.day(now, 3)
		now = now.Add(oneDay)
	}
	if got := k.has(); len(got) != 14 || slices.Contains(got, "old") {
		t.Errorf("after 40 days it has %v", got)
	}
}
