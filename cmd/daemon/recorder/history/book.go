package history

import (
	"context"
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

const (
	// saveEvery is how much a crash may cost.
	saveEvery = 10 * time.Second
	// maxShare is how many rows another node is given at a time: 290 KB.
	maxShare = 8000
	// Late is how long after its change an alert is delivered late.
	Late = time.Minute
)

// Level is how a node was.
type Level uint8

// The levels, from good to bad.
const (
	Unknown  Level = iota // no node ran
	OK                    // delivering
	Degraded              // delivering, and something is wrong
	Stopped               // not delivering
)

// Book is a node's history with its copies of the others'.
type Book struct {
	dir, node string
	log       hclog.Logger
	began     time.Time

	// Since the last second was seen:
	delivered, held, late atomic.Uint32
	delay                 atomic.Int64 // the longest, in milliseconds

	mu     sync.Mutex // guards what follows; nobody holds it while the disk is written
	own    *ring
	others map[string]*ring
	last   Second // with the text that its cause was first told in
	faulty bool
}

// Second is how it was in one second.
type Second struct {
	Level    Level
	Leader   string
	Settings uint64 // their version
	Cause    string // what is wrong; empty: nothing
	Key      string // stays the same while the cause does, though its text may change
}

// Open reads what is there; an empty dir keeps it in memory only. It cannot fail: what cannot be read is missing.
func Open(dir, node string, log hclog.Logger) *Book {
	b := &Book{dir: dir, node: node, log: log, own: openRing(dir, node), others: map[string]*ring{}}
	files, _ := os.ReadDir(dir) // without it there are none
	for _, f := range files {
		if other, is := strings.CutSuffix(f.Name(), ringSuffix); is && other != node {
			b.others[other] = openRing(dir, other)
		}
	}
	now := time.Now()
	if b.began = b.first(); b.began.IsZero() || b.began.After(now) {
		b.began = now
	}
	return b
}

// Delivered counts an alert that was accepted so long after its change. One from before the history began is not late.
func (b *Book) Delivered(changed time.Time, delay time.Duration) {
	b.delivered.Add(1)
	if delay <= 0 || changed.Before(b.began) {
		return
	}
	if delay > Late {
		b.late.Add(1)
	}
	for ms := delay.Milliseconds(); ; {
		old := b.delay.Load()
		if ms <= old || b.delay.CompareAndSwap(old, ms) {
			return
		}
	}
}

// Held counts an alert that the Filter holds back.
func (b *Book) Held() { b.held.Add(1) }

// See adds one second to the present minute.
func (b *Book) See(now time.Time, s Second) {
	b.mu.Lock()
	defer b.mu.Unlock()
	changed := s.Key != b.last.Key || s.Level != b.last.Level
	if !changed {
		s.Cause = b.last.Cause
	}
	b.last = s
	r := b.own.at(minuteOf(now))
	r.minute = minuteOf(now)
	r.delivered += b.delivered.Swap(0)
	r.held += b.held.Swap(0)
	r.late += b.late.Swap(0)
	r.delay = max(r.delay, uint32(min(b.delay.Swap(0), 1<<32-1))) //nolint:gosec // it fits
	r.settings = uint16(s.Settings)                               //nolint:gosec // its lower bits
	if s.Leader == b.node || r.leader == 0 || r.leader != b.own.text(b.node) && s.Leader != "" {
		r.leader = b.own.text(s.Leader)
	}
	// A minute has the causes of its worst level.
	switch {
	case s.Level == Stopped && r.stopped == 0, s.Level == Degraded && r.stopped+r.degraded == 0:
		r.cause = b.own.text(s.Cause)
	case changed && (s.Level == Stopped || s.Level == Degraded && r.stopped == 0):
		r.cause = b.own.text(withCause(b.own.texts[r.cause], s.Cause))
	}
	switch s.Level {
	case Stopped:
		r.stopped = min(r.stopped+1, 60)
	case Degraded:
		r.degraded = min(r.degraded+1, 60)
	}
	b.own.put(r)
	b.own.newest = r.minute // also if the clock was ahead before
}

// Then separates the causes of one minute. A row has room for one text, which earlier releases show as it is.
const Then = "; then "

// withCause adds a cause to those of a minute, if it is new and there is room.
func withCause(known, cause string) string {
	if strings.Contains(known, cause) || len(known)+len(Then)+len(cause) > maxText {
		return known
	}
	return human.Join(Then, known, cause)
}

// Last is the latest second.
func (b *Book) Last() Second {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.last
}

// Run writes until ctx ends, and then what is left.
func (b *Book) Run(ctx context.Context) {
	for range retry.Every(ctx, saveEvery) {
		b.save()
	}
	b.save()
}

func (b *Book) save() {
	b.mu.Lock()
	rings := b.rings()
	all := make([]changes, len(rings))
	for i, r := range rings {
		all[i] = r.changes()
	}
	b.mu.Unlock()
	errs := make([]error, len(rings))
	for i := range all {
		errs[i] = all[i].save()
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, err := range errs {
		if err != nil {
			rings[i].again(all[i])
		}
	}
	err := errors.Join(errs...)
	if err != nil && !b.faulty {
		b.log.Warn("the history cannot be written and is kept in memory; delivery goes on", "dir", b.dir, "error", err)
	}
	b.faulty = err != nil
}

// Share is a part of a node's history, for the others.
type Share struct {
	Rows  []byte   `json:"rows"`
	Texts []string `json:"texts"`
	More  bool     `json:"more"`
}

// After returns what this node has of itself from that minute on. The present minute is not complete, and comes again.
func (b *Book) After(minute uint32) (s Share) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if oldest := b.own.newest - min(b.own.newest, slots-1); minute < oldest {
		minute = oldest
	}
	used := map[uint32]bool{}
	for ; minute <= b.own.newest; minute++ {
		r := b.own.at(minute)
		if r.minute == 0 {
			continue
		}
		if len(s.Rows) >= maxShare*rowBytes {
			s.More = true
			break
		}
		s.Rows = r.append(s.Rows)
		for _, sum := range []uint32{r.leader, r.cause} {
			if text := b.own.texts[sum]; text != "" && !used[sum] {
				used[sum] = true
				s.Texts = append(s.Texts, text)
			}
		}
	}
	return s
}

// Newest is the last minute that is known of a node. Its row may have been incomplete.
func (b *Book) Newest(node string) uint32 {
	b.mu.Lock()
	defer b.mu.Unlock()
	if r := b.others[node]; r != nil {
		return r.newest
	}
	return 0
}

var (
	// errBroken says that another node has sent no history.
	errBroken = errors.New("what it sent is no history")
	errAhead  = errors.New("its minutes are of the future: one of the two clocks is wrong")
)

// Take adds what another node has sent of itself.
func (b *Book) Take(node string, s Share, now time.Time) error {
	if len(s.Rows)%rowBytes != 0 || len(s.Rows) > slots*rowBytes || len(s.Texts) > 2*len(s.Rows)/rowBytes {
		return errBroken
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	r := b.others[node]
	if r == nil {
		r = openRing(b.dir, node)
		b.others[node] = r
	}
	for _, text := range s.Texts {
		r.text(text)
	}
	latest := minuteOf(now) + 60 // a clock that is far ahead must not hide what follows
	ahead := len(s.Rows) > 0
	for rows := s.Rows; len(rows) > 0; rows = rows[rowBytes:] {
		if binary.LittleEndian.Uint32(rows) > latest {
			continue
		}
		ahead = false
		if one := readRow(rows[:rowBytes]); one.minute != 0 {
			r.put(one)
		}
	}
	if ahead { // to ask for more would bring the same again
		return errAhead
	}
	return nil
}
