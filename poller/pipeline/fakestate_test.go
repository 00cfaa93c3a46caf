package pipeline

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

// fakeState is the replicated state of one pipeline; ledgers of terms come and go.
type fakeState struct {
	mu          sync.Mutex
	pos         Position
	sent        map[alert.ID]ledger.Last
	baselines   map[alert.ID]ledger.Baseline
	flags       ledger.Flags
	unconfirmed map[string]bool
	parked      map[alert.ID]ParkedEntry
	raised      map[string]bool
	room        int // ids the map may hold
	term        int
	rewinds     int
	merged      time.Time
	commits     []Commit
	maxPark     int
	slow        time.Duration
	faults      int // the next so many commits fail with an error nobody knows
	largest     int // payload of a parked entry that fits; zero: any does
	tried       int // commits of parked entries
	count       int // versions accepted, as the replicated state counts them
}

func newState() *fakeState {
	return &fakeState{
		baselines: map[alert.ID]ledger.Baseline{}, unconfirmed: map[string]bool{},
		sent: make(map[alert.ID]ledger.Last), parked: make(map[alert.ID]ParkedEntry), raised: make(map[string]bool), room: 500_000, maxPark: 1000,
	}
}

// rewind puts the cursor back.
func (s *fakeState) rewind(to alert.Millis) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rewinds++
	s.pos.Cursor = min(s.pos.Cursor, to)
	maps.DeleteFunc(s.sent, func(_ alert.ID, v ledger.Last) bool { return v.LastModified >= to })
}

// fakeLedger is the state under one term's token.
type fakeLedger struct {
	s       *fakeState
	term    int
	rewinds int
}

func (s *fakeState) ledger() *fakeLedger {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.term++
	return &fakeLedger{s, s.term, s.rewinds}
}

// ledgerOf reads without beginning a term.
func (s *fakeState) ledgerOf() *fakeLedger { return &fakeLedger{s: s} }

func (l *fakeLedger) Position() Position {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.pos
}

func (l *fakeLedger) Entry(id alert.ID) ledger.Entry {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return ledger.Entry{Last: l.s.sent[id], Baseline: l.s.baselines[id]}
}

func (l *fakeLedger) Open() iter.Seq[ledger.Last] {
	return func(yield func(ledger.Last) bool) {
		l.s.mu.Lock()
		defer l.s.mu.Unlock()
		for _, last := range l.s.sent {
			if last.MayBeOpen() && !yield(last) {
				return
			}
		}
	}
}

func (l *fakeLedger) Flags() ledger.Flags {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.flags
}

func (l *fakeLedger) LastMerge() time.Time {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.merged
}

func (l *fakeLedger) LastDataLoss() time.Time { return time.Time{} }

func (l *fakeLedger) RemainingCapacity() int {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.room - len(l.s.sent)
}

func (l *fakeLedger) Alarm(kind string) (raised, unconfirmed bool) {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.raised[kind], l.s.unconfirmed[kind]
}

func (l *fakeLedger) IsParked(key alert.ID) bool {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	_, ok := l.s.parked[key]
	return ok
}

func (l *fakeLedger) ParkedEntry(key alert.ID) (ParkedEntry, bool) {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	p, ok := l.s.parked[key]
	return p, ok
}

func (l *fakeLedger) Unpark(ctx context.Context, delivered []alert.Version) error {
	outdated := func(_ alert.ID, p ParkedEntry) bool {
		return p.Version.LastModified != 0 &&
			slices.ContainsFunc(delivered, func(v alert.Version) bool { return v.ID == p.Version.ID && v.LastModified >= p.Version.LastModified })
	}
	some := false
	l.s.get(func(s *fakeState) {
		for key, p := range s.parked {
			some = some || outdated(key, p)
		}
	})
	if !some {
		return nil
	}
	if !retry.Sleep(ctx, l.s.slow) {
		return ErrUnknownOutcome
	}
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	switch {
	case l.s.term != l.term:
		return ErrTermOver
	case l.s.faults > 0:
		l.s.faults--
		return errors.New("disk is slow")
	}
	maps.DeleteFunc(l.s.parked, outdated)
	return nil
}

func (l *fakeLedger) Commit(ctx context.Context, c Commit) error {
	if !retry.Sleep(ctx, l.s.slow) {
		return ErrUnknownOutcome
	}
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	s := l.s
	if len(c.Parked) > 0 {
		s.tried++
	}
	switch {
	case s.term != l.term:
		return ErrTermOver
	case s.rewinds != l.rewinds:
		return ErrRewound
	case s.faults > 0:
		s.faults--
		return fmt.Errorf("disk is slow, %d", s.faults)
	case len(s.parked)+len(c.Parked) > s.maxPark:
		return ErrParkedFull
	case s.largest > 0 && slices.ContainsFunc(c.Parked, func(p ParkedEntry) bool { return len(p.Payload) > s.largest }):
		return fmt.Errorf("commit: %w", ErrTooLarge)
	}
	if c.FirstReadDone {
		s.pos.Started, s.pos.Floor = true, c.Floor
	}
	s.pos.Cursor = max(s.pos.Cursor, c.Cursor)
	s.pos.EvaluatedUpTo = max(s.pos.EvaluatedUpTo, c.EvaluatedUpTo)
	if c.SetBackTo != 0 {
		s.pos.Cursor = min(s.pos.Cursor, c.SetBackTo)
		s.pos.Floor = min(s.pos.Floor, c.SetBackTo)
	}
	s.flags.Apply(c.Flags)
	for _, b := range c.Baselines {
		s.baselines[b.ID] = b.Baseline
	}
	for i, v := range slices.Concat(c.Sent, c.Handled) {
		if c.Overwrites || v.Supersedes(s.sent[v.ID]) {
			s.sent[v.ID] = v
			if i < len(c.Sent) {
				s.count++
			}
		}
	}
	if len(s.sent) > s.room {
		panic("the delivered map overflows")
	}
	maps.DeleteFunc(s.sent, func(_ alert.ID, v ledger.Last) bool {
		return v.State == alert.StateClosed && v.LastModified < c.ForgetBefore
	})
	for _, p := range c.Parked {
		s.parked[p.Key] = p
	}
	maps.DeleteFunc(s.baselines, func(_ alert.ID, b ledger.Baseline) bool { return b.ExpiresAt < c.ForgetBefore })
	for _, k := range c.Unconfirmed {
		s.unconfirmed[k] = true
	}
	for _, k := range c.Raised {
		s.raised[k] = true
		delete(s.unconfirmed, k)
	}
	for _, k := range c.Cleared {
		delete(s.raised, k)
		delete(s.unconfirmed, k)
	}
	c.Sent, c.Handled = slices.Clone(c.Sent), slices.Clone(c.Handled)
	s.commits = append(s.commits, c)
	return nil
}

func (s *fakeState) get(f func(s *fakeState)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f(s)
}

func asSent(v alert.Version) ledger.Last { return ledger.Last{Version: v, Delivery: ledger.Sent} }
