package pipeline

import (
	"cmp"
	"context"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// encodeEvent encodes the alert in the destination's format and appends the event to the current
// batch, which must exist. An alert that cannot be encoded is parked, that is, stored for an
// operator.
func (r *reader) encodeEvent(ctx context.Context, a *alert.Alert, known decide.Known) error {
	row := a
	if known.ReminderDue {
		row = new(*a) // copy the alert, because other pipelines may share it
		row.RemindedAt = r.scomNow().Time()
	}
	buf, err := r.pipeline.encoder.Append(r.batcher.buffer(), row)
	if err != nil {
		return r.parkUnencodable(ctx, a, a.Version(), err)
	}
	r.identities.replace(a)
	r.repeats.remember(a)
	return r.appendEvent(ctx, buf, a, known)
}

// appendEvent adds an encoded event to the current batch, and flushes the batch when it is full.
// buf must be the result of batcher.buffer with the event appended. known is the alert's earlier
// state. It is the zero value for an alert that has vanished from SCOM, or that an operator has
// requested.
func (r *reader) appendEvent(ctx context.Context, buf []byte, a *alert.Alert, known decide.Known) error {
	v := a.Version()
	facts := r.collectFacts(a, r.batcher.appendedBody(buf), known)
	event, err := r.batcher.addEvent(ctx, buf, v, facts)
	if err != nil {
		return err
	}

	_, requested := r.sendRequests.querying[a.ID]
	r.annotateEvent(event, a, known, requested)
	r.trackEvent(event, requested)
	return r.batcher.flushIfFull(ctx, r.member.BatchSize())
}

// collectFacts returns the details that accompany an event: the alert's severity, and data for the
// local history, which the trace command shows. It also measures how late SCOM returned the row.
// body is the encoded event.
func (r *reader) collectFacts(a *alert.Alert, body []byte, known decide.Known) alert.Facts {
	facts := r.pipeline.record.Facts(a)
	if r.pipeline.hasRecord {
		facts.Vanished = a.Name == groomedAlertName
		facts.EventSeverity = r.pipeline.encoder.SeverityIn(body)
	}
	facts.Severity = a.Severity
	if !known.ReminderDue {
		facts.Lateness = r.measureLateness(a.Version(), known.Last)
	}
	facts.NoWorkflow = r.noWorkflow && !facts.Vanished
	return facts
}

// annotateEvent sets the fields of a new event that the sender and the pacer (its rate-limiting
// queue) need. requested is true if an operator has requested the event with the send command.
func (r *reader) annotateEvent(event *alert.Event, a *alert.Alert, known decide.Known, requested bool) {
	policy := &r.pipeline.policy
	// Delivery lag is measured from DueAt, so that an intended delay (HoldSeconds or a mute) does
	// not count as lag.
	event.DueAt = max(policy.HoldEnd(a, &r.query.times), r.window.Position().Floor)
	if !policy.IsOpen(known) {
		event.DueAt = max(event.DueAt, r.muteEndedAt(a))
	}
	if !requested && !policy.IsEndState(event.State) {
		policy.AnnotateOpen(event, known)
	}
	r.markClose(event, a)
	if policy.WithdrawsWaiting {
		event.Requested = requested
		event.Batch = r.batcher.currentSeq()
	}
	if policy.IsPager {
		identity := cmp.Or(r.identities.byAlert[a.ID], r.pipeline.encoder.Identity(a))
		event.Key = r.pipeline.encoder.Key(identity)
	}
	if event.Reminder {
		event.DueAt = r.scomNow()
	}
}

// trackEvent counts an event of the current batch as read, and registers it as in flight.
func (r *reader) trackEvent(event *alert.Event, requested bool) {
	if !event.Reminder {
		r.pipeline.live.read.Add(1)
	}
	r.inFlight.addEvent(event.Version, r.batcher.currentSeq(), summarizeEvent(event), requested)
	if r.pipeline.policy.RemindInterval > 0 {
		r.inFlight.recordEventKind(event)
		delete(r.reminders.pendingSince, event.ID)
	}
	r.overflow.remember(event.Version)
}

// closeVanished sends a close for each delivered alert that SCOM no longer returns, once
// selectForClosing allows it. If the alert's key at the destination is unknown, a close would open
// a new alert there instead. In that case an entry is parked (stored for an operator) that requests
// a manual close.
func (r *reader) closeVanished(ctx context.Context, p *reconcilePass) error {
	vanished := r.reconciler.vanished
	var manual []alert.Version
	gone := vanished.selectForClosing(p)
	vanished.searchTitles(ctx, r.identities.byAlert)
	for _, v := range gone {
		if !vanished.isCurrent(v) {
			delete(vanished.absent, v.ID)
			continue
		}
		if err := r.batcher.ensureBatch(ctx); err != nil {
			return err
		}
		a := vanishedAlertClose(v)
		identity := cmp.Or(r.identities.byAlert[v.ID], vanished.identityFromTitle(v))
		if buf, ok := r.pipeline.encoder.AppendVanished(r.batcher.buffer(), a, identity); ok {
			r.log.Info("closing an alert that SCOM no longer shows", "alert", v.ID.String(), "modified", v.Modified().String())
			r.repeats.forget(v.ID)
			err := r.appendEvent(ctx, buf, a, decide.Known{})
			r.identities.forget(v.ID)
			if err != nil {
				return err
			}
		} else {
			manual = append(manual, v)
		}
		delete(vanished.absent, v.ID)
	}
	return vanished.parkManualCloses(ctx, r.batcher, manual)
}
