package pipeline

import (
	"context"
	"unique"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
	"scomconnector/poller/mirror"
)

// row is one alert from SCOM on its way through the reader.
type row struct {
	*alert.Alert
	watch *watch

	// Set by gatherInputs.
	known     decide.Known
	committed ledger.Last // known.Last without what is only in flight or in the watch
	tracked   bool        // a version is in the size-limited delivered map or in flight, so the row needs no new entry

	// Set by Policy.Decide.
	decision decide.Decision
	next     ledger.Entry

	noWorkflow bool // the row is sent without the fields of its rule or monitor
}

// skipIfStillFiltered only counts a row that the Filter has already excluded exactly as it is, and reports
// whether it was one. With many teams, nearly all rows of a reconcile are of that kind.
func (r *reader) skipIfStillFiltered(packed *mirror.Row) bool {
	isUnchanged := r.watched.renewIfUnchanged(packed.ID, packed.Checksum(), alert.MillisOf(r.query.start))
	if !isUnchanged || !r.hasNoOtherInputs(packed.ID) {
		return false
	}
	r.counters.filtered.Inc()
	return true
}

// rememberIfFiltered prepares skipIfStillFiltered, after processRow has decided the row.
func (r *reader) rememberIfFiltered(packed *mirror.Row) {
	if row := &r.currentRow; row.decision.Action == decide.Filtered && row.next == (ledger.Entry{}) {
		r.watched.setChecksum(packed.ID, packed.Checksum())
	}
}

// hasNoOtherInputs reports whether the fields of an alert's row alone decide that it is filtered out.
func (r *reader) hasNoOtherInputs(id alert.ID) bool {
	p := r.pipeline
	isSelectedByRow := !p.cfg.IsCatchAll && p.workflowNeeds == alert.WorkflowNeeds{}
	return isSelectedByRow && !r.query.requested[id] && p.ledger.Entry(id) == ledger.Entry{}
}

// processRow evaluates one alert that SCOM has returned, and queues it if it
// must be sent or committed. An error aborts the query.
func (r *reader) processRow(ctx context.Context, a *alert.Alert) (err error) {
	r.watched.edit(a.ID, func(w *watch) {
		w.seenAt = alert.MillisOf(r.query.start)
		r.currentRow = row{Alert: a, watch: w}
		err = r.handleRow(ctx, &r.currentRow)
	})
	if r.newBaselines.ids != nil {
		r.commitBaselinesIfMany(ctx)
	}
	return err
}

// handleRow gathers the inputs of the row, has it decided, and carries out the decision.
func (r *reader) handleRow(ctx context.Context, row *row) error {
	policy := &r.pipeline.policy
	if policy.WatchesResolved(row.Alert) {
		r.gatherEntry(row)
		row.known.DroppedByMute = r.query.mutes.dropsRuleAlert(row.Alert)
		row.Alert = policy.ReopenIfFailed(row.Alert, row.known, &r.query.times)
	}
	row.watch.uncount()
	if r.query.requested[row.ID] { // an operator's send request bypasses all rules
		return r.processRequestedRow(ctx, row)
	}
	if policy.WithdrawsWaiting() {
		r.withdrawQueuedEvents(row)
	}

	r.gatherInputs(row)
	if s := r.summaries.Find(row.ID); s != nil {
		r.decideSummary(row, s)
		return r.applyDecision(ctx, row)
	}
	mayBeHeld := r.summaries.Concerns(&row.known.Baseline)
	if mayBeHeld {
		r.summaries.Observe(r.summaryInputs(row))
	}
	if r.mustIgnore(row) {
		return nil
	}
	row.decision, row.next = policy.Decide(row.Alert, row.known, &r.query.times)
	if r.mustFollowSweep(row) || r.mustRefresh(row) && r.scheduleReread(row, rereadStaleRow) {
		return nil
	}
	if mayBeHeld {
		r.summarise(row)
	}
	return r.applyDecision(ctx, row)
}

// mustFollowSweep reports whether a poll has returned a dead server's second alert just after a mute. It
// is left to the sweep for that mute's end, which decides the first alert before it.
func (r *reader) mustFollowSweep(row *row) bool {
	if row.decision.Action != decide.Send || r.query.Window == nil || !r.summaries.MustBeDecidedLast(row.Alert) {
		return false
	}
	isSweepDue := r.awaitsReconcile() || !r.handledMutes.isCurrent(r.query.mutes.mutes)
	return isSweepDue && r.query.mutes.hasReleased(row.Alert)
}

// mustRefresh reports whether the alert must be read again before the decision is carried out. Since its
// row was read, its maintenance mode may have changed or it may have been deleted. No poll shows either.
func (r *reader) mustRefresh(row *row) bool {
	interruptsPeople, usesMaintenance := r.pipeline.policy.InterruptsPeople(), r.pipeline.cfg.UsesMaintenance
	switch row.decision.Action {
	case decide.Send:
		return r.query.isStale && (interruptsPeople || usesMaintenance)
	case decide.Skipped, decide.WatchMaintenance: // an older alert's first baseline depends on that mode, and lasts
		getsBaseline := row.known.Baseline.Kind == ledger.NoBaseline && row.next.Baseline.Kind != ledger.NoBaseline
		return r.query.isStale && r.query.Origin == mirror.FromStore && usesMaintenance && getsBaseline
	default:
		return false
	}
}

// applyDecision updates the alert's watch, and then skips, defers or queues the row.
func (r *reader) applyDecision(ctx context.Context, row *row) error {
	if r.pipeline.workflowNeeds != (alert.WorkflowNeeds{}) {
		r.planLookup(row)
	}
	if row.next.Baseline.Kind != ledger.NoBaseline {
		r.updateBaseline(row.ID, row.watch, row.known.Baseline, row.next.Baseline)
	}
	if row.decision.WaitsForMute {
		row.watch.muteID = unique.Make(r.query.mutes.covering(row.Alert).ID)
	}

	switch action := row.decision.Action; {
	case action != decide.Send && action != decide.RecordOnly:
		r.skipRow(row)
		return nil
	case action == decide.Send && r.shouldDeferEnd(row) && r.scheduleReread(row, rereadDeferredEnd):
		return nil
	case !row.tracked && !r.capacity.admit(row.Alert, r.query.start):
		r.recordUnsent(row.Alert, alert.OutcomeOverCapacity)
		return nil
	}
	if err := r.enqueue(ctx, row); err != nil {
		return err
	}
	r.endWait(row)
	return nil
}

// updateWatch remembers what the destination has, or is about to get, after a row that IsHandled.
func (r *reader) updateWatch(row *row) {
	action := row.decision.Action
	if action != decide.CoveredByInFlight {
		r.rememberIdentity(row)
	}
	if action == decide.Send || action == decide.Duplicate { // the destination gets exactly this version
		r.repeats.remember(row)
		r.overflow.remember(row)
	}
	if r.pipeline.policy.TracksRepeats() {
		r.updateReminder(row)
	}
}

// endWait ends the rereads of an alert that is decided, unless its queued event may yet be withdrawn.
func (r *reader) endWait(row *row) {
	if row.watch.reread != nil {
		r.onDecided(row)
	}
	if r.pipeline.policy.WithdrawsWaiting() {
		r.watchQueuedEvent(row)
	}
}

// enqueue queues a new version of an alert. With decide.Send it becomes an
// event. With decide.RecordOnly it is only committed.
func (r *reader) enqueue(ctx context.Context, row *row) error {
	if err := r.batcher.beginItem(ctx); err != nil {
		return err
	}
	if row.decision.Action == decide.RecordOnly {
		return r.addRecordOnly(ctx, row)
	}

	if err := r.encodeEvent(ctx, row); err != nil {
		return err
	}
	policy := &r.pipeline.policy
	opensAlert := !policy.IsEndState(row.ResolutionState) && !policy.IsOpen(row.known.Last)
	if !row.known.Last.Exists() || opensAlert {
		r.pipeline.live.passed.Add(1)
		row.watch.filtered = false
	}
	return nil
}

// addRecordOnly queues the row's version, to be committed without being sent.
func (r *reader) addRecordOnly(ctx context.Context, row *row) error {
	r.counters.filtered.Inc()
	r.recordDecision(row)
	r.updateWatch(row)
	if err := r.batcher.addRecordOnly(ctx, row.next.Last); err != nil {
		return err
	}

	// Remember why the version is not sent. The sender checks that the reason still
	// holds before it commits (see dropIfNeededAgain).
	policy := &r.pipeline.policy
	wasOpen := policy.IsOpen(row.known.Last)
	if policy.IsEndState(row.ResolutionState) && !wasOpen {
		r.inFlight.setUnsentEnd(row.Version())
	} else if wasOpen && !row.known.InFlight && !row.known.Last.NeedsResend() {
		r.inFlight.setUnsentUpdate(row.ID)
	}
	return nil
}

// skipRow does the bookkeeping for a row whose version is neither sent nor recorded as sent:
// it counts the row, and schedules a reread where the decision may change later.
func (r *reader) skipRow(row *row) {
	decision := row.decision
	counter := r.counters.older
	switch decision.Action {
	case decide.Hold:
		r.startHold(row)
		return
	case decide.AwaitLookupBriefly, decide.AwaitLookup:
		return
	case decide.VerifyOlder:
		counter.Inc()
		r.scheduleReread(row, rereadOlderRow)
		return
	case decide.Duplicate:
		counter = r.counters.duplicate
		r.onDuplicate(row)
	case decide.CoveredByInFlight:
		counter = r.counters.filtered
		r.updateWatch(row)
	case decide.Skipped:
		row.watch.acknowledged = decision.Outcome == alert.OutcomeAcknowledged
		row.watch.older = !row.watch.acknowledged
	case decide.FilteredOld:
		r.pipeline.onFiltered(row.Alert)
	case decide.Filtered, decide.WatchMaintenance:
		counter = r.counters.filtered
		r.pipeline.onFiltered(row.Alert)
		row.watch.filtered = true
	case decide.Ignore:
		if decision.Outcome == alert.OutcomeMuted || decision.Outcome == alert.OutcomeSummarised {
			counter = r.counters.filtered
		}
	}

	counter.Inc()
	if decision.Outcome != 0 {
		r.recordDecision(row)
	}
	if decision.HidesClose {
		row.watch.closeHidden = true
		row.watch.closedAt = row.Version().LastModified
	}
	if last := row.known.Last; last.MayBeOpen() && last.Delivery != ledger.Sent { // an earlier post may have succeeded
		r.rememberIdentity(row)
	}

	// The end of maintenance mode does not modify an alert, so no poll returns it. Reread such an
	// alert periodically. That is needless in a pipeline that is limited to SCOM groups, which
	// already rereads all open alerts just as often.
	if decision.Action == decide.WatchMaintenance && !r.pipeline.cfg.HasGroups {
		r.scheduleReread(row, rereadInMaintenance)
	} else {
		r.endWait(row)
	}
}

// onDuplicate rebuilds the watch of an alert that an earlier pipeline may have sent. It also has the
// entry committed if that has changed without a new version, as when a mute postpones a reminder.
func (r *reader) onDuplicate(row *row) {
	r.updateWatch(row)
	if row.known.InFlight || row.Closed() || row.next.Last == row.committed {
		return
	}
	r.batcher.addCorrection(row.next.Last)
}

// startHold schedules the alert to be read again when its hold (Config.Hold) ends.
func (r *reader) startHold(row *row) {
	if !row.known.OnHold || row.watch.reread.version != row.Version() {
		change := r.newChange(row.Alert, alert.OutcomeOnHold)
		change.Delay = r.pipeline.policy.HoldEnd(row.Alert, &r.query.times).Sub(change.LastModified)
		r.pipeline.record.AddChange(change)
	}
	r.scheduleReread(row, rereadAfterHold)
}

// shouldDeferEnd reports whether a resolved or closed alert should be skipped now and reread later,
// because the pager's queue is long and new alerts need its capacity.
func (r *reader) shouldDeferEnd(row *row) bool {
	return r.pipeline.policy.IsPager() && r.pipeline.policy.IsEndState(row.ResolutionState) &&
		!row.known.InFlight && r.inFlight.alertCount() >= longQueueLength
}
