package publisher

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// attempt is the state of one call of Publish. It offers the pending events to each endpoint in
// turn. An endpoint that responds without accepting them becomes a suspect. The next endpoint is
// tried first. If events are still pending then, search.go determines whether the suspect rejects
// everything or only some events.
//
// Events are referred to by their index in batch. A piece is a list of such indexes that is sent in
// one request.
type attempt struct {
	dest         *Destination
	batch        []alert.Event
	options      alert.PublishOptions
	results      []alert.EventResult     // one for each event of batch
	rejections   map[int]alert.Rejection // by index in batch
	recovered    <-chan struct{}         // Destination.recovered, as it was before the first request
	suspects     []suspect
	failures     []endpointFailure // of endpoints that are broken or down
	lastAcceptor *endpoint         // the endpoint that last accepted a request

	startedAt        time.Time
	searching        bool              // a rejected request is being narrowed down
	rateLimit        *endpointFailure  // the last endpoint that hit a rate limit; it gets no more requests
	drained          bool              // a request was withheld because of options.Draining
	ambiguous        bool              // becomes alert.Outage.Ambiguous
	suspectedEvents  []alert.Rejection // becomes alert.Outage.Suspects
	unconfirmed      []int             // becomes alert.Delivery.Unconfirmed
	destinationWorks bool              // proven by an accepted request; see provesEndpoint
}

// endpointFailure is the result that stopped an endpoint from accepting all events.
type endpointFailure struct {
	endpoint *endpoint
	result   result
}

// suspect is an endpoint that did not accept a piece. It is not yet known whether the endpoint or
// an event is at fault.
type suspect struct {
	endpointFailure
	piece []int
}

// KindTest is the Kind of events that only test a destination.
const KindTest = "test"

const (
	// minLearnedLimit is the smallest size limit that is inferred from a connection that broke
	// without a response. Some front ends reset the connection instead of returning 413, but none
	// rejects requests this small.
	minLearnedLimit = 64 << 10
	// halfOpenTimeout is the response timeout for an endpoint that may still be broken.
	halfOpenTimeout = 5 * time.Second
)

func newAttempt(dest *Destination, batch []alert.Event, options alert.PublishOptions) *attempt {
	return &attempt{dest: dest, startedAt: time.Now(), recovered: dest.recoverySignal(), batch: batch, options: options, results: make([]alert.EventResult, len(batch))}
}

// run decides the events that need no request, and then offers the others to each endpoint until
// none is pending.
func (a *attempt) run(ctx context.Context) {
	a.decideUnpostableCloses()
	a.skipFalls()
	a.rejectOversized()

	for _, step := range a.dest.route(time.Now()) {
		if step.isLastResort { // search first, because a failing endpoint usually costs a timeout
			a.examineSuspects(ctx)
		}
		if ctx.Err() != nil || !slices.Contains(a.results, alert.EventPending) {
			break
		}
		if !step.isLastResort || step.isTrialDue || a.rateLimit == nil {
			a.offer(ctx, step)
		}
	}
	a.examineSuspects(ctx)
}

// rejectOversized rejects the events that are too large for any request.
func (a *attempt) rejectOversized() {
	capacity := a.dest.format.capacity()
	limit := "than MaxPayloadSizeInMB allows"
	remedy := "raise MaxPayloadSizeInMB"
	if a.dest.format.maxBytes < a.dest.cfg.MaxPayloadBytes {
		limit = fmt.Sprintf("than the %d bytes that this destination accepts in one request", a.dest.format.maxBytes)
		remedy = "shorten it with Mapping of this destination"
	}

	for i := range a.batch {
		if a.results[i] == alert.EventPending && len(a.batch[i].Body) > capacity {
			ep := a.dest.endpoints[0]
			a.reject(ep, i, alert.Rejection{
				Status: 413, ResponseText: alert.NotSent + "larger " + limit, AcceptedCount: ep.acceptedRequests.Load(),
				Summary: "it is larger " + limit + ", and was not sent", Remedy: remedy,
			})
		}
	}
}

// pendingEvents returns the indexes of the events that have no result yet, in order.
func (a *attempt) pendingEvents() []int {
	pending := make([]int, 0, len(a.batch))
	for i, v := range a.results {
		if v == alert.EventPending {
			pending = append(pending, i)
		}
	}
	return pending
}

// offer posts the pending events to one endpoint, until all are decided or the endpoint fails or
// becomes a suspect.
func (a *attempt) offer(ctx context.Context, step routeStep) {
	// After an account's pause, send a test event first. Otherwise the same bad event could use up
	// the single allowed request each time.
	if !a.dest.format.strict && step.endpoint.lastResult.pausedByServer() {
		(&search{attempt: a, endpoint: step.endpoint, timeout: a.dest.cfg.ResponseTimeout}).tryTestEvent(ctx)
	}

	pending := a.pendingEvents()
	if step.halfOpen {
		if out := a.postPiece(ctx, step.endpoint, pending[:1], min(halfOpenTimeout, a.dest.cfg.ResponseTimeout)); out.class != classAccepted {
			a.fail(ctx, step.endpoint, out)
			return
		}
		pending = pending[1:]
	}

	pieces := a.splitIntoPieces(step.endpoint, pending)
	// Both values are reset by an accepted request. decidedAlone counts the events that got a
	// result although their request was not accepted.
	decidedAlone := 0
	hasRetried := false
	for len(pieces) > 0 {
		if p := pieces[0]; decidedAlone > 1 && len(p) > 1 { // halving a run of unknown closes would double the requests
			pieces = slices.Concat([][]int{p[:1], p[1:]}, pieces[1:])
		}
		piece := pieces[0]
		out := a.postPiece(ctx, step.endpoint, piece, a.dest.cfg.ResponseTimeout)
		switch {
		case out.class == classAccepted:
			pieces = pieces[1:]
			decidedAlone = 0
			hasRetried = false
		case out.class == classDecided:
			pieces = pieces[1:]
			decidedAlone++
		case a.mayBeUnknownClose(piece, out):
			a.searching = true
			pieces = slices.Concat(a.halve(piece), pieces[1:])
		case out.class == classTooLarge && len(piece) > 1:
			step.endpoint.learnSizeLimit(a.requestSize(piece)/2, out.status, time.Now())
			pieces = slices.Concat(a.halve(piece), pieces[1:])
		case out.class == classDown || ctx.Err() != nil:
			a.fail(ctx, step.endpoint, out)
			return
		case a.mayRetryOnce(step.endpoint, out, hasRetried):
			hasRetried = true // a single 503 is no outage
		default:
			a.suspects = append(a.suspects, suspect{endpointFailure: endpointFailure{endpoint: step.endpoint, result: out}, piece: piece})
			return
		}
	}
}

// mayRetryOnce reports whether a request that got a server error should be repeated at once. That
// applies to a working endpoint that cannot be checked with a test event.
func (a *attempt) mayRetryOnce(ep *endpoint, out result, hasRetried bool) bool {
	return a.isStrictWithoutTestEvent() && out.label == labelServerError && out.retryAfter == 0 && !hasRetried && !ep.isFailing()
}

// isStrictWithoutTestEvent reports whether the destination is strict (see strict.go), and the
// caller has supplied no test event.
func (a *attempt) isStrictWithoutTestEvent() bool {
	return a.dest.format.strict && a.options.TestEvent == nil
}

// accept records that ep has accepted a piece.
func (a *attempt) accept(ep *endpoint, piece []int) {
	for _, i := range piece {
		a.results[i] = alert.EventAccepted
	}
	if a.provesEndpoint(ep, a.batch, piece) {
		ep.acceptedRequests.Add(1)
		a.destinationWorks = true
	}
	if a.lastAcceptor != ep {
		a.lastAcceptor = ep
		a.dest.markInUse(ep)
	}
}

// reject records that ep has rejected event i.
func (a *attempt) reject(ep *endpoint, i int, r alert.Rejection) {
	if a.rejections == nil {
		a.rejections = map[int]alert.Rejection{}
	}
	r.Index = i
	r.ID = a.batch[i].ID
	r.Endpoint = ep.name
	a.rejections[i] = r
	a.results[i] = alert.EventRejected
}

// fail records that ep is broken or down. It does nothing after a cancellation or a drain, which
// prove nothing about ep, or if ep is only rate-limited.
func (a *attempt) fail(ctx context.Context, ep *endpoint, out result) {
	isRateLimited := a.rateLimit != nil && a.rateLimit.endpoint == ep
	if ctx.Err() != nil || a.drained || isRateLimited {
		return
	}
	a.failures = append(a.failures, endpointFailure{endpoint: ep, result: out})
	ep.recordFailure(a.dest.log, time.Now(), out)
}

// delivery returns the result of the attempt for the caller of Publish.
func (a *attempt) delivery(ctx context.Context) alert.Delivery {
	out := alert.Delivery{Unconfirmed: a.unconfirmed, Results: a.results}
	if a.lastAcceptor != nil {
		out.Endpoint = a.lastAcceptor.name
		out.OnlyClosesWork = !a.destinationWorks
	}
	for i, v := range a.results {
		if v == alert.EventRejected {
			out.Rejections = append(out.Rejections, a.rejections[i])
		}
	}

	if len(a.pendingEvents()) > 0 {
		out.Err = a.outage(ctx)
	}
	return out
}

// outage explains why some events are still pending.
func (a *attempt) outage(ctx context.Context) *alert.Outage {
	if a.rateLimit != nil && ctx.Err() == nil {
		return a.rateLimit.endpoint.outage(a.rateLimit.result)
	}

	outage := &alert.Outage{Endpoint: a.dest.endpoints[0].name, Label: a.dest.endpoints[0].displayName(), Err: ctx.Err()}
	if n := len(a.failures); n > 0 && ctx.Err() == nil {
		last := a.failures[n-1]
		eventMayHavePaused := a.dest.format.strict && last.result.pausedByServer()
		outage.Ambiguous = a.ambiguous || eventMayHavePaused
		outage.Suspects = a.suspectedEvents
		outage.Endpoint = last.endpoint.name
		outage.Label = last.endpoint.displayName()
		outage.Status = last.result.status
		outage.Summary = last.result.summary
		outage.Cause = last.result.cause
		outage.ResponseText = last.result.responseOrError()
		outage.Recovered = last.result.pauseLifted
		outage.SelfImposed = last.result.paused
		outage.RetryAfter, outage.Err = a.joinFailures()
		if outage.RetryAfter == 0 {
			outage.Recovered = a.recovered
		}
	}
	if outage.Err == nil {
		outage.Err = errors.New("accepted only part of what was sent")
	}
	return outage
}

// joinFailures joins the errors of the endpoints, the last failure first. pause is the shortest
// Retry-After among them, and so is 0 if any endpoint requested no pause.
func (a *attempt) joinFailures() (pause time.Duration, err error) {
	for _, f := range slices.Backward(a.failures) {
		if err == nil {
			pause = f.result.retryAfter
			err = f.result.asError()
			continue
		}
		pause = min(pause, f.result.retryAfter)
		err = fmt.Errorf("%w; before it, %s: %w", err, f.endpoint.displayName(), f.result.asError())
	}
	return pause, err
}

// splitIntoPieces splits events into pieces that respect the configured limits, and the limits that
// were learned for ep.
func (a *attempt) splitIntoPieces(ep *endpoint, events []int) [][]int {
	now := time.Now()
	limit := ep.sizeLimit(a.dest.format.maxBytes, now)
	emptySize := a.dest.format.size(nil, nil)

	var pieces [][]int
	start := 0
	used := emptySize
	for k, i := range events {
		sizeWithComma := len(a.batch[i].Body) + 1
		if k > start && (used+sizeWithComma-1 > limit || k-start == a.dest.format.maxEvents || ep.slowStart.isFull(k-start, now)) {
			pieces = append(pieces, events[start:k:k])
			start = k
			used = emptySize
		}
		used += sizeWithComma
	}
	if start < len(events) {
		pieces = append(pieces, events[start:])
	}
	return a.splitForComposer(pieces)
}

// halve splits a piece into two pieces of about the same size in bytes.
func (a *attempt) halve(piece []int) [][]int {
	total := 0
	for _, i := range piece {
		total += len(a.batch[i].Body) + 1
	}

	k := 0
	firstHalfSize := 0
	for k < len(piece)-1 && (k == 0 || firstHalfSize+len(a.batch[piece[k]].Body) < total/2) {
		firstHalfSize += len(a.batch[piece[k]].Body) + 1
		k++
	}
	return [][]int{piece[:k:k], piece[k:]}
}

// requestSize returns the size in bytes of the request body for a piece.
func (a *attempt) requestSize(piece []int) int { return a.dest.format.size(a.batch, piece) }

// postPiece sends one piece, and records the results of its events as far as the response decides
// them.
func (a *attempt) postPiece(ctx context.Context, ep *endpoint, piece []int, timeout time.Duration) result {
	out := a.sendPiece(ctx, ep, piece, timeout)
	if out.unconfirmed() {
		a.unconfirmed = append(a.unconfirmed, piece...)
	}
	if out.class == classAccepted {
		a.accept(ep, piece)
	} else if len(piece) == 1 && a.decideStrict(ep, piece[0], out) {
		out.class = classDecided
	}
	return out
}

// sendOnce posts the picked events of batch, and updates the metrics and the endpoint's state.
func (a *attempt) sendOnce(ctx context.Context, ep *endpoint, batch []alert.Event, pick []int, timeout time.Duration) result {
	if a.dest.format.acceptsEmpty && batch[pick[0]].Kind == KindTest {
		pick = nil
	}

	size := a.dest.format.size(batch, pick)
	out := ep.post(ctx, &a.dest.format, batch, pick, timeout)
	ep.lastResult = out
	ep.slowStart.observe(len(pick), out, a.dest.cfg.ResponseTimeout, time.Now())
	a.dest.metrics.observe(a.dest.cfg.Name, out, size)
	if a.dest.log.IsDebug() {
		a.dest.log.Debug("posted to a server", "lam", ep.name, "events", len(pick), "bytes", size, "outcome", string(out.label), "status", out.status,
			"took", out.latency.Round(time.Millisecond).String(), "answer", out.responseOrError())
	}

	ep.trackURLFailure(out, a.dest.format.goesToCloseURL(batch, pick))
	if out.class == classAccepted && a.provesEndpoint(ep, batch, pick) {
		ep.blanketRejection = blanketRejection{}
		ep.invalidAlerts = nil
		ep.recordSuccess(a.dest.log, time.Now(), out.latency)
	}
	return out
}

const (
	// defaultRetryAfter is the pause after a 429 without Retry-After.
	defaultRetryAfter = time.Second
	// maxReportDelay is how long a rate-limited search may keep results from the caller, which has
	// to commit them.
	maxReportDelay = 30 * time.Second
	// maxRateLimitWait is how long a search repeats one request that gets 429. It outlasts a
	// per-minute quota.
	maxRateLimitWait = 2 * time.Minute
)

// send sends one request, unless a pause, a rate limit or a drain prevents that. During a search,
// it waits out a rate limit and repeats the request.
func (a *attempt) send(ctx context.Context, ep *endpoint, batch []alert.Event, pick []int, timeout time.Duration) result {
	if a.rateLimit != nil && a.rateLimit.endpoint == ep {
		return a.rateLimit.result
	}
	if out := ep.lastResult; !a.dest.pauseEndRequested.Swap(false) && time.Now().Before(out.notBefore) {
		out.unsent = true
		out.retryAfter = time.Until(out.notBefore)
		return out
	}

	for began := time.Now(); ; {
		if a.checkDraining() {
			return result{class: classDown}
		}
		endRequest, ok := a.awaitPace(ctx, ep)
		if !ok {
			return a.rateLimit.result
		}
		out := a.sendOnce(ctx, ep, batch, pick, timeout)
		endRequest()
		if !out.rateLimited() {
			return out
		}
		if !a.mayWaitOutRateLimit() || time.Since(began) >= maxRateLimitWait || !a.options.Wait(ctx, ep.outage(out)) {
			a.rateLimit = &endpointFailure{endpoint: ep, result: out}
			ep.mu.Lock()
			ep.health.limitedUntil = time.Now().Add(min(out.retryAfter, maxRequestedPause))
			ep.mu.Unlock()
			return out
		}
	}
}

// checkDraining reports whether the caller is draining, in which case no further request may begin.
// Once true, the result stays true.
func (a *attempt) checkDraining() bool {
	if !a.drained && a.options.Draining != nil {
		a.drained = a.options.Draining()
	}
	return a.drained
}

// awaitPace waits until MaxRequestsPerMinute allows a request. Call end after the request. If
// options.Wait is nil or gives up, awaitPace marks the attempt as rate-limited and returns false.
func (a *attempt) awaitPace(ctx context.Context, ep *endpoint) (end func(), ok bool) {
	for {
		end, wait := a.dest.pace.Begin()
		if end != nil {
			return end, true
		}
		out := result{class: classDown, paced: true, retryAfter: wait, summary: "waits for MaxRequestsPerMinute"}
		if a.options.Wait == nil || !a.options.Wait(ctx, ep.outage(out)) {
			a.rateLimit = &endpointFailure{endpoint: ep, result: out}
			return nil, false
		}
	}
}

// mayWaitOutRateLimit reports whether the attempt may wait for a rate limit to end. Only a search
// waits, and not for long once it has results to report.
func (a *attempt) mayWaitOutRateLimit() bool {
	decided := slices.ContainsFunc(a.results, func(v alert.EventResult) bool { return v != alert.EventPending })
	reportCanWait := !decided || time.Since(a.startedAt) < maxReportDelay
	return a.searching && a.options.Wait != nil && reportCanWait
}
