package pipeline

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/ledger"
)

// This file gathers the inputs for package decide: the policy, the times of a query, and the known
// state of an alert.

// Policy returns the rules that decide which alerts a pipeline with these settings sends.
func (c Config) Policy(filter decide.Filter) decide.Policy {
	return decide.Policy{
		LifeCycle:         c.LifeCycle,
		Filter:            filter,
		Changes:           c.Changes,
		Hold:              c.Hold,
		Lookback:          c.InitialLookback,
		Selective:         c.Selective || c.Changes.IsPartial() || c.Hold > 0,
		HasGroups:         c.HasGroups,
		SendSkipped:       c.SendSkipped,
		RemindInterval:    c.RemindInterval,
		SyncsAcknowledged: c.SyncsAcknowledged,
	}
}

// known returns the alert's committed entry. It ignores versions that are still in flight.
func (p *Pipeline) known(id alert.ID) decide.Known { return decide.Known{Entry: p.ledger.Entry(id)} }

// isOpen reports whether the alert is open at the destination, by its committed entry.
func (p *Pipeline) isOpen(id alert.ID) bool { return p.policy.IsOpen(p.ledger.Entry(id).Last) }

// withParked returns k with Parked filled in. Parked is true if the last version could not be
// delivered, and was stored for an operator. The check computes a hash, so callers use it only
// where a rule needs Parked.
func (p *Pipeline) withParked(k decide.Known) decide.Known {
	k.Parked = k.Last.Delivery == ledger.Sent && !k.InFlight && p.ledger.IsParked(versionKey(k.Last.Version))
	return k
}

// readStart describes the position and state in which a pipeline began to read.
type readStart struct {
	earliestRead     alert.Millis // how far back a poll could read at the start
	evaluatedUpTo    alert.Millis // changes up to this time may have been filtered or skipped before the start
	startedAt        time.Time    // by this node's clock
	rewound          bool         // an operator has moved the cursor back at some time
	isReplay         bool         // this pipeline rereads the past, because the cursor was moved back
	resumed          bool         // an earlier pipeline had completed the first read of all open alerts
	selectionChanged bool         // Filter, Groups or Computers differ from the previous pipeline's
}

// setTimes computes the times and the mutes that rows are compared with. It is called once per chunk of
// rows, because doing so for each row would slow down the processing of large responses by half.
func (r *reader) setTimes() {
	if r.clock.Now() != 0 {
		// Convert the time of the ledger's last data loss to SCOM's clock. Never lower the result:
		// if SCOM's clock was set back since the loss, a new conversion would be too early.
		r.lastDataLoss = max(r.lastDataLoss, r.clock.At(r.pipeline.ledger.LastDataLoss()))
	}
	r.query.times = decide.Times{
		QueryStart:          r.query.Date,
		Floor:               r.feed.Bookmark().Floor,
		FirstLookbackFrom:   r.feed.Progress().FirstLookbackFrom,
		EarliestRead:        r.feed.EarliestRead(),
		PipelineStart:       r.clock.At(r.start.startedAt),
		EarliestReadAtStart: r.start.earliestRead,
		EvaluatedUpTo:       r.start.evaluatedUpTo,
		LastDataLoss:        cmp.Or(r.lastDataLoss, alert.MillisOf(r.pipeline.ledger.LastDataLoss())),
		IsReplay:            r.start.isReplay,
		ResumedAtCursor:     r.start.resumed,
	}
	if r.start.rewound {
		r.query.times.RewoundUpTo = r.query.times.PipelineStart
	}
	r.query.mutes = muteView{
		mutes:     r.pipeline.alertMutes(),
		policy:    &r.pipeline.policy,
		times:     &r.query.times,
		now:       r.query.start,
		scomNow:   r.scomNow(),
		clockLead: r.clock.MaxLead(),
	}
}

// gatherInputs fills row.known with the alert's entry, and with the other facts that decide the row.
func (r *reader) gatherInputs(row *row) {
	r.gatherEntry(row)
	known := &row.known
	known.MayBeOutsideGroups = r.query.ignoresGroups
	known.CannotWait = !r.canScheduleReread(row) || row.ID.IsSummary() // its members have waited
	if r.pipeline.workflowNeeds != (alert.WorkflowNeeds{}) {
		r.addLookupInputs(row)
	}
	isOpen := r.pipeline.policy.IsOpen(known.Last)
	mayRemind := isOpen && r.addReminderInputs(row)
	if known.Last.Is(row.Version()) && !mayRemind { // most rows are, and the inputs below are costly
		return
	}

	policy := &r.pipeline.policy
	known.OnHold = row.watch.reread.is(rereadAfterHold)
	known.CloseWasFiltered = row.watch.closeHidden && row.watch.closedAt == row.Version().LastModified
	if known.Last.Delivery == ledger.Sent {
		known.RepeatCountOnly = r.repeats.onlyRepeatCountChanged(row)
		known.IsEcho = r.pipeline.isEcho(row.Alert, known.Last.Version)
	}
	if mayRemind || policy.TracksSeverity() || known.Last.IsClosed() {
		*known = r.pipeline.withParked(*known)
	}
	if mayRemind || !isOpen || known.Last.Delivery == ledger.Moved {
		r.query.mutes.addInputs(row.Alert, known)
	}
}

// gatherEntry resets row.known to the alert's entry as it will be once all that is in flight, and all
// that only the watch has, is committed.
func (r *reader) gatherEntry(row *row) {
	// Check inFlight before the ledger. A version is committed to the ledger before it leaves
	// inFlight, so this order cannot miss it.
	flight, inFlight := r.inFlight.getUnlessWithdrawn(row.ID)
	row.known = r.pipeline.known(row.ID)
	row.committed = row.known.Last

	// A withdrawn version (one whose queued event was canceled) may still be committed. If an older
	// row were sent meanwhile, the ledger would keep the withdrawn version and ignore the sent one.
	// So for an older row, the withdrawn version still counts as in flight.
	newerInFlight := flight.count > 0 && flight.newest.LastModified > row.Version().LastModified
	if inFlight || newerInFlight {
		row.known.InFlight = true
		row.known.Last = ledger.Last{Version: flight.newest, Delivery: ledger.Sent, Severity: flight.severity}
	}
	row.tracked = row.known.Last.Exists()

	w := row.watch
	if !row.tracked && w.closedAt != 0 && !w.closeHidden {
		closed := alert.Version{ID: row.ID, LastModified: w.closedAt, State: alert.StateClosed}
		row.known.Last = ledger.Last{Version: closed, Delivery: ledger.Sent}
	}
	w.addUncommitted(&row.known.Entry)
}

// addUncommitted updates e with the parts of it that only the watch has so far.
func (w *watch) addUncommitted(e *ledger.Entry) {
	if w.baseline != nil {
		e.Baseline = *w.baseline
	}
	if w.sent != nil && w.sent.reminder.isScheduled() && e.Last.Exists() {
		e.Last.Repeat = w.sent.reminder.repeat
	}
}

// addLookupInputs attaches the alert's workflow (its SCOM rule or monitor) from the cache. It
// records whether the workflow must still be fetched, and how long that has taken so far.
func (r *reader) addLookupInputs(row *row) {
	available := r.pipeline.attachWorkflow(row.Alert)
	row.known.FilterNeedsLookup = available < r.pipeline.workflowNeeds.Filter
	row.known.MappingNeedsLookup = available < r.pipeline.workflowNeeds.Mapping
	row.known.AwaitsLookup = row.watch.reread.isForLookup()
	if lookup := row.watch.lookup; lookup != nil {
		row.known.LookupElapsed = lookup.elapsed()
		row.known.LookupUncounted = lookup.uncounted
	}
}

// mustIgnore reports whether the row cannot be decided, because its data is not to be trusted.
func (r *reader) mustIgnore(row *row) bool {
	// A lagging web console may return a stale row while a newer one waits for its lookup.
	isStale := row.known.AwaitsLookup && !r.pipeline.policy.IsEndState(row.ResolutionState) &&
		row.watch.reread.outdates(row.Version())
	return r.awaitsComputerList(row) || isStale
}

// awaitsComputerList reports whether to skip a row because SCOM's list of computers is unavailable, so
// that its host is only guessed.
func (r *reader) awaitsComputerList(row *row) bool {
	if !row.NoComputerList || !r.pipeline.cfg.UsesHost || row.known.Last.Exists() {
		return false
	}
	awaits := time.Since(r.start.startedAt) < computerListTimeout && (r.wasEvaluatedBefore(row) || r.isExcludedOlder(row))
	r.skippedForComputerList = r.skippedForComputerList || awaits
	return awaits
}

// wasEvaluatedBefore reports whether an earlier pipeline has evaluated the row with the same selection. It
// may have excluded the alert's real host, and a guess would now page the wrong team.
func (r *reader) wasEvaluatedBefore(row *row) bool {
	start := &r.start
	sameSelection := start.resumed && !start.selectionChanged && !start.isReplay
	return sameSelection && alert.MillisOf(row.LastModified) <= start.evaluatedUpTo
}

// isExcludedOlder reports whether the Filter excludes an unchanged alert from before the first start. Its
// baseline would make it new to people once the Filter selects its real host. The end of maintenance mode
// makes it new in any case.
func (r *reader) isExcludedOlder(row *row) bool {
	policy := &r.pipeline.policy
	isUnchangedOlder := alert.MillisOf(row.LastModified) < r.query.times.Floor
	return policy.InterruptsPeople() && isUnchangedOlder && !row.InMaintenance && !policy.Filter.Wants(row.Alert)
}
