package pipeline

import (
	"cmp"
	"context"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// processRow evaluates one alert that SCOM has returned, and adds it to the current batch if it
// must be sent or committed. An error aborts the query.
func (r *reader) processRow(ctx context.Context, a *alert.Alert) error {
	if r.pipeline.policy.WatchesResolved(a) {
		a = r.reopenIfFailed(a)
	}
	v := a.Version()
	r.skipped.remove(v.ID)
	// An operator's send request bypasses the Filter and all rules below.
	if r.sendRequests.querying[v.ID] {
		r.updateLastSeen(a, decide.Known{})
		r.muted.remove(v.ID)
		return r.processRequestedRow(ctx, a, v)
	}
	if r.pipeline.policy.WithdrawsWaiting {
		r.withdrawQueuedEvents(a)
	}

	inputs := rowInputs{version: v}
	if !r.gatherInputs(a, &inputs) {
		return nil
	}
	decision := r.decideRow(a, &inputs.known)
	return r.applyDecision(ctx, a, &inputs, decision)
}

// reopenIfFailed returns a Resolved alert as New if its rule has failed again.
func (r *reader) reopenIfFailed(a *alert.Alert) *alert.Alert {
	var known decide.Known
	r.addLastVersion(a.Version(), &known)
	known.Baseline = r.baseline(a.ID)
	known.DroppedByMute = !r.pipeline.policy.IsOpen(known) && r.isDroppedByMute(a)
	return r.pipeline.policy.ReopenIfFailed(a, known, &r.query.times)
}

// rowInputs holds the facts that the reader needs to decide on one row, and to apply the decision.
type rowInputs struct {
	version       alert.Version // the row's version
	known         decide.Known
	inFlightBatch uint64 // batch of the alert's newest version in flight; zero if there is none
	tracked       bool   // the alert is in the size-limited delivered map or in flight, so it needs no new entry
}

// gatherInputs completes inputs for the alert. It returns false if the row must be ignored.
func (r *reader) gatherInputs(a *alert.Alert, inputs *rowInputs) bool {
	v := inputs.version
	r.gatherKnown(a, inputs)
	if r.keepsEarlierDecision(a, inputs.known) {
		return false
	}
	// Ignore a stale row from a lagging web console while a newer row of the alert waits for its
	// rule or monitor to be fetched.
	if inputs.known.AwaitsLookup && !r.pipeline.policy.IsEndState(v.State) && r.rereads.byAlert[v.ID].outdates(v) {
		return false
	}
	inputs.known.ReminderDue = r.evaluateReminder(a, inputs.known)
	return true
}

// decideRow returns the policy's decision for the row. A row may have to wait for a hold (the
// HoldSeconds delay) or a lookup (the fetch of its rule or monitor). decideRow also starts that
// wait, because the decision changes if too many alerts are waiting already.
func (r *reader) decideRow(a *alert.Alert, known *decide.Known) decide.Decision {
	decision := r.keepCloseFiltered(a, *known, r.pipeline.policy.DecideRow(a, *known, &r.query.times))
	decision = r.keepMutedRepeatUncommitted(a, *known, decision)
	decision = r.postponeResendAfterMove(a, *known, decision)
	if decision.Action == decide.Hold && !r.startHold(a, *known) {
		// There is no capacity to hold the alert, so decide again without a hold.
		known.HoldQueueFull = true
		decision = r.pipeline.policy.DecideRow(a, *known, &r.query.times)
	}
	if r.pipeline.workflowNeeds != (alert.WorkflowNeeds{}) {
		decision = r.awaitLookup(a, *known, decision)
	}
	return decision
}

// applyDecision updates the reader's memory of the alert, and then skips, defers or batches the row.
func (r *reader) applyDecision(ctx context.Context, a *alert.Alert, inputs *rowInputs, decision decide.Decision) error {
	v := inputs.version
	if r.needsBaseline(a, inputs.known.Last) && decision.Action != decide.VerifyOlder {
		r.updateBaseline(ctx, a, inputs.known)
	}
	if decision.Outcome != alert.OutcomeMuted || r.pipeline.policy.IsEndState(v.State) {
		r.muted.remove(v.ID)
		r.countPostponedAsMuted(a, inputs.known)
	}

	switch {
	case decision.Action != decide.Send && decision.Action != decide.RecordOnly:
		return r.skipRow(ctx, a, inputs.known, decision)
	case decision.Action == decide.Send && r.shouldDeferEnd(a, inputs.known) &&
		r.scheduleReread(a, inputs.known, rereadDeferredEnd):
		return nil
	case !inputs.tracked && !r.capacity.admit(a, v, r.query.start):
		r.recordUnsent(a, alert.OutcomeOverCapacity)
		return nil
	}

	// Never put two versions of an alert into one batch: if the destination rejects
	// the older version, the newer one must wait behind it.
	if r.batcher.isFilling(inputs.inFlightBatch) {
		if err := r.batcher.flush(ctx, nil); err != nil {
			return err
		}
	}
	if err := r.addToBatch(ctx, a, inputs.known, decision); err != nil {
		return err
	}
	r.updateLastSeen(a, inputs.known)
	r.rereads.onDecided(v.ID, decision.Action)
	r.watchQueuedEvent(a, inputs.known)
	return nil
}

// addToBatch adds a new version of an alert to the current batch. With decide.Send it becomes an
// event. With decide.RecordOnly it is only committed to the delivered map, which stores each
// alert's last handled version.
func (r *reader) addToBatch(ctx context.Context, a *alert.Alert, known decide.Known, decision decide.Decision) error {
	v := a.Version()
	if err := r.batcher.ensureBatch(ctx); err != nil {
		return err
	}
	if decision.Action == decide.RecordOnly {
		return r.addRecordOnly(ctx, a, known, decision)
	}
	if err := r.encodeEvent(ctx, a, known); err != nil {
		return err
	}
	opensAlert := !r.pipeline.policy.IsEndState(v.State) && !r.pipeline.policy.IsOpen(known)
	if !known.HasLast || opensAlert {
		r.filterCount.countPassed(v.ID)
	}
	return nil
}

// addRecordOnly adds the row's version to the current batch, to be committed without being sent.
func (r *reader) addRecordOnly(ctx context.Context, a *alert.Alert, known decide.Known, decision decide.Decision) error {
	v := a.Version()
	r.counters.filtered.Inc()
	r.recordDecision(a, known, decision)
	r.identities.remember(a)
	if a.Closed() {
		r.identities.forget(a.ID)
	}
	if err := cmp.Or(r.backfillSeverity(ctx, a, known), r.batcher.addRecordOnly(ctx, v)); err != nil {
		return err
	}

	// Remember why the version is not sent. The sender checks that the reason still
	// holds before it commits (see dropIfNeededAgain).
	policy := &r.pipeline.policy
	if policy.IsEndState(v.State) && !policy.IsOpen(known) {
		r.inFlight.setUnsentEnd(v)
	} else if policy.IsOpen(known) && !known.InFlight && known.Last.State != alert.StateResend {
		r.inFlight.setUnsentUpdate(v.ID)
	}
	return nil
}

// skipRow does the bookkeeping for a row that is neither sent nor recorded as sent:
// it counts the row, and schedules a reread where the decision may change later.
func (r *reader) skipRow(ctx context.Context, a *alert.Alert, known decide.Known, decision decide.Decision) error {
	counter := r.counters.older
	switch decision.Action {
	case decide.Hold, decide.AwaitLookupBriefly, decide.AwaitLookup:
		return nil
	case decide.VerifyOlder:
		counter.Inc()
		r.scheduleReread(a, known, rereadOlderRow)
		return nil
	case decide.Duplicate:
		counter = r.counters.duplicate
		r.updateLastSeen(a, known)
		r.storeSentRepeat(ctx, a, known)
		r.repeats.remember(a)
		r.overflow.remember(known.Last)
		r.identities.remember(a)
		if err := r.backfillSeverity(ctx, a, known); err != nil {
			return err
		}
	case decide.Skipped:
		r.skipped.add(a.ID, r.query.start, decision.Outcome == alert.OutcomeAcknowledged)
	case decide.FilteredOld:
		r.pipeline.onFiltered(a)
	case decide.Filtered, decide.WatchMaintenance:
		counter = r.counters.filtered
		if known.Last.IsAttempt() || known.Last.State == alert.StateResend {
			r.identities.remember(a)
		}
		r.pipeline.onFiltered(a)
		r.filterCount.countFiltered(a.ID, r.query.start)
	case decide.Ignore:
		if decision.Outcome == alert.OutcomeMuted {
			counter = r.counters.filtered
			r.recordMuted(a, known)
		}
	case decide.CoveredByInFlight:
		counter = r.counters.filtered
		r.updateLastSeen(a, known)
	}

	counter.Inc()
	if decision.Outcome != 0 && decision.Outcome != alert.OutcomeMuted {
		r.recordDecision(a, known, decision)
	}

	// The end of maintenance mode does not modify an alert, so no poll returns it. Reread such an
	// alert periodically. That is needless in a pipeline that is limited to SCOM groups, which
	// already rereads all open alerts just as often.
	if decision.Action == decide.WatchMaintenance && !r.pipeline.cfg.HasGroups {
		r.scheduleReread(a, known, rereadInMaintenance)
	} else {
		r.rereads.onDecided(a.ID, decision.Action)
		r.watchQueuedEvent(a, known)
	}
	return nil
}

// startHold schedules the alert to be read again when its hold (Config.Hold) ends. It
// returns false if the reread cannot be scheduled.
func (r *reader) startHold(a *alert.Alert, known decide.Known) bool {
	alreadyHeld := known.OnHold && r.rereads.byAlert[a.ID].version == a.Version()
	if !r.scheduleReread(a, known, rereadAfterHold) {
		return false
	}
	if !alreadyHeld {
		change := r.newChange(a, alert.OutcomeOnHold)
		change.Delay = r.pipeline.policy.HoldEnd(a, &r.query.times).Sub(change.LastModified)
		r.pipeline.record.AddChange(change)
	}
	return true
}

// shouldDeferEnd reports whether a resolved or closed alert should be skipped now and reread later,
// because the pager's queue is long and new alerts need its capacity.
func (r *reader) shouldDeferEnd(a *alert.Alert, known decide.Known) bool {
	return r.pipeline.policy.IsPager && r.pipeline.policy.IsEndState(a.ResolutionState) &&
		!known.InFlight && r.inFlight.alertCount() >= longQueueLength
}

// backfillSeverity records the severity of an open alert if its entry in the delivered map has
// none. Such entries come from older releases, or from the other node of a two-node cluster.
func (r *reader) backfillSeverity(ctx context.Context, a *alert.Alert, known decide.Known) error {
	policy := &r.pipeline.policy
	if !policy.TracksSeverity() || known.InFlight || !policy.IsOpen(known) ||
		known.SeverityToExceed != alert.SeverityUnknown || a.Severity == alert.SeverityUnknown {
		return nil
	}
	return r.batcher.addSeverityUpdate(ctx, alert.SeverityUpdate{ID: a.ID, Severity: a.Severity})
}
