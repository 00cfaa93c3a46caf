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
)

// A lookup fetches an alert's workflow (its rule or monitor) from SCOM. A row that needs its
// workflow waits in reader.rereads, the list of alerts that are to be read again by ID. The lookup
// runs in the background, so that it delays no other row.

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
	isStale       bool               // see queryState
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

// lookups holds a pipeline's lookups. The reader's goroutine owns it, and waits for the calls when
// it stops. A call uses only the atomic fields and callDone.
//
// Lookups are not stored. After a restart or failover each wait begins again, and the warning about
// alerts that were sent without their workflow is cleared.
type lookups struct {
	list                    []*lookup
	cachedRowBytes          int            // estimated size of all cached rows
	evaluatedUpTo           alert.Millis   // see Position.EvaluatedUpTo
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
	if a.ID.IsSummary() { // it has that of its members
		return p.workflowNeeds.Max()
	}
	for level := p.workflowNeeds.Max(); level >= max(p.workflowNeeds.Filter, alert.NeedRule); level-- {
		a.Workflow = p.workflows.Workflow(a.ID, level == alert.NeedKnowledge)
		if a.Workflow != nil {
			return level
		}
	}
	return alert.NeedNothing
}

// planLookup begins, continues or ends the lookup for a row that was decided, and makes the row wait
// for it if the decision says so. If the list of rereads is full, the row is left for the next
// reconcile instead. If the destination has the alert, the workflow is looked up in advance, because
// the alert's later events need it, including the close.
func (r *reader) planLookup(row *row) {
	policy := &r.pipeline.policy
	action := row.decision.Action
	switch action {
	case decide.AwaitLookup:
		r.scheduleReread(row, rereadAfterLongLookup)
	case decide.AwaitLookupBriefly:
		r.scheduleReread(row, rereadAfterBriefLookup)
	}

	ended := policy.IsEndState(row.ResolutionState)
	willBeSent := action == decide.Send || action == decide.Hold
	open := !ended && (willBeSent || policy.IsOpen(row.known.Last))
	rowWaits := action == decide.AwaitLookupBriefly || action == decide.AwaitLookup
	decidedLater := action == decide.Hold || action == decide.WatchMaintenance
	switch entry := row.watch.lookup; {
	case rowWaits, row.known.MappingNeedsLookup && open, row.known.FilterNeedsLookup && decidedLater:
		need := r.pipeline.workflowNeeds.Mapping
		if row.known.FilterNeedsLookup { // an alert that the Filter rejects needs no knowledge article
			need = r.pipeline.workflowNeeds.Filter
		}
		justChanged := r.query.Plan.Kind.IsRegular() && (ended || action == decide.AwaitLookup)
		opensSoon := action == decide.AwaitLookupBriefly && !ended
		r.requestLookup(row, need, action == decide.Hold || opensSoon || justChanged)
	case entry != nil && !slices.Contains(r.sendRequests.due, row.ID):
		if action == decide.Duplicate && open {
			row.watch.forgetIdentity()
		}
		r.lookups.cacheRow(entry, nil)
		entry.returnedAt = time.Time{}
		entry.resumed = true
	}
	r.noteLookupOutcome(row)
}

// noteLookupOutcome remembers how the presence or absence of the workflow has affected the row.
func (r *reader) noteLookupOutcome(row *row) {
	policy := &r.pipeline.policy
	action := row.decision.Action
	row.noWorkflow = action == decide.Send && policy.MissesWorkflow(row.Alert, row.known)
	if entry := row.watch.lookup; entry != nil {
		entry.sentWithoutWorkflow = entry.sentWithoutWorkflow || row.noWorkflow
		entry.waitsIndefinitely = action == decide.AwaitLookup && policy.IsFilterUndecided(row.Alert, row.known, &r.query.times)
	}

	filteredAfterLookup := action == decide.Filtered && r.pipeline.workflowNeeds.Filter != alert.NeedNothing &&
		!row.known.FilterNeedsLookup
	if raised := alert.MillisOf(row.TimeAdded); filteredAfterLookup && raised > r.feed.EarliestRead() {
		r.lookups.evaluatedUpTo = max(r.lookups.evaluatedUpTo, min(raised, r.clock.Now().Add(decide.MaxClockError)))
	}
}

// evaluatedUpTo returns Position.EvaluatedUpTo for the rows that were read so far.
func (r *reader) evaluatedUpTo() alert.Millis {
	// This pipeline reads old alerts after a rewind of the cursor, and in a first read without a
	// Floor (a lower time limit). If lookups are pending then, store the pipeline's start time.
	// Nothing else would show the next pipeline that those alerts are old.
	times := &r.query.times
	firstReadWithoutFloor := !times.ResumedAtCursor && times.Floor == 0
	readsOld := times.IsReplay || firstReadWithoutFloor
	if readsOld && r.pipeline.workflowNeeds.Filter != alert.NeedNothing &&
		len(r.lookups.list) > 0 && times.PipelineStart > times.EarliestRead {
		r.lookups.evaluatedUpTo = max(r.lookups.evaluatedUpTo, times.PipelineStart-1)
	}
	return r.lookups.evaluatedUpTo
}

// requestLookup creates or updates the lookup of the row's workflow. advanceLookups starts the call.
func (r *reader) requestLookup(row *row, need alert.WorkflowNeed, urgent bool) {
	all := &r.lookups
	entry := row.watch.lookup
	if entry == nil {
		// Limit the number of lookups. Urgent rows are exempt, and so are rows that wait for a
		// reread, because the rereads have their own limit.
		if len(all.list) >= maxRereads && !urgent && row.watch.reread == nil {
			return
		}
		entry = &lookup{ref: row.WorkflowRef()}
		row.watch.lookup = entry
		all.list = append(all.list, entry)
	}
	if need != entry.need {
		entry.need = need
		entry.nextCallAt = time.Time{}
	}
	if urgent && !entry.urgent { // do not wait for a long call that is running for older alerts
		entry.nextCallAt = time.Time{}
		entry.inProgress.Store(false)
	}
	entry.change = &alert.Change{Version: row.Version(), Facts: r.pipeline.record.Facts(row.Alert)}
	entry.returnedAt = time.Now()
	entry.ignoresGroups = r.query.ignoresGroups
	entry.isStale = r.query.isStale
	entry.urgent = urgent
	entry.resumed = false
	all.cacheRow(entry, row.Alert)
}

// advanceLookups resumes the rows whose wait is over, and starts the calls that are due.
func (r *reader) advanceLookups(ctx context.Context) {
	all := &r.lookups
	now := time.Now()
	var ready, urgent, others []*lookup
	successfulBefore := all.successfulLookupTime
	all.successfulLookupTime = r.pipeline.workflows.SuccessfulLookupTime()
	remaining := all.list[:0]
	for _, entry := range all.list {
		id := entry.ref.ID
		entry.startedAt = cmp.Or(entry.startedAt, now)
		tried := r.pipeline.workflows.IsPendingOrFailed(id)
		if entry.waitsIndefinitely {
			entry.uncounted = entry.elapsed()
		} else if !tried { // time in the queue behind successful lookups does not count
			entry.uncounted = min(entry.uncounted+all.successfulLookupTime-successfulBefore, entry.elapsed())
		}
		reread := r.watched.get(id).reread
		expired := entry.elapsed()-entry.uncounted >= decide.LookupTimeout
		found := r.pipeline.workflows.Workflow(id, entry.need == alert.NeedKnowledge) != nil
		entry.sentWithoutWorkflow = entry.sentWithoutWorkflow && !found
		if entry.sentWithoutWorkflow && entry.elapsed() >= unawaitedLookupTimeout {
			entry.sentWithoutWorkflow = r.pipeline.isOpen(id)
		}

		finished := now.Sub(entry.returnedAt) > unawaitedLookupTimeout || entry.resumed
		timedOut := reread.isForLookup() && expired
		keepsFailing := entry.waitsIndefinitely && tried
		switch {
		case reread == nil && !entry.sentWithoutWorkflow && finished:
			all.cacheRow(entry, nil)
			r.watched.edit(id, func(w *watch) { w.lookup = nil })
			continue
		case !entry.resumed && (found || timedOut):
			ready = append(ready, entry)
		case found || entry.inProgress.Load() || now.Before(entry.nextCallAt):
		case entry.urgent && !expired && !keepsFailing: // a failing lookup must not delay new changes
			urgent = append(urgent, entry)
		default:
			others = append(others, entry)
		}
		remaining = append(remaining, entry)
	}
	clear(all.list[len(remaining):])
	all.list = remaining
	r.startLookupCall(ctx, urgent, &all.urgentCalls, maxUrgentLookupCalls)
	r.startLookupCall(ctx, others, &all.otherCalls, 1)
	if len(ready) > 0 {
		r.resumeWaitingRows(ctx, ready)
	}
	r.reportLookups()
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

// resumeWaitingRows processes the rows that have finished waiting for their lookups, or makes their
// rereads due.
func (r *reader) resumeWaitingRows(ctx context.Context, ready []*lookup) {
	r.beginQuery(nil)
	r.sendRequests.nextQueryAt = time.Time{}
	defer r.capacity.keepFindings()()

	slices.SortFunc(ready, compareLookupsByVersion)
	var err error
	for _, entry := range ready {
		waiting := r.watched.get(entry.ref.ID).reread
		entry.resumed = true
		if waiting.isForLookup() {
			waiting.dueAt = r.query.start
		}
		if err != nil || !r.canReuseRow(entry) {
			continue
		}
		r.query.ignoresGroups = entry.ignoresGroups
		r.query.isStale = entry.isStale
		err = r.processRow(ctx, entry.row)
		if !entry.resumed && entry.nextCallAt.IsZero() { // the knowledge article must be looked up next
			retry.Wake(r.lookups.callDone)
		}
	}
	r.batcher.flush()
}

// canReuseRow reports whether the lookup's cached row can be processed without reading the alert
// again.
func (r *reader) canReuseRow(x *lookup) bool {
	if x.row == nil {
		return false
	}
	return time.Since(x.returnedAt) <= maxCachedRowAge || r.pipeline.known(x.ref.ID).Last.Is(x.row.Version())
}

// reportLookups updates the status with the rows that wait for their workflow, or were sent without
// it.
func (r *reader) reportLookups() {
	var status, before LookupStatus
	var oldest *lookup
	for _, entry := range r.lookups.list {
		switch waiting := r.watched.get(entry.ref.ID).reread; {
		case waiting.isForLookup() && !waiting.notReturned:
			status.Waiting = append(status.Waiting, entry.change)
		case entry.sentWithoutWorkflow:
			status.SentWithout++
		default:
			continue
		}
		if oldest == nil || compareLookupsByVersion(entry, oldest) < 0 {
			oldest = entry
			status.Example = entry.ref.ID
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
