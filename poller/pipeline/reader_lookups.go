package pipeline

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

// A lookup fetches an alert's workflow (its rule or monitor) from SCOM. A row that needs its
// workflow waits in reader.rereads, the list of alerts that are to be read again by ID. The lookup
// runs in the background, so that it delays neither other rows nor the pipelines that share the
// query.

const (
	// maxCachedRowAge is how long a row that waits for its lookup may be reused from memory. That
	// saves queries by ID during a burst of alerts. maxCachedRowBytes limits the total size of the
	// cached rows. An older row is reused only if it is the committed version. In all other cases
	// the alert is read from SCOM again.
	maxCachedRowAge   = 10 * time.Second
	maxCachedRowBytes = 16 << 20
	// maxUrgentLookupCalls is how many lookup calls to SCOM may run at once for new changes, so
	// that a call that hangs does not block the next. All other lookups share one further call.
	maxUrgentLookupCalls = 3
	// maxLookupBackoff is the longest pause after a failed lookup.
	maxLookupBackoff = 30 * time.Second
	// unawaitedLookupTimeout is how long a lookup is retried if no row waits for it. Retries go on
	// for longer if the alert was sent without its workflow and is still open.
	unawaitedLookupTimeout = 10 * time.Minute
)

// lookup is the state of one alert whose workflow (its rule or monitor) must be fetched.
type lookup struct {
	ref           alert.WorkflowRef  // identifies the alert and its workflow
	need          alert.WorkflowNeed // how much of the workflow to fetch
	change        *alert.Change      // the waiting change, as the status lists it; never modified
	row           *alert.Alert       // the last returned row; nil if it must be read again
	ignoresGroups bool               // the row came from a query that was not limited to Config.Groups
	// urgent is true if the lookup is for a new change, and goes ahead of lookups for older alerts.
	urgent  bool
	resumed bool // the row no longer waits for the lookup
	// sentWithoutWorkflow is set if the row was sent before its workflow was found. The lookup is
	// still retried, so that the status shows when lookups work again.
	sentWithoutWorkflow bool
	// waitsIndefinitely is set while the Filter cannot decide without the workflow. The row then
	// waits without a timeout. If the Mapping needs the workflow too, the Mapping's timeout starts
	// only after this wait.
	waitsIndefinitely bool
	// returnedAt is when SCOM last returned the row.
	returnedAt time.Time
	startedAt  time.Time     // when the first call could have started
	uncounted  time.Duration // waiting time that does not count towards decide.LookupTimeout
	nextCallAt time.Time     // earliest time of the next call
	inProgress atomic.Bool   // a running call to SCOM includes this lookup
}

// elapsed returns how long the lookup has been going on. x may be nil.
func (x *lookup) elapsed() time.Duration {
	if x == nil || x.startedAt.IsZero() {
		return 0
	}
	return time.Since(x.startedAt)
}

// uncountedTime returns the waiting time that does not count towards the timeout. x may be nil.
func (x *lookup) uncountedTime() time.Duration {
	if x == nil {
		return 0
	}
	return x.uncounted
}

// lookups holds a pipeline's lookups. The reader's goroutine owns it, and waits for the calls when
// it stops. A call uses only the atomic fields and callDone.
//
// Lookups are not stored. After a restart or failover each wait begins again, and the warning about
// alerts that were sent without their workflow is cleared.
type lookups struct {
	byAlert                 map[alert.ID]*lookup
	cachedRowBytes          int            // estimated size of all cached rows
	evaluatedUpTo           alert.Millis   // value to commit under ledger.EvaluatedUpToKey; zero once it is in a batch
	successfulLookupTime    time.Duration  // Workflows.SuccessfulLookupTime at the last advanceLookups
	calls                   sync.WaitGroup // the running calls to SCOM
	urgentCalls, otherCalls atomic.Int32   // number of running calls
	callDone                chan struct{}  // capacity 1; signals that a call has finished
}

// cacheRow replaces the lookup's cached row with a copy of the alert. If a is nil or the cache is
// full, the lookup is left without a row.
func (c *lookups) cacheRow(x *lookup, a *alert.Alert) {
	const overhead = 1 << 10
	if x.row != nil {
		c.cachedRowBytes -= overhead + x.row.TextBytes()
	}
	x.row = nil
	if a != nil && c.cachedRowBytes < maxCachedRowBytes {
		x.row = new(*a)
		c.cachedRowBytes += overhead + a.TextBytes()
	}
}

// attachWorkflow sets a.Workflow from the cache, and returns how complete it is. It falls back to a
// workflow without its knowledge article, so that a missing article does not block a Filter that
// only needs the management pack.
func (p *Pipeline) attachWorkflow(a *alert.Alert) alert.WorkflowNeed {
	for level := p.workflowNeeds.Max(); level >= max(p.workflowNeeds.Filter, alert.NeedRule); level-- {
		a.Workflow = p.workflows.Workflow(a.ID, level == alert.NeedKnowledge)
		if a.Workflow != nil {
			return level
		}
	}
	return alert.NeedNothing
}

// awaitLookup schedules the row to wait for its lookup if the decision requires that, and returns
// the final decision. If the list of rereads is full, a row that would wait only briefly is sent at
// once. Any other row is left for the next reconcile, the periodic check of all open alerts.
func (r *reader) awaitLookup(a *alert.Alert, known decide.Known, decision decide.Decision) decide.Decision {
	if decision.Action == decide.AwaitLookup {
		r.scheduleReread(a, known, rereadAfterLongLookup)
	} else if decision.Action == decide.AwaitLookupBriefly && !r.scheduleReread(a, known, rereadAfterBriefLookup) {
		decision.Action = decide.Send
	}
	r.planLookup(a, known, decision.Action)
	r.noWorkflow = decision.Action == decide.Send && r.pipeline.policy.MissesWorkflow(a, known)
	if entry := r.lookups.byAlert[a.ID]; entry != nil {
		entry.sentWithoutWorkflow = entry.sentWithoutWorkflow || r.noWorkflow
		entry.waitsIndefinitely = decision.Action == decide.AwaitLookup &&
			r.pipeline.policy.IsFilterUndecided(a, known, &r.query.times)
	}

	filteredAfterLookup := decision.Action == decide.Filtered && r.pipeline.workflowNeeds.Filter != alert.NeedNothing &&
		!known.FilterNeedsLookup
	if raised := alert.MillisOf(a.TimeAdded); filteredAfterLookup && raised > r.window.EarliestRead() {
		r.lookups.evaluatedUpTo = max(r.lookups.evaluatedUpTo, min(raised, r.clock.now().Add(decide.MaxClockError)))
	}
	return decision
}

// commitEvaluatedUpTo stores, through the current batch, when the newest alert was raised that the
// Filter rejected after a lookup. It does nothing unless that time has advanced. The next leader
// uses the time to tell new alerts from old ones.
func (r *reader) commitEvaluatedUpTo(ctx context.Context) error {
	// This pipeline reads old alerts after a rewind of the cursor, and in a first read without a
	// Floor (a lower time limit). If lookups are pending then, store the pipeline's start time.
	// Nothing else would show the next pipeline that those alerts are old.
	times := &r.query.times
	firstReadWithoutFloor := !times.ResumedAtCursor && times.Floor == 0
	readsOld := times.IsReplay || firstReadWithoutFloor
	if readsOld && r.pipeline.workflowNeeds.Filter != alert.NeedNothing &&
		len(r.lookups.byAlert) > 0 && times.PipelineStart > times.EarliestRead {
		r.lookups.evaluatedUpTo = max(r.lookups.evaluatedUpTo, times.PipelineStart-1)
	}
	v := alert.Version{ID: ledger.EvaluatedUpToKey, LastModified: r.lookups.evaluatedUpTo, State: alert.StateClosed}
	if _, pending := r.inFlight.newest(v.ID); pending ||
		v.LastModified <= r.pipeline.known(v.ID).Last.LastModified || !r.capacity.reserve() {
		return nil
	}
	r.lookups.evaluatedUpTo = 0
	return r.batcher.addRecordOnly(ctx, v)
}

// planLookup begins, continues or ends the lookup for a row that was decided. If the destination
// has the alert, the workflow is looked up in advance, because the alert's later events need it,
// including the close.
func (r *reader) planLookup(a *alert.Alert, known decide.Known, action decide.Action) {
	ended := r.pipeline.policy.IsEndState(a.ResolutionState)
	willBeSent := action == decide.Send || action == decide.Hold
	open := !ended && (willBeSent || r.pipeline.policy.IsOpen(known))
	rowWaits := action == decide.AwaitLookupBriefly || action == decide.AwaitLookup
	decidedLater := action == decide.Hold || action == decide.WatchMaintenance
	switch entry := r.lookups.byAlert[a.ID]; {
	case rowWaits, known.MappingNeedsLookup && open, known.FilterNeedsLookup && decidedLater:
		need := r.pipeline.workflowNeeds.Mapping
		if known.FilterNeedsLookup { // an alert that the Filter rejects needs no knowledge article
			need = r.pipeline.workflowNeeds.Filter
		}
		justChanged := r.query.isLivePoll && (ended || action == decide.AwaitLookup)
		opensSoon := action == decide.AwaitLookupBriefly && !ended
		r.requestLookup(a, need, action == decide.Hold || opensSoon || justChanged)
	case entry != nil && !slices.Contains(r.sendRequests.due, a.ID):
		if action == decide.Duplicate && open {
			r.identities.replace(a)
		}
		r.lookups.cacheRow(entry, nil)
		entry.returnedAt = time.Time{}
		entry.resumed = true
	}
}

// requestLookup creates or updates the lookup of a's workflow. advanceLookups starts the call.
func (r *reader) requestLookup(a *alert.Alert, need alert.WorkflowNeed, urgent bool) {
	all := &r.lookups
	entry := all.byAlert[a.ID]
	if entry == nil {
		// Limit the number of lookups. Urgent rows are exempt, and so are rows that wait for a
		// reread, because the rereads have their own limit.
		if len(all.byAlert) >= maxRereads && !urgent && r.rereads.byAlert[a.ID].cause == 0 {
			return
		}
		entry = &lookup{ref: a.WorkflowRef()}
		all.byAlert[a.ID] = entry
	}
	if need != entry.need {
		entry.need = need
		entry.nextCallAt = time.Time{}
	}
	if urgent && !entry.urgent { // do not wait for a long call that is running for older alerts
		entry.nextCallAt = time.Time{}
		entry.inProgress.Store(false)
	}
	entry.change = &alert.Change{Version: a.Version(), Facts: r.pipeline.record.Facts(a)}
	entry.returnedAt = time.Now()
	entry.ignoresGroups = r.query.ignoresGroups
	entry.urgent = urgent
	entry.resumed = false
	all.cacheRow(entry, a)
}

// advanceLookups resumes the rows whose wait is over, and starts the calls that are due. It reports
// whether a query should follow at once.
func (r *reader) advanceLookups(ctx context.Context) (queryNow bool) {
	all := &r.lookups
	now := time.Now()
	var ready, urgent, others []*lookup
	successfulBefore := all.successfulLookupTime
	all.successfulLookupTime = r.pipeline.workflows.SuccessfulLookupTime()
	for id, entry := range all.byAlert {
		entry.startedAt = cmp.Or(entry.startedAt, now)
		tried := r.pipeline.workflows.IsPendingOrFailed(id)
		if entry.waitsIndefinitely {
			entry.uncounted = entry.elapsed()
		} else if !tried { // time in the queue behind successful lookups does not count
			entry.uncounted = min(entry.uncounted+all.successfulLookupTime-successfulBefore, entry.elapsed())
		}
		cause := r.rereads.byAlert[id].cause
		expired := entry.elapsed()-entry.uncounted >= decide.LookupTimeout
		found := r.pipeline.workflows.Workflow(id, entry.need == alert.NeedKnowledge) != nil
		entry.sentWithoutWorkflow = entry.sentWithoutWorkflow && !found
		if entry.sentWithoutWorkflow && entry.elapsed() >= unawaitedLookupTimeout {
			entry.sentWithoutWorkflow = r.pipeline.policy.IsOpen(r.pipeline.known(id))
		}

		finished := now.Sub(entry.returnedAt) > unawaitedLookupTimeout || entry.resumed
		timedOut := cause.isLookup() && expired
		keepsFailing := entry.waitsIndefinitely && tried
		switch {
		case cause == 0 && !entry.sentWithoutWorkflow && finished:
			all.cacheRow(entry, nil)
			delete(all.byAlert, id)
		case !entry.resumed && (found || timedOut):
			ready = append(ready, entry)
		case found || entry.inProgress.Load() || now.Before(entry.nextCallAt):
		case entry.urgent && !expired && !keepsFailing: // a failing lookup must not delay new changes
			urgent = append(urgent, entry)
		default:
			others = append(others, entry)
		}
	}
	r.startLookupCall(ctx, urgent, &all.urgentCalls, maxUrgentLookupCalls)
	r.startLookupCall(ctx, others, &all.otherCalls, 1)
	queryNow = len(ready) > 0 && r.resumeWaitingRows(ctx, ready)
	r.reportLookups()
	return queryNow
}

// startLookupCall starts one call to SCOM for up to MaxLookups of the due lookups, unless
// maxRunning calls are running. All lookups of a call have the same need. Lookups that have failed
// come last.
func (r *reader) startLookupCall(ctx context.Context, due []*lookup, running *atomic.Int32, maxRunning int32) {
	if len(due) == 0 || running.Load() >= maxRunning {
		return
	}
	slices.SortFunc(due, func(a, b *lookup) int {
		return cmp.Or(a.nextCallAt.Compare(b.nextCallAt), cmp.Compare(b.change.Severity, a.change.Severity),
			compareLookupsByVersion(a, b))
	})
	need := due[0].need
	due = slices.DeleteFunc(due, func(x *lookup) bool { return x.need != need })
	due = due[:min(len(due), MaxLookups)]
	refs := make([]alert.WorkflowRef, len(due))
	for i, x := range due {
		refs[i] = x.ref
		x.nextCallAt = time.Now().Add(min(time.Second+x.elapsed()/2, maxLookupBackoff))
		x.inProgress.Store(true)
	}

	running.Add(1)
	r.lookups.calls.Go(func() {
		if err := r.pipeline.workflows.LookUpWorkflows(ctx, refs, need == alert.NeedKnowledge); err != nil && ctx.Err() == nil {
			r.pipeline.live.set(func(s *Status) { s.Lookups.Error = err.Error() })
		}
		for _, x := range due {
			x.inProgress.Store(false)
		}
		running.Add(-1)
		retry.Wake(r.lookups.callDone)
	})
}

// compareLookupsByVersion orders lookups by their alerts' LastModified, and then by ID.
func compareLookupsByVersion(a, b *lookup) int {
	return cmp.Or(cmp.Compare(a.change.LastModified, b.change.LastModified), slices.Compare(a.ref.ID[:], b.ref.ID[:]))
}

// resumeWaitingRows processes the rows that have finished waiting for their lookups. It reports
// whether a query is needed, because some rows must be reread or a send request is due.
func (r *reader) resumeWaitingRows(ctx context.Context, ready []*lookup) (queryNow bool) {
	// The destination may block the work below, and other pipelines must not wait for that.
	r.member.SetInStep(false)
	r.query.start = time.Now()
	r.sendRequests.nextQueryAt = time.Time{}
	r.capacity.free = 0
	r.setTimes()
	before := r.capacity

	slices.SortFunc(ready, compareLookupsByVersion)
	var err error
	for _, entry := range ready {
		id := entry.ref.ID
		a := entry.row
		waiting := r.rereads.byAlert[id]
		entry.resumed = true
		if waiting.cause.isLookup() {
			waiting.dueAt = r.query.start
			r.rereads.byAlert[id] = waiting
		}
		if err != nil || !r.canReuseRow(entry) {
			queryNow = queryNow || waiting.cause.isLookup()
			continue
		}
		r.query.ignoresGroups = entry.ignoresGroups
		err = r.processRow(ctx, a)
		if !entry.resumed && entry.nextCallAt.IsZero() { // the knowledge article must be looked up next
			retry.Wake(r.lookups.callDone)
		}
	}

	// Restore the last poll's findings about alerts that did not fit into the delivered map (the
	// size-limited store of sent versions). Processing these few rows must not change them.
	r.capacity.oldestOverflow = before.oldestOverflow
	r.capacity.full = before.full
	_ = r.commitEvaluatedUpTo(ctx) // an error can be ignored, because the next poll repeats this call
	_ = r.batcher.flush(ctx, nil)  // fails only if ctx is canceled
	r.inStep = r.inStep && time.Since(r.query.start) < maxInStepDelay
	return queryNow || r.sendRequestsDue()
}

// canReuseRow reports whether the lookup's cached row can be processed without reading the alert
// again.
func (r *reader) canReuseRow(x *lookup) bool {
	if x.row == nil {
		return false
	}
	return time.Since(x.returnedAt) <= maxCachedRowAge || r.pipeline.known(x.ref.ID).Last == x.row.Version()
}

// reportLookups updates the status with the rows that wait for their workflow, or were sent without
// it.
func (r *reader) reportLookups() {
	var status, before LookupStatus
	var oldest *lookup
	for id, entry := range r.lookups.byAlert {
		switch waiting := r.rereads.byAlert[id]; {
		case waiting.cause.isLookup() && !waiting.notReturned:
			status.Waiting = append(status.Waiting, entry.change)
		case entry.sentWithoutWorkflow:
			status.SentWithout++
		default:
			continue
		}
		if oldest == nil || compareLookupsByVersion(entry, oldest) < 0 {
			oldest = entry
			status.Example = id
		}
		status.LongestWait = max(status.LongestWait, entry.elapsed())
	}
	r.pipeline.live.set(func(s *Status) {
		if oldest != nil {
			status.Error = s.Lookups.Error
		}
		before = s.Lookups
		s.Lookups = status
	})
	if before.SentWithout == 0 && status.SentWithout > 0 {
		r.log.Warn("alerts are sent without their rule, management pack or article",
			"alerts", status.SentWithout, "error", status.Error)
	}
}

// LookupStatus describes the changes that wait for the lookup of their alert's workflow (its rule
// or monitor), or were sent without it.
type LookupStatus struct {
	Waiting     []*alert.Change // read only
	SentWithout int             // alerts that were sent without their workflow, which is still missing
	Example     alert.ID        // the oldest alert that waits, or was sent without its workflow
	LongestWait time.Duration   // how long the oldest of these lookups has been going on
	Error       string          // error of the last lookup that has failed meanwhile
}
