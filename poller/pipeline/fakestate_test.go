package pipeline

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// fakeState is the replicated state of one pipeline; ledgers of terms come and go.
type fakeState struct {
	mu      sync.Mutex
	pos     Position
	sent    map[alert.ID]alert.Version
	rated   map[alert.ID]alert.Severity
	parked  map[alert.ID]ParkedEntry
	raised  map[string]bool
	room    int // ids the map may hold
	term    int
	rewinds int
	merged  time.Time
	commits []Commit
	maxPark int
	slow    time.Duration
	faults  int // the next so many commits fail with an error nobody knows
	largest int // payload of a parked entry that fits; zero: any does
	tried   int // commits of parked entries
	count   int // versions accepted, as the replicated state counts them
}

func newState() *fakeState {
	return &fakeState{
		rated: map[alert.ID]alert.Severity{},
		sent:  make(map[alert.ID]alert.Version), parked: make(map[alert.ID]ParkedEntry), raised: make(map[string]bool), room: 500_000, maxPark: 1000,
	}
}

// rewind puts the cursor back.
func (s *fakeState) rewind(to alert.Millis) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.rewinds++
	s.pos.Cursor = min(s.pos.Cursor, to)
	maps.DeleteFunc(s.sent, func(_ alert.ID, v alert.Version) bool { return v.LastModified >= to })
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

func (l *fakeLedger) Sent(id alert.ID) (alert.Version, bool) {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	v, ok := l.s.sent[id]
	return v, ok
}

func (l *fakeLedger) Severity(id alert.ID) alert.Severity {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.rated[id]
}

func (l *fakeLedger) Amend(_ context.Context, a Amendment) error {
	s := l.s
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.term != l.term:
		return ErrTermOver
	case a.SetBackTo != 0:
		s.pos.Cursor, s.pos.Floor = min(s.pos.Cursor, a.SetBackTo), min(s.pos.Floor, a.SetBackTo)
	}
	for _, v := range a.Replaced {
		if _, known := s.sent[v.ID]; known {
			s.sent[v.ID] = v
		}
	}
	for _, r := range a.Severities {
		if _, known := s.sent[r.ID]; known {
			s.rated[r.ID] = r.Severity
		}
	}
	return nil
}

func (l *fakeLedger) Open() []alert.Version {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	var open []alert.Version
	for _, v := range l.s.sent {
		if v.State != alert.StateClosed {
			open = append(open, v)
		}
	}
	return open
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

func (l *fakeLedger) IsRaised(kind string) bool {
	l.s.mu.Lock()
	defer l.s.mu.Unlock()
	return l.s.raised[kind]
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
	for i, v := range slices.Concat(c.Sent, c.Handled) {
		if old, ok := s.sent[v.ID]; !ok || v.Supersedes(old) {
			s.sent[v.ID] = v
			if i < len(c.Sent) {
				s.count++
			}
		}
	}
	if len(s.sent) > s.room {
		panic("the delivered map overflows")
	}
	maps.DeleteFunc(s.sent, func(_ alert.ID, v alert.Version) bool {
		return v.State == alert.StateClosed && v.LastModified < c.ForgetBefore
	})
	for _, p := range c.Parked {
		s.parked[p.Key] = p
	}
	for _, k := range c.Raised {
		s.raised[k] = true
	}
	for _, k := range c.Cleared {
		delete(s.raised, k)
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
