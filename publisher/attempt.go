package publisher

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// attempt is the state of one call of Publish. It offers the pending events to each endpoint in
// turn. An endpoint that does not accept them, but is not clearly down, becomes a suspect. The next
// endpoint is tried first. If events are still pending then, search.go determines whether the
// suspect rejects everything or only some events.
//
// Events are referred to by their index in batch. A piece is a list of such indexes that is
// normally sent in one request.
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
	receipts         []string          // becomes alert.Delivery.Receipts
	quotedReceipts   int               // the number of responses in receipts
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
	return &attempt{
		dest:      dest,
		startedAt: time.Now(),
		recovered: dest.recoverySignal(),
		batch:     batch,
		options:   options,
		results:   make([]alert.EventResult, len(batch)),
	}
}

// run decides the events that need no request, and then offers the others to each endpoint until
// none is pending.
func (a *attempt) run(ctx context.Context) {
	first := a.dest.endpoints[0] // a destination with a CloseUrl has no other
	first.failedURLStatus = cmp.Or(first.failedURLStatus, a.options.FailedURLStatus)
	a.dropOtherProgress()
	a.decideUnpostableCloses()
	a.skipUnneeded()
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
	if a.dest.format.MaxBytes < a.dest.cfg.MaxPayloadBytes {
		limit = fmt.Sprintf("than the %d bytes that this destination accepts in one request", a.dest.format.MaxBytes)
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
	// If rejections have paused the account, send a test event first. Only one request is
	// allowed after each pause, and the same bad event could use it up each time.
	if !a.dest.format.Strict && step.endpoint.lastResult.pausedByServer() {
		(&search{attempt: a, endpoint: step.endpoint, timeout: a.dest.cfg.ResponseTimeout}).tryTestEvent(ctx)
	}

	pending := a.pendingEvents()
	if step.halfOpen {
		if out := a.postPiece(ctx, step.endpoint, pending[:1],
			min(halfOpenTimeout, a.dest.cfg.ResponseTimeout)); out.class != classAccepted {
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
		// After two such events, send singly: halving a run of closes for unknown alerts would
		// double the requests.
		if p := pieces[0]; decidedAlone > 1 && len(p) > 1 {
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
		case out.overlapsFailure:
			// Only the first failure is examined, or a failing receiver would get the requests of many
			// searches. The caller posts this event again.
			a.rateLimit = &endpointFailure{endpoint: step.endpoint, result: pacedResult(0)}
			return
		case a.mayRetryOnce(step.endpoint, out, hasRetried):
			hasRetried = true // a single 503 is no outage
		default:
			a.suspects = append(a.suspects, suspect{
				endpointFailure: endpointFailure{endpoint: step.endpoint, result: out},
				piece:           piece,
			})
			return
		}
	}
}

// mayRetryOnce reports whether a request that got a server error should be repeated at once. That
// applies to a working, strict endpoint that cannot be checked with a test event.
func (a *attempt) mayRetryOnce(ep *endpoint, out result, hasRetried bool) bool {
	return a.isStrictWithoutTestEvent() && out.label == labelServerError && out.retryAfter == 0 && !hasRetried &&
		!ep.isFailing()
}

// isStrictWithoutTestEvent reports whether the destination is strict (see strict.go), and the
// caller has supplied no test event.
func (a *attempt) isStrictWithoutTestEvent() bool {
	return a.dest.format.Strict && a.options.TestEvent == nil
}

// accept records that ep has accepted a piece.
func (a *attempt) accept(ep *endpoint, piece []int, out result) {
	for _, i := range piece {
		a.results[i] = alert.EventAccepted
	}
	if a.provesEndpoint(ep, a.batch, piece) {
		a.destinationWorks = true
		if !out.overlapsFailure {
			ep.acceptedRequests.Add(1)
		}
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

// fail records that ep is broken or down. It does nothing after a cancellation or once the caller
// is draining, because neither proves anything about ep, nor if ep is only rate-limited.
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
	out := alert.Delivery{Unconfirmed: a.unconfirmed, Results: a.results, Receipts: a.receipts}
	if a.dest.format.CloseURL != nil {
		out.FailedURLStatus = a.dest.endpoints[0].failedURLStatus
	}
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
		eventMayHavePaused := a.dest.format.Strict && last.result.pausedByServer()
		outage.Ambiguous = a.ambiguous || eventMayHavePaused
		outage.Suspects = a.suspectedEvents
		outage.Endpoint = last.endpoint.name
		outage.Label = last.endpoint.displayName()
		outage.Status = last.result.status
		outage.Summary = last.result.summary
		outage.Cause = last.result.cause
		outage.ResponseText = last.result.responseOrError()
		outage.SelfImposed = last.result.paused
		outage.RetryAfter, outage.Err = a.joinFailures()
		if outage.RetryAfter == 0 {
			outage.Recovered = a.recovered
		} else if pause := last.result.logonPause; pause != nil {
			outage.Recovered = pause.Lifted
			outage.HoldsOneAlert = pause.HoldsOneAlert
			if !pause.IsKey {
				outage.LogOn = pause.Rejection.Count + 1
			}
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
