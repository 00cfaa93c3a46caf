package record

import (
	"hash/maphash"
	"sync"

	"scomconnector/poller/alert"
)

// maxSeen bounds a Memory.
const maxSeen = 500_000

// Memory knows which changes were noted. SCOM shows a change that is held back again and again.
type Memory struct {
	seed maphash.Seed
	mu   sync.Mutex // guards seen
	seen map[uint64]struct{}
}

// NewMemory returns one that knows nothing.
func NewMemory() *Memory { return &Memory{seed: maphash.MakeSeed(), seen: map[uint64]struct{}{}} }

// First reports whether a change of this fate is new, and remembers it.
func (m *Memory) First(v alert.Version, fate alert.Fate, pipeline string, settings uint64) bool {
	type key struct {
		alert.Version
		fate     alert.Fate
		pipeline string
		settings uint64
	}
	sum := maphash.Comparable(m.seed, key{v, fate, pipeline, settings})
	m.mu.Lock()
	defer m.mu.Unlock()
	if _, known := m.seen[sum]; known {
		return false
	}
	if len(m.seen) >= maxSeen {
		clear(m.seen)
	}
	m.seen[sum] = struct{}{}
	return true
}

// learn remembers the entry if its fate is noted once for each change, however often it is decided.
func (m *Memory) learn(e *Entry) {
	if e.Fate.Repeats() {
		m.First(e.Version, e.Fate, e.Pipeline, e.Settings)
	}
}

func (m *Memory) full() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.seen) >= maxSeen
}
