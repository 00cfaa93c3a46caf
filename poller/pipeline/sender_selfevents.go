package pipeline

import (
	"context"
	"slices"
	"time"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
)

const (
	// selfEventRetryDelay is the first delay before a repeatedly rejected self event is retried. It
	// doubles each time, up to maxSelfEventRetryDelay.
	selfEventRetryDelay    = time.Minute
	maxSelfEventRetryDelay = time.Hour
)

// selfEventState is the sender's state for self events: the connector's own alarms, heartbeats and
// reports. At each tick, the alarms that should be open are compared with those that the ledger has
// as open. The ledger is replicated, so a crash or a change of leader loses no alarm.
type selfEventState struct {
	*alarms.Tracker
	rejected     map[string]rejectedSelfEvent // by kind
	retryPending bool                         // the last post of self events or refreshes failed
}

// rejectedSelfEvent is the retry state of a kind of self event that the destination rejects while
// it accepts other events.
type rejectedSelfEvent struct {
	count     int       // consecutive rejections
	notBefore time.Time // earliest time of the next try

	// suspect is set after a failed post that either this event or an outage may have caused.
	suspect       bool
	status        int    // HTTP status of that failure
	acceptedCount uint64 // alerts that the destination had accepted by then
}

// testEvent returns a harmless event, or nil if the destination must not get one. For a pager, the
// event resolves an incident that does not exist.
func (s *sender) testEvent() []byte {
	if s.pipeline.policy.NoTestEvents && !s.pipeline.policy.TestEventsInOutage() {
		return nil
	}
	body, err := s.pipeline.encoder.AppendSelfEvent(nil, alert.SelfEvent{
		Kind: alarms.KindTest, Class: alarms.ClassConnector, Severity: alarms.SeverityClear, At: time.Now().UTC(),
		Description: "Test event: the connector is checking whether events are accepted, because one was rejected. No action is needed.",
	})
	if err != nil {
		return nil
	}
	return body
}

// onTick runs the sender's periodic tasks.
func (s *sender) onTick(ctx context.Context) error {
	if err := s.sendDueSelfEvents(ctx); err != nil {
		return err
	}
	if err := s.retryDue(ctx); err != nil {
		return err
	}
	if err := s.refreshFiring(ctx); err != nil {
		return err
	}
	return s.checkDestination(ctx)
}

// sendDueSelfEvents posts the alarms, heartbeats and reports that are due, and commits the raised
// and cleared alarms.
func (s *sender) sendDueSelfEvents(ctx context.Context) error {
	now := time.Now()
	if s.pipeline.cfg.NoSelfEvents || s.retryQueue.DefersSelfEvents(now) {
		return nil
	}
	s.selfEvents.retryPending = false
	plan := s.selfEvents.Due(s.alarmInput(now))
	if plan.PollNow {
		s.pipeline.TrySCOM()
	}
	return s.sendSelfEvents(ctx, now, plan.Events, Commit{Raised: plan.Raised, Cleared: plan.Cleared})
}

// AlarmsMutedUntil returns until when an operator has muted the alarms of the pipeline's
// destination, or zero if never. The time may be in the past. Mutes that have not begun are
// ignored. It is safe to call at any time.
func (p *Pipeline) AlarmsMutedUntil(now time.Time) time.Time {
	if mutes := p.mutes(); mutes != nil {
		return mutes.AlarmsMutedUntil(now)
	}
	return time.Time{}
}

// alarmInput gathers the facts from which the Tracker decides which self events are due.
func (s *sender) alarmInput(now time.Time) alarms.Input {
	input, logonRejected := s.pipeline.live.alarmInput(s.pipeline.cfg, now)
	for _, a := range s.pipeline.alarms() {
		if a.Kind != alarms.KindSCOMLogon {
			input.Others = append(input.Others, a)
		} else if logonRejected {
			input.Logon = a
		}
	}

	input.SCOMDown.MutedUntil = s.pipeline.AlarmsMutedUntil(now)
	input.DestinationDown = s.outage.isDown()
	input.CanTest = input.DestinationDown && !s.retryQueue.HasProbe() && len(s.testEvent()) > 0
	input.StateOf = func(kind string) alarms.AlarmState {
		retryState := s.selfEvents.rejected[kind]
		raised, unconfirmed := s.pipeline.ledger.Alarm(kind)
		return alarms.AlarmState{
			Open:         raised,
			Unconfirmed:  unconfirmed,
			MissingEvent: s.pipeline.firing.isAlarmMissing(kind),
			Rejected:     retryState.count > 0,
			NotBefore:    retryState.notBefore,
		}
	}
	return input
}

// sendSelfEvents posts the self events. c lists the alarms that the events raise and clear. An
// alarm is committed only if the destination accepts its event.
func (s *sender) sendSelfEvents(ctx context.Context, now time.Time, events []alert.SelfEvent, c Commit) error {
	events, batch := s.encodeSelfEvents(now, events)
	if len(batch) == 0 {
		return nil
	}

	if err := s.markUnconfirmed(ctx, c); err != nil {
		return err
	}
	pending, delivery := s.post(ctx, batch)
	delivered := s.processSelfEventResults(now, events, pending, delivery)
	for i, event := range events {
		if delivered[event.Kind] {
			s.onSelfEventAccepted(now, event, batch[i].Body)
		}
	}

	isUndelivered := func(kind string) bool { return !delivered[kind] }
	c.Raised = slices.DeleteFunc(c.Raised, isUndelivered)
	c.Cleared = slices.DeleteFunc(c.Cleared, isUndelivered)
	if len(c.Raised)+len(c.Cleared) > 0 {
		if err := s.commit(ctx, c); err != nil {
			return err
		}
	}

	s.selfEvents.retryPending = len(pending) > 0
	if s.selfEvents.retryPending {
		if delivery.Err != nil && delivery.Err.Ambiguous {
			s.onSelfEventAmbiguous(now, events, delivery.Err)
			return nil
		}
		// Do not retry these events. The next tick decides afresh which are due, because a
		// heartbeat from before the outage would be wrong.
		return s.waitForDestination(ctx, delivery.Err)
	}
	return nil
}

// encodeSelfEvents returns the self events that can be encoded, and their encodings in the same
// order. The others count as rejected.
func (s *sender) encodeSelfEvents(now time.Time, events []alert.SelfEvent) ([]alert.SelfEvent, []alert.Event) {
	var batch []alert.Event
	events = slices.DeleteFunc(events, func(event alert.SelfEvent) bool {
		body, err := s.pipeline.encoder.AppendSelfEvent(nil, event)
		if err != nil {
			s.onSelfEventRejected(now, event.Kind, alert.Rejection{Summary: "it cannot be encoded: " + err.Error()})
			return true
		}
		isClear := event.Class == alarms.ClassConnector && event.Severity == alarms.SeverityClear
		batch = append(batch, alert.Event{Kind: event.Kind, Body: body, Precaution: isClear, FormerReceivers: s.pipeline.cfg.FormerReceivers})
		return false
	})
	return events, batch
}

// processSelfEventResults handles the rejections of a post, and returns the delivered kinds.
func (s *sender) processSelfEventResults(
	now time.Time, events []alert.SelfEvent, pending []alert.Event, delivery alert.Delivery,
) map[string]bool {
	delivered := map[string]bool{}
	for _, event := range events {
		delivered[event.Kind] = true
	}
	for _, e := range pending {
		delete(delivered, e.Kind)
	}
	for _, r := range delivery.Rejections {
		delete(delivered, events[r.Index].Kind)
		s.onSelfEventRejected(now, events[r.Index].Kind, r)
	}
	return delivered
}

// onSelfEventAccepted remembers and logs a self event that the destination has accepted.
func (s *sender) onSelfEventAccepted(now time.Time, event alert.SelfEvent, body []byte) {
	s.pipeline.firing.rememberAlarm(event.Kind, body)
	delete(s.selfEvents.rejected, event.Kind)
	s.selfEvents.MarkAccepted(event, now)
	isRoutine := event.Kind == alarms.KindHeartbeat || event.Kind == alarms.KindOutageReport
	isOmitted := s.pipeline.policy.Ends == decide.EndsNotSent && event.Severity == alarms.SeverityClear
	if !isRoutine && !isOmitted {
		s.log.Info("self-alert sent", "kind", event.Kind, "severity", event.Severity)
		wasOpen, _ := s.pipeline.ledger.Alarm(event.Kind)
		s.pipeline.record.AddChange(event.Delivered(wasOpen))
	}
}

// onSelfEventAmbiguous handles a failed post for which either the self events or the destination
// may be at fault. It blames the events if they have failed in the same way before, and an alert
// has been accepted since.
func (s *sender) onSelfEventAmbiguous(now time.Time, events []alert.SelfEvent, outage *alert.Outage) {
	eventsAtFault := !s.outage.isDown() && len(outage.Suspects) > 0
	for _, rejection := range outage.Suspects {
		kind := events[rejection.Index].Kind
		state := s.selfEvents.rejected[kind]
		if !state.suspect || state.status != rejection.Status {
			state.suspect = true
			state.status = rejection.Status
			state.acceptedCount = s.retryQueue.AcceptedCount()
			s.selfEvents.rejected[kind] = state
		}
		eventsAtFault = eventsAtFault && s.retryQueue.AcceptedCount() > state.acceptedCount
	}
	if !eventsAtFault {
		s.startProbing(outage)
		return
	}
	s.pipeline.sink.ForgetFailure()
	for _, rejection := range outage.Suspects {
		s.onSelfEventRejected(now, events[rejection.Index].Kind, rejection)
	}
}

// onSelfEventRejected schedules the retry of a self event that the destination rejects while it
// accepts other events.
func (s *sender) onSelfEventRejected(now time.Time, kind string, rejection alert.Rejection) {
	state := s.selfEvents.rejected[kind]
	state.count++
	// The first retry is immediate: it leaves out the event's text, so it may be accepted.
	if state.count > 1 {
		state.notBefore = now.Add(min(selfEventRetryDelay<<min(state.count-2, 10), maxSelfEventRetryDelay))
	}
	s.selfEvents.rejected[kind] = state
	if state.count == 1 {
		s.log.Warn("a self-alert was rejected", "kind", kind, "lam", rejection.Endpoint,
			"status", rejection.Status, "why", rejection.Summary, "answer", rejection.ResponseText)
	}
}

// clearOrphansTimeout is how long clearOrphanedAlarms may delay a change of the settings.
const clearOrphansTimeout = 5 * time.Second

// markUnconfirmed flags the commit's alarms as unconfirmed before they are posted, so that their
// state is sent again after a crash or a lost response. It tries only once, because an alarm must
// be sent even if the cluster cannot commit.
func (s *sender) markUnconfirmed(ctx context.Context, c Commit) error {
	var marks []string
	for _, kind := range slices.Concat(c.Raised, c.Cleared) {
		if _, unconfirmed := s.pipeline.ledger.Alarm(kind); !unconfirmed {
			marks = append(marks, kind)
		}
	}
	if len(marks) == 0 {
		return nil
	}
	err := retry.CommitAccepted(ctx, func(ctx context.Context) error {
		return s.pipeline.ledger.Commit(ctx, Commit{Unconfirmed: marks})
	})
	if endsPipeline(err) {
		return err
	}
	return nil
}

// clearOrphanedAlarms clears the open alarms that no pipeline could clear under the new settings.
// It is the last action of a pipeline that Drain has stopped.
func (s *sender) clearOrphanedAlarms(ctx context.Context) error {
	if ctx.Err() != nil || s.pipeline.orphanedAlarms == nil {
		return nil
	}
	now := time.Now()
	kinds := s.pipeline.orphanedAlarms()
	var events []alert.SelfEvent
	for _, kind := range kinds {
		events = append(events, alert.SelfEvent{
			Kind: kind, Class: alarms.ClassConnector, Severity: alarms.SeverityClear, At: now.UTC(),
			Description: "This alarm is withdrawn: the connector's settings have changed.",
		})
	}

	ctx, cancel := context.WithTimeout(ctx, clearOrphansTimeout)
	defer cancel()
	s.options.Draining = nil
	s.options.Wait = func(ctx context.Context, outage *alert.Outage) bool {
		return retry.Sleep(ctx, outage.RetryAfter)
	}
	return s.sendSelfEvents(ctx, now, events, Commit{Cleared: kinds})
}
