package publisher

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

const (
	// defaultRetryAfter is the pause after a 429 without Retry-After.
	defaultRetryAfter = time.Second
	// reportAfter is how long a rate-limited search keeps verdicts from the caller, who has to commit them.
	reportAfter = 30 * time.Second
	// longestLimit is how long one request of a search is repeated while the answer is 429: longer than a quota by the minute.
	longestLimit = 2 * time.Minute
)

// send sends one request. During a search it repeats the request while the rate limit lasts.
func (a *attempt) send(ctx context.Context, ep *endpoint, batch []alert.Event, pick []int, deadline time.Duration) outcome {
	if a.limited != nil && a.limited.endpoint == ep {
		return a.limited.out
	}
	for began := time.Now(); ; {
		if a.withholds() {
			return outcome{class: away}
		}
		end, ok := a.awaitPace(ctx, ep)
		if !ok {
			return a.limited.out
		}
		out := a.sendOnce(ctx, ep, batch, pick, deadline)
		end()
		if !out.rateLimited() {
			return out
		}
		if !a.mayWait() || time.Since(began) >= longestLimit || !a.options.Wait(ctx, ep.away(out)) {
			a.limited = &fault{ep, out}
			ep.mu.Lock()
			ep.health.limitedUntil = time.Now().Add(min(out.retryAfter, longestWait))
			ep.mu.Unlock()
			return out
		}
	}
}

// withholds reports whether the next request must not begin.
func (a *attempt) withholds() bool {
	a.drained = a.drained || a.options.Draining != nil && a.options.Draining()
	return a.drained
}

// awaitPace waits until the Pace allows a request; call end after it. If the caller gives up, the attempt is limited.
func (a *attempt) awaitPace(ctx context.Context, ep *endpoint) (end func(), ok bool) {
	for {
		end, wait := a.d.pace.Begin()
		if end != nil {
			return end, true
		}
		out := outcome{class: away, paced: true, retryAfter: wait, text: "waits for MaxRequestsPerMinute"}
		if a.options.Wait == nil || !a.options.Wait(ctx, ep.away(out)) {
			a.limited = &fault{ep, out}
			return nil, false
		}
	}
}

func (a *attempt) mayWait() bool {
	decided := slices.ContainsFunc(a.verdicts, func(v alert.Verdict) bool { return v != alert.Pending })
	return a.searching && a.options.Wait != nil && (!decided || time.Since(a.began) < reportAfter)
}
