package pipeline

import (
	"cmp"
	"context"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// encodeEvent encodes the alert in the destination's format and queues the event, after
// batcher.beginItem. An alert that cannot be encoded is parked, that is, stored for an
// operator.
func (r *reader) encodeEvent(ctx context.Context, row *row) error {
	a := row.Alert
	if row.decision.Reminder.IsSent() {
		a = new(*a) // copy the alert, because a lookup may keep it
		a.RemindedAt = r.scomNow().Time()
	}
	buf, err := r.pipeline.encoder.Append(r.batcher.buffer(), a)
	if err != nil {
		return r.parkUnencodable(ctx, row, err)
	}
	row.watch.forgetIdentity()
	r.appendEvent(buf, row)
	r.updateWatch(row)
	r.batcher.flushIfFull(r.query.Feeds)
	return nil
}

// appendEvent queues an event that was encoded into batcher.buffer.
func (r *reader) appendEvent(buf []byte, row *row) {
	facts := r.collectFacts(row, buf)
	event := r.batcher.addEvent(buf, row.Version(), facts)

	_, requested := r.query.requested[row.ID]
	r.annotateEvent(event, row, requested)
	if !event.Reminder {
		r.pipeline.live.read.Add(1)
	}
	r.inFlight.addEvent(event, row.next.Last.Severity, r.batcher.currentSeq(), requested)
}

// collectFacts returns the details that accompany an event: the alert's severity, and data for the
// local history, which the trace command shows. It also measures how late SCOM returned the row.
// body is the encoded event.
func (r *reader) collectFacts(row *row, body []byte) alert.Facts {
	facts := r.pipeline.record.Facts(row.Alert)
	if r.pipeline.hasRecord {
		facts.Vanished = row.Name == groomedAlertName
		facts.EventSeverity = r.pipeline.encoder.SeverityIn(body)
	}
	facts.Severity = row.Severity
	if !row.decision.Reminder.IsSent() {
		facts.Lateness = r.measureLateness(row)
	}
	facts.NoWorkflow = row.noWorkflow
	return facts
}

// annotateEvent sets the fields of a new event that the sender and the pacer (its queue)
// need. requested is true if an operator has requested the event with the send command.
func (r *reader) annotateEvent(event *alert.Event, row *row, requested bool) {
	policy := &r.pipeline.policy
	event.Reminder = row.decision.Reminder.IsSent()
	event.FailsAgain = row.decision.Reminder == decide.RemindNow && !row.IsMonitorAlert && !row.ID.IsSummary()
	event.Repeat = row.next.Last.Repeat
	event.DueAt = r.dueAt(row)
	event.IsLogEntry = r.pipeline.cfg.Stream == StreamEvents
	switch ends := policy.IsEndState(event.State); {
	case !ends && !requested:
		policy.AnnotateOpen(event, row.known)
	case ends && !event.IsLogEntry:
		policy.AnnotateClose(event, row.Alert, r.knownForClose(row.ID), &r.query.times)
	}
	event.Requested = requested
	if policy.WithdrawsWaiting() {
		event.Seq = r.batcher.currentSeq()
	}
	if r.pipeline.ranksEvents() {
		event.Facts.Name = cmp.Or(event.Facts.Name, row.Name) // names take turns, even without a Record
		event.Released = !policy.IsOpen(row.known.Last) && r.query.mutes.hasReleased(row.Alert)
		identity := cmp.Or(row.watch.sentOrZero().identity, r.pipeline.encoder.Identity(row.Alert))
		event.Key = r.pipeline.encoder.Key(identity)
		if event.Key == "" && policy.PeopleReadEnds() { // people take alerts with the same title for one fault
			event.Key = strings.Join([]string{row.Name, row.PrincipalName, row.ObjectPath, row.ObjectDisplayName}, "\n")
		}
	}
}

// dueAt returns the time from which an event's delivery lag is measured, so that an intended delay
// (HoldSeconds, a mute or a summary) does not count as lag.
func (r *reader) dueAt(row *row) alert.Millis {
	if row.decision.Reminder.IsSent() || row.known.Baseline.HeldBy != 0 {
		return r.scomNow()
	}
	due := max(r.pipeline.policy.HoldEnd(row.Alert, &r.query.times), r.query.times.Floor)
	if r.pipeline.policy.IsOpen(row.known.Last) {
		return due
	}
	if mute := r.query.mutes.lastPeriod(row.Alert, r.query.start); mute.ID != "" && !mute.End.After(r.query.start) {
		return max(due, r.clock.At(mute.End))
	}
	return due
}

// knownForClose returns what the destination may have of an alert that ends. Unlike row.known, it
// includes a withdrawn version, which may have been posted all the same.
func (r *reader) knownForClose(id alert.ID) (known decide.Known) {
	if v, pending := r.inFlight.newest(id); pending {
		known.Last = ledger.Last{Version: v, Delivery: ledger.Sent}
		known.InFlight = true
		return known
	}
	known = r.pipeline.known(id)
	if r.pipeline.policy.IsOpen(known.Last) {
		return r.pipeline.withParked(known)
	}
	return known
}

// closeVanished sends a close for each delivered alert that SCOM no longer returns, once
// selectForClosing allows it. If the alert's key at the destination is unknown, a close would open
// a new alert there instead. In that case an entry is parked (stored for an operator) that requests
// a manual close.
func (r *reader) closeVanished(ctx context.Context, p *reconcile) error {
	vanished := r.reconciler.vanished
	var manual []alert.Version
	gone := vanished.selectForClosing(p)
	vanished.searchTitles(ctx, &r.watched)
	for _, v := range gone {
		if !vanished.isCurrent(v) {
			delete(vanished.absent, v.ID)
			continue
		}
		var closed bool
		var err error
		r.watched.edit(v.ID, func(w *watch) { closed, err = r.closeVanishedAlert(ctx, v, w) })
		if err != nil {
			return err
		}
		if !closed {
			manual = append(manual, v)
		}
		delete(vanished.absent, v.ID)
	}
	return vanished.parkManualCloses(ctx, r.batcher, manual)
}

// closeVanishedAlert queues the alert's close, and reports whether it could be built.
func (r *reader) closeVanishedAlert(ctx context.Context, v alert.Version, w *watch) (closed bool, err error) {
	if err := r.batcher.beginItem(ctx); err != nil {
		return false, err
	}
	row := &row{Alert: vanishedAlertClose(v), watch: w}
	identity := cmp.Or(w.sentOrZero().identity, r.reconciler.vanished.identityFromTitle(v))
	buf, ok := r.pipeline.encoder.AppendVanished(r.batcher.buffer(), row.Alert, identity)
	if !ok {
		return false, nil
	}

	r.log.Info("closing an alert that SCOM no longer shows", "alert", v.ID.String(), "modified", v.LastModified.String())
	r.appendEvent(buf, row)
	r.overflow.remember(row)
	w.sent = nil
	r.batcher.flushIfFull(r.query.Feeds)
	return true, nil
}
