package pipeline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/ledger"
	"scomconnector/poller/rejections"
)

// This file handles rejected events. The package rejections decides when to retry an event, and
// when to park it (set it aside in the replicated state, for an operator). The sender carries out
// those decisions, and reports them.

// queueForRetry adds a rejected event to the retry queue.
func (s *sender) queueForRetry(e alert.Event, rejection alert.Rejection) {
	if s.retryQueue.Add(e, rejection, time.Now()) {
		s.reportRejected(&e, rejection)
	}
}

// reportRejected records and logs the first rejection of an event.
func (s *sender) reportRejected(e *alert.Event, rejection alert.Rejection) {
	s.recordRejected(e, rejection, alert.OutcomeRejected, 0)
	if s.isPage(e) && rejection.Unproven {
		s.recordRejectedPage(e.ID, rejection)
	}
	if s.retryQueue.AlertCount() <= maxListed { // do not log every event of a storm
		s.log.Warn("an alert was rejected and will be retried; the others are delivered",
			"alert", e.ID.String(), "lam", rejection.Endpoint, "status", rejection.Status,
			"why", rejection.Summary, "answer", rejection.ResponseText, "do", rejection.Remedy)
	}
}

// retryQueueLen counts the events and rows that wait to be retried or parked.
func (s *sender) retryQueueLen() int { return s.retryQueue.EventCount() + len(s.parking.rows) }

// retryQueueFull reports whether so much waits to be retried or parked that the reader must pause.
func (s *sender) retryQueueFull() bool { return s.retryQueue.Full(len(s.parking.rows)) }

// retryDue posts the events whose retry is due. If the retry queue is still full, it parks events
// to make space. Last, it parks the undecodable rows that did not fit earlier.
func (s *sender) retryDue(ctx context.Context) error {
	if s.retryQueueLen() == 0 || len(s.retries.events) > 0 {
		return nil
	}
	defer s.reportRetrying()
	for {
		due := s.retryQueue.Due(time.Now(), s.outage.isDown())
		if s.pipeline.inFlightLimit != nil {
			due = s.overlappingRetries(due)
		}
		if len(due) == 0 {
			break
		}
		if s.isStopped(ctx) {
			return retry.ErrStopped
		}
		if mustWait, err := s.retryEvents(ctx, due); mustWait || err != nil {
			return err
		}
		// Report after each post. Under a rate limit this loop is slow, and a stale count would
		// hide the changes that wait behind it.
		s.reportRetrying()
	}
	// Normally an event is parked only after the destination has accepted another alert, which
	// proves that the event is at fault. A full queue pauses the reader, so no other alert can
	// come. Park the events without that proof.
	for s.retryQueueFull() && !s.outage.isDown() {
		action, ok := s.retryQueue.OldestUnproven()
		if !ok {
			break
		}
		if parked, err := s.parkRejected(ctx, action, "too many rejected events are waiting"); err != nil {
			return err
		} else if !parked {
			break
		}
	}
	return s.parkRows(ctx)
}

// overlappingRetries returns the first of the due events, as far as their requests may start now.
func (s *sender) overlappingRetries(due []alert.Event) []alert.Event {
	limit := max(s.freeRequests(), 1)
	for i := range due {
		earlier := requestGroup{events: due[:i]}
		if i == limit || earlier.hasIncident(due[i]) || s.posts.hasIncident(due[i]) {
			return due[:i]
		}
	}
	return due
}

// retryEvents posts events from the retry queue. It reports whether further retries must wait, because
// the destination is down or these requests are still running.
func (s *sender) retryEvents(ctx context.Context, events []alert.Event) (mustWait bool, err error) {
	// Which requests a pager needs for an event depends on whether the alert's previous version was
	// delivered. That may have changed while the event waited.
	if s.pipeline.policy.IsPager() {
		for i := range events {
			s.prepareEvent(&events[i])
		}
	}
	// The alert's previous version may have been committed meanwhile, so the event may need a new
	// mark, the ledger's note that the destination may have the alert. Pass a copy, so that this
	// mark does not change the text of the event itself.
	if err := s.prepareEvents(ctx, slices.Clone(events)); err != nil {
		return false, err
	}

	if len(events) == 1 && s.dropIfNeedless(&events[0]) {
		s.retryQueue.Remove(events[0].ID)
		return false, s.commitProgress(ctx)
	}
	if !s.mayOverlap() {
		return s.finishRetry(ctx, s.newPost(ctx, events)())
	}

	s.startRequests(ctx, &s.retries, events)
	// New events must neither overtake nor replace those that have only waited for an outage to end.
	if _, rejected := s.retryQueue.Rejected(0); rejected < s.retryQueue.EventCount() {
		return s.finishRetry(ctx, s.retries.awaitAll())
	}
	return true, nil
}

// finishRetry carries out the queue's decisions about retried events, and commits. It reports whether
// the destination is down.
func (s *sender) finishRetry(ctx context.Context, r response) (down bool, err error) {
	events, delivery := r.events, r.delivery
	pending := s.processResponse(r)
	actions, eventsAtFault := s.retryQueue.Observe(events, pending, delivery, time.Now(), s.outage.isDown())
	if eventsAtFault {
		s.pipeline.sink.ForgetFailure()
	}
	for _, action := range actions {
		switch action.Kind {
		case rejections.ActionReport:
			s.reportRejected(&action.Event, action.Rejection)
		case rejections.ActionUnneeded:
			s.uncommitted.recordOnly = append(s.uncommitted.recordOnly, s.delivered(&action.Event))
			s.recordUnneeded(&action.Event, s.clock.Now(), alert.MillisOf(time.Now()))
		case rejections.ActionPark:
			because := "accepts others"
			if action.Rejection.Unsendable {
				because = "it was not sent"
			}
			if _, err := s.parkRejected(ctx, action, because); err != nil {
				return false, err
			}
		}
	}

	if err := s.commitProgress(ctx); err != nil || len(pending) == 0 || eventsAtFault {
		return false, err
	}
	s.recordFailedPage(pending, delivery.Err)
	if delivery.Err != nil && delivery.Err.Ambiguous {
		s.startProbing(delivery.Err)
		return true, nil
	}
	return delivery.Err == nil || !delivery.Err.RateLimited, s.waitWithBacklog(ctx, delivery.Err)
}

// parkRejected parks a rejected event and removes it from the retry queue. It returns false if
// there is no space for more parked entries. The argument because becomes part of the reason that
// operators see.
func (s *sender) parkRejected(ctx context.Context, action rejections.Action, because string) (parked bool, err error) {
	e := &action.Event
	rejection := action.Rejection
	unparked, err := s.park(ctx, []ParkedEntry{{
		Key:          versionKey(e.Version),
		Version:      e.Version,
		At:           time.Now().UTC(),
		Reason:       rejection.Summary + ", and " + because + ": " + rejection.Remedy,
		Endpoint:     rejection.Endpoint,
		Status:       rejection.Status,
		ResponseText: rejection.ResponseText,
		Payload:      e.Body[:min(len(e.Body), maxParkedPayload)],
	}})
	if err != nil || len(unparked) > 0 {
		return false, err
	}

	s.log.Error("parked a rejected alert", "alert", e.ID.String(), "lam", rejection.Endpoint, "status", rejection.Status,
		"why", rejection.Summary, "answer", rejection.ResponseText, "do", rejection.Remedy)
	s.counters.parked.Inc()
	s.recordRejected(e, rejection, alert.OutcomeParked, action.Tries)
	s.retryQueue.Remove(e.ID)
	return true, nil
}

// startProbing reports an ambiguous outage: either the events or the destination may be at fault.
// The reader continues, so that other alerts can serve as probes.
func (s *sender) startProbing(outage *alert.Outage) {
	s.retryQueue.StartProbing(outage, time.Now(), s.onOutage(outage))
	s.updateGate()
}

// reportRetrying reports the retry queue in the status, and pauses the reader if the queue is full.
func (s *sender) reportRetrying() {
	text := ""
	remedy := ""
	listed, count := s.retryQueue.Rejected(maxListed)
	if count > 0 {
		first := listed[0]
		text = fmt.Sprintf("alert %s is not delivered: %s", first.ID, first.Summary)
		remedy = first.Remedy
		if first.ResponseText != "" {
			text += fmt.Sprintf(", with the response %q", first.ResponseText)
		}
		text += "; the others are. It is retried, and parked if it still fails: " + remedy
	}
	s.pipeline.live.setWarning(warnRejected, text)

	var parkingFull, allRejected blockage
	s.parking.full = s.parking.full && s.retryQueueLen() > 0
	if s.parking.full {
		parkingFull = blockedBy(alert.CauseTooManyParked, wording.Facts{Count: s.retryQueueLen()})
	}
	s.pipeline.live.setWarning(warnParked, parkingFull.text())
	s.pipeline.live.set(func(st *Status) {
		st.Retrying = count
		st.Rejected = listed
	})
	switch {
	case !s.retryQueueFull():
		parkingFull = blockage{}
	case parkingFull.cause == "" && count == s.retryQueue.EventCount():
		allRejected = blockedBy(alert.CauseAllRejected, wording.Facts{Advice: remedy})
	}
	s.setBlockage(blockParkingFull, parkingFull)
	s.setBlockage(blockAllRejected, allRejected)
	s.updateGate()
}

// setBlockage reports and logs a reason why the pipeline reads nothing new. slot is the kind of
// reason, such as blockParkingFull. A zero reason clears the slot.
func (s *sender) setBlockage(slot int, reason blockage) {
	if !s.pipeline.live.setBlockage(slot, reason) {
		return
	}
	if reason.cause != "" {
		s.log.Error("the pipeline is blocked", "why", reason.text())
	} else {
		s.log.Info("a cause of the blockage is resolved")
	}
}

// parkRetryDelay is the pause before the next attempt to park (set aside) an event, after the
// ledger had no space for it.
const parkRetryDelay = 10 * time.Second

// parkingState tracks what the sender could not park (set aside for an operator), because the
// ledger limits the number and size of parked entries.
type parkingState struct {
	rows          []ParkedEntry // undecodable rows from SCOM; the cursor stays until they are parked
	full          bool          // the last attempt to park failed for lack of space
	nextAttemptAt time.Time     // earliest time of the next attempt to park
}

// park sets the entries aside in the ledger for an operator, and commits their versions as handled,
// so that they are not sent again. It returns the entries that did not fit. The caller must keep
// those, or they are lost.
func (s *sender) park(ctx context.Context, entries []ParkedEntry) (unparked []ParkedEntry, err error) {
	if time.Now().Before(s.parking.nextAttemptAt) {
		return entries, nil
	}
	c := Commit{Parked: slices.Clone(entries)}
	for _, p := range entries {
		if p.Version.LastModified != 0 {
			c.Handled = append(c.Handled, s.pipeline.known(p.Version.ID).Last.With(p.Version, ledger.Sent))
		}
	}
	for {
		err := s.commit(ctx, c)
		switch {
		case err == nil:
			s.parking.full = false
			s.inFlight.endParking(entries)
			s.inFlight.removeCommitted(c.Handled)
			return nil, nil
		case errors.Is(err, ErrTooLarge) && len(entries) > 1:
			return s.parkEach(ctx, entries)
		case errors.Is(err, ErrTooLarge) && len(c.Parked[0].Payload) > 0:
			// The entry's payload does not fit into one command of the cluster, even when
			// compressed.
			s.log.Warn("a parked entry is too large; truncating it",
				"alert", entries[0].Version.ID.String(), "error", err)
			c.Parked[0].Payload = c.Parked[0].Payload[:len(c.Parked[0].Payload)/2]
		case errors.Is(err, ErrParkedFull), errors.Is(err, ErrTooLarge):
			s.parking.full = true
			s.parking.nextAttemptAt = time.Now().Add(parkRetryDelay)
			return entries, nil
		default:
			return entries, err
		}
	}
}

// parkEach parks entries one by one, so that only the one that is too large is shortened.
func (s *sender) parkEach(ctx context.Context, entries []ParkedEntry) (unparked []ParkedEntry, err error) {
	for i := range entries {
		more, err := s.park(ctx, entries[i:i+1])
		unparked = append(unparked, more...)
		if err != nil {
			return append(unparked, entries[i+1:]...), err
		}
	}
	return unparked, nil
}

// parkRows parks the undecodable rows that did not fit earlier.
func (s *sender) parkRows(ctx context.Context) (err error) {
	if len(s.parking.rows) > 0 {
		s.parking.rows, err = s.park(ctx, s.parking.rows)
	}
	return err
}

// unpark removes the parked entries of these versions and of older ones. It retries a failed write
// to the ledger.
func (s *sender) unpark(ctx context.Context, delivered []alert.Version) error {
	return s.retryLedgerWrite(ctx, func(ctx context.Context) error {
		return s.pipeline.ledger.Unpark(ctx, delivered)
	})
}
