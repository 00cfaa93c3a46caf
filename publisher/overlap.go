package publisher

import (
	"context"
	"slices"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

// This file sends several requests at the same time, if each event needs a request of its own.
//
// Each request has a goroutine, but the goroutines take turns: one runs only while the others wait
// for the network. So the attempt, the endpoint and the Session need no locks of their own.

// MaxInFlight is the most requests that a destination gets at the same time.
const MaxInFlight = 16

// InFlightLimit returns how many requests Publish would now send at the same time.
func (d *Destination) InFlightLimit() int { return max(int(d.inFlightLimit.Load()), 1) }

// adaptInFlightLimit sets the limit after some requests that were sent together. out is the result of
// a failed one, or else of the slowest.
func (d *Destination) adaptInFlightLimit(ep *endpoint, requests int, out result) {
	if !d.OneEventPerRequest() || out.class != classAccepted || ep.hasLockableAccount() {
		d.inFlightLimit.Store(1)
		return
	}
	// The receiver may process the requests one after the other. The last must not time out then.
	latency := max(out.latency, time.Millisecond)
	limit := requests * int(d.cfg.ResponseTimeout*2/3/time.Millisecond) / int(latency/time.Millisecond)
	// More requests than the rate limit allows during one response would only wait here, where no
	// urgent event can overtake them.
	if d.pace != nil {
		limit = min(limit, 1+int(latency.Minutes()*float64(d.cfg.MaxRequestsPerMinute)))
	}
	d.inFlightLimit.Store(int32(min(limit, MaxInFlight)))
}

// hasLockableAccount reports whether requests log on with a password, at the receiver or at a proxy.
// If the password changed, each request in flight would count towards the account's lockout.
func (ep *endpoint) hasLockableAccount() bool {
	hasProxyAccount := ep.proxy != nil && ep.proxy.User != nil
	return ep.password != "" || hasProxyAccount
}

// postFirstPieces posts the first piece, and as many of the next as may be in flight with it. It
// returns the piece whose result determines the next step, followed by the pieces still pending.
func (a *attempt) postFirstPieces(ctx context.Context, ep *endpoint, pieces [][]int) ([][]int, result) {
	count := a.countOverlapping(pieces)
	if count == 1 {
		out := a.postPiece(ctx, ep, pieces[0], a.dest.cfg.ResponseTimeout)
		a.dest.adaptInFlightLimit(ep, 1, ep.lastResult)
		return pieces, out
	}

	results := a.sendTogether(ctx, ep, pieces[:count])
	// Record the accepted requests first. They must not count as proof that the endpoint has worked
	// after a rejection, because the order of the responses is arbitrary.
	for _, isAccepted := range []bool{true, false} {
		for i, out := range results {
			if (out.class == classAccepted) == isAccepted {
				results[i] = a.recordResult(ep, pieces[i], out)
			}
		}
	}
	decisive := 0
	for i, out := range results {
		if out.outweighs(results[decisive]) {
			decisive = i
		}
	}

	out := results[decisive]
	ep.lastResult = out
	a.dest.adaptInFlightLimit(ep, len(results), out)
	if a.rateLimit != nil {
		a.rateLimit.result.retryAfter = max(a.rateLimit.result.retryAfter, out.retryAfter)
	}
	remaining := [][]int{pieces[decisive]}
	for i, piece := range pieces {
		if i != decisive && a.results[piece[0]] == alert.EventPending {
			remaining = append(remaining, piece)
		}
	}
	return remaining, out
}

// countOverlapping returns how many of the first pieces may be in flight together. An event waits for
// the response to an earlier event of its incident.
func (a *attempt) countOverlapping(pieces [][]int) int {
	limit := min(a.dest.InFlightLimit(), len(pieces))
	for count := 1; count < limit; count++ {
		next := &a.batch[pieces[count][0]]
		if slices.ContainsFunc(pieces[:count], func(p []int) bool { return a.batch[p[0]].SharesIncident(next) }) {
			return count
		}
	}
	return limit
}

// outweighs reports whether r matters more for the next step than other. A failure that leaves its
// event pending matters most, and among those the one with the longest Retry-After. Then comes a
// response that has decided its event without accepting it, and then the slowest request.
func (r result) outweighs(other result) bool {
	switch {
	case r.leavesPending() != other.leavesPending():
		return r.leavesPending()
	case r.leavesPending():
		return r.retryAfter > other.retryAfter
	case r.isDecidingResponse() != other.isDecidingResponse():
		return r.isDecidingResponse()
	}
	return r.latency > other.latency
}

func (r result) isDecidingResponse() bool { return r.class == classDecided && r.status != 0 }

func (r result) leavesPending() bool { return r.class != classAccepted && r.class != classDecided }

// sendTogether starts the requests in order, each as soon as the rate limit allows, and waits for all
// responses. It starts none after a failure, so the results may cover only the first pieces.
func (a *attempt) sendTogether(ctx context.Context, ep *endpoint, pieces [][]int) []result {
	ep.turn = make(turn, 1)
	defer func() { ep.turn = nil }()

	var requests sync.WaitGroup
	results := make([]result, len(pieces))
	started := 0
	hasFailed := false
	for i, piece := range pieces {
		ep.turn.take()
		if wait := a.dest.pace.Delay(); i > 0 && wait > 0 && !hasFailed {
			ep.turn.release()
			mayContinue := a.waitForPace(ctx, ep, wait)
			ep.turn.take()
			hasFailed = hasFailed || !mayContinue
		}
		if hasFailed {
			ep.turn.release()
			break
		}
		started++
		requests.Go(func() { // takes over the turn
			defer ep.turn.release()
			results[i] = a.sendPiece(ctx, ep, piece, a.dest.cfg.ResponseTimeout)
			hasFailed = hasFailed || results[i].leavesPending()
		})
	}
	requests.Wait()
	return results[:started]
}

// turn is the lock that the goroutines of overlapping requests hold, except while they wait for the
// network. It is nil, and has no effect, while requests do not overlap.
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
