package publisher

import (
	"cmp"
	"context"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
)

// If each event needs a request of its own, the caller may overlap calls of Publish. This file finds
// out how many requests the receiver takes at the same time.

// MaxInFlight is the most requests that a destination gets at the same time.
const MaxInFlight = 256

const (
	// baseInFlight is the limit for a receiver that works, but has not proven that it takes more.
	baseInFlight = 16
	// quickResponseTime is how long a request beyond baseInFlight may have to queue at the receiver,
	// where no urgent event can overtake it.
	quickResponseTime = 3 * time.Second
	// growthPause is how long the limit stays at baseInFlight or below after a failure.
	growthPause = time.Minute
	// minOverdueAge is the least age at which a request counts as unusually slow.
	minOverdueAge = time.Second
)

// requestWindow adapts the number of overlapping requests to the responses. Requests are numbered
// from 1, in the order of their start. Only the holder of the turn may call its methods.
type requestWindow struct {
	limit   atomic.Int32
	overdue atomic.Int32 // requests in flight that take far longer than the previous ones

	started, inFlight int
	lastAccepted      int // the highest number of an accepted request
	startedAtFailure  int // the value of started when a request last failed first
	failedAt          time.Time
	latencies         [2]time.Duration // of the last two requests that have set the limit
}

// InFlightLimit returns how many requests may now be in flight. A single slow request never takes
// the only place.
func (d *Destination) InFlightLimit() int {
	if d.window.overdue.Load() > 0 {
		return max(int(d.window.limit.Load()), 2)
	}
	return max(int(d.window.limit.Load()), 1)
}

// post sends a request to ep, and adapts the limit to its result.
func (d *Destination) post(ctx context.Context, ep *endpoint, batch []alert.Event, pick []int, timeout time.Duration) result {
	w := &d.window
	w.started++
	w.inFlight++
	number, overlapping := w.started, w.inFlight
	usualLatency := min(w.latencies[0], w.latencies[1])
	overdueTimer := time.AfterFunc(max(2*usualLatency, minOverdueAge), func() { w.overdue.Add(1) })

	out := ep.post(ctx, &d.format, batch, pick, timeout)

	if !overdueTimer.Stop() {
		w.overdue.Add(-1)
	}
	w.inFlight--
	out.overlapsFailure = number <= w.startedAtFailure
	switch {
	case out.overlapsFailure:
	case out.class != classAccepted:
		w.limit.Store(1)
		w.startedAtFailure = w.started
		w.failedAt = time.Now()
	case number > w.lastAccepted: // the latency of an overtaken request says nothing about the others
		w.lastAccepted = number
		w.latencies = [2]time.Duration{out.latency, w.latencies[0]}
		w.limit.Store(int32(d.limitAfter(ep, overlapping, out.latency)))
	}
	return out
}

// limitAfter returns the limit after an accepted request, which was the last of the overlapping ones.
func (d *Destination) limitAfter(ep *endpoint, overlapping int, latency time.Duration) int {
	if ep.hasLockableAccount() {
		return 1
	}
	// Assume that the receiver processes the requests one after the other. The last must not time out then.
	perRequest := max(latency/time.Duration(overlapping), time.Microsecond)
	maxInFlight := cmp.Or(d.format.MaxInFlight, MaxInFlight)
	limit := min(int(d.cfg.ResponseTimeout*2/3/perRequest), overlapping*baseInFlight, maxInFlight)
	if time.Since(d.window.failedAt) < growthPause {
		return min(limit, baseInFlight)
	}
	return min(limit, max(int(quickResponseTime/perRequest), baseInFlight))
}

// hasLockableAccount reports whether requests log on with a password, at the receiver or at a proxy.
// If the password changed, each request in flight would count towards the account's lockout.
func (ep *endpoint) hasLockableAccount() bool {
	hasProxyAccount := ep.proxy != nil && ep.proxy.User != nil
	return ep.password != "" || hasProxyAccount
}

// turn is the lock that overlapping calls of a Destination hold, except while they wait. So the
// endpoints and their Sessions need no locks of their own. It is nil, and has no effect, for an
// endpoint without a Destination.
type turn chan struct{}

func (t turn) take() {
	if t != nil {
		t <- struct{}{}
	}
}

func (t turn) release() {
	if t != nil {
		<-t
	}
}
