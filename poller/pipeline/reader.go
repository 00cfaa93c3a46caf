package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/share"
	"scomconnector/poller/window"
)

// reader is the half of a pipeline that queries SCOM. It runs one query at a time (step), evaluates
// each returned row (processRow), and passes the resulting events to the sender in batches
// (batcher).
//
// The "delivered map" is the part of the ledger (the replicated state) that holds the committed
// ledger.Entry of each alert. A "reconcile" is the periodic comparison of SCOM's open alerts
// with the alerts that were sent.
//
// A reader is not safe for concurrent use: all methods run on the goroutine that calls run.
type reader struct {
	// Collaborators, which newReader sets once.
	pipeline *Pipeline
	log      hclog.Logger
	clock    *clock         // estimate of SCOM's time, shared with the sender
	inFlight *inFlight      // versions that were read but are not committed yet
	batcher  *batcher       // collects events, and passes them to the sender
	counters rowCounters    // metrics of the rows' outcomes
	window   *window.Window // chooses the time range of each poll
	member   *share.Member  // merges our queries with those of other pipelines
	start    readStart      // where and when this pipeline began to read

	// Memory of alerts and pending work, which lasts as long as the pipeline.
	watched      watched         // what is remembered of each alert
	repeats      *repeatDetector // detects changes of only the repeat count; nil if those are sent too
	reconciler   *reconciler     // compares all open alerts with the sent alerts
	capacity     capacity        // free space in the delivered map
	sendRequests sendRequests    // alerts that an operator has requested with the send command
	overflow     overflow        // lets a full delivered map drop closed alerts
	lateRows     lateRows        // counts rows that SCOM returns long after their timestamp
	rereads      rereads         // alerts that must be read again by ID
	reminders    reminders       // schedules the repeated sending of alerts whose fault lasts
	lookups      lookups         // pending fetches of the rules and monitors of alerts
	summaries    summaries       // stand for the alerts of storms, and of monitors that keep returning
	newBaselines newBaselines    // baselines that are not committed yet
	handledMutes muteSnapshot    // the mutes as applyMuteChanges last saw them
	lastDataLoss alert.Millis    // Ledger.LastDataLoss, converted to SCOM's clock
	// keptEarlierDecision is true if a row was skipped because SCOM's list of computers was
	// unavailable (see keepsEarlierDecision). A reconcile must evaluate that row later.
	keptEarlierDecision bool

	// Results of earlier steps, which the next step uses.
	cadence cadence // determines the pauses between polls
	// inStep is true while the pipeline is caught up and its destination keeps
	// pace. Pipelines that are in step poll at the same time and share one query.
	inStep bool
	// clockQueriedAt is when the reader last sent a query only to read SCOM's clock. If the query
	// was sent because of needsClockQuery, it is the end of the pause after that query instead.
	clockQueriedAt time.Time
	// maxClockLead is how far our estimate of SCOM's time can be ahead of the true time. The
	// estimate assumes that SCOM's web console set the Date header when the last query began. In
	// fact the console may have set it as late as the query's end.
	maxClockLead time.Duration
	hostStatus   *alert.HostStatus // state of SCOM's list of computers at the last poll; nil before the first

	currentRow row // processRow reuses it, because every pipeline reads every alert

	// State of the current run of failed polls, and of the current query.
	retries retryState
	query   queryState
}

// newReader returns a reader that resumes at the pipeline's committed reading position.
func newReader(p *Pipeline, c *clock, f *inFlight, q *queue, g *gate) *reader {
	r := &reader{
		pipeline: p,
		log:      p.log.Named("read"),
		clock:    c,
		inFlight: f,
		counters: p.metrics.rowCounters(p.cfg.Stream),
	}
	r.batcher = &batcher{pipeline: p, log: r.log, inFlight: f, queue: q, gate: g}
	r.capacity = capacity{pipeline: p, log: r.log, clock: c, inFlight: f}
	r.watched = newWatched(p)

	cfg := p.cfg
	pos := p.ledger.Position()
	r.window = newWindow(cfg, pos)
	r.start = readStart{
		earliestRead:     r.window.EarliestRead(),
		evaluatedUpTo:    max(pos.Cursor, pos.EvaluatedUpTo),
		startedAt:        time.Now(),
		rewound:          pos.Rewound,
		isReplay:         p.ledger.Flags().Replay,
		resumed:          pos.Started,
		selectionChanged: p.ledger.Flags().NewFilter,
	}

	r.lookups.callDone = make(chan struct{}, 1)
	r.reminders = newReminders(p)
	r.summaries = newSummaries(r)
	r.rereads.idsPerQuery = retry.NewQuerySize(alert.MaxQueryIDs)
	r.member = share.NewMember(&p.shared.budget, p.sharing, sharedReader{Source: p.source, pipeline: p, queue: q})
	if !p.cfg.SendRepeatCounts {
		r.repeats = newRepeatDetector(!pos.Started)
	}
	r.handledMutes = p.snapshotMutes()
	r.reconciler = newReconciler(p, r.log, f, r.window.Position(), r.window.EarliestRead())
	return r
}

// newWindow returns the planner of the polls' time ranges, which resumes at pos.
func newWindow(cfg Config, pos Position) *window.Window {
	return window.New(window.Config{
		Overlap:          cfg.Overlap,
		SettleDelay:      cfg.SettleDelay,
		SliceWidth:       cfg.SliceWidth,
		InitialLookback:  cfg.InitialLookback,
		Events:           cfg.Stream == StreamEvents,
		EventsSince:      cfg.EventsSince,
		FromNow:          cfg.FirstStart == FirstStartNow,
		ReadsBeforeFloor: cfg.LifeCycle.IsPager(),
		DateFirst:        cfg.Selective,
	}, window.Position{Started: pos.Started, Cursor: pos.Cursor, Floor: pos.Floor})
}

// run queries SCOM in a loop until ctx is canceled.
func (r *reader) run(ctx context.Context) {
	defer r.lookups.calls.Wait()
	defer r.reconciler.vanished.searches.Wait()
	defer r.member.Leave()
	defer r.watched.unmuteAll()
	for r.waitForDestination(ctx) {
		// Subscribe to operators' send requests before the step, so that a request that arrives
		// during the step ends the following sleep.
		r.sendRequests.changed = r.pipeline.sendRequests.Changed()
		pause := r.step(ctx)
		r.advanceSummaries(ctx)
		if !r.sleep(ctx, r.summaries.UntilNextBatch(r.scomNow(), pause)) {
			return
		}
	}
}

// step runs the most urgent query and returns the pause before the next step.
// In order of priority, that query is for:
//
//  1. SCOM's clock, if the HoldSeconds delay depends on it and our estimate is stale;
//  2. alerts that an operator has requested with the send command;
//  3. alerts that are due to be read again by ID;
//  4. the next part of a reconcile;
//  5. recent changes, which is the regular poll.
//
// There is no pause after 2, 3 and 4, so that they do not delay the next poll.
func (r *reader) step(ctx context.Context) (pause time.Duration) {
	start := time.Now()
	defer func() { r.inStep = r.isInStep(start) }()
	// If SCOM's clock must be read, do that before serving send requests. Serving a request could
	// set r.inStep. needsClockQuery would then be false, and the clock would stay unread.
	if !r.needsClockQuery() && r.sendRequestsDue() {
		r.queryRequestedAlerts(ctx)
		return 0
	}

	r.applyMuteChanges()
	proposal := r.reconciler.proposal(r.upToDate())
	proposal.AgreedAt = start
	if r.inStep {
		// Agree on the next query with the other pipelines, so that we can share it.
		proposal.Depth = r.window.DueDepth(start)
		proposal = r.member.Agree(ctx, proposal)
		if ctx.Err() != nil {
			return 0
		}
	}

	if r.needsClockQuery() {
		return r.poll(ctx, start)
	}

	r.releaseReminders()
	r.planReminders()
	if r.runDueRereads(ctx) {
		return 0
	}
	if r.reconciler.runsNext(proposal, r.upToDate()) {
		r.reconcileStep(ctx)
		return 0
	}
	r.window.Deepen(proposal.Depth)
	return r.poll(ctx, proposal.AgreedAt)
}

// reconcileStep runs one step of a reconcile: a query for open alerts, or a short burst of queries
// by ID. To limit the load on SCOM, the reconcile then pauses for about as long as the step took,
// while polls continue. The last step also closes the alerts that have vanished from SCOM.
func (r *reader) reconcileStep(ctx context.Context) {
	reconciler := r.reconciler
	if reconciler.pass == nil {
		r.summaries.BeginReading()
	}
	resp, took, err := reconciler.advance(ctx, r.backgroundQuery, r.cadence.maxBurstDuration())
	pass := reconciler.pass
	r.query.timing.Took = took
	if err == nil && resp.Console != "" {
		r.syncClock(resp)
	}
	// Stop if the flush was canceled, or if syncClock has abandoned this pass for a new one.
	if r.batcher.flush(ctx, nil) != nil || reconciler.pass != pass {
		return
	}

	switch {
	case errors.Is(err, share.ErrStuck):
		r.batcher.waitForSender(ctx)
	case err != nil:
		reconciler.onQueryFailed(alert.AsFault(err), r.clock.now())
		took = max(took, r.pipeline.cfg.LowerBackoff)
	default:
		reconciler.failedQueries = 0
		reconciler.skippedQueries = 0
		r.endOutage(time.Now())
		took = r.pauseAfterBacklog(r.query.timing)
		if resp.Incomplete {
			took = max(took, time.Second)
		}
	}

	if !reconciler.scheduleNext(took) {
		return // the pass has more parts, or was abandoned
	}
	r.finishReconcile(ctx, pass)
}

// finishReconcile ends a reconcile after its last query, and closes the alerts that have vanished
// from SCOM.
func (r *reader) finishReconcile(ctx context.Context, pass *reconcilePass) {
	r.watched.uncountUnseenSince(pass.startedAt)
	r.reportLookups()
	if err := r.closeVanished(ctx, pass); err != nil { // the next pass finds the remaining alerts again
		r.log.Debug("not all vanished alerts are closed yet", "error", err)
	}
	// While many alerts have vanished, the account may have lost sight of the held ones too.
	if !pass.incomplete && !pass.groupMissing && r.pipeline.Status().Vanished == 0 {
		r.summaries.FinishReading(r.scomNow())
	}
	if r.batcher.flush(ctx, nil) == nil {
		r.reconciler.finishPass(pass)
		r.capacity.reportStatus()
	}
}
