package record

import (
	"math/rand/v2"
	"os"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
)

func openAs(node, dir string) *Record {
	cfg := config(dir)
	cfg.Node = node
	r := Open(cfg)
	r.save()
	return r
}

// fetch gives r all that it lacks of another record, and returns the number of parts.
func (r *Record) fetch(t *testing.T, from *Record) (count int) {
	t.Helper()
	for more := true; more; {
		var parts []Part
		room := MaxExportBytes
		parts, more = from.Export(r.Holdings(), &room)
		if room < -1000 {
			t.Fatalf("an export exceeds its limit by %d bytes", -room)
		}
		for _, part := range parts {
			must(t, r.Import(part))
		}
		count += len(parts)
	}
	r.save()
	return count
}

func TestACopyHasTheSameEntries(t *testing.T) {
	all := some(rand.New(rand.NewPCG(15, 16)), 6*entriesPerBlock+99, noon())
	dir := t.TempDir()
	own, other := openAs("scomc1", t.TempDir()), openAs("scomc2", dir)
	for i, e := range all {
		own.Append(e)
		if i%2500 == 0 {
			own.save()
			other.fetch(t, own)
		}
		if i%9000 == 0 {
			other = openAs("scomc2", dir)
		}
	}
	own.save()
	other.fetch(t, own)
	if got := everything(other); !reflect.DeepEqual(got, all) {
		t.Fatalf("the copy has %d entries, want %d", len(got), len(all))
	}
}

func TestANodeGetsBackWhatItHasLost(t *testing.T) {
	for name, isRestored := range map[string]bool{"a new disk": false, "an old snapshot": true} {
		synctest.Test(t, func(t *testing.T) {
			dir, later := t.TempDir(), t.TempDir()
			own, other, rnd := openAs("scomc1", dir), openAs("scomc2", t.TempDir()), rand.New(rand.NewPCG(1, 1))
			write := func() {
				synctest.Sleep(20 * time.Hour)
				own.appendAndSave(some(rnd, 5, time.Now()))
				other.fetch(t, own)
			}
			write()
			if isRestored {
				must(t, os.CopyFS(later, os.DirFS(dir)))
			}
			write()
			write()
			synctest.Sleep(time.Minute)
			own = openAs("scomc1", later)
			write()
			own.fetch(t, other)

			third := openAs("scomc3", t.TempDir())
			third.fetch(t, other)
			want := everything(other)
			for _, r := range []*Record{own, openAs("scomc1", later), third} {
				if got := everything(r); len(want) != 20 || !reflect.DeepEqual(got, want) {
					t.Errorf("%s: %s has %d entries and scomc2 %d, want the same 20", name, r.cfg.Node, len(got), len(want))
				}
				if gap := r.Search(t.Context(), Query{}).Coverage.LastGap; gap.Node != "scomc1" {
					t.Errorf("%s: %s knows of the gap %+v, want one of scomc1", name, r.cfg.Node, gap)
				}
			}
			if again := own.fetch(t, other); again != 0 {
				t.Errorf("%s: %d parts were sent again", name, again)
			}
		})
	}
}

func TestDeletedEntriesAreNotFetchedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		own, other, rnd := openAs("scomc1", t.TempDir()), openAs("scomc2", t.TempDir()), rand.New(rand.NewPCG(1, 1))
		other.cfg.Retention = 2 * oneDay
		for range 6 {
			synctest.Sleep(oneDay)
			own.appendAndSave(some(rnd, 5, time.Now()))
			other.fetch(t, own)
		}
		other.prune(time.Now())
		if again := other.fetch(t, own); again != 0 || len(everything(other)) >= 30 {
			t.Errorf("got %d parts again, and %d entries", again, len(everything(other)))
		}
	})
}

// An export fits into a response between nodes, however long the entries' texts are.
func TestNoExportIsTooLargeToBeSent(t *testing.T) {
	const textBytes = 300
	rnd := rand.New(rand.NewPCG(17, 18))
	noise := make([]byte, 8<<20) // does not deflate
	for i := range noise {
		noise[i] = byte(' ' + i*i%89 ^ rnd.IntN(32))
	}
	own, other := openAs("scomc1", t.TempDir()), openAs("scomc2", t.TempDir())
	count := 0
	for _, n := range []int{entriesPerBlock, 2*entriesPerBlock - 1, entriesPerBlock - 2} { // the last ones are not a block yet
		for _, e := range some(rnd, n, noon()) {
			e.Detail = string(noise[count*textBytes:][:textBytes])
			own.Append(e)
			count++
		}
		own.save()
	}
	other.fetch(t, own)
	if got := len(everything(other)); got != count {
		t.Errorf("the copy has %d entries, want %d", got, count)
	}
}

func TestOnlyACrashOrALossLeavesAGap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		expect := func(r *Record, want string) {
			t.Helper()
			r.save()
			if got := r.Search(t.Context(), Query{}).Coverage.LastGap.Detail; got != want {
				t.Errorf("got the gap %q, want %q", got, want)
			}
		}
		Open(config(dir)).appendAndSave([]Entry{marker(alert.OutcomeRecordStopped, "")})
		synctest.Sleep(time.Second)
		r := Open(config(dir))
		expect(r, "")
		r.queueOverflow++
		expect(r, GapAfterLoss)
		synctest.Sleep(time.Second)
		expect(Open(config(dir)), gapAfterCrash)
	})
}
