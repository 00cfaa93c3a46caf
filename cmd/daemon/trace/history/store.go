package history

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/retry"
)

const (
	// saveInterval is how often the history is written, and thus how much a crash may lose.
	saveInterval = 10 * time.Second
	// maxChunkRows limits a Chunk to about 290 KB of rows.
	maxChunkRows = 8000
	// LateThreshold is the delay after a change beyond which its delivery counts as late.
	LateThreshold = time.Minute
)

// Level is the state of delivery.
type Level uint8

// The levels, from good to bad.
const (
	Unknown  Level = iota // no node ran
	OK                    // delivering
	Degraded              // delivering, with a fault
	Stopped               // not delivering
)

// Store holds this node's history, and copies of the other nodes' histories. It is safe for
// concurrent use.
type Store struct {
	dir, node string
	log       hclog.Logger
	startedAt time.Time // when the history began

	// Counts since the last call of Observe.
	delivered, filtered, late atomic.Uint32
	maxDelayMillis            atomic.Int64

	mu         sync.Mutex // guards the fields below; never held while writing to disk
	local      *ring
	others     map[string]*ring // the copies, by NodeID
	lastSample Sample           // its Cause is the text with which the cause first appeared
	saveFailed bool
}

// Sample is the state of delivery in one second.
type Sample struct {
	Level           Level
	Leader          string
	SettingsVersion uint64
	Cause           string // describes the fault, if there is one
	CauseKey        string // identifies the cause, whose text may change while it lasts
}

// Open loads the histories in dir. If dir is empty, the Store works in memory only. Open cannot
// fail: it skips unreadable data.
func Open(dir, node string, log hclog.Logger) *Store {
	s := &Store{dir: dir, node: node, log: log, local: openRing(dir, node), others: map[string]*ring{}}
	files, _ := os.ReadDir(dir) // an unreadable folder has no copies
	for _, f := range files {
		if other, ok := strings.CutSuffix(f.Name(), ringSuffix); ok && other != node {
			s.others[other] = openRing(dir, other)
		}
	}

	now := time.Now()
	s.startedAt = s.Since()
	if s.startedAt.IsZero() || s.startedAt.After(now) {
		s.startedAt = now
	}
	return s
}

// CountDelivered counts a change that a destination accepted with the given delay. The delay is
// ignored for a change from before the history began.
func (s *Store) CountDelivered(changed time.Time, delay time.Duration) {
	s.delivered.Add(1)
	if delay <= 0 || changed.Before(s.startedAt) {
		return
	}
	if delay > LateThreshold {
		s.late.Add(1)
	}
	for ms := delay.Milliseconds(); ; {
		old := s.maxDelayMillis.Load()
		if ms <= old || s.maxDelayMillis.CompareAndSwap(old, ms) {
			return
		}
	}
}

// CountFiltered counts a change that the Filter excludes.
func (s *Store) CountFiltered() { s.filtered.Add(1) }

// Observe adds one second's sample, and the counts since the last call, to the current minute.
func (s *Store) Observe(now time.Time, sample Sample) {
	s.mu.Lock()
	defer s.mu.Unlock()

	causeChanged := sample.CauseKey != s.lastSample.CauseKey || sample.Level != s.lastSample.Level
	if !causeChanged {
		sample.Cause = s.lastSample.Cause
	}
	s.lastSample = sample

	current := s.local.rowAt(minuteOf(now))
	current.minute = minuteOf(now)
	current.delivered += s.delivered.Swap(0)
	current.filtered += s.filtered.Swap(0)
	current.late += s.late.Swap(0)
	current.maxDelayMillis = max(current.maxDelayMillis, uint32(min(s.maxDelayMillis.Swap(0), 1<<32-1))) //nolint:gosec // it fits
	current.settingsVersion = uint16(sample.SettingsVersion)                                             //nolint:gosec // its lower bits

	// Once this node has led in a minute, it stays that minute's leader.
	replacesLeader := sample.Leader == s.node || current.leaderHash == 0
	if !replacesLeader {
		replacesLeader = current.leaderHash != s.local.intern(s.node) && sample.Leader != ""
	}
	if replacesLeader {
		current.leaderHash = s.local.intern(sample.Leader)
	}

	// A minute keeps the causes of its worst level.
	isFirstStopped := sample.Level == Stopped && current.stoppedSeconds == 0
	isFirstDegraded := sample.Level == Degraded && current.stoppedSeconds+current.degradedSeconds == 0
	isDegradedAtWorst := sample.Level == Degraded && current.stoppedSeconds == 0
	isWorstLevel := sample.Level == Stopped || isDegradedAtWorst
	switch {
	case isFirstStopped, isFirstDegraded:
		current.causeHash = s.local.intern(sample.Cause)
	case causeChanged && isWorstLevel:
		current.causeHash = s.local.intern(appendCause(s.local.texts[current.causeHash], sample.Cause))
	}

	switch sample.Level {
	case Stopped:
		current.stoppedSeconds = min(current.stoppedSeconds+1, 60)
	case Degraded:
		current.degradedSeconds = min(current.degradedSeconds+1, 60)
	}

	s.local.put(current)
	s.local.newest = current.minute // moves back if the clock was ahead before
}

// CauseSeparator separates the causes of one minute. They are joined because a row has room for
// only one text.
const CauseSeparator = "; then "

// appendCause adds a cause to a minute's causes, if it is new and fits.
func appendCause(causes, cause string) string {
	if strings.Contains(causes, cause) || len(causes)+len(CauseSeparator)+len(cause) > maxTextBytes {
		return causes
	}
	return human.Join(CauseSeparator, causes, cause)
}

// LastSample returns the sample that was observed last.
func (s *Store) LastSample() Sample {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastSample
}

// Run writes the history to disk periodically, and a last time when ctx is done.
func (s *Store) Run(ctx context.Context) {
	for range retry.Every(ctx, saveInterval) {
		s.save()
	}
	s.save()
}

// save writes the changes of all rings, without holding the lock. Failed writes are retried by the
// next save.
func (s *Store) save() {
	s.mu.Lock()
	rings := s.rings()
	pending := lists.Map(rings, (*ring).takeChanges)
	s.mu.Unlock()

	errs := make([]error, len(rings))
	for i := range pending {
		errs[i] = pending[i].save()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for i, err := range errs {
		if err != nil {
			rings[i].markUnsaved(pending[i])
		}
	}
	err := errors.Join(errs...)
	if err != nil && !s.saveFailed {
		s.log.Warn("the history cannot be written and is kept in memory; delivery goes on", "dir", s.dir, "error", err)
	}
	s.saveFailed = err != nil
}
