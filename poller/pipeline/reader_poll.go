package pipeline

import (
	"cmp"
	"context"
	"errors"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
)

// fullReadPauseFactor spaces out full reads (polls of everything since the cursor) while their rows
// do not all fit into the delivered map, the size-limited store of sent versions. The pause is this
// multiple of the last read's duration.
const fullReadPauseFactor = 20

// poll runs the query that r.window, the planner of time ranges, chooses next, and passes the rows
// and the new cursor to the sender. It returns the pause before the next step.
func (r *reader) poll(ctx context.Context, start time.Time) time.Duration {
	plan := r.window.Next(start, r.clock.now())
	dateOnly := r.needsClockQuery()
	if dateOnly {
		plan = window.DatePlan
	}
	r.reportPhase(plan)
	r.query.isLivePoll = plan.Kind == window.KindFull || plan.Kind == window.KindFast
	defer func() { r.query.isLivePoll = false }()

	readBefore := r.pipeline.live.read.Load()
	rows := polledRows{plan: plan}
	resp, took, err := r.runPollQuery(ctx, &rows, dateOnly)
	if err != nil {
		return r.handlePollError(ctx, plan, took, err)
	}
	// If SCOM's clock was set back, the range of this query may have started too
	// late. Do not advance the cursor.
	if r.syncClock(resp) || dateOnly {
		return took
	}
	// The reader catches up in slices, which are short time ranges. If a slice finds no recent
	// changes, the window reads all the remaining time in one query, called a leap. The leap
	// follows without a pause, because the slice has brought nothing new.
	leapsNext := r.window.DecideLeap(plan, r.query.newestModified, cmp.Or(resp.ServerDate, alert.MillisOf(start)))
	// If the response is incomplete, send the rows that we got and repeat the query.
	if len(plan.Query.IDs) == 0 && r.awaitsMissingRows(resp) {
		r.endOutage(time.Now())
		_ = r.batcher.flush(ctx, nil) // fails only if ctx is canceled
		if leapsNext {
			return 0
		}
		return max(r.pipeline.cfg.MinCycle, time.Second, took)
	}

	r.advanceWindow(&rows, resp, start)
	if plan.Kind == window.KindProbe {
		r.onProbeSucceeded()
		return took // the next step retries the failed query, or a smaller query
	}
	r.onPollSucceeded(plan)

	newChanges := r.pipeline.live.read.Load() - readBefore
	pause := r.pauseAfterPoll(plan, r.query.timing, resp.Rows, newChanges)
	if leapsNext {
		pause = 0
	}

	if r.flushPoll(ctx, r.newPollResult(plan, start, pause)) != nil {
		return 0
	}
	r.capacity.reportStatus()
	r.watched.sweep()
	if r.query.isLivePoll && newChanges < minStormBatch {
		// Release the memory that a storm of alerts has left behind.
		r.batcher.queue.trim()
		r.inFlight.trim()
	}

	if overflowPause, throttled := r.throttleOnOverflow(plan, took); throttled {
		return overflowPause
	}
	if r.upToDate() && !plan.Kind.CatchingUp() {
		r.pipeline.live.setPhase(PhaseIdle, "")
	}
	return pause
}

// runPollQuery runs the query of rows.plan. Rows are batched and sent while the response is
// streaming. dateOnly is true if the query only refreshes the estimate of SCOM's clock (see
// needsClockQuery).
func (r *reader) runPollQuery(ctx context.Context, rows *polledRows, dateOnly bool) (alert.Response, time.Duration, error) {
	plan := rows.plan
	overflowBefore := r.capacity.oldestOverflow
	resp, took, err := r.runQuery(ctx, r.requestFor(plan), rows.add)
	if dateOnly {
		r.clockQueriedAt = time.Now().Add(took)
	} else if plan.Kind == window.KindDate {
		r.clockQueriedAt = time.Now()
	}

	// Some rows of earlier polls may not have fitted into the delivered map. A failed or partial
	// query may not return them again, so keep the time of the oldest one. While catching up, a
	// pipeline of SCOM's events then repeats the same time range. A pipeline of alerts moves on, in
	// order to reach the newest errors.
	if err != nil || !plan.Kind.ReturnsAll() || r.window.IsMidCatchUp() {
		r.capacity.oldestOverflow = alert.Oldest(r.capacity.oldestOverflow, overflowBefore)
	}
	return resp, took, err
}

// advanceWindow reports a complete response to the window, which moves the cursor.
func (r *reader) advanceWindow(rows *polledRows, resp alert.Response, start time.Time) {
	r.window.OnResponse(rows.plan, window.Response{
		Date:            resp.ServerDate,
		LocalTime:       alert.MillisOf(start),
		FinishedAt:      r.query.timing.FinishedAt,
		Rows:            resp.Rows,
		Newest:          r.query.newestModified,
		NewestSettled:   rows.newestSettled,
		NewestPlausible: r.query.newestPlausible,
		OldestOverflow:  r.capacity.oldestOverflow,
		MapFull:         r.capacity.full,
		OtherConsole:    resp.Console != r.retries.failedConsole,
	}, start)
}

// onProbeSucceeded counts a successful probe, which is a query that only tests the console. It
// schedules another probe if more are needed before the failed poll is retried.
func (r *reader) onProbeSucceeded() {
	r.retries.onProbeSucceeded()
	if r.window.SomeQueriesSucceed() {
		r.retries.resetBackoff()
		if r.retries.needsAnotherProbe() {
			r.window.ProbeAgain()
		}
	}
}

// onPollSucceeded ends any outage of SCOM, allows the next background query (a reconcile or a
// reread by ID) to run, and reports the progress in the status.
func (r *reader) onPollSucceeded(plan window.Plan) {
	// A date-only query reads no alerts or groups, so it does not prove a recovery.
	if plan.Kind != window.KindDate {
		r.endOutage(time.Now())
	}
	r.reconciler.polled = true
	r.rereads.polled = true
	r.pipeline.live.setReadUpTo(r.catchUpProgress())
}

// newPollResult returns the position that the sender commits once the poll's rows are delivered. It
// also updates r.overflow, which lets a full delivered map forget closed alerts.
func (r *reader) newPollResult(plan window.Plan, start time.Time, pause time.Duration) *pollResult {
	pos := r.window.Position()
	result := &pollResult{
		// Started stays false while a reconcile (a check of all open alerts) is still required.
		// After a restart, the next pipeline then knows that it must run that check.
		position:     Position{Started: pos.Started && !r.reconciler.passRequired, Cursor: pos.Cursor, Floor: pos.Floor},
		upToDate:     r.upToDate(),
		startedAt:    start,
		setBackCount: r.pipeline.setBacks.total(),
	}
	result.position.EvaluatedUpTo = r.evaluatedUpTo()
	r.limitCursorToRereads(result)
	result.deadlines = r.currentDeadlines(start)
	if r.capacity.oldestOverflow == 0 || !r.window.IsMidCatchUp() {
		result.forgetBefore = r.overflow.onResponse(plan.Kind, r.capacity.oldestOverflow,
			max(r.query.newestModified, r.window.Progress().Newest), &r.watched)
	}
	result.skippable = r.inStep && r.query.isLivePoll && result.upToDate && result.forgetBefore == 0 &&
		pause <= max(r.pipeline.cfg.MinCycle, blockedTimeout)
	return result
}

// flushPoll adds the closes that an operator must make by hand, which are only committed, to the
// current batch, and passes the batch and result to the sender.
func (r *reader) flushPoll(ctx context.Context, result *pollResult) error {
	if err := r.reconciler.vanished.commitManualCloses(ctx, r.batcher); err != nil {
		return err
	}
	return r.batcher.flush(ctx, result)
}

// throttleOnOverflow makes the reader poll less often while the delivered map is out of capacity.
// If throttled is true, pause replaces the normal pause.
func (r *reader) throttleOnOverflow(plan window.Plan, took time.Duration) (pause time.Duration, throttled bool) {
	switch {
	case r.capacity.oldestOverflow == 0:
		r.window.SpaceFullReads(0)
	case r.capacity.full || !r.window.Position().Started:
		return max(r.pipeline.cfg.LowerBackoff, took), true
	case plan.Kind == window.KindFull:
		// The cursor cannot advance, so full reads keep growing. Space them out, and
		// let the fast polls in between pick up new errors.
		r.window.SpaceFullReads(fullReadPauseFactor * took)
		return max(r.pipeline.cfg.MinCycle, took), true
	}
	return 0, false
}

// errBacklog aborts a leap (one query for a long time range that seemed quiet) when that range
// turns out to contain many changes.
var errBacklog = errors.New("too many changes for one query")

// polledRows collects the facts about one poll's rows that the window needs.
type polledRows struct {
	plan             window.Plan
	newestSettled    alert.Millis // greatest LastModified up to plan.SettledUpTo
	rowsInQuietRange int          // rows in the time range that a leap expects to be quiet
}

// add takes account of one row. It returns errBacklog if a leap has returned too many rows.
func (p *polledRows) add(row alert.Row) error {
	if row.Err != nil {
		return nil //nolint:nilerr // the row has no time, and the reader parks it
	}
	modified := alert.MillisOf(row.Alert.LastModified)
	if modified <= p.plan.SettledUpTo {
		p.newestSettled = max(p.newestSettled, modified)
	}
	if p.plan.InQuietTime(modified) {
		p.rowsInQuietRange++
	}
	if p.rowsInQuietRange >= window.MaxQuietRows {
		return errBacklog
	}
	return nil
}
