package pipeline

import (
	"context"
	"slices"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/mirror"
)

// reader is the half of a pipeline that follows the Mirror. It takes one item of its feed at a time
// (follow), evaluates each row (processRow), and queues the resulting events for the sender
// (batcher). Between two polls it does the work that no row prompts (step).
//
// The "delivered map" is the part of the ledger (the replicated state) that holds the committed
// ledger.Entry of each alert. A "reconcile" is the comparison of SCOM's open alerts with the alerts
// that were sent.
//
// A reader is not safe for concurrent use: all methods run on the goroutine that calls run.
type reader struct {
	// Collaborators, which newReader sets once.
	pipeline *Pipeline
	log      hclog.Logger
	feed     *mirror.Feed
	clock    *mirror.Clock
	inFlight *inFlight   // versions that were read but are not committed yet
	batcher  *batcher    // collects events, and passes them to the sender
	counters rowCounters // metrics of the rows' outcomes
	start    readStart   // where and when this pipeline began to read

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
	// skippedForComputerList is true if a row was skipped because SCOM's list of computers was
	// unavailable (see awaitsComputerList). A reconcile must evaluate that row later.
	skippedForComputerList bool

	// Results of the last poll.
	bookmark     mirror.Bookmark // the feed's position after it
	pollInterval time.Duration
	scomFails    bool
	hostStatus   *alert.HostStatus // state of SCOM's list of computers; nil before the first poll
	readBefore   uint64            // Status.Flow.Read at its end

	polling  *mirror.Query // the poll whose rows are coming; nil between two polls
	lastRows lastRows
	replay   replay
	stepAt   time.Time // when the next step is due, even if no poll ends before

	query queryState // describes the rows that are being decided
	// processRow reuses these, because every pipeline reads every alert.
	unpacked   alert.Alert
	currentRow row
}

// newReader returns a reader that resumes at the pipeline's committed reading position.
func newReader(p *Pipeline, c *mirror.Clock, f *inFlight, q *pacer, g *gate) *reader {
	r := &reader{
		pipeline: p,
		log:      p.log.Named("read"),
		feed:     p.feed,
		clock:    c,
		inFlight: f,
		counters: p.metrics.rowCounters(p.cfg.Stream),
		bookmark: p.feed.Bookmark(),
	}
	r.batcher = &batcher{pipeline: p, log: r.log, inFlight: f, pacer: q, gate: g}
	r.capacity = capacity{pipeline: p, log: r.log, clock: c, inFlight: f}
	r.watched = newWatched(p)

	pos := p.ledger.Position()
	r.start = readStart{
		earliestRead:     r.feed.EarliestRead(),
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
	if !p.cfg.SendRepeatCounts {
		r.repeats = newRepeatDetector(!pos.Started)
	}
	r.handledMutes = p.snapshotMutes()
	r.reconciler = newReconciler(p, r.log, f)
	r.stepAt = time.Now().Add(tickInterval)
	return r
}

// run follows the feed until ctx is canceled.
func (r *reader) run(ctx context.Context) {
	defer r.lookups.calls.Wait()
	defer r.reconciler.vanished.searches.Wait()
	defer r.feed.Leave()
	defer r.watched.unmuteAll()
	r.sendRequests.changed = r.pipeline.sendRequests.Changed()
	for ctx.Err() == nil {
		r.replayIfDue()
		var isStepDue bool
		if item := r.feed.Next(); item != nil {
			r.follow(ctx, item)
			_, isRows := item.(*mirror.Rows)
			isStepDue = !isRows
		} else {
			isStepDue = r.wait(ctx)
		}
		if isStepDue && r.mayStep() && ctx.Err() == nil {
			r.step(ctx)
		}
	}
}

// follow handles one item of the feed.
func (r *reader) follow(ctx context.Context, item mirror.Item) {
	switch item := item.(type) {
	case *mirror.Rows:
		r.onRows(ctx, item)
	case *mirror.Polled:
		r.onPolled(ctx, item)
	case *mirror.PollFailed:
		r.onPollFailed(ctx, item)
	case *mirror.Unread:
		r.onUnread(item)
	case *mirror.SweepBegun:
		r.onSweepBegun()
	case *mirror.PassFailed:
		r.reconciler.onQueryFailed(item.Fault)
	case *mirror.SweepEnded:
		r.onSweepEnded(ctx, item)
	}
}

// wait blocks until the feed may have an item, or a step is due, and reports whether it is the latter.
func (r *reader) wait(ctx context.Context) (isStepDue bool) {
	switch {
	case r.isBlocked():
		retry.Sleep(ctx, time.Hour, r.feed.Ready(), r.batcher.gate.opened())
		return false
	case !r.mayStep():
		retry.Sleep(ctx, tickInterval, r.feed.Ready()) // the sender does not signal that it is idle
		return false
	}

	timer := time.NewTimer(time.Until(r.stepAt))
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-r.feed.Ready():
		return false
	case <-r.sendRequests.changed:
	case <-r.lookups.callDone:
	case <-timer.C:
	}
	return true
}

// mayStep is false while rows are only counted, and in the middle of a poll, whose rows come in any order.
func (r *reader) mayStep() bool { return r.polling == nil && !r.isPaused() }

// step does the work that no row prompts, the most urgent first.
func (r *reader) step(ctx context.Context) {
	// Subscribe first, so that a request that arrives during this step prompts the next.
	r.sendRequests.changed = r.pipeline.sendRequests.Changed()
	if len(r.lookups.list) > 0 {
		r.advanceLookups(ctx)
	}
	if r.sendRequestsDue() {
		r.queryRequestedAlerts(ctx)
	}
	r.applyMuteChanges()
	r.advanceSummaries(ctx)
	r.releaseReminders()
	r.planReminders()
	if r.runDueRereads(ctx) {
		r.advanceSummaries(ctx)
	}
	r.advanceReconcile(ctx)

	pause := r.pipeline.cfg.Cycle
	if len(r.lookups.list) > 0 && !r.scomFails {
		pause = tickInterval
	}
	r.stepAt = time.Now().Add(r.summaries.UntilNextBatch(r.scomNow(), pause))
}

// deliveredUpTo returns the bookmark of a reader that has stopped, or nil if some rows before it are not
// delivered.
func (r *reader) deliveredUpTo() *mirror.Bookmark {
	if r.inFlight.alertCount() > 0 || r.replay.from != nil || slices.ContainsFunc(r.rereads.pending(), r.limitsCursor) {
		return nil
	}
	return &r.bookmark
}
