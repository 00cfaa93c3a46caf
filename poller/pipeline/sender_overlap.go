package pipeline

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alert"
)

// If each event needs a request of its own, each is posted by a goroutine, which only calls the Sink.
// The sender continues meanwhile, so a slow request delays only its own incident. The pacer keeps an
// event until the sender has settled it. That holds back the cursor, and the incident's later events.
//
// After a failure, the sender posts a single event until that succeeds. Slow requests continue meanwhile.

// failureGatherTime is how long the other responses are awaited after a failure. Requests that fail
// together then count as one failure.
const failureGatherTime = time.Second

// response is the result of posting some events.
type response struct {
	events    []alert.Event
	delivery  alert.Delivery
	lastMerge time.Time // Ledger.LastMerge before the post
}

// requestGroup is a set of running posts, each of one event.
type requestGroup struct {
	events    []alert.Event
	responses chan response
}

// mayOverlap reports whether the next requests may run beside the sender.
func (s *sender) mayOverlap() bool {
	return s.pipeline.inFlightLimit != nil && !s.outage.isDown() && !s.retryQueue.Probing()
}

// freeRequests returns how many more requests may start, if each event needs a request of its own.
func (s *sender) freeRequests() int { return max(s.pipeline.inFlightLimit()-len(s.posts.events), 0) }

// startRequests posts each event in a goroutine.
func (s *sender) startRequests(ctx context.Context, g *requestGroup, events []alert.Event) {
	for _, e := range events {
		g.events = append(g.events, e)
		post := s.newPost(ctx, []alert.Event{e})
		go func() { g.responses <- post() }()
	}
}

// hasIncident reports whether the incident of one of the events has a running request.
func (g *requestGroup) hasIncident(events ...alert.Event) bool {
	for i := range g.events {
		for k := range events {
			if g.events[i].SharesIncident(&events[k]) {
				return true
			}
		}
	}
	return false
}

// collect merges the first response with all that have arrived, or that follow a failure closely.
func (g *requestGroup) collect(first response) response {
	all := []response{g.finish(first)}
	for len(g.responses) > 0 {
		all = append(all, g.finish(<-g.responses))
	}
	if !slices.ContainsFunc(all, func(r response) bool { return r.delivery.Err != nil }) {
		return mergeResponses(all)
	}

	timeout := time.After(failureGatherTime)
	for len(g.events) > 0 {
		select {
		case r := <-g.responses:
			all = append(all, g.finish(r))
		case <-timeout:
			return mergeResponses(all)
		}
	}
	return mergeResponses(all)
}

// awaitAll merges the responses of all running requests. There must be at least one.
func (g *requestGroup) awaitAll() response {
	var all []response
	for len(g.events) > 0 {
		all = append(all, g.finish(<-g.responses))
	}
	return mergeResponses(all)
}

// finish removes the request from the group, and returns its response.
func (g *requestGroup) finish(r response) response {
	i := slices.IndexFunc(g.events, func(e alert.Event) bool { return e.ID == r.events[0].ID })
	g.events = slices.Delete(g.events, i, i+1)
	return r
}

// mergeResponses returns the response to a batch of all the events. Its first event is the one whose
// failure decides the next step.
func mergeResponses(all []response) response {
	for i := range all {
		if outweighs(all[i].delivery.Err, all[0].delivery.Err) {
			all[0], all[i] = all[i], all[0]
		}
	}
	merged := response{lastMerge: all[0].lastMerge}
	d := &merged.delivery
	d.Err = all[0].delivery.Err
	d.FailedURLStatus = all[0].delivery.FailedURLStatus
	for i, r := range all {
		merged.events = append(merged.events, r.events[0])
		if r.lastMerge.Before(merged.lastMerge) {
			merged.lastMerge = r.lastMerge
		}
		d.Results = append(d.Results, r.delivery.Results[0])
		d.Receipts = append(d.Receipts, r.delivery.Receipt(0))
		for _, rejection := range r.delivery.Rejections {
			rejection.Index = i
			d.Rejections = append(d.Rejections, rejection)
		}
		if r.delivery.Endpoint != "" && (d.Endpoint == "" || d.OnlyClosesWork) {
			d.Endpoint = r.delivery.Endpoint
			d.OnlyClosesWork = r.delivery.OnlyClosesWork
		}
	}
	return merged
}

// outweighs reports whether a failure matters more than the other. A real failure matters more than a
// request that was only put off, and otherwise the longer pause does. Either may be nil.
func outweighs(failure, other *alert.Outage) bool {
	switch {
	case failure == nil || other == nil:
		return failure != nil
	case failure.Paced != other.Paced:
		return other.Paced
	}
	return failure.RetryAfter > other.RetryAfter
}

// onPostResponse commits the results of the first posts that have finished. Of the failed events,
// it keeps one and returns the others to the pacer, where urgent events can overtake them.
func (s *sender) onPostResponse(ctx context.Context, first response) error {
	r := s.posts.collect(first)
	attempt, err := s.finishOverlapping(ctx, r)
	if err != nil {
		return err
	}
	kept := min(len(attempt.remaining), 1)
	defer s.settle(r.events, attempt.remaining[kept:])
	attempt.remaining = attempt.remaining[:kept]
	return s.finishDelivery(ctx, work{}, attempt)
}

// finishOverlapping is finishPost for requests that have run beside the sender.
func (s *sender) finishOverlapping(ctx context.Context, r response) (postAttempt, error) {
	attempt, err := s.finishPost(ctx, r, nil)
	for i := range attempt.remaining {
		attempt.remaining[i].WasPosted = true
	}
	return attempt, err
}

// finishLateResponses processes the responses that have arrived during the pause after a failure. Their
// failures are part of that one, and their events return to the pacer.
func (s *sender) finishLateResponses(ctx context.Context) error {
	if len(s.posts.responses) == 0 {
		return nil
	}
	r := s.posts.collect(<-s.posts.responses)
	attempt, err := s.finishOverlapping(ctx, r)
	s.settle(r.events, attempt.remaining)
	return err
}

// onRetryResponse commits the results of the retries that have finished, and continues with the next.
func (s *sender) onRetryResponse(ctx context.Context, first response) error {
	down, err := s.finishRetry(ctx, s.retries.collect(first))
	s.reportRetrying()
	if down || err != nil {
		return err
	}
	return s.retryDue(ctx)
}

// awaitIncidents processes responses until the incidents of the events have no running request.
func (s *sender) awaitIncidents(ctx context.Context, events ...alert.Event) (err error) {
	for err == nil && s.posts.hasIncident(events...) {
		err = s.onPostResponse(ctx, <-s.posts.responses)
	}
	for err == nil && s.retries.hasIncident(events...) {
		err = s.onRetryResponse(ctx, <-s.retries.responses)
	}
	return err
}

// awaitRequests awaits the running requests of a sender that stops, and adds the delivered events to
// the uncommitted work. The next pipeline reads the other events again.
func (s *sender) awaitRequests() {
	for _, g := range []*requestGroup{&s.posts, &s.retries} {
		if len(g.events) > 0 {
			s.processResponse(g.awaitAll())
		}
	}
}

// settle tells the pacer that the sender is done with the events, except for those whose request is
// still running. The pacer must pass the returned ones on again.
func (s *sender) settle(events, returned []alert.Event) {
	settled := make(settlement, len(events))
	for i := range events {
		settled[events[i].ID] = nil
	}
	for i := range s.posts.events {
		delete(settled, s.posts.events[i].ID)
	}
	for _, e := range returned {
		settled[e.ID] = &e
	}
	s.pacer.settle(settled)
}
