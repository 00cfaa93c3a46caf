package poller

import (
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
)

// keepEnds is longer than polls show a row again, so that each end is noted once.
const keepEnds = 10 * time.Minute

// recentEnds are the ends of alerts that any pipeline has read. A pager's own reader may see them later: it may have other Groups, or
// be catching up. The zero value is ready, and safe for concurrent use.
type recentEnds struct {
	pagers atomic.Int32 // pipelines that ask; without any, nothing is noted

	mu    sync.Mutex // guards what follows
	of    map[alert.ID]seenEnd
	swept time.Time
}

type seenEnd struct {
	version alert.Version
	first   time.Time
}

// note takes a row that a reader was shown, if it is Resolved or Closed.
func (m *recentEnds) note(v alert.Version) {
	if v.State < alert.StateResolved || m.pagers.Load() == 0 {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if now.Sub(m.swept) >= consoleLag {
		maps.DeleteFunc(m.of, func(_ alert.ID, e seenEnd) bool { return now.Sub(e.first) >= keepEnds })
		m.swept = now
	}
	switch before, known := m.of[v.ID]; {
	case known && !v.Supersedes(before.version):
	case m.of == nil:
		m.of = map[alert.ID]seenEnd{v.ID: {v, now}}
	case known || len(m.of) < maxRereads:
		m.of[v.ID] = seenEnd{v, now}
	}
}

// after reports whether an end with a later time than v was seen recently. An earlier one says nothing: SCOM's clock may have been set back.
func (m *recentEnds) after(v alert.Version) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	e, known := m.of[v.ID]
	return known && e.version.Supersedes(v) && time.Since(e.first) < consoleLag
}
