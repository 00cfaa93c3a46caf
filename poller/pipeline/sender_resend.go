package pipeline

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

// ResendResult is the result of sending a parked event again. A parked event is one that could not
// be delivered, and was set aside for an operator.
type ResendResult struct {
	// Outcome is ResendDelivered or ResendSuperseded if the entry was removed. It is ResendRejected
	// if the entry stays parked, with the new response.
	Outcome ResendOutcome
	// With ResendRejected: the endpoint that rejected the event, and its HTTP status and response.
	Endpoint     string
	Status       int
	ResponseText string
}

// ResendOutcome says what happened to a parked event that was sent again.
type ResendOutcome uint8

// The outcomes of Pipeline.Resend.
const (
	ResendDelivered  ResendOutcome = iota + 1
	ResendSuperseded               // a newer version was already delivered, or the destination needs none
	ResendRejected                 // the destination rejected the event again
)

// After these errors of Resend, no endpoint has accepted the event, and the parked entry, if any,
// is unchanged. Apart from the error of the caller's context, any other error means that the
// pipeline has stopped, and the caller may try the next pipeline.
var (
	ErrNotParked       = errors.New("it is not parked")
	ErrNoEvent         = errors.New("it holds no complete event that could be sent")
	ErrDestinationDown = errors.New("the destination is down")
	ErrSCOMUnreadable  = errors.New("the alert cannot be read from SCOM at present")
)

// resendWaitTimeout bounds how long a resend waits for a rate limit. It is short because an
// operator is waiting for the result, and no new alert is sent meanwhile.
const resendWaitTimeout = 10 * time.Second

// resendRequest passes a parked event from Resend to the sender. The sender sets result and err,
// and then closes done.
type resendRequest struct {
	entry           ParkedEntry
	event           alert.Event
	waitUntil       time.Time // deadline for waiting for a rate limit
	usesStoredEvent bool      // the event is the parked copy, because SCOM has no version to send
	result          ResendResult
	err             error
	done            chan struct{}
}

// Resend sends a parked alert again, between two batches. It uses the alert's current state in SCOM
// and the current Mapping, or the parked event if SCOM has no version to send. It blocks until the
// destination responds, ctx ends, or the pipeline stops (ErrTermOver). After a crash between the
// response and its commit, the entry is still parked.
func (p *Pipeline) Resend(ctx context.Context, key alert.ID) (ResendResult, error) {
	if s := p.Status(); s.RetriesPosts() {
		return ResendResult{}, fmt.Errorf("%w: %s", ErrDestinationDown, s.LastError)
	}
	entry, parked := p.ledger.ParkedEntry(key)
	if !parked {
		return ResendResult{}, ErrNotParked
	}

	r := &resendRequest{entry: entry, waitUntil: time.Now().Add(resendWaitTimeout), done: make(chan struct{})}
	if err := p.buildResendEvent(ctx, r); err != nil {
		return ResendResult{}, err
	}
	select {
	case p.resends <- r:
	case <-p.done:
		return ResendResult{}, ErrTermOver
	case <-ctx.Done():
		return ResendResult{}, fmt.Errorf("%w: it has not finished the batch in progress", ErrDestinationDown)
	}
	select {
	case <-r.done:
		return r.result, r.err
	case <-ctx.Done():
		return ResendResult{}, ctx.Err()
	}
}

// buildResendEvent sets r.event from the alert's current state in SCOM, or else from the parked
// payload. It queries SCOM itself, because the reader may be paused: that happens when no more
// entries can be parked.
func (p *Pipeline) buildResendEvent(ctx context.Context, r *resendRequest) error {
	parked := r.entry.Version
	if parked.LastModified == 0 { // an undecodable row, or a list that is meant for an operator
		return ErrNoEvent
	}

	var unusable error
	if p.cfg.Stream == StreamAlerts { // SCOM's events cannot be queried by id
		var a *alert.Alert
		var err error
		a, unusable, err = p.readByID(ctx, parked.ID)
		if err != nil {
			return fmt.Errorf("%w: %w", ErrSCOMUnreadable, err)
		}
		if a != nil && !p.reopensExcluded(parked, a) {
			r.event = p.resendEventOf(a.Version())
			r.event.Facts = p.record.Facts(a)
			r.event.Precaution = p.policy.IsEndState(a.ResolutionState) && !p.policy.IsEndState(parked.State)
			r.event.Body, unusable = p.encoder.Append(nil, a)
			r.event.Facts.ReadAt = alert.MillisOf(time.Now())
			r.event.Facts.EventSeverity = p.encoder.SeverityIn(r.event.Body)
			r.event.Facts.Severity = a.Severity
		}
	}
	switch {
	case unusable != nil:
		return fmt.Errorf("%w: %w", ErrNoEvent, unusable)
	case r.event.Body != nil:
		return nil
	case r.entry.Endpoint == "" || !json.Valid(r.entry.Payload):
		return ErrNoEvent
	}
	r.event = p.resendEventOf(parked)
	r.event.Body = r.entry.Payload
	r.usesStoredEvent = true
	return nil
}

// resendEventOf returns the event for a version, without its body.
func (p *Pipeline) resendEventOf(v alert.Version) alert.Event {
	return alert.Event{
		Version:    v,
		IsResolve:  v.State == alert.StateResolved && p.policy.IsEndState(v.State),
		IsLogEntry: p.cfg.Stream == StreamEvents,
	}
}

// readByID reads one alert from SCOM, and looks up its workflow (the rule or monitor that raised
// it) if the event needs that. The alert is nil if SCOM returns no usable row. unusable is the
// error of a row that cannot be decoded.
func (p *Pipeline) readByID(ctx context.Context, id alert.ID) (a *alert.Alert, unusable, err error) {
	refreshed, err := p.mirror.Refresh(ctx, []alert.ID{id})
	for _, packed := range refreshed.Rows {
		row := packed.Unpack(new(alert.Alert))
		unusable = row.Err
		if unusable == nil {
			a = p.policy.ReopenIfFailed(row.Alert, p.known(id), &decide.Times{})
		}
	}
	if err == nil && a != nil && p.attachWorkflow(a) < p.workflowNeeds.Max() && !p.policy.IsEndState(a.ResolutionState) {
		err = p.workflows.LookUpWorkflows(ctx, []alert.WorkflowRef{a.WorkflowRef()},
			p.workflowNeeds.Max() == alert.NeedKnowledge)
		p.attachWorkflow(a)
	}
	return a, unusable, err
}

// reopensExcluded reports whether sending the alert's current state would bypass the Filter, in
// which case the parked event is used instead. That is so if the parked event ends the alert, SCOM
// has since reopened the alert, the destination does not have it open, and the Filter excludes it.
func (p *Pipeline) reopensExcluded(parked alert.Version, a *alert.Alert) bool {
	return p.policy.IsEndState(parked.State) && !p.policy.IsEndState(a.ResolutionState) &&
		!p.isOpen(a.ID) && !p.encoder.Wants(a)
}

// handleResend serves a request of Resend. It returns an error only if the pipeline must stop.
func (s *sender) handleResend(ctx context.Context, r *resendRequest) error {
	defer close(r.done)
	r.result, r.err = s.resendParked(ctx, r)
	if endsPipeline(r.err) || errors.Is(r.err, retry.ErrStopped) {
		return r.err
	}
	return nil
}

// resendParked posts the event of r, and removes the parked entry if the event is delivered or
// superseded.
//
// It does not commit the version as sent. If the version is newer than the committed one, older
// versions may still be queued, and would overwrite it at the destination. Because the version
// stays uncommitted, the reader sends it once more, after the older ones.
func (s *sender) resendParked(ctx context.Context, r *resendRequest) (ResendResult, error) {
	if err := s.awaitIncidents(ctx, r.event); err != nil {
		return ResendResult{}, err
	}
	entry := r.entry
	v := r.event.Version
	events := []alert.Event{r.event}
	sent := s.pipeline.ledger.Entry(v.ID).Last
	// If SCOM's current version is already committed, it replaces all parked versions of its alert,
	// even those with later timestamps.
	isNewest := sent.Is(v) && !r.usesStoredEvent
	finish := func(outcome ResendOutcome) (ResendResult, error) {
		upTo := v
		if isNewest {
			upTo.LastModified = math.MaxInt64
		}
		return ResendResult{Outcome: outcome}, s.unpark(ctx, []alert.Version{upTo, entry.Version})
	}
	// If SCOM returns a version older than the parked one, the web console is lagging. If the entry
	// was parked more than maxConsoleLag ago, the explanation is instead that SCOM's clock was set
	// back.
	consoleLags := !isNewest && entry.Version.LastModified > v.LastModified && time.Since(entry.At) < maxConsoleLag
	outdated := consoleLags || sent.IsNewerThan(v) || s.pipeline.hasEndInFlight(&r.event, s.inFlight)
	wouldReopen := v.State != alert.StateClosed && !sent.MayBeOpen()
	switch {
	case !s.pipeline.ledger.IsParked(entry.Key):
		return ResendResult{Outcome: ResendSuperseded}, nil
	case r.usesStoredEvent && (outdated || wouldReopen):
		return finish(ResendSuperseded) // the stored event is stale, or would reopen a closed alert for good
	case outdated:
		return ResendResult{}, fmt.Errorf("%w: its response was out of date", ErrSCOMUnreadable)
	}

	if err := s.markBeforeResend(ctx, events, sent); err != nil {
		return ResendResult{}, err
	}
	delivery := s.publishResend(ctx, r, events)
	switch {
	case len(delivery.Rejections) > 0:
		if !delivery.Rejections[0].Unproven {
			s.onDestinationUp()
		}
		return s.onResendRejected(ctx, entry, delivery.Rejections[0])
	case delivery.Err != nil && len(delivery.Err.Suspects) > 0:
		return s.onResendRejected(ctx, entry, delivery.Err.Suspects[0])
	case slices.Contains(delivery.Results, alert.EventUnneeded):
		s.recordUnneeded(&r.event, s.clock.Now(), alert.MillisOf(time.Now()))
		return finish(ResendSuperseded)
	case len(delivery.Results) != 1 || delivery.Results[0] != alert.EventAccepted:
		if s.isStopped(ctx) {
			return ResendResult{}, retry.ErrStopped
		}
		if delivery.Err != nil {
			return ResendResult{}, fmt.Errorf("%w: %w", ErrDestinationDown, delivery.Err)
		}
		return ResendResult{}, ErrDestinationDown
	}

	s.onResendAccepted(r, delivery)
	if isNewest {
		// The reader will not send this version again, so nothing else commits its severity.
		r.event.Repeat = sent.Repeat
		s.uncommitted.corrections = append(s.uncommitted.corrections, s.delivered(&r.event))
		if err := s.commitProgress(ctx); err != nil {
			return ResendResult{}, err
		}
	}
	return finish(ResendDelivered)
}

// markBeforeResend notes in the delivered map (the last delivered version of each alert) that an
// event is about to be posted, if such a mark is needed. events holds that one event. sent is the
// alert's version in the map.
func (s *sender) markBeforeResend(ctx context.Context, events []alert.Event, sent ledger.Last) error {
	v := events[0].Version
	switch {
	case sent.Exists() && !sent.NeedsResend() && sent.State == v.State:
		// A mark would only cause the alert to be sent twice.
	case s.pipeline.policy.IsOpen(sent) && !s.pipeline.policy.IsPager():
		// The post changes the alert's state at the destination, but not in the map. Without a
		// mark, the reader would send nothing if the alert then returned to the state in the map.
		return s.commitMarks(ctx, []ledger.Last{sent.InDoubt(v)})
	case sent.Exists() || s.pipeline.ledger.RemainingCapacity() > s.pipeline.cfg.ReservedForErrors:
		// Only the reader may use the map's last entries, which are reserved for alerts of severity
		// error.
		return s.prepareEvents(ctx, slices.Clone(events))
	}
	return nil
}

// publishResend posts the event of r. It waits for a rate limit until r.waitUntil.
func (s *sender) publishResend(ctx context.Context, r *resendRequest, events []alert.Event) alert.Delivery {
	s.pipeline.live.posted.Add(1)
	delivery := s.publish(ctx, events, s.options)
	for delivery.Err != nil && delivery.Err.RateLimited && time.Now().Add(delivery.Err.RetryAfter).Before(r.waitUntil) &&
		s.waitForRateLimit(ctx, delivery.Err) {
		if s.pipeline.hasEndInFlight(&r.event, s.inFlight) {
			break
		}
		delivery = s.publish(ctx, events, s.options)
	}
	return delivery
}

// onResendAccepted counts, records and logs a parked event that the destination has accepted.
func (s *sender) onResendAccepted(r *resendRequest, delivery alert.Delivery) {
	s.countAccepted(delivery, acceptedCounts{changes: 1})
	s.endPageFault(&r.event)
	s.pipeline.firing.onAccepted(&r.event, s.pipeline.encoder)
	s.recordDelivered(&r.event, delivery.Endpoint, delivery.Receipt(0), s.clock.Now(), alert.MillisOf(time.Now()))
	if !delivery.OnlyClosesWork {
		s.onDestinationUp()
	}
	s.log.Info("a parked event was retried and accepted", "alert", r.entry.Version.ID.String())
}

// onResendRejected stores the destination's new response in the parked entry. If that commit fails,
// the entry just keeps the old response.
func (s *sender) onResendRejected(
	ctx context.Context, entry ParkedEntry, rejection alert.Rejection,
) (ResendResult, error) {
	entry.At = time.Now().UTC()
	entry.Endpoint = rejection.Endpoint
	entry.Status = rejection.Status
	entry.ResponseText = rejection.ResponseText
	err := retry.CommitAccepted(ctx, func(ctx context.Context) error {
		return s.pipeline.ledger.Commit(ctx, Commit{Parked: []ParkedEntry{entry}})
	})
	if err != nil && !endsPipeline(err) {
		s.log.Warn("the new response to a parked event cannot be recorded",
			"alert", entry.Version.ID.String(), "error", err)
		err = nil
	}
	return ResendResult{
		Outcome:      ResendRejected,
		Endpoint:     rejection.Endpoint,
		Status:       rejection.Status,
		ResponseText: rejection.ResponseText,
	}, err
}
