package poller

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/retry"
)

// limitedFor is how long after a pause a backlog is still attributed to the rate limit: quotas are often by the minute.
const limitedFor = time.Minute

// rateLimit is a period in which the destination answers 429 again and again.
type rateLimit struct {
	by           string // "destination hook"
	since, until time.Time
}

// pace waits as long as a rate-limited destination asks, up to the operator's upper bound. It reports whether the pipeline continues.
func (s *sender) pace(ctx context.Context, away *alert.Away) bool {
	now, d := time.Now(), min(away.RetryAfter, max(s.p.cfg.UpperBackoff, time.Second))
	b := &s.p.board
	b.mu.Lock()
	if now.After(b.limit.until) {
		b.limit.since = now
	}
	b.limit.by, b.limit.until = away.Named(), now.Add(d+limitedFor)
	b.mu.Unlock()
	retry.Sleep(ctx, d, s.p.draining.Done())
	return !s.ended(ctx)
}

// endRateLimit ends the period once its backlog is delivered, so that later changes are not attributed to it.
func (s *sender) endRateLimit() {
	if s.inFlight.ids() > len(s.aside.list) {
		return
	}
	b := &s.p.board
	b.mu.Lock()
	defer b.mu.Unlock()
	b.limit = rateLimit{}
}
