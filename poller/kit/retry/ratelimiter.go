package retry

import (
	"sync"
	"time"
)

// RateLimiter spreads requests evenly, so that a destination gets at most a given number of them in
// any minute. It is safe for concurrent use. A nil *RateLimiter has no limit.
type RateLimiter struct {
	mu        sync.Mutex // guards the fields below
	nextStart time.Time  // earliest start of the next request
	// finishedAt is a ring buffer of the times at which the last requests finished. Spacing the
	// starts evenly is not enough, because a request may reach the destination at any time before
	// its response. A delayed request could then fall into the next minute, and exceed that
	// minute's limit.
	finishedAt []time.Time
	oldest     int // index of the oldest entry in finishedAt
}

// RateLimiters keeps one RateLimiter for each destination, so that its alerts and events share the
// limit, and a change of other settings does not reset it. The zero value is ready to use, and safe
// for concurrent use.
type RateLimiters struct {
	mu     sync.Mutex // guards byName
	byName map[string]*RateLimiter
}

// For returns the RateLimiter of the named destination. It returns nil if perMinute is zero, or if
// the RateLimiters is nil.
func (all *RateLimiters) For(name string, perMinute int) *RateLimiter {
	if all == nil || perMinute == 0 {
		return nil
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	if all.byName == nil {
		all.byName = map[string]*RateLimiter{}
	}
	if l := all.byName[name]; l == nil || len(l.finishedAt) != perMinute {
		all.byName[name] = &RateLimiter{finishedAt: make([]time.Time, perMinute)}
	}
	return all.byName[name]
}

// Delay returns how long the next request must wait.
func (l *RateLimiter) Delay() time.Duration {
	if l == nil {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.delay()
}

// Interval returns the least time between the starts of two requests.
func (l *RateLimiter) Interval() time.Duration {
	if l == nil {
		return 0
	}
	return time.Minute / time.Duration(len(l.finishedAt))
}

func (l *RateLimiter) delay() time.Duration {
	return max(time.Until(l.nextStart), time.Until(l.finishedAt[l.oldest].Add(time.Minute)), 0)
}

// Begin counts a request that starts now. The caller calls the returned function end when the
// request has finished. If the request must wait, Begin counts nothing, and end is nil.
func (l *RateLimiter) Begin() (end func(), wait time.Duration) {
	if l == nil {
		return func() {}, 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if d := l.delay(); d > 0 {
		return nil, d
	}
	now := time.Now()
	slot := l.oldest
	l.nextStart = now.Add(l.Interval())
	l.finishedAt[slot] = now
	l.oldest = (slot + 1) % len(l.finishedAt)
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.finishedAt[slot] = time.Now()
	}, 0
}
