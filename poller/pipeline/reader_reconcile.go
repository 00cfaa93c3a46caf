package pipeline

import (
	"context"
	"fmt"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/mirror"
)

const (
	// A new pipeline reconciles if two nodes' states were merged within recentMergeAge. The merge may
	// have changed the settings, and thus stopped the old pipeline before its reconcile.
	recentMergeAge = 5 * time.Minute
	// overdueReconcileIntervals is how many intervals may go by without a complete reconcile before a
	// failed query raises a warning.
	overdueReconcileIntervals = 2
)

// reconciler compares SCOM's open alerts with the alerts that were sent and are not closed. It
// finds changes that no poll has returned, and closes alerts that have vanished from SCOM. Its
// state is not stored, and only the reader's goroutine uses it.
//
// Each sweep of the feed begins a reconcile. The Mirror sweeps periodically, and on request.
type reconciler struct {
	pipeline *Pipeline
	log      hclog.Logger
	vanished *vanishedTracker // sent alerts that reconciles do not find in SCOM

	running        *reconcile // nil if there is none
	requestAt      time.Time  // when to request a sweep; zero if the periodic ones suffice
	lastBegunAt    time.Time  // when the last reconcile began
	lastCompleteAt time.Time  // when one last compared everything, or the pipeline started
	hasCompleted   bool       // one of this pipeline has compared everything
	overdue        bool       // they keep failing, so the destination may be missing changes
	overdueLogged  bool       // this pipeline has logged why they are overdue
	handledMerge   time.Time  // time of the last merge of two nodes' states that was handled
	// isRequired is set if the destination may be missing changes that only a reconcile finds. Until
	// one completes, polls do not prove that the destination is current.
	isRequired bool

	// For the queries by ID.
	nextQueryAt    time.Time       // earliest time of the next
	polled         bool            // a poll has succeeded since the last
	idsPerQuery    retry.QuerySize // how many alerts one requests
	failedQueries  int             // consecutive failures
	skippedQueries int             // queries skipped since the last successful one
}

// reconcile is one comparison. It first follows a sweep. Then it queries by ID the sent alerts that were
// not in it (reader_missing.go).
type reconcile struct {
	startedAt        time.Time
	sentCount        int                        // alerts that were open at the destination when it began
	unseen           map[alert.ID]alert.Version // those of them that the sweep has not had; nil after its end
	missing          []alert.Version            // sent but not seen; still to be queried by ID
	unqueried        []alert.Version            // missing alerts that are left to the next reconcile
	absent           []alert.Version            // not returned by the query by ID either
	idQuerySucceeded bool                       // at least one query by ID has succeeded
	unqueryable      []alert.ID                 // alerts for which the query by ID keeps failing
	incomplete       bool                       // a part of the sweep, or the remaining queries by ID, were skipped
	groupMissing     bool                       // SCOM did not find one of the configured groups
	needsAnother     bool                       // the next reconcile must follow at once
}

// isSweeping reports whether c is in its first phase. c may be nil.
func (c *reconcile) isSweeping() bool { return c != nil && c.unseen != nil }

// newReconciler schedules the first reconcile of a pipeline.
func newReconciler(p *Pipeline, log hclog.Logger, versions *inFlight) *reconciler {
	cfg := p.cfg
	pos := p.feed.Bookmark()
	now := time.Now()
	c := &reconciler{
		pipeline:       p,
		log:            log,
		vanished:       newVanishedTracker(p, log, versions),
		idsPerQuery:    retry.NewQuerySize(alert.MaxQueryIDs),
		lastCompleteAt: now,
		lastBegunAt:    now,
	}
	if cfg.Stream != StreamAlerts {
		return c
	}
	c.requestAt = now.Add(cfg.ReconcileDelay + time.Duration(2*p.rand()*float64(cfg.ReconcileDelay)))
	merged := p.ledger.LastMerge()
	openCount := 0
	hasUnreadResend := false
	for last := range p.ledger.Open() {
		openCount++
		if last.NeedsResend() && last.LastModified < p.feed.EarliestRead() {
			hasUnreadResend = true
		}
	}
	if now.Sub(merged) >= recentMergeAge {
		c.handledMerge = merged
	}

	// Decide whether the first sweep is urgent. It counts the skipped alerts, and finds
	// alerts that are in maintenance mode or need reminders. It also stores missing baselines (the
	// last known states of unsent alerts), which must happen before those alerts change.
	// If hosts matter, the previous pipeline may have excluded alerts by a guessed host, because it
	// lacked SCOM's list of computers.
	skipsOpenAlerts := !pos.Started && cfg.FirstStart == FirstStartNow
	needsEarlySweep := cfg.UsesMaintenance || cfg.UsesHost || cfg.HasGroups || p.policy.KeepsBaselines()
	sendsSkipped := pos.Floor != 0 && cfg.SendSkipped
	resumesAtOnce := pos.Started && needsEarlySweep
	if skipsOpenAlerts || sendsSkipped || resumesAtOnce || p.firing.isIncomplete() {
		c.requestAt = now
	}

	// The warning about failing reconciles survives a restart, a failover and new settings. If it
	// was not raised yet, the time until it is raised starts again.
	if p.Status().ReconcileFails {
		c.overdue = true
		c.requestAt = now
	}
	if n := c.vanished.inheritedCount; n > 0 {
		c.vanished.reportUnconfirmed(n, openCount)
		c.requestAt = now
	}

	// Require a reconcile if polls may never return some alerts. An alert that is flagged for a resend,
	// or was waiting for its rule to be looked up, may be much older than the cursor. And if the
	// first read was interrupted, this pipeline's polls do not look as far back as the previous
	// pipeline's. A mute may have ended while no node was leading.
	hasMutes := p.alertMutes() != nil
	mayHaveAwaitedLookup := pos.Started && p.workflowNeeds != alert.WorkflowNeeds{}
	firstReadUnfinished := !pos.Started && openCount > 0
	if mayHaveAwaitedLookup || firstReadUnfinished || hasUnreadResend || hasMutes || p.ledger.Flags().NewFilter {
		c.require()
	}
	return c
}

// require requests a sweep at once. A running reconcile may already have passed the affected alerts, so
// another follows it.
func (c *reconciler) require() {
	if c.pipeline.cfg.Stream != StreamAlerts {
		return
	}
	c.isRequired = true
	c.pipeline.feed.RequestSweep()
	if c.running != nil {
		c.running.needsAnother = true
	}
}

// awaitsReconcile reports whether the destination may be missing changes that no poll returns.
func (r *reader) awaitsReconcile() bool { return r.reconciler.isRequired || r.rereads.staleRows > 0 }

// advanceReconcile requests the sweep that is due, and continues a reconcile whose sweep has ended.
func (r *reader) advanceReconcile(ctx context.Context) {
	c := r.reconciler
	if r.pipeline.cfg.Stream != StreamAlerts {
		return
	}
	c.requestSweepIfDue()
	running := c.running
	if running == nil || running.isSweeping() {
		return
	}
	if len(running.missing) > 0 && c.polled && r.upToDate() && !time.Now().Before(c.nextQueryAt) {
		r.queryMissingAlerts(ctx)
	}
	if len(running.missing) == 0 && !r.isPaused() {
		r.finishReconcile(ctx)
	}
}

// requestSweepIfDue requests a sweep if something has happened that the next periodic one must not wait for.
func (c *reconciler) requestSweepIfDue() {
	isConfirmed := c.vanished.applyConfirmation()
	// A sweep is needed after alerts were flagged for a resend, and after a merge of two nodes' states.
	// The merge may have added sent alerts whose closes are too old for any poll to return.
	lastMerge := c.pipeline.ledger.LastMerge()
	if c.pipeline.hasNewMarks.CompareAndSwap(true, false) || !lastMerge.Equal(c.handledMerge) {
		c.handledMerge = lastMerge
		c.require()
	}
	if c.running != nil {
		return
	}

	// Compare before another pipeline closes alerts that it has just found missing from SCOM.
	othersMiss := c.pipeline.shared.vanishing.hasNewAbsenceSince(c.lastBegunAt)
	if othersMiss {
		c.lastBegunAt = time.Now()
		c.pipeline.mirror.DistrustStore()
	}
	isDue := !c.requestAt.IsZero() && !time.Now().Before(c.requestAt)
	if isConfirmed || othersMiss || isDue {
		c.requestAt = time.Time{}
		c.pipeline.feed.RequestSweep()
	}
}

// onSweepBegun begins a reconcile with a snapshot of the alerts that are open at the destination. A
// reconcile that is querying by ID finishes first, or frequent sweeps would keep each from its end.
func (r *reader) onSweepBegun() {
	c := r.reconciler
	p := r.pipeline
	r.lastRows.ofSweep = nil
	if r.isPaused() {
		r.missSweep()
		return
	}
	if c.running != nil && !c.running.isSweeping() {
		return
	}

	if p.cfg.HasGroups {
		p.live.reportRereadInterval(time.Since(c.lastBegunAt))
	}
	// SCOM may have reported a rule as "not found" only because of a transient fault. Forget such
	// results, so that the sweep looks those rules up again.
	if p.workflowNeeds != (alert.WorkflowNeeds{}) {
		p.workflows.ForgetMissingRules()
	}
	r.summaries.BeginReading()
	c.requestAt = time.Time{}
	c.lastBegunAt = time.Now()
	c.running = &reconcile{startedAt: c.lastBegunAt, unseen: map[alert.ID]alert.Version{}}
	for last := range p.ledger.Open() {
		c.running.unseen[last.ID] = last.Version
	}
	c.running.sentCount = len(c.running.unseen)
}

// markSeen notes that the sweep has had the alert.
func (c *reconciler) markSeen(id alert.ID) {
	if c.running.isSweeping() {
		delete(c.running.unseen, id)
	}
}

// abandonSweep drops a reconcile whose sweep has not ended.
func (c *reconciler) abandonSweep() {
	if c.running.isSweeping() {
		c.running = nil
	}
}

// onSweepEnded moves the reconcile on to the sent alerts that the sweep has not had.
func (r *reader) onSweepEnded(ctx context.Context, end *mirror.SweepEnded) {
	c := r.reconciler
	r.decideLastRows(ctx, r.lastRows.ofSweep)
	r.lastRows.ofSweep = nil
	r.commitBaselines(ctx)
	r.batcher.flush()

	switch {
	case !c.running.isSweeping():
	case end.Abandoned != nil:
		c.running = nil
		c.warnFailing(end.Abandoned)
		c.requestAt = time.Now().Add(min(c.interval(), mirror.MinPassInterval))
	default:
		c.running.incomplete = end.Incomplete
		c.running.groupMissing = end.GroupMissing
		c.listMissing()
	}
}

// finishReconcile ends a reconcile, and closes the alerts that have vanished from SCOM.
func (r *reader) finishReconcile(ctx context.Context) {
	c := r.reconciler
	done := c.running
	c.running = nil
	r.watched.uncountUnseenSince(done.startedAt)
	r.reportLookups()
	if err := r.closeVanished(ctx, done); err != nil { // the next reconcile finds the remaining alerts again
		r.log.Debug("not all vanished alerts are closed yet", "error", err)
	}
	// While many alerts have vanished, the account may have lost sight of the held ones too.
	if !done.incomplete && !done.groupMissing && r.pipeline.Status().Vanished == 0 {
		r.summaries.FinishReading(r.scomNow())
	}
	r.batcher.flush()

	// A reconcile counts as complete even if the query for a single alert always fails.
	if !done.incomplete && (done.idQuerySucceeded || len(done.unqueryable) < 2) {
		c.reportComplete(done)
	}
	if interval := c.interval(); interval < r.pipeline.cfg.MirrorConfig().PassInterval {
		c.requestAt = done.startedAt.Add(interval)
	} else if done.incomplete { // its warnings stay until a reconcile is complete
		c.requestAt = done.startedAt.Add(mirror.MinPassInterval)
	}
	if done.needsAnother {
		c.require()
	}
}

func (c *reconciler) reportComplete(done *reconcile) {
	c.lastCompleteAt = time.Now()
	c.overdue = false
	c.overdueLogged = false
	c.isRequired = false
	c.hasCompleted = true
	c.pipeline.live.set(func(s *Status) { s.ReconcileFails = false })
	c.pipeline.firing.onSweepFinished()
	c.pipeline.record.AddChange(alert.Change{Outcome: alert.OutcomeReconciled, At: alert.MillisOf(c.lastCompleteAt)})
	c.pipeline.live.setWarning(warnReconcile, unqueryableAlertWarning(done.unqueryable))
	c.pipeline.live.setWarning(warnSCOMUnreadable, "")
}

// interval returns how soon the pipeline needs the next reconcile.
func (c *reconciler) interval() time.Duration {
	cfg := c.pipeline.cfg
	d := cfg.MirrorConfig().PassInterval
	// The first reconcile finds the alerts in maintenance mode, whose end no poll shows.
	if cfg.UsesMaintenance && !c.hasCompleted || c.isRequired || len(c.vanished.confirmed) > 0 {
		return min(d, watchInterval)
	}
	if len(c.vanished.absent) > 0 {
		d = min(d, minAbsence+watchInterval)
	}
	if c.overdue { // the status shows a warning until a reconcile succeeds
		d = min(d, mirror.MinPassInterval)
	}
	return d
}

// onQueryFailed raises the warning if a failed query, by ID or of a pass, makes the reconcile overdue.
func (c *reconciler) onQueryFailed(fault *alert.Fault) {
	if !c.overdue && time.Since(c.lastCompleteAt) <= overdueReconcileIntervals*max(c.interval(), watchInterval) {
		return
	}
	c.warnFailing(fault)
	if !c.overdueLogged {
		c.log.Warn("the reconcile keeps failing",
			"since", human.UTC(c.lastCompleteAt), "console", fault.Console, "error", fault.Err)
	}
	c.overdue = true
	c.overdueLogged = true
	c.pipeline.live.set(func(s *Status) { s.ReconcileFails = true })
}

// warnFailing shows a warning in the status, which stays until a reconcile is complete.
func (c *reconciler) warnFailing(f *alert.Fault) {
	c.pipeline.live.setWarning(warnReconcile, fmt.Sprintf(
		"the open alerts could not be compared with what was sent: changes that SCOM showed late, "+
			"and closes of alerts that it has removed, may be missing at the destination. Check the web console's load. %s",
		faultText(f)))
}
