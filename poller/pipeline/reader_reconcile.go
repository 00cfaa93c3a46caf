package pipeline

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/share"
	"scomconnector/poller/window"
)

const (
	// maxAbsentPerPass is how many alerts SCOM may fail to return by ID before a pass stops
	// querying. That many are absent only if something is wrong. The next pass queries the rest.
	maxAbsentPerPass = 1000
	// A new pipeline runs a pass if two nodes' states were merged within recentMergeAge. The merge
	// may have changed the settings, and thus stopped the old pipeline before its pass.
	recentMergeAge = 5 * time.Minute
	// minReconcileInterval is the time between two passes while SCOM keeps failing.
	minReconcileInterval = 5 * time.Minute
)

// reconciler compares SCOM's open alerts with the alerts that were sent and are not closed. It
// finds changes that no poll has returned, and closes alerts that have vanished from SCOM. Its
// state is not stored, and only the reader's goroutine uses it.
//
// One comparison is called a pass. It consists of several steps (see advance), with a poll
// between any two. So a pass delays new alerts by one step at most, and a failed query is repeated
// without the queries before it.
type reconciler struct {
	pipeline *Pipeline
	log      hclog.Logger
	vanished *vanishedTracker // sent alerts that passes do not find in SCOM

	pass             *reconcilePass  // the running pass, or nil
	nextQueryAt      time.Time       // earliest time of the next query
	polled           bool            // a poll has succeeded since the pass's last query
	lastCompleteAt   time.Time       // when a pass last compared everything, or the pipeline started
	overdue          bool            // passes keep failing, so the destination may be missing changes
	overdueLogged    bool            // this pipeline has logged why passes are overdue
	failedQueries    int             // consecutive failed queries
	skippedQueries   int             // queries skipped since the last successful one
	parts            []window.Part   // time ranges of the open alerts; several if one response cannot hold all
	idsPerQuery      retry.QuerySize // how many alerts a query by ID requests
	handledMerge     time.Time       // time of the last merge of two nodes' states that was handled
	lastPassAt       time.Time       // when the last pass began
	hasCompletedPass bool            // a pass of this pipeline has compared everything
	// passRequired is set if the destination may be missing changes that only a pass finds. Until a
	// pass completes, polls do not prove that the destination is current.
	passRequired bool
}

// reconcilePass is the state of one comparison. It first reads all open alerts, part by part. Then
// it queries by ID the sent alerts that were not among them.
type reconcilePass struct {
	startedAt        time.Time
	sentCount        int                        // alerts that were open at the destination when the pass began
	unseen           map[alert.ID]alert.Version // those of them that SCOM has not returned as open so far
	nextPart         int                        // index into reconciler.parts
	missing          []alert.Version            // sent but not seen; still to be queried by ID
	unqueried        []alert.Version            // missing alerts that are left to the next pass
	absent           []alert.Version            // not returned by the query by ID either
	idQuerySucceeded bool                       // at least one query by ID has succeeded
	unqueryable      []alert.ID                 // alerts for which the query by ID keeps failing
	incomplete       bool                       // a part, or the remaining queries by ID, were skipped
	groupMissing     bool                       // SCOM did not find one of the configured groups
	needsAnother     bool                       // the next pass must follow at once

	gap      window.Span  // time range of the parts that were skipped since the last response
	gapFault *alert.Fault // why they were skipped; nil if none were
}

// queryFunc queries SCOM and processes the returned rows. It also passes each row to onRow.
type queryFunc func(ctx context.Context, q alert.Query, onRow func(alert.Row)) (alert.Response, time.Duration, error)

// newReconciler schedules the first pass of a pipeline that starts at pos. earliestRead is the
// earliest modification time that the pipeline's polls read.
func newReconciler(
	p *Pipeline, log hclog.Logger, versions *inFlight, pos window.Position, earliestRead alert.Millis,
) *reconciler {
	cfg := p.cfg
	now := time.Now()
	c := &reconciler{
		pipeline:       p,
		log:            log,
		vanished:       newVanishedTracker(p, log, versions),
		parts:          []window.Part{{}},
		idsPerQuery:    retry.NewQuerySize(alert.MaxQueryIDs),
		nextQueryAt:    now.Add(cfg.ReconcileDelay + time.Duration(2*p.rand()*float64(cfg.ReconcileDelay))),
		lastCompleteAt: now,
		lastPassAt:     now,
	}
	if cfg.Stream != StreamAlerts {
		return c
	}
	merged := p.ledger.LastMerge()
	openCount := 0
	hasUnreadResend := false
	for last := range p.ledger.Open() {
		openCount++
		if last.NeedsResend() && last.LastModified < earliestRead {
			hasUnreadResend = true
		}
	}
	if now.Sub(merged) >= recentMergeAge {
		c.handledMerge = merged
	}

	// Decide whether the first pass is urgent. It counts the skipped alerts, and finds
	// alerts that are in maintenance mode or need reminders. It also stores missing baselines (the
	// last known states of unsent alerts), which must happen before those alerts change.
	// If hosts matter, the previous pipeline may have excluded alerts by a guessed host, because it
	// lacked SCOM's list of computers.
	skipsOpenAlerts := !pos.Started && cfg.FirstStart == FirstStartNow
	needsEarlyPass := cfg.UsesMaintenance || cfg.UsesHost || cfg.HasGroups || p.policy.KeepsBaselines()
	sendsSkipped := pos.Floor != 0 && cfg.SendSkipped
	resumesAtOnce := pos.Started && needsEarlyPass
	if skipsOpenAlerts || sendsSkipped || resumesAtOnce || p.firing.isIncomplete() {
		c.nextQueryAt = now
	}

	// The warning about failing reconciles survives a restart, a failover and new settings. If it
	// was not raised yet, the time until it is raised starts again.
	if p.Status().ReconcileFails {
		c.overdue = true
		c.nextQueryAt = now
	}
	if n := c.vanished.inheritedCount; n > 0 {
		c.vanished.reportUnconfirmed(n, openCount)
		c.nextQueryAt = now
	}

	// Require a pass if polls may never return some alerts. An alert that is flagged for a resend,
	// or was waiting for its rule to be looked up, may be much older than the cursor. And if the
	// first read was interrupted, this pipeline's polls do not look as far back as the previous
	// pipeline's. A mute may have ended while no node was leading.
	hasMutes := p.alertMutes() != nil
	mayHaveAwaitedLookup := pos.Started && p.workflowNeeds != alert.WorkflowNeeds{}
	firstReadUnfinished := !pos.Started && openCount > 0
	if mayHaveAwaitedLookup || firstReadUnfinished || hasUnreadResend || hasMutes || p.ledger.Flags().NewFilter {
		c.requirePass()
	}
	return c
}

// requirePass schedules a new pass at once. It abandons a running pass, which may already have read
// the affected alerts.
func (c *reconciler) requirePass() {
	c.pass = nil
	c.nextQueryAt = time.Now()
	c.passRequired = true
}

// requireAnotherPass is like requirePass, but lets a running pass finish first. Otherwise frequent
// calls would keep every pass from reaching its last alerts.
func (c *reconciler) requireAnotherPass() {
	if c.pass == nil {
		c.requirePass()
		return
	}
	c.pass.needsAnother = true
	c.passRequired = true
}

// afterOutage brings the next pass forward after an outage of SCOM. SCOM's clock may have been
// behind meanwhile, and no poll returns changes that are dated before the cursor.
func (c *reconciler) afterOutage(now time.Time) {
	delay := max(c.pipeline.cfg.ReconcileDelay, minReconcileInterval-now.Sub(c.lastPassAt))
	if at := now.Add(delay); at.Before(c.nextQueryAt) {
		c.nextQueryAt = at
	}
}

// proposal tells the pipelines that share queries whether this one wants to begin or continue a
// pass. While share.Budget has no capacity, it proposes neither, so that polls continue.
func (c *reconciler) proposal(upToDate bool) share.Proposal {
	if c.vanished.applyConfirmation() && c.pass == nil {
		c.nextQueryAt = time.Now()
	}
	// A pass is needed after alerts were flagged for a resend, and after a merge of two nodes'
	// states. The merge may have added sent alerts whose closes are too old for any poll to return.
	lastMerge := c.pipeline.ledger.LastMerge()
	mapChanged := c.pipeline.hasNewMarks.CompareAndSwap(true, false) || !lastMerge.Equal(c.handledMerge)
	if mapChanged && c.pipeline.cfg.Stream == StreamAlerts {
		c.handledMerge = lastMerge
		c.requirePass()
	}
	// Run a pass before another pipeline closes alerts that it has just found missing from SCOM.
	if c.pass == nil && c.pipeline.shared.vanishing.hasNewAbsenceSince(c.lastPassAt) {
		c.nextQueryAt = time.Now()
		c.lastPassAt = time.Now()
	}

	due := c.mayQuery(upToDate) && !time.Now().Before(c.nextQueryAt) && c.pipeline.shared.budget.HasCapacity()
	return share.Proposal{BeginPass: due && c.pass == nil, ContinuePass: due && c.pass != nil}
}

// mayQuery reports whether a pass may send a query now. A pass never competes with catching up, and
// there is always a poll between two of its steps.
func (c *reconciler) mayQuery(upToDate bool) bool {
	return c.pipeline.cfg.Stream == StreamAlerts && c.polled && upToDate
}

// runsNext reports whether the next query belongs to a pass. A pipeline begins its pass early if
// another pipeline's pass is due, so that they share the queries.
func (c *reconciler) runsNext(agreed share.Proposal, upToDate bool) bool {
	if c.pass == nil {
		return agreed.BeginPass && c.mayQuery(upToDate)
	}
	return agreed.ContinuePass && c.mayQuery(upToDate)
}

// advance runs the next step of the pass, and begins a pass if none is running. A step either reads
// one part of the open alerts, or sends queries by ID for up to maxDuration.
func (c *reconciler) advance(
	ctx context.Context, query queryFunc, maxDuration time.Duration,
) (resp alert.Response, took time.Duration, err error) {
	c.polled = false
	c.pipeline.live.setPhase(PhaseReconciling, "")
	if c.pass == nil {
		c.beginPass()
	}
	p := c.pass
	if p.nextPart < len(c.parts) {
		resp, took, err = query(ctx, c.parts[p.nextPart].Query(), func(row alert.Row) { delete(p.unseen, row.ID) })
		if err == nil && !resp.Incomplete {
			c.parts[p.nextPart].Rows = resp.Rows
			p.groupMissing = p.groupMissing || resp.MissingGroups != ""
			c.reportGap()
			c.finishPart()
		}
		return resp, took, err
	}

	for began := time.Now(); err == nil && len(p.missing) > 0 && time.Since(began) < maxDuration; {
		var queryTook time.Duration
		resp, queryTook, err = c.queryMissing(ctx, query)
		took += queryTook
		if len(p.absent) >= maxAbsentPerPass {
			p.unqueried = append(p.unqueried, p.missing...)
			p.missing = nil
		}
	}
	return resp, took, err
}

// beginPass starts a pass with a snapshot of the alerts that are open at the destination.
func (c *reconciler) beginPass() {
	if c.pipeline.cfg.HasGroups {
		c.pipeline.live.reportRereadInterval(time.Since(c.lastPassAt))
	}
	// SCOM may have reported a rule as "not found" only because of a transient fault. Forget such
	// results, so that the pass looks those rules up again.
	if c.pipeline.workflowNeeds != (alert.WorkflowNeeds{}) {
		c.pipeline.workflows.ForgetMissingRules()
	}
	c.lastPassAt = time.Now()
	c.pass = &reconcilePass{startedAt: c.lastPassAt, unseen: map[alert.ID]alert.Version{}}
	for last := range c.pipeline.ledger.Open() {
		c.pass.unseen[last.ID] = last.Version
	}
	c.pass.sentCount = len(c.pass.unseen)
}

// scheduleNext schedules the next query after the pause, and reports whether the pass has sent its
// last query.
func (c *reconciler) scheduleNext(pause time.Duration) (complete bool) {
	c.nextQueryAt = time.Now().Add(pause)
	switch {
	case c.pass == nil: // the pass was abandoned
		c.nextQueryAt = time.Now().Add(min(c.interval(), minReconcileInterval))
	case c.pass.nextPart == len(c.parts) && len(c.pass.missing) == 0:
		c.pass = nil
		complete = true
	}
	return complete
}

// finishPass reports the result of p, and schedules the next pass. The caller has flushed the
// closes that p has found.
func (c *reconciler) finishPass(p *reconcilePass) {
	// The pass counts as complete even if the query for a single alert always fails.
	if !p.incomplete && (p.idQuerySucceeded || len(p.unqueryable) < 2) {
		c.lastCompleteAt = time.Now()
		c.overdue = false
		c.overdueLogged = false
		c.passRequired = false
		c.hasCompletedPass = true
		c.pipeline.live.set(func(s *Status) { s.ReconcileFails = false })
		c.pipeline.firing.onPassFinished()
		c.pipeline.record.AddChange(alert.Change{Outcome: alert.OutcomeReconciled, At: alert.MillisOf(c.lastCompleteAt)})
		c.pipeline.live.setWarning(warnReconcile, unqueryableAlertWarning(p.unqueryable))
		c.pipeline.live.setWarning(warnSCOMUnreadable, "")
	}
	c.parts = window.MergeParts(c.parts)
	interval := c.interval()
	if p.incomplete { // its warnings stay until a pass is complete
		interval = min(interval, minReconcileInterval)
	}
	if next := p.startedAt.Add(interval); next.After(c.nextQueryAt) {
		c.nextQueryAt = next
	}
	if p.needsAnother {
		c.requirePass()
	}
}

// needsFrequentPasses reports whether the pipeline depends on changes that no poll returns: objects
// that join or leave a SCOM group, or maintenance mode.
func (c *reconciler) needsFrequentPasses() bool {
	return c.pipeline.cfg.HasGroups || c.pipeline.cfg.UsesMaintenance && !c.hasCompletedPass
}

// interval returns the time until the next pass. It is shorter while absent alerts wait for a
// second pass.
func (c *reconciler) interval() time.Duration {
	d := c.pipeline.cfg.ReconcileInterval
	if c.needsFrequentPasses() || c.passRequired || len(c.vanished.confirmed) > 0 {
		return watchInterval
	}
	if len(c.vanished.absent) > 0 {
		d = min(d, minAbsence)
	}
	if c.overdue { // the status shows a warning until a pass succeeds
		d = min(d, minReconcileInterval)
	}
	return d + time.Duration(c.pipeline.rand()*float64(d)/10)
}

// finishPart moves on to the next part. After the last part, it fills pass.missing with the sent
// alerts that SCOM did not return.
func (c *reconciler) finishPart() {
	p := c.pass
	p.nextPart++
	if p.nextPart < len(c.parts) {
		return
	}
	for _, v := range p.unseen {
		if c.vanished.isCurrent(v) {
			p.missing = append(p.missing, v)
		}
	}
	slices.SortFunc(p.missing, func(a, b alert.Version) int {
		return cmp.Or(c.vanished.queryPriority(a.ID)-c.vanished.queryPriority(b.ID), slices.Compare(a.ID[:], b.ID[:]))
	})
}

// queryMissing queries the next missing alerts by ID. An alert that SCOM returns is processed like
// any other row. The others count as absent.
func (c *reconciler) queryMissing(ctx context.Context, query queryFunc) (alert.Response, time.Duration, error) {
	// Polls may have delivered the closes of some alerts since, and the ledger may already have
	// forgotten them. Querying those alerts would send their closes again.
	c.pass.missing = slices.DeleteFunc(c.pass.missing, func(v alert.Version) bool { return !c.vanished.isCurrent(v) })
	queried := c.pass.missing[:min(c.idsPerQuery.Current, len(c.pass.missing))]
	if len(queried) == 0 {
		return alert.Response{}, 0, nil
	}

	ids := make([]alert.ID, len(queried))
	for i, v := range queried {
		ids[i] = v.ID
	}
	found := make(map[alert.ID]struct{}, len(queried))
	resp, took, err := query(ctx, alert.Query{IDs: ids}, func(row alert.Row) { found[row.ID] = struct{}{} })
	if err != nil {
		return resp, took, err
	}

	c.pass.idQuerySucceeded = true
	if _, hasRowWithoutID := found[alert.ID{}]; hasRowWithoutID {
		// A row with an unreadable ID belongs to one of the queried alerts. Narrow the query until
		// only that alert is left.
		if len(queried) > 1 {
			c.idsPerQuery.Current = len(queried) / 2
			return resp, took, nil
		}
		found[queried[0].ID] = struct{}{}
	}
	for _, v := range queried {
		if _, ok := found[v.ID]; !ok {
			c.pass.absent = append(c.pass.absent, v)
		}
	}
	c.pass.missing = c.pass.missing[len(queried):]
	c.idsPerQuery.Grow(len(queried), time.Now())
	return resp, took, nil
}
