package pipeline

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
	"scomconnector/poller/rejections"
)

const (
	// tickInterval is how often the sender checks for retries and self events (the connector's own
	// alarms and heartbeats) that are due.
	tickInterval = time.Second
)

// sender posts the reader's batches to the destination, and commits the accepted events to the
// ledger, the pipeline's part of the replicated state. It always publishes first and commits
// second, so a crash can repeat events but never lose them. One goroutine owns it.
type sender struct {
	// Set once, by newSender.
	pipeline *Pipeline
	log      hclog.Logger
	clock    *mirror.Clock // estimates SCOM's time
	inFlight *inFlight     // versions that were read from SCOM, but are not committed yet
	pacer    *pacer        // work from the reader
	gate     *gate         // pauses the reader
	counters rowCounters
	options  alert.PublishOptions

	// Work that has not reached the ledger yet.
	posts, retries requestGroup // running requests for events from the pacer, and from the retry queue
	uncommitted    uncommittedWork
	retryQueue     *rejections.RetryQueue
	parking        parkingState

	// Progress that the reader has reported: target is the position to commit, and deadlines say
	// when the status begins to report a delay. Both take full effect only once no event or row
	// waits for a retry.
	target    Position
	deadlines freshnessDeadlines
	// forgetBefore lets the next commit drop older closed versions from the delivered map (the last
	// delivered version of each alert), to free capacity.
	forgetBefore alert.Millis

	// Two stored flags that this pipeline must clear. The field after each flag is the condition
	// for clearing that flag. The retry queue must also be empty.
	replayPending    bool // ledger.Flags.Replay was set at the start, and is still set
	caughtUp         bool // a poll has read SCOM up to the present
	newFilterPending bool // ledger.Flags.NewFilter was set at the start, and is still set
	noReconcileDue   bool // the last poll finished while no reconcile (check of all open alerts) was required

	// Current failures, and the alarms that report them.
	outage      outageState
	commitFails bool // the last attempt to commit failed
	selfEvents  selfEventState
}

// newSender returns a sender that continues from the ledger's position.
func newSender(p *Pipeline, scomClock *mirror.Clock, versions *inFlight, workQueue *pacer, readGate *gate) *sender {
	s := &sender{
		pipeline: p,
		log:      p.log.Named("send"),
		clock:    scomClock,
		inFlight: versions,
		pacer:    workQueue,
		gate:     readGate,
		counters: p.metrics.rowCounters(p.cfg.Stream),
	}
	if p.inFlightLimit != nil {
		s.posts.responses = make(chan response, p.cfg.MaxBatchEvents)
		s.retries.responses = make(chan response, p.cfg.MaxBatchEvents)
	}
	maxRetried := p.cfg.MaxBatchEvents
	if p.policy.WithdrawsWaiting() { // retryEvents checks only a single event for its withdrawal
		maxRetried = 1
	}
	s.retryQueue = rejections.New(rejections.Config{
		LowerBackoff:      p.cfg.LowerBackoff,
		UpperBackoff:      p.cfg.UpperBackoff,
		MaxBatchEvents:    maxRetried,
		Random:            p.rand,
		IsRejectionProven: func(r alert.Rejection) bool { return p.sink.IsRejectionProven(r) },
		Replaces:          p.policy.Replaces,
	})
	s.options = alert.PublishOptions{Wait: s.waitForRateLimit, Draining: func() bool { return p.draining.Err() != nil }}
	if !p.policy.NoTestEvents {
		s.options.TestEvent = s.testEvent
	}
	if fault := p.live.faults().Post; fault.IsActive() {
		// Count the previous pipeline's failure, so that testDestination checks the destination even
		// if no alert is waiting.
		s.outage.untested = true
		if fault.Settings == p.settingsChecksum {
			s.options.FailedURLStatus = fault.URLStatus
		}
	}

	s.selfEvents.Tracker = alarms.New(alarms.Config{
		DestinationLabel:  p.cfg.DestinationLabel,
		OutageAfter:       p.cfg.OutageAlertAfter,
		HeartbeatInterval: p.cfg.HeartbeatInterval,
		RemindInterval:    p.policy.RemindInterval,
		NoOutageReports:   p.policy.NoTestEvents,
		NoSharedAlarms:    p.cfg.NoSharedAlarms,
	})
	s.selfEvents.rejected = map[string]rejectedSelfEvent{}

	s.target = p.ledger.Position()
	s.replayPending = p.ledger.Flags().Replay
	s.newFilterPending = p.ledger.Flags().NewFilter
	p.live.mu.Lock()
	p.live.inFlight = versions
	p.live.mu.Unlock()
	return s
}

// runAndFinish calls run, and then does the last work of a pipeline that was stopped by Drain, or
// whose cursor an operator has moved back (a rewind).
func (s *sender) runAndFinish(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	err := s.run(ctx)
	if !errors.Is(err, retry.ErrStopped) && !errors.Is(err, ErrRewound) {
		cancel() // no result could be committed
	}
	s.awaitRequests()
	if errors.Is(err, retry.ErrStopped) && len(s.uncommitted.sent)+len(s.uncommitted.recordOnly) > 0 {
		err = cmp.Or(s.commitProgress(ctx), err)
	}

	if errors.Is(err, retry.ErrStopped) {
		err = cmp.Or(s.clearOrphanedAlarms(ctx), err)
	} else if errors.Is(err, ErrRewound) && len(s.uncommitted.sent) > 0 {
		// An earlier write to the ledger may have failed before the accepted events were committed,
		// so commit them here. The commit fails because of the rewind, but the ledger still records
		// which alerts these events have opened at the destination.
		err = cmp.Or(s.commit(ctx, Commit{Sent: s.uncommitted.sent}), err)
	}
	return err
}

// run is the sender's main loop. It returns retry.ErrStopped when ctx ends or Drain is called, and
// the ledger's error when the ledger accepts no more commits.
func (s *sender) run(ctx context.Context) error {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for {
		if s.isStopped(ctx) {
			return retry.ErrStopped
		}
		next := s.pacer.ready
		if !s.acceptsWork() {
			next = nil
		}
		var tryNow <-chan struct{} // an operator may end the pause between two probes
		if s.retryQueue.Probing() {
			tryNow = s.pipeline.tryDestination
		}

		var err error
		select {
		case <-ctx.Done():
		case <-s.pipeline.draining.Done():
		case <-next:
			if w, ok := s.pacer.take(); ok {
				err = s.deliver(ctx, w)
			}
		case r := <-s.posts.responses:
			err = s.onPostResponse(ctx, r)
		case r := <-s.retries.responses:
			err = s.onRetryResponse(ctx, r)
		case r := <-s.pipeline.resends:
			err = s.handleResend(ctx, r)
		case <-tryNow:
			s.retryQueue.SetProbing(true)
			err = s.onTick(ctx)
		case <-tick.C:
			if err = s.deliverWaiting(ctx); err == nil {
				err = s.onTick(ctx)
			}
		}
		if err != nil {
			return err
		}
		s.reportDeadlines()
		s.endRateLimit()
	}
}

// deliverWaiting delivers some of the queued work, if the destination is down. In an
// outage, onTick lasts until the next tick is due, so queued work could otherwise wait for several
// ticks. The rest is left for later, so that onTick does not starve.
func (s *sender) deliverWaiting(ctx context.Context) error {
	const maxBatches = 3
	for range maxBatches {
		if !s.outage.isDown() || !s.acceptsWork() {
			break
		}
		w, ok := s.pacer.take()
		if !ok {
			break
		}
		if err := s.deliver(ctx, w); err != nil {
			return err
		}
		if s.isStopped(ctx) {
			return retry.ErrStopped
		}
	}
	return nil
}

// acceptsWork reports whether the sender may take more work. It may not while the retry queue is
// full. A pager's sender also takes none while a queued event has yet to be posted as a probe for
// the end of an outage. Further events then stay in the pacer, which can send the most urgent ones
// first after the outage.
func (s *sender) acceptsWork() bool {
	return !s.retryQueueFull() && (!s.pipeline.policy.IsPager() || !s.retryQueue.HasUntriedProbe())
}

// isStopped reports whether ctx has ended or Drain was called.
func (s *sender) isStopped(ctx context.Context) bool {
	return ctx.Err() != nil || s.pipeline.draining.Err() != nil
}

// deliver posts the events of one item of work until each is delivered or in the retry queue, or
// starts their requests if those may overlap.
func (s *sender) deliver(ctx context.Context, w work) error {
	b := w.batch
	if s.pipeline.inFlightLimit != nil {
		defer s.settle(slices.Clone(b.events), nil)
	}

	events, err := s.prepareBatch(ctx, b)
	if err != nil {
		return err
	}
	if err := s.awaitIncidents(ctx, events...); err != nil {
		return err
	}
	if s.mayOverlap() {
		s.startRequests(ctx, &s.posts, s.withoutNeedless(events))
		events = nil
	}
	attempt, err := s.postNext(ctx, events)
	if err != nil {
		return err
	}
	return s.finishDelivery(ctx, w, attempt)
}

// finishDelivery commits the result of a post, and posts its remaining events until each is delivered
// or in the retry queue. It commits after every post.
func (s *sender) finishDelivery(ctx context.Context, w work, attempt postAttempt) (err error) {
	for {
		events := attempt.remaining
		// If it is unclear whether the events or the destination are at fault, the events wait in
		// the retry queue, which posts them one by one as probes.
		if ambiguous := attempt.outage != nil && attempt.outage.Ambiguous; ambiguous || s.retryQueue.Probing() {
			s.retryQueue.AwaitRecovery(events, time.Now())
			events = nil
			if ambiguous {
				s.startProbing(attempt.outage)
			}
		}
		if len(events) == 0 {
			s.finishWork(w)
		}

		if err := s.commitProgress(ctx); err != nil {
			return err
		}

		if len(events) == 0 {
			return s.retryDue(ctx)
		}
		if attempt.failed {
			if err := s.waitWithBacklog(ctx, attempt.outage); err != nil {
				return err
			}
			if err := s.finishLateResponses(ctx); err != nil {
				return err
			}
		}
		if attempt, err = s.postNext(ctx, events); err != nil {
			return err
		}
	}
}

// prepareBatch does everything for a batch that must precede its first post, and returns the events
// to post. Events that must wait behind a rejected version of their alert go to the retry queue.
func (s *sender) prepareBatch(ctx context.Context, b *batch) ([]alert.Event, error) {
	if len(b.parked) > 0 {
		unparked, err := s.park(ctx, b.parked)
		if err != nil {
			return nil, err
		}
		s.parking.rows = append(s.parking.rows, unparked...)
	}
	if err := s.prepareEvents(ctx, b.events); err != nil {
		return nil, err
	}
	events, replaced := s.retryQueue.QueueBehindRejected(b.events, time.Now())
	s.pipeline.discard(s.inFlight, replaced...)
	s.addRecordOnly(b.recordOnly)
	s.uncommitted.corrections = append(s.uncommitted.corrections, b.corrections...)
	return events, nil
}

// postAttempt is the result of postNext.
type postAttempt struct {
	remaining []alert.Event // events that are still to be posted, in order
	failed    bool          // some posted events were neither accepted nor rejected
	outage    *alert.Outage // why those events failed, if the Sink gave a reason
}

// withoutNeedless drops the withdrawn and the cancelled events. It must directly precede their post.
func (s *sender) withoutNeedless(events []alert.Event) []alert.Event {
	if !s.pipeline.policy.WithdrawsWaiting() {
		return events
	}
	return slices.DeleteFunc(events, func(e alert.Event) bool { return s.dropIfNeedless(&e) })
}

// postNext posts the events, or only the oldest one during an outage, or none while the retry queue
// probes the destination.
func (s *sender) postNext(ctx context.Context, events []alert.Event) (postAttempt, error) {
	if s.retryQueue.Probing() {
		return postAttempt{remaining: events}, nil
	}
	events = s.withoutNeedless(events)
	if len(events) == 0 {
		return postAttempt{}, nil
	}
	posted := s.selectNextPost(events)
	return s.finishPost(ctx, s.newPost(ctx, posted)(), events[len(posted):])
}

// finishPost processes the response to events that are not in the retry queue, and adds the rejected
// ones to it. unposted are the other events of their batch.
func (s *sender) finishPost(ctx context.Context, r response, unposted []alert.Event) (postAttempt, error) {
	posted, delivery := r.events, r.delivery
	pending := s.processResponse(r)
	if len(pending)+len(delivery.Rejections) > 0 {
		if err := s.commitAttempts(ctx, slices.Concat(posted, unposted)); err != nil {
			return postAttempt{}, err
		}
	}

	s.recordFailedPage(pending, delivery.Err)
	for _, r := range delivery.Rejections {
		s.queueForRetry(posted[r.Index], r)
	}
	if len(delivery.Rejections) > 0 {
		s.reportRetrying()
	}
	// A pager that has accepted a page along with the failed ones does not reject all pages.
	if len(pending)+len(delivery.Rejections) > 0 {
		s.endPageFaultIfAccepted(posted, delivery)
	}
	return postAttempt{
		remaining: append(pending, unposted...),
		failed:    len(pending) > 0,
		outage:    delivery.Err,
	}, nil
}

// finishWork adopts the poll results that came with the work: the position to commit, and the
// deadlines for the status. It must be called only when all events of the work are delivered or in
// the retry queue.
func (s *sender) finishWork(w work) {
	if w.result != nil {
		s.setTarget(*w.result)
	}
	if w.laterResult != nil && w.laterResult.setBackCount == s.pipeline.setBacks.total() {
		s.deadlines = w.laterResult.deadlines
	}
}

// addRecordOnly adds versions that need no post to the next commit. It drops a version if an older
// version of the same alert is in the retry queue. If the newer version were committed, the alert
// would count as handled, and a crash would lose the undelivered event.
func (s *sender) addRecordOnly(versions []ledger.Last) {
	for _, last := range versions {
		if s.retryQueue.Has(last.ID) {
			s.inFlight.discard(last.ID)
			continue
		}
		// The reader has assumed that all earlier versions would be delivered.
		last.Severity = cmp.Or(s.pipeline.ledger.Entry(last.ID).Last.Severity, last.Severity)
		s.uncommitted.recordOnly = append(s.uncommitted.recordOnly, last)
	}
}

// post publishes the events once, and processes the response.
func (s *sender) post(ctx context.Context, events []alert.Event) (pending []alert.Event, delivery alert.Delivery) {
	r := s.newPost(ctx, events)()
	return s.processResponse(r), r.delivery
}

// newPost returns the function that passes the events to the Sink. Any goroutine may call that function.
func (s *sender) newPost(ctx context.Context, events []alert.Event) func() response {
	s.outage.lastPostAt = time.Now()
	s.pipeline.live.posted.Add(uint64(countChanges(events)))
	s.options.LastMerge = s.pipeline.ledger.LastMerge()
	options := s.options
	s.options.FailedURLStatus = 0 // the Sink keeps it from now on
	ctx, done := s.postContext(ctx)
	return func() response {
		defer done()
		delivery := s.publish(ctx, events, options)
		return response{events: events, delivery: delivery, lastMerge: options.LastMerge}
	}
}

// processResponse adds the delivered events to the uncommitted work. It returns the events that are
// still pending, in order, in a slice that shares no memory with the posted events.
func (s *sender) processResponse(r response) (pending []alert.Event) {
	if ends := &s.uncommitted.ends; len(ends.versions) == 0 || r.lastMerge.Before(ends.lastMerge) {
		ends.lastMerge = r.lastMerge
	}
	// End an outage before the results are processed, so that this batch counts as delayed by it too.
	s.endFaultsIfProven(r.events, r.delivery)
	return s.processResults(r.events, r.delivery)
}

// processResults adds the delivered events to the uncommitted work, and returns the pending ones.
func (s *sender) processResults(events []alert.Event, delivery alert.Delivery) (pending []alert.Event) {
	var accepted acceptedCounts
	scomNow := s.clock.Now()
	localNow := alert.MillisOf(time.Now())
	for i := range events {
		e := &events[i] // a pointer, because an Event is large
		result := alert.EventPending
		if i < len(delivery.Results) {
			result = delivery.Results[i]
		}
		isDone := result == alert.EventAccepted || result == alert.EventUnneeded
		if isDone && e.Kind == "" && !e.IsLogEntry && s.pipeline.policy.IsEndState(e.State) {
			s.uncommitted.ends.versions = append(s.uncommitted.ends.versions, e.Version)
		}
		switch result {
		case alert.EventAccepted:
			s.endPageFault(e)
			switch {
			case e.Kind != "":
				accepted.selfEvents++
			case e.Reminder:
				accepted.reminders++
				s.onReminderAccepted(e, delivery.Endpoint, delivery.Receipt(i), localNow)
			default:
				accepted.changes++
				s.onChangeAccepted(e, delivery.Endpoint, delivery.Receipt(i), scomNow, localNow)
			}
		case alert.EventUnneeded:
			if e.Kind == "" {
				s.onUnneeded(e, scomNow, localNow)
			}
		case alert.EventPending:
			pending = append(pending, *e)
		}
	}
	s.countAccepted(delivery, accepted)
	return pending
}

// countChanges counts the events that are neither self events nor reminders.
func countChanges(events []alert.Event) (n int) {
	for i := range events {
		if events[i].Kind == "" && !events[i].Reminder {
			n++
		}
	}
	return n
}
