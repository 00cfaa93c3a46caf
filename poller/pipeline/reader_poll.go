package pipeline

import (
	"context"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
	"scomconnector/poller/window"
)

// onPolled ends a poll. If the poll is complete, its cursor goes to the sender, behind its rows.
func (r *reader) onPolled(ctx context.Context, poll *mirror.Polled) {
	if r.polling == poll.Query {
		r.decideLastRows(ctx, r.lastRows.ofPoll)
	}
	r.polling = nil
	r.lastRows.ofPoll = nil
	r.commitBaselines(ctx)

	r.onServerDate(poll)
	if poll.EndsOutage {
		r.onHostStatus(poll.Response.HostStatus)
		r.reportMissingGroups(poll.Response.MissingGroups)
		r.endOutage(time.Now())
	}
	if poll.IsComplete {
		r.onPollComplete(poll)
	}
	if poll.IsComplete && !r.isPaused() {
		r.pauseIfStuck(r.reconciler.vanished.commitManualCloses(ctx, r.batcher))
		r.batcher.addResult(r.newPollResult(poll))
		r.releaseMemory(poll)
	}
	r.batcher.flush()
	if r.capacity.oldestOverflow != 0 && r.pipeline.cfg.Stream == StreamEvents { // see limitCursorToOverflow
		r.pause()
	}
	r.bookmark = r.feed.Bookmark()
}

// onPollComplete allows the next queries by ID, and reports the progress in the status.
func (r *reader) onPollComplete(poll *mirror.Polled) {
	r.pollInterval = poll.Interval
	r.reconciler.polled = true
	r.rereads.polled = true
	r.pipeline.live.setReadUpTo(r.catchUpProgress())
	r.reportCounted(poll)
}

// newPollResult returns the position that the sender commits once the poll's rows are delivered.
func (r *reader) newPollResult(poll *mirror.Polled) *pollResult {
	pos := r.feed.Bookmark()
	result := &pollResult{
		position:     Position{Cursor: pos.Cursor, Floor: pos.Floor, EvaluatedUpTo: r.evaluatedUpTo()},
		upToDate:     r.upToDate(),
		startedAt:    poll.StartedAt,
		setBackCount: r.pipeline.setBacks.total(),
	}
	r.limitCursorToRereads(result)
	// Started stays false while a reconcile is still required. After a restart, the next pipeline then
	// knows that it must run one.
	result.position.Started = pos.Started && !r.awaitsReconcile()
	r.limitCursorToOverflow(result, poll)
	result.deadlines = r.currentDeadlines(poll.StartedAt)
	return result
}

// releaseMemory drops outdated watches, and after a quiet poll the memory that a storm has left behind.
func (r *reader) releaseMemory(poll *mirror.Polled) {
	r.watched.dropUnseen()
	read := r.pipeline.live.read.Load()
	if poll.Plan.Kind.IsRegular() && read-r.readBefore < minStormBatch {
		r.inFlight.trim()
	}
	r.readBefore = read
}

// onServerDate reports SCOM's clock, and has the stored cursor set back if that was ahead of it.
func (r *reader) onServerDate(poll *mirror.Polled) {
	p := r.pipeline
	if resp := poll.Response; resp.ServerDate != 0 {
		p.metrics.clockOffset.Set(-poll.Ahead.Seconds())
		p.live.setWarning(warnNoDate, "")
	} else if p.live.setWarning(warnNoDate,
		"console "+resp.Console+" sends no Date header; the cursor has no settling time, only the overlap protects against late rows") {
		r.log.Warn("the console sends no Date header", "console", resp.Console)
	}

	if poll.SetBackTo != 0 {
		p.setBacks.add(poll.SetBackTo)
		r.lookups.evaluatedUpTo = min(r.lookups.evaluatedUpTo, poll.SetBackTo)
	}
	if poll.NeedsSweep {
		r.reconciler.require()
	}
}

// onPollFailed puts a failed poll into the status, and logs the fault if it is new.
func (r *reader) onPollFailed(ctx context.Context, failed *mirror.PollFailed) {
	r.polling = nil
	r.lastRows.ofPoll = nil // the poll is repeated
	r.scomFails = true
	r.reconciler.polled = false

	progress := r.feed.Progress()
	readUpTo := max(progress.ReadUpTo, r.feed.Bookmark().Cursor)
	if progress.ReadUpTo == 0 && !r.pipeline.ledger.Position().Started {
		readUpTo = 0 // nothing was ever read
	}
	fault := failed.Fault
	if r.pipeline.live.onPollFailed(fault, failed.StartedAt, readUpTo, failed.Narrowed) {
		r.log.Debug("poll failed", "console", fault.Console, "class", fault.Class.String(), "error", fault.Err)
	}

	r.commitBaselines(ctx)
	r.batcher.flush() // the rows before the error are valid
}

// endOutage notes a successful poll, and records the outage if polls were failing before.
func (r *reader) endOutage(now time.Time) {
	r.scomFails = false
	if since := r.pipeline.live.onPollSucceeded(now); !since.IsZero() {
		r.recordOutage(since, now)
		r.log.Debug("SCOM is reachable again", "after", now.Sub(since).Round(time.Second).String())
	}
}

// onUnread warns that the Mirror has skipped a time range for which SCOM's queries fail.
func (r *reader) onUnread(gap *mirror.Unread) {
	r.pipeline.warnUnreadSpan(gap.Span, gap.Fault)
	if gap.FromPoll { // the status must not be OK while open alerts may be unread
		r.reconciler.require()
	}
}

func (p *Pipeline) warnUnreadSpan(gap window.Span, f *alert.Fault) {
	text := fmt.Sprintf("SCOM does not show the alerts last modified %s, although it shows others: look at them in its console. %s",
		gap, faultText(f))
	if p.cfg.Stream == StreamEvents {
		text = fmt.Sprintf("SCOM does not show the events added %s, although it shows others: they are not sent. %s",
			gap, faultText(f))
	}
	if !p.live.setWarning(warnSCOMUnreadable, text) {
		return
	}
	p.log.Named("read").Error("SCOM does not show some "+p.cfg.Stream+"; continuing with the others",
		"modified", gap.String(), "console", f.Console, "error", f.Err)
}

// faultText describes a fault in an operator's words.
func faultText(f *alert.Fault) string {
	problem := "cannot be queried"
	switch f.Class {
	case alert.FaultResponse:
		problem = "returns an invalid response"
	case alert.FaultTimeout:
		problem = "timed out"
	case alert.FaultAuth:
		problem = "reports that authentication failed"
	case alert.FaultCriteria:
		problem = "rejects the query"
	}
	return fmt.Sprintf("SCOM console %s %s: %v", f.Console, problem, f.Err)
}
