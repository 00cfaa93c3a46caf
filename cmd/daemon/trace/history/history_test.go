package history

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
)

var t0 = time.Date(2026, 12, 18, 2, 0, 0, 0, time.UTC)

func open(dir, node string) *Store { return Open(dir, node, hclog.NewNullLogger()) }

// sees has a node see a second of each minute.
func (b *Store) sees(from time.Time, minutes int, s Sample) {
	for i := range minutes {
		b.Observe(from.Add(time.Duration(i)*time.Minute), s)
	}
}

// What was written is there after kill -9; a damaged place costs its minutes, and no other.
func TestTheHistoryOutlivesItsProcess(t *testing.T) {
	dir := t.TempDir()
	b := open(dir, "a")
	b.CountDelivered(t0.Add(time.Hour), 2*time.Second)
	b.CountFiltered()
	b.sees(t0, 10, Sample{Level: OK, Leader: "a", SettingsVersion: 14})
	b.sees(t0.Add(10*time.Minute), 5, Sample{Level: Stopped, Leader: "a", Cause: "LAM lam1 could not serve", CauseKey: "lam"})
	b.save() // and no more than that: it is killed
	file := filepath.Join(dir, "a.minutes")
	rows, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := rows.WriteAt([]byte("rubbish"), int64(minuteOf(t0.Add(3*time.Minute))%ringSlots)*rowBytes+5); err != nil {
		t.Fatal(err)
	}
	rows.Close()
	b = open(dir, "a")
	all := b.Minutes(t0, t0.Add(16*time.Minute))
	for i, m := range all {
		want := OK
		switch {
		case i == 3 || i == 15:
			want = Unknown
		case i >= 10:
			want = Stopped
		}
		if m.Level != want {
			t.Errorf("minute %d is %d, want %d", i, m.Level, want)
		}
	}
	if m := all[0]; m.Delivered != 1 || m.Filtered != 1 || m.SettingsVersion != 14 || len(m.Leaders) != 1 || m.Leaders[0] != "a" {
		t.Errorf("the first minute is %+v", m)
	}
	if m := all[12]; m.Cause != "LAM lam1 could not serve" {
		t.Errorf("the cause is %q", m.Cause)
	}
	if !b.Since().Equal(t0) {
		t.Errorf("it begins at %v", b.Since())
	}
}

// The file has room for 32 days and grows no further, however many causes there are.
func TestTheHistoryIsBounded(t *testing.T) {
	dir := t.TempDir()
	b := open(dir, "a")
	for i := range 2 * ringSlots {
		b.Observe(t0.Add(time.Duration(i)*time.Minute), Sample{Level: Stopped, Cause: fmt.Sprintf("cause %d", i), CauseKey: fmt.Sprint(i)})
		if i%5000 == 0 {
			b.save()
		}
	}
	b.save()
	end := t0.Add(2 * ringSlots * time.Minute)
	if got := len(b.Minutes(b.Since(), end)); got != ringSlots {
		t.Errorf("it has %d minutes, want %d", got, ringSlots)
	}
	for name, most := range map[string]int64{"a.minutes": ringSlots * rowBytes, "a.texts": maxTexts * (maxTextBytes + 1)} {
		if f, err := os.Stat(filepath.Join(dir, name)); err != nil || f.Size() > most {
			t.Errorf("%s: %v, %v; want at most %d bytes", name, f.Size(), err, most)
		}
	}
	if m := open(dir, "a").Minutes(end.Add(-time.Minute), end); m[0].Cause != fmt.Sprintf("cause %d", 2*ringSlots-1) {
		t.Errorf("the last minute is %+v", m[0])
	}
}

// The leader's word counts; where its disk is lost the others' does. A copy has all, and may be taken again.
func TestNodesHaveOneHistory(t *testing.T) {
	a, b, witness := open("", "a"), open("", "b"), open(t.TempDir(), "w")
	a.sees(t0, 5, Sample{Level: OK, Leader: "a"})
	b.sees(t0, 5, Sample{Level: Stopped, Cause: "b was cut off", CauseKey: "x"})
	b.sees(t0.Add(5*time.Minute), 5, Sample{Level: Degraded, Leader: "b", Cause: "slow", CauseKey: "y"})
	witness.sees(t0, 7, Sample{Level: OK, Leader: "a"})
	now := t0.Add(10 * time.Minute)
	for range 2 {
		for name, other := range map[string]*Store{"a": a, "b": b} {
			if err := witness.Import(name, other.ExportFrom(witness.NewestMinute(name)), now); err != nil {
				t.Fatal(err)
			}
		}
	}
	witness.save()
	witness = open(witness.dir, "w")
	for i, m := range witness.Minutes(t0, now) {
		leader, level := "a", OK
		if i >= 5 {
			leader, level = "b", Degraded
		}
		if m.Level != level || len(m.Leaders) != 1 || m.Leaders[0] != leader {
			t.Errorf("minute %d: %+v, want %s to lead", i, m, leader)
		}
	}
	if err := witness.Import("b", Chunk{Rows: make([]byte, 7)}, now); err == nil {
		t.Error("half a row was taken")
	}
}

// A machine may start with a clock that is years ahead, and be told the time a minute later.
func TestAClockThatWasAheadHidesNothing(t *testing.T) {
	dir := t.TempDir()
	b := open(dir, "a")
	b.sees(t0.AddDate(3, 0, 0), 2, Sample{Level: OK, Leader: "a"})
	b.sees(t0, 10, Sample{Level: OK, Leader: "a"})
	b.save()
	for _, b := range []*Store{b, open(dir, "a")} {
		b.sees(t0.Add(10*time.Minute), 1, Sample{Level: OK, Leader: "a"})
		if since := b.Since(); !since.Equal(t0) {
			t.Errorf("it begins at %v, want %v", since, t0)
		}
		other := open("", "b")
		if err := other.Import("a", b.ExportFrom(0), t0.Add(11*time.Minute)); err != nil || other.NewestMinute("a") != minuteOf(t0.Add(10*time.Minute)) {
			t.Errorf("a copy ends at %v: %v", timeOf(other.NewestMinute("a")), err)
		}
	}
	// One whose clock is behind takes nothing, and must not ask for the same at once.
	if err := open("", "b").Import("a", b.ExportFrom(0), t0.AddDate(-1, 0, 0)); err == nil {
		t.Error("minutes of next year were taken")
	}
}

func TestFaultsAreTimesInWhichSomethingWasWrong(t *testing.T) {
	b := open("", "a")
	b.sees(t0, 10, Sample{Level: OK, Leader: "a"})
	b.sees(t0.Add(10*time.Minute), 27, Sample{Level: Stopped, Leader: "a", Cause: "LAM lam1 could not serve", CauseKey: "lam"})
	b.startedAt = t0.Add(-time.Hour)
	for range 3 {
		b.CountDelivered(t0.Add(10*time.Minute), 27*time.Minute)
	}
	b.sees(t0.Add(37*time.Minute), 3, Sample{Level: OK, Leader: "a"})
	b.sees(t0.Add(60*time.Minute), 2, Sample{Level: Degraded, Leader: "a", Cause: "slow", CauseKey: "slow"})
	got := FindFaults(b.Minutes(t0, t0.Add(62*time.Minute)))
	if len(got) != 3 || got[0].Level != Unknown || !got[1].hasCause("LAM lam1 could not serve") ||
		got[1].Late != 3 || got[1].MaxDelay != 27*time.Minute || !got[2].hasCause("slow") {
		t.Errorf("got %+v", got)
	}
}

// An outage that begins with one cause and goes on with others is blamed on all of them, also on one that lasts only seconds.
func TestAnOutageHasAllItsCauses(t *testing.T) {
	b := open("", "a")
	at := t0
	for _, phase := range []struct {
		cause   string
		seconds int
	}{{"the LAM is down", 30}, {"SCOM is down", 10}, {"the LAM is down", 30}, {"authentication failed", 75}} {
		for range phase.seconds {
			b.Observe(at, Sample{Level: Stopped, Leader: "a", Cause: phase.cause, CauseKey: phase.cause})
			at = at.Add(time.Second)
		}
	}
	got := FindFaults(b.Minutes(t0, t0.Add(3*time.Minute)))
	want := []Cause{{t0, "the LAM is down"}, {t0, "SCOM is down"}, {t0.Add(time.Minute), "authentication failed"}}
	if len(got) != 1 || got[0].Seconds != 145 || !slices.Equal(got[0].Causes, want) {
		t.Errorf("got %+v, want one outage of 145 s with the causes %v", got, want)
	}
}

// A disk that cannot be written costs nothing but the copy on disk.
func TestAHistoryThatCannotBeWrittenStaysInMemory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(dir, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	b := open(dir, "a")
	b.sees(t0, 5, Sample{Level: OK, Leader: "a"})
	b.save()
	if !b.saveFailed || b.Minutes(t0, t0.Add(time.Minute))[0].Level != OK {
		t.Error("it is lost")
	}
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	b.Run(ctx)
	b.save()
	if open(dir, "a").Minutes(t0, t0.Add(time.Minute))[0].Level != OK {
		t.Error("what was kept in memory is not written later")
	}
}
