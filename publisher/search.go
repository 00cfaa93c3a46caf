package publisher

import (
	"context"
	"math/rand/v2"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// This file determines whether an endpoint or an event is at fault.
//
// The search begins when an endpoint has not accepted a request, but is not clearly down. Normally,
// the endpoint first gets the newest pending event alone. If it accepts that event, the content is
// at fault, and the remaining events are halved until each bad event is alone. If it rejects that
// event too, it gets a harmless test event. If it rejects even the test event, the endpoint or the
// system behind it is at fault. It then gets no more requests, and no event is blamed. So an outage
// normally costs three requests, and each retry within blanketRejectionMaxAge costs one.
//
// If an endpoint accepts the test event but none of a random sample of alerts, either its mapping
// is broken or all of those alerts are bad. All pending events are then rejected together. The
// caller keeps them, and continues with later events.
//
// Apart from that, an event is blamed only if the endpoint has accepted another event afterwards,
// because an endpoint may go down during the search.
//
// A strict receiver (see strict.go) that accepts nothing is not proven to be at fault. The outage
// is marked as ambiguous, so that the caller tries other alerts.

const (
	// sampleSize is how many pending events are tried alone before all are rejected together.
	sampleSize = 16
	// sampleSizeWithoutTestEvent replaces sampleSize if there is no test event.
	sampleSizeWithoutTestEvent = 3
	// maxRejectedInRow is how many single events may be rejected in a row before the endpoint must
	// prove again that it accepts others.
	maxRejectedInRow = 8
	// blanketRejectionMaxAge is how long an endpoint that rejected everything is not searched
	// again, provided that its response stays the same.
	blanketRejectionMaxAge = time.Minute
	// minRejectionsForLimit is how many requests must be rejected before a size limit is inferred.
	// One odd response must not split an alert storm into single events.
	minRejectionsForLimit = 3
)

// blanketRejection remembers the response of an endpoint that rejected everything.
type blanketRejection struct {
	summary string
	digest  uint32
	at      time.Time
}

// matches reports whether out repeats the remembered response, and that response is still recent.
func (b blanketRejection) matches(out result, now time.Time) bool {
	return b.summary == out.summary && b.digest == out.digest && !b.at.IsZero() && now.Sub(b.at) < blanketRejectionMaxAge
}

// examineSuspects searches each suspect while events are pending, and then clears the suspects.
func (a *attempt) examineSuspects(ctx context.Context) {
	eventsWereAtFault := false
	for _, s := range a.suspects {
		switch {
		case ctx.Err() != nil:
			return
		case slices.Contains(a.results, alert.EventPending):
			eventsWereAtFault = a.examine(ctx, s) || eventsWereAtFault
		case !eventsWereAtFault: // another endpoint has accepted what this one rejected
			a.fail(ctx, s.endpoint, s.result)
		}
	}
	a.suspects = nil
}

// examine searches one suspect, and reports whether its endpoint works. If so, the events that it
// does not accept are rejected.
func (a *attempt) examine(ctx context.Context, suspect suspect) bool {
	s := &search{attempt: a, endpoint: suspect.endpoint, failure: suspect.result, timeout: a.dest.cfg.ResponseTimeout}
	if suspect.result.class == classLost { // further responses may be lost too, and each would cost a full timeout
		s.timeout = min(s.timeout, halfOpenTimeout)
	}
	if len(suspect.piece) == 1 && a.results[suspect.piece[0]] == alert.EventPending {
		s.recordRejectedAlone(suspect.piece[0], suspect.result)
	}

	isKnownFailure := suspect.endpoint.blanketRejection.matches(suspect.result, time.Now()) &&
		!a.isStrictWithoutTestEvent()
	// A requested pause is honoured without a search, but only the first time.
	isFirstPause := suspect.result.retryAfter > 0 && !suspect.endpoint.isFailing()
	if isKnownFailure || isFirstPause {
		s.giveUp(ctx)
		return false
	}
	a.searching = true
	return s.run(ctx)
}

// giveUp ends a search in which the endpoint accepts nothing, and records the endpoint's failure.
func (s *search) giveUp(ctx context.Context) {
	s.fail(ctx, s.endpoint, s.failure)
	mayConcernEvent := s.failure.class != classDown || s.failure.pausedByServer()
	s.ambiguous = s.dest.format.Strict && mayConcernEvent
	if !s.ambiguous {
		return
	}
	for _, single := range s.rejectedAlone {
		s.suspectEvent(s.endpoint, single)
	}
}

// suspectEvent reports an event to the caller as possibly at fault, so that the caller tries other
// events first.
func (a *attempt) suspectEvent(ep *endpoint, single singleRejection) {
	r := ep.rejection(single.result, single.acceptedBefore)
	r.Index = single.event
	r.ID = a.batch[single.event].ID
	r.Endpoint = ep.name
	r.Unproven = true
	a.suspectedEvents = append(a.suspectedEvents, r)
}

// search is the state of the search of one endpoint.
type search struct {
	*attempt
	endpoint      *endpoint
	failure       result // the result that is reported if the endpoint turns out to be at fault
	timeout       time.Duration
	rejectedAlone []singleRejection // since the endpoint last accepted a request
	sampled       map[int]result    // responses to the events of the random sample, by index in the batch

	rejectedMultiEvent                int // number of rejected requests with several events
	largestAccepted, smallestRejected int // request sizes in bytes
}

// singleRejection is an event that was rejected in a request of its own.
type singleRejection struct {
	event          int // index in the batch
	result         result
	acceptedBefore uint64 // the endpoint's acceptedRequests at that time
}

// run searches until every event has a result or the endpoint fails. It reports whether the
// endpoint works.
func (s *search) run(ctx context.Context) bool {
	for {
		acceptsAnything, acceptsAlerts := s.findAcceptance(ctx)
		switch {
		case s.drained, s.rateLimit != nil && s.rateLimit.endpoint == s.endpoint:
			return false
		case !acceptsAnything:
			s.endpoint.blanketRejection = blanketRejection{summary: s.failure.summary, digest: s.failure.digest, at: time.Now()}
			s.giveUp(ctx)
			return false
		case !acceptsAlerts:
			for _, i := range s.pendingEvents() {
				out, wasTried := s.sampled[i]
				if !wasTried {
					out = s.failure
				}
				s.blame(singleRejection{event: i, result: out, acceptedBefore: s.endpoint.acceptedRequests.Load()}, true)
			}
			return true
		}

		if out := s.bisect(ctx); out.class != classAccepted {
			s.fail(ctx, s.endpoint, out)
			return false
		}
		if !slices.Contains(s.results, alert.EventPending) {
			s.inferSizeLimit()
			return true
		}
	}
}

// findAcceptance determines whether the endpoint accepts anything at all, and whether it accepts
// one of the pending events. An event that gets its result without being accepted (classDecided)
// counts as both, so that the search continues.
func (s *search) findAcceptance(ctx context.Context) (acceptsAnything, acceptsAlerts bool) {
	testAccepted := false
	// Test first: the events may have arrived, and would be duplicated.
	if s.failure.class == classLost && !s.isStrictWithoutTestEvent() {
		testAccepted = s.tryTestEvent(ctx)
		if !testAccepted {
			return false, false
		}
	}

	candidates := s.independentEvents()
	if n := len(candidates); n > 0 {
		i := candidates[n-1]
		out := s.try(ctx, []int{i}, s.timeout)
		switch out.class {
		case classAccepted, classDecided:
			return true, true
		case classDown:
			s.failure = out
			return false, false
		}
		s.recordRejectedAlone(i, out)
		candidates = candidates[:n-1]
	}

	testAccepted = testAccepted || s.tryTestEvent(ctx)
	samples := sampleSize
	switch {
	case testAccepted && s.decideSingles(ctx):
		return true, true
	case !testAccepted && (s.options.TestEvent != nil || s.dest.format.AcceptsEmpty || s.failure.class == classLost):
		return false, false
	case !testAccepted:
		samples = sampleSizeWithoutTestEvent
	}

	s.sampled = map[int]result{}
	rand.Shuffle(len(candidates), func(i, j int) { candidates[i], candidates[j] = candidates[j], candidates[i] })
	for _, i := range candidates[:min(len(candidates), samples)] {
		switch out := s.try(ctx, []int{i}, s.timeout); {
		case out.class == classAccepted, out.class == classDecided:
			return true, true
		case out.paused:
			s.failure = out
			return false, false
		case out.class != classDown && s.isStrictWithoutTestEvent():
			s.recordRejectedAlone(i, out)
		case out.class != classDown:
			s.sampled[i] = out
		}
	}
	return testAccepted, false
}

// try posts one piece. If the endpoint accepts it, the events that it rejected alone before are
// decided.
func (s *search) try(ctx context.Context, piece []int, timeout time.Duration) result {
	out := s.postPiece(ctx, s.endpoint, piece, timeout)
	if out.class == classAccepted {
		s.largestAccepted = max(s.largestAccepted, s.requestSize(piece))
		s.decideSingles(ctx)
	}
	return out
}

// independentEvents returns the pending events that can be sent out of order, and have not been
// tried alone yet. The versions of one alert or alarm must stay in order, so an event qualifies
// only if no other version is pending.
func (s *search) independentEvents() []int {
	type subject struct {
		id   alert.ID
		kind string
	}
	subjectOf := func(i int) subject { return subject{id: s.batch[i].ID, kind: s.batch[i].Kind} }
	pending := s.pendingEvents()
	versions := make(map[subject]int, len(pending))
	for _, i := range pending {
		versions[subjectOf(i)]++
	}
	return slices.DeleteFunc(pending, func(i int) bool {
		hasOtherVersions := subjectOf(i) != subject{} && versions[subjectOf(i)] > 1
		return hasOtherVersions || s.triedAlone(i)
	})
}

func (s *search) recordRejectedAlone(i int, out result) {
	single := singleRejection{event: i, result: out, acceptedBefore: s.endpoint.acceptedRequests.Load()}
	s.rejectedAlone = append(s.rejectedAlone, single)
}

func (s *search) triedAlone(i int) bool {
	return slices.ContainsFunc(s.rejectedAlone, func(single singleRejection) bool { return single.event == i })
}

// tryTestEvent sends the test event, and reports whether the endpoint accepts it. If the receiver
// accepts an empty body, that is sent instead. Otherwise, if options.TestEvent is nil, it reports
// whether the endpoint has accepted a request in this search, or false for a strict receiver.
func (s *search) tryTestEvent(ctx context.Context) bool {
	batch := []alert.Event{{Kind: KindTest}}
	switch {
	case s.dest.format.AcceptsEmpty: // an empty body serves as the test event
	case s.isStrictWithoutTestEvent():
		return false
	case s.options.TestEvent == nil:
		return s.largestAccepted > 0
	default:
		batch[0].Body = s.options.TestEvent()
		if len(batch[0].Body) == 0 {
			return false
		}
	}

	out := s.send(ctx, s.endpoint, batch, []int{0}, s.timeout)
	if out.paused {
		s.failure = out
	}
	return out.class == classAccepted
}

// decideSingles decides the events that were rejected alone, now that the endpoint has accepted
// another request. After a transient failure, an event gets up to two more attempts in direct
// succession, so that an endpoint that fails every second request cannot get an event blamed. It
// reports whether any of the events was accepted.
func (s *search) decideSingles(ctx context.Context) (anyAccepted bool) {
	singles := s.rejectedAlone
	s.rejectedAlone = nil
	for _, single := range singles {
		for tries := 0; single.result.isTransient() && single.result.class != classDown && tries < 2; tries++ {
			single.result = s.postPiece(ctx, s.endpoint, []int{single.event}, s.timeout)
		}
		switch single.result.class {
		case classAccepted:
			anyAccepted = true
		case classDown, classDecided: // the event stays pending, or already has its result
		default:
			s.blame(single, false)
		}
	}
	return anyAccepted
}

// blame rejects an event. withOthers is set if all pending events are rejected together.
func (s *search) blame(single singleRejection, withOthers bool) {
	r := s.endpoint.rejection(single.result, single.acceptedBefore)
	r.WithOthers = withOthers
	s.reject(s.endpoint, single.event, r)
}

// rejection describes out as the rejection of one event.
func (ep *endpoint) rejection(out result, acceptedBefore uint64) alert.Rejection {
	summary, cause := out.describeRejection(ep.displayName())
	return alert.Rejection{
		Status:        out.status,
		IsFinal:       out.refusal == RefusesEvent,
		ResponseText:  out.responseOrError(),
		AcceptedCount: acceptedBefore,
		Summary:       summary,
		Remedy:        ep.cause(cause).Remedy(),
	}
}

// bisect sends the pending events in ever smaller pieces. It stops when no piece is left or too
// many single events in a row were rejected, and then returns classAccepted. If the endpoint goes
// down or ctx ends, it returns the failed result.
func (s *search) bisect(ctx context.Context) result {
	pieces := s.splitIntoPieces(s.endpoint, slices.DeleteFunc(s.pendingEvents(), s.triedAlone))
	if len(pieces) > 0 && !s.failure.isTransient() { // after a transient failure, the same piece may succeed now
		pieces = s.splitFirst(pieces)
	}
	for len(pieces) > 0 && len(s.rejectedAlone) < maxRejectedInRow {
		piece := pieces[0]
		timeout := s.timeout
		if len(piece) > 1 && s.rejectedMultiEvent == 0 { // the receiver may just be slow
			timeout = s.dest.cfg.ResponseTimeout
		}
		out := s.try(ctx, piece, timeout)
		switch {
		case out.class == classAccepted, out.class == classDecided:
			pieces = pieces[1:]
		case out.class == classDown || ctx.Err() != nil:
			return out
		case len(piece) > 1:
			s.rejectedMultiEvent++
			if n := s.requestSize(piece); s.smallestRejected == 0 || n < s.smallestRejected {
				s.smallestRejected = n
			}
			pieces = s.splitFirst(pieces)
		default:
			s.recordRejectedAlone(piece[0], out)
			pieces = pieces[1:]
		}
	}
	return result{class: classAccepted}
}

// splitFirst halves the first piece. After a 401, it splits the piece into single events instead.
func (s *search) splitFirst(pieces [][]int) [][]int {
	if len(pieces[0]) < 2 {
		return pieces
	}
	// Halves could be rejected so often in a row that the account is paused.
	if s.failure.status == http.StatusUnauthorized {
		return slices.Concat(slices.Collect(slices.Chunk(pieces[0], 1)), pieces[1:])
	}
	return slices.Concat(s.halve(pieces[0]), pieces[1:])
}

// inferSizeLimit records a size limit for the endpoint if the search shows that only the size of
// requests was rejected.
func (s *search) inferSizeLimit() {
	if len(s.rejections) > 0 || slices.Contains(s.results, alert.EventUnneeded) ||
		s.rejectedMultiEvent < minRejectionsForLimit || s.largestAccepted >= s.smallestRejected {
		return
	}
	limit := s.largestAccepted
	status := s.failure.status
	if s.failure.class == classLost {
		limit = max(limit, minLearnedLimit)
		status = 0
	}
	s.endpoint.learnSizeLimit(limit, status, time.Now())
}
