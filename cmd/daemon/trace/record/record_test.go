package record

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
)

func config(dir string) Config {
	return Config{Dir: dir, Node: "scomc1", Retention: 14 * 24 * time.Hour, MaxBytes: 256 << 20, Cache: NewCache(), Log: hclog.NewNullLogger()}
}

// some makes n entries like those of a site, the newest of now.
func some(r *rand.Rand, n int, now time.Time) []Entry {
	all := make([]Entry, n)
	for i := range all {
		at := alert.MillisOf(now.Add(-time.Duration(n-i) * 100 * time.Millisecond))
		e := &all[i]
		for k := range e.ID {
			e.ID[k] = byte(r.Uint32())
		}
		e.Outcome, e.At, e.LastModified, e.State = alert.Outcome(1+r.IntN(9)), at, at-alert.Millis(r.IntN(5000)), uint8(r.IntN(256))
		e.Host, e.Name = fmt.Sprintf("srv%04d.contoso.com", r.IntN(3000)), fmt.Sprintf("Rule %d of a Management Pack", r.IntN(400))
		e.Severity, e.Priority, e.InMaintenance, e.Vanished, e.InFirstRead = alert.Severity(r.IntN(4)),
			alert.Priority(r.IntN(3)-1), r.IntN(9) == 0, r.IntN(9) == 0, r.IntN(9) == 0
		e.ReadAt, e.RaisedAt, e.Delay, e.Lateness = at-20, at-6000, time.Duration(r.IntN(9000))*time.Millisecond, time.Duration(r.IntN(900))*time.Millisecond
		e.RepeatCount, e.EventSeverity, e.Status, e.Tries, e.SettingsVersion = r.Int64N(100), r.IntN(7), r.IntN(600), r.IntN(4), r.Uint64N(20)
		e.Endpoint, e.Pipeline, e.ChangedBy = "lam1", "alerts/default", "System"
		e.Object = []string{"", "C:", "D:", fmt.Sprint("Database ", e.ID[0])}[e.ID[1]%4]
		if e.Outcome == alert.OutcomeFiltered {
			e.FilterReason = `"priority != \"Low\"" priority="Low"`
		}
	}
	return all
}

func (r *Record) appendAndSave(entries []Entry) {
	for _, e := range entries {
		r.Append(e)
	}
	r.save()
}

// everything is all that a record has, as it was noted, oldest first.
func everything(r *Record) []Entry {
	var all []Entry
	r.scan(context.Background(), &Query{}, func(e *Entry) bool {
		if !e.ID.IsZero() {
			e.Number, e.Node, e.blockFirst = 0, "", 0
			all = append(all, *e)
		}
		return true
	})
	slices.SortStableFunc(all, func(a, b Entry) int { return int(a.At - b.At) })
	return all
}

// What was noted comes back as it was, from memory, from the tail and from blocks, and after a crash at any moment.
func TestWhatWasNotedComesBack(t *testing.T) {
	dir, rnd := t.TempDir(), rand.New(rand.NewPCG(1, 2))
	want := some(rnd, 3*entriesPerBlock+77, noon())
	r := Open(config(dir))
	for i, e := range want {
		r.Append(e)
		if i%1500 == 0 {
			r.save()
		}
		if i%5000 == 0 { // a crash: what was not saved is noted again
			r.save()
			r = Open(config(dir))
		}
	}
	r.save()
	for _, r := range []*Record{r, Open(config(dir))} {
		if got := everything(r); !reflect.DeepEqual(got, want) {
			t.Fatalf("%d entries come back, want %d as they were", len(got), len(want))
		}
	}
	if v := r.local.snapshot.Load(); len(v.segments) == 0 || len(v.tail) >= entriesPerBlock {
		t.Errorf("%d segments and %d entries in the tail", len(v.segments), len(v.tail))
	}
}

func TestSearchFindsPartsOfHostsNamesAndIDs(t *testing.T) {
	rnd := rand.New(rand.NewPCG(3, 4))
	all := some(rnd, 2*entriesPerBlock+10, noon())
	all[5].Host, all[5].Name = "SQL07.contoso.com", "Transaction log of ORDERS is full"
	all[2*entriesPerBlock+1].Host, all[2*entriesPerBlock+1].Name = "sql07.contoso.com", "Größe überschritten"
	later := all[5]
	later.Outcome, later.At = alert.OutcomeClosed, all[2*entriesPerBlock+3].At
	all = append(all, later)
	r := Open(config(t.TempDir()))
	r.appendAndSave(all)
	id := all[5].ID.String()
	for words, want := range map[string]int{
		"sql07": 2, "sql07 orders": 1, "SQL07 Log": 1, "sql07 nothing": 0, id: 1, "{" + strings.ToUpper(id) + "}": 1, id[:13]: 1, "größe": 1, "GRÖSSE": 0, "sql08": 0,
	} {
		f := r.Search(context.Background(), Query{Words: strings.Fields(words)})
		if len(f.Alerts) != want || f.StoppedAt != 0 || f.CorruptBlocks != 0 {
			t.Errorf("%s: %d alerts, want %d; %d, %d", words, len(f.Alerts), want, f.StoppedAt, f.CorruptBlocks)
		}
		for _, a := range f.Alerts {
			if a.ID == later.ID && len(a.Entries) != 2 {
				t.Errorf("%s: %d entries of the alert, want 2", words, len(a.Entries))
			}
		}
	}
	at := all[5].At
	if f := r.Search(context.Background(), Query{Words: []string{"sql07"}, From: at - 1000, To: at + 1000}); len(f.Alerts) != 1 || len(f.Alerts[0].Entries) != 2 {
		t.Errorf("around its time: %+v", f.Alerts)
	}
	if f := r.Search(context.Background(), Query{}); len(f.Alerts) != maxAlerts || !f.Truncated ||
		f.Alerts[maxAlerts-1].Match.At < all[2*entriesPerBlock+8-maxAlerts].At {
		t.Errorf("without words: %d alerts, more %v, back to %v; want the newest", len(f.Alerts), f.Truncated, f.Alerts[len(f.Alerts)-1].Match.At)
	}
}

// A few alerts that repeat each second must not fill the memory of the node that is asked about them.
func TestASearchHoldsNoMoreThanItNeeds(t *testing.T) {
	r := Open(config(t.TempDir()))
	const n = maxResultEntries + 6*entriesPerBlock
	now := noon()
	for i := range n {
		at := alert.MillisOf(now.Add(time.Duration(i-n) * time.Second))
		r.Append(Entry{Change: alert.Change{
			Version: alert.Version{ID: alert.ID{byte(1 + i%7)}, LastModified: at}, Facts: alert.Facts{Host: "sql07"}, Outcome: alert.OutcomeDelivered, At: at,
		}})
		if i%entriesPerBlock == 0 {
			r.save()
		}
	}
	r.save()
	for _, words := range [][]string{{"sql07"}, {alert.ID{1}.String()}} {
		f := r.Search(t.Context(), Query{Words: words})
		held := 0
		for _, a := range f.Alerts {
			held += len(a.Entries)
		}
		if whole := n / 7 * len(f.Alerts); held > maxResultEntries+2*entriesPerBlock || f.StoppedAt == 0 && held < whole {
			t.Errorf("%s: %d entries of %d alerts, back to %v", words, held, len(f.Alerts), f.StoppedAt)
		}
	}
}

// A damaged place costs the entries of its block and no others.
func TestABrokenBlockIsSkipped(t *testing.T) {
	dir := t.TempDir()
	r := Open(config(dir))
	for _, e := range some(rand.New(rand.NewPCG(5, 6)), 4*entriesPerBlock, noon()) {
		r.Append(e)
		if len(r.queue) == entriesPerBlock {
			r.save()
		}
	}
	r.save()
	path := r.local.snapshot.Load().segments[0].path
	whole, err := os.ReadFile(path)
	must(t, err)
	second := r.local.snapshot.Load().segments[0].blocks[1]
	for name, at := range map[string]int64{
		"its head":  second.offset + 5,
		"its magic": second.offset,
		"its ids":   second.offset + 500,
		"its texts": second.offset + int64(second.size) - 100,
	} {
		b := slices.Clone(whole)
		b[at] ^= 0xff
		must(t, os.WriteFile(path, b, 0o600))
		got := len(everything(Open(config(dir))))
		if want := 3*entriesPerBlock - 1; got != want && got != want+1 { // the entry that marks the beginning is in the first block
			t.Errorf("%s: %d entries are left, want %d", name, got, want)
		}
	}
}

// A disk that cannot be written costs entries at most, and Fault says since when.
func TestADiskThatCannotBeWritten(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "record")
	r := Open(config(dir))
	must(t, os.RemoveAll(dir))
	all := some(rand.New(rand.NewPCG(7, 8)), 100, noon())
	r.Append(all[0])
	r.save()
	f := r.Fault()
	if f.Err == nil || strings.Contains(f.Err.Error(), dir) || time.Since(f.Since) > time.Minute {
		t.Fatalf("the fault is %v since %v", f.Err, f.Since)
	}
	for range 20 * entriesPerBlock {
		r.Append(all[1])
	}
	r.save()
	if got := len(r.local.snapshot.Load().tail); got > maxTailEntries {
		t.Errorf("%d entries wait in memory, want at most %d", got, maxTailEntries)
	}
	must(t, os.Mkdir(dir, 0o700))
	r.save()
	if f := r.Fault(); f.Err != nil {
		t.Errorf("once it can be written again: %v", f.Err)
	}
	if got := len(everything(Open(config(dir)))); got < 100 {
		t.Errorf("%d entries were saved later", got)
	}
}

// The last room on a disk is for the cluster's state: without it the node stops.
func TestADiskThatIsNearlyFullIsLeftAlone(t *testing.T) {
	cfg, full := config(t.TempDir()), "the disk has only 60 MB left"
	cfg.DiskFull = func() string { return full }
	r := Open(cfg)
	all := some(rand.New(rand.NewPCG(19, 20)), 3*4096, noon())
	r.appendAndSave(all)
	if files, err := os.ReadDir(cfg.Dir); err != nil || len(files) > 0 {
		t.Errorf("%d files were written, %v", len(files), err)
	}
	if f := r.Fault(); f.Err == nil || f.Err.Error() != full {
		t.Errorf("the fault is %v", f.Err)
	}
	full = ""
	r.save()
	if got := len(everything(Open(config(cfg.Dir)))); got != len(all) || r.Fault().Err != nil {
		t.Errorf("with room again %d entries are written, want %d; %v", got, len(all), r.Fault().Err)
	}
}

func TestOldEntriesAreDeleted(t *testing.T) {
	cfg := config(t.TempDir())
	cfg.MaxBytes = 1 << 20
	r := Open(cfg)
	rnd, now := rand.New(rand.NewPCG(9, 10)), noon()
	for day := 20; day >= 0; day-- {
		r.appendAndSave(some(rnd, entriesPerBlock, now.Add(-time.Duration(day)*24*time.Hour)))
	}
	r.prune(now)
	v := r.local.snapshot.Load()
	if size := v.segmentBytes(); size > cfg.MaxBytes || size < cfg.MaxBytes/2 {
		t.Errorf("%d bytes are left of at most %d", size, cfg.MaxBytes)
	}
	files, _ := filepath.Glob(filepath.Join(cfg.Dir, "*"+segmentSuffix))
	if len(files) != len(v.segments) {
		t.Errorf("%d files for %d segments", len(files), len(v.segments))
	}
	for _, e := range everything(r) {
		if e.At < alert.MillisOf(now.Add(-cfg.Retention)) {
			t.Fatalf("an entry of %v is left", e.At)
		}
	}
}

// A change that is held back is new once, also to the next process.
func TestAChangeIsNewOnce(t *testing.T) {
	dir := t.TempDir()
	r := Open(config(dir))
	e := some(rand.New(rand.NewPCG(11, 12)), 1, noon())[0]
	e.Outcome = alert.OutcomeFiltered
	first := func(r *Record) bool { return r.cfg.Cache.MarkSeen(e.Version, e.Outcome, e.Pipeline, e.SettingsVersion) }
	if !first(r) || first(r) {
		t.Error("it is not new exactly once")
	}
	r.Append(e)
	r.save()
	r = Open(config(dir))
	r.fillCache(t.Context())
	if first(r) {
		t.Error("it is new again after a restart")
	}
	if e.SettingsVersion++; !first(r) {
		t.Error("with other settings it is not new")
	}
}

func FuzzBlock(f *testing.F) {
	var p blockEncoder
	f.Add(p.encode(nil, some(rand.New(rand.NewPCG(13, 14)), 3, noon()), 7))
	f.Fuzz(func(_ *testing.T, b []byte) {
		h, err := parseHeader(b)
		if err != nil || h.size > len(b) {
			return
		}
		var u blockDecoder
		b = b[:h.size]
		_ = hasID(alertIDBytes(&h, b), "0123456789")
		_, _ = newMatcher([]string{"sql"}).decodeMatching(&u, &h, b, nil)
		if u.readColumns(&h, b) == nil {
			_, _ = u.decodeEntries(&h, b, nil)
		}
	})
}

// must ends the test if a step that it depends on has failed.
func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
