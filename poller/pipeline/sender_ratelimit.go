package pipeline

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// rateLimitGracePeriod is how long after a wait for a rate limit the status still names that limit
// as the cause of a backlog. It is a minute because quotas are often counted per minute.
const rateLimitGracePeriod = time.Minute

// rateLimit is a period in which changes repeatedly wait, either because the destination responds
// with HTTP 429, or because of the configured limit of requests (Deps.Pace).
type rateLimit struct {
	label        string    // who is limited, such as "destination hook"
	paced        bool      // the last wait was for the configured limit, not for a 429
	since, until time.Time // start of the period, and end of the last wait plus rateLimitGracePeriod
}

// onRateLimited reports in the status that changes will wait for the limit for the given time.
func (live *liveStatus) onRateLimited(limit rateLimit, wait time.Duration) {
	live.mu.Lock()
	defer live.mu.Unlock()
	now := time.Now()
	limit.since = live.rateLimit.since
	limit.until = now.Add(wait + rateLimitGracePeriod)
	if now.After(live.rateLimit.until) {
		limit.since = now
	}
	live.rateLimit = limit
}

// reportRateLimit adds to the status the rate limit that delays the undelivered changes, if any.
// For a pager, the reader may leave closes and resolves in SCOM to send them later. These also
// count as undelivered, and as delayed by the limit.
func (p *Pipeline) reportRateLimit(s *Status, limit rateLimit) {
	deferredEnds := int(p.live.deferredEnds.Load())
	s.Undelivered += deferredEnds
	switch {
	case s.Undelivered <= s.Retrying || s.RetriesPosts():
	case time.Now().Before(limit.until):
		s.RateLimitedBy = limit.label
		s.RateLimitedSince = limit.since.UTC()
		s.Paced = limit.paced
	case deferredEnds > 0 && p.pace != nil:
		s.RateLimitedBy = p.cfg.DestinationLabel
		s.RateLimitedSince = s.Filter.Since
		s.Paced = true
	}
}

// waitForRateLimit waits for the delay that the rate limit requires, up to UpperBackoff. It returns
// false if the pipeline is stopping.
func (s *sender) waitForRateLimit(ctx context.Context, outage *alert.Outage) bool {
	wait := min(outage.RetryAfter, max(s.pipeline.cfg.UpperBackoff, time.Second))
	limit := rateLimit{label: outage.DisplayName()}
	if outage.Paced {
		limit = rateLimit{label: s.pipeline.cfg.DestinationLabel, paced: true}
	}
	if wait > 0 {
		s.pipeline.live.onRateLimited(limit, wait)
	}
	retry.Sleep(ctx, wait, s.pipeline.draining.Done())
	return !s.isStopped(ctx)
}

// isRateLimitOutage reports whether the destination has responded only with HTTP 429 for so long
// that it counts as down. If the destination was already down under the previous pipeline, the
// first 429 is enough.
func (s *sender) isRateLimitOutage(outage *alert.Outage) bool {
	tooLong := time.Since(s.outage.rateLimitedSince) >= max(s.pipeline.cfg.OutageAlertAfter, 2*rateLimitGracePeriod)
	return !outage.Paced && (s.outage.untested || tooLong)
}

// endRateLimit ends the rateLimit period once its backlog is delivered, so that later changes are
// not attributed to it.
func (s *sender) endRateLimit() {
	if s.inFlight.alertCount() > s.retryQueue.AlertCount() {
		return
	}
	s.outage.rateLimitedSince = time.Time{}
	live := &s.pipeline.live
	live.mu.Lock()
	defer live.mu.Unlock()
	live.rateLimit = rateLimit{}
}
