package pipeline

import (
	"sync/atomic"
	"time"
)

// Shared is the state that all pipelines of one SCOM management group share. The zero value is
// ready to use, and safe for concurrent use.
type Shared struct {
	maxSCOMAhead atomic.Int64 // a time.Duration; see SCOMAhead
	vanishing    sharedVanishedState
	muted        mutedCounts
}

// SCOMAhead returns the furthest that SCOM's clock has been ahead of this node's. The current
// difference is not enough: after SCOM's clock is corrected, alerts keep the timestamps that the
// wrong clock gave them.
func (s *Shared) SCOMAhead() time.Duration { return time.Duration(s.maxSCOMAhead.Load()) }

// observeAhead notes how far SCOM's clock is ahead, if that is a new maximum.
func (s *Shared) observeAhead(by time.Duration) {
	for current := s.maxSCOMAhead.Load(); int64(by) > current && !s.maxSCOMAhead.CompareAndSwap(current, int64(by)); {
		current = s.maxSCOMAhead.Load()
	}
}
