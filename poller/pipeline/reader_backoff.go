package pipeline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/share"
	"scomconnector/poller/window"
)

// lastRetryMargin is how long before an outage alarm the reader retries SCOM once more, so that the
// alarm is not based on a failure that is minutes old.
const lastRetryMargin = 2 * time.Second

// retryState describes the current run of failed polls. The zero value means that polls succeed.
type retryState struct {
	failedConsole string          // SCOM web console that failed last; kept after a recovery
	failedPolls   int             // consecutive failures, not counting probes (test queries)
	probes        int             // successful probes since the last failed poll
	backoffSteps  int             // failures since the last success; the backoff grows with each
	consoleUp     <-chan struct{} // ends the backoff when a console recovers; may be nil
}

// failing reports whether a poll has failed, and SCOM has not recovered since.
func (s *retryState) failing() bool { return s.failedPolls > 0 }

// onFailure counts a failed poll or probe (test query).
func (s *retryState) onFailure(kind window.Kind) {
	s.backoffSteps++
	if kind != window.KindProbe {
		s.failedPolls++
		s.probes = 0
	}
}

func (s *retryState) onProbeSucceeded() { s.probes++ }

// needsAnotherProbe reports whether another probe (a test query) must be sent before the failed
// poll is retried. Each retry is preceded by one more probe than the previous retry. If that number
// were fixed, a round-robin load balancer could route every retry to the same broken server.
func (s *retryState) needsAnotherProbe() bool { return s.probes < s.failedPolls }

func (s *retryState) resetBackoff() { s.backoffSteps = 0 }

// onRecovery ends the run of failed polls.
func (s *retryState) onRecovery() {
	s.failedPolls = 0
	s.backoffSteps = 0
	s.consoleUp = nil
}

// handlePollError prepares the retry of a failed poll, and returns the pause before it. took is the
// duration of the failed poll.
func (r *reader) handlePollError(ctx context.Context, plan window.Plan, took time.Duration, err error) time.Duration {
	r.reconciler.polled = false
	if ctx.Err() != nil {
		return 0
	}
	stuck := errors.Is(err, share.ErrStuck)
	// ErrStuck means that SCOM returned rows, but the sender could not accept them. So SCOM's
	// outage is over. End it here, because waitForDestination does not block during an outage of
	// SCOM.
	if stuck && r.retries.failing() {
		r.endOutage(time.Now())
	}

	// The rows that arrived before the error are valid, so send them now.
	if r.batcher.flush(ctx, nil) != nil {
		return 0
	}
	if stuck {
		r.batcher.waitForSender(ctx)
		return took
	}
	if errors.Is(err, errBacklog) {
		r.window.CancelLeap()
		return took
	}

	fault := alert.AsFault(err)
	r.retries.onFailure(plan.Kind)
	someSucceed, narrowed := r.narrowQuery(plan, fault)
	r.reportPollFailure(fault, took, narrowed)

	r.retries.consoleUp = nil
	r.retries.failedConsole = fault.Console
	minPause := max(r.pipeline.cfg.MinCycle, min(fault.RetryAfter, r.pipeline.cfg.UpperBackoff))
	logOnPaused := fault.Class == alert.FaultAuth && fault.RetryAfter > 0
	retryMayHelp := narrowed || !fault.Cause.IsSCOMOutage()
	switch {
	case !fault.AllConsolesFailed, logOnPaused:
		// Do not back off. Either another console can still be tried, or log-ons are paused and
		// minPause already covers that pause.
		return minPause
	case someSucceed && retryMayHelp:
		return max(minPause, min(took, r.pipeline.cfg.LowerBackoff))
	}
	r.retries.consoleUp = fault.Recovered
	return r.backoffPause(fault, minPause)
}

// narrowQuery reports a failed query to the window, the planner of the polls' time ranges. The
// window makes the next query smaller where it can, or skips a time range that keeps failing.
// someSucceed is true if the console responds to some other queries, and narrowed is true if the
// next query is smaller.
func (r *reader) narrowQuery(plan window.Plan, fault *alert.Fault) (someSucceed, narrowed bool) {
	// The fault concerns the configured SCOM groups, not the time range. So neither shrinking nor
	// skipping that range would help.
	if fault.Cause.IsAboutGroups() {
		return false, false
	}
	someSucceed = r.window.SomeQueriesSucceed()
	// During an outage of SCOM, a smaller query may still help an overloaded database. But the
	// alerts in the time range are not the cause, so the range must not be skipped.
	if fault.Cause.IsSCOMOutage() {
		r.window.ResetSkipCount()
	}
	narrowed, skipped := r.window.OnFailure(plan, retry.ShouldShrink(fault, r.retries.failedPolls), r.clock.now())
	if skipped != (window.Span{}) {
		r.pipeline.warnUnreadSpan(skipped, fault)
		if r.pipeline.cfg.Stream == StreamAlerts { // the status must not be OK while open alerts may be unread
			r.reconciler.requirePass()
		}
	}
	return someSucceed, narrowed
}

// reportPollFailure puts a failed poll into the status, and logs the fault if it is new.
func (r *reader) reportPollFailure(fault *alert.Fault, took time.Duration, narrowed bool) {
	readUpTo := max(r.window.Progress().ReadUpTo, r.window.Position().Cursor)
	if r.window.Progress().ReadUpTo == 0 && !r.pipeline.ledger.Position().Started {
		readUpTo = 0 // nothing was ever read
	}
	if r.pipeline.live.onPollFailed(fault, time.Now().Add(-took), readUpTo, narrowed) {
		r.log.Debug("poll failed", "console", fault.Console, "class", fault.Class.String(), "error", fault.Err)
	}
}

// backoffPause returns the exponential backoff after a failure. If an outage alarm is due sooner,
// the pause is shortened so that one more retry precedes the alarm. It is never shortened to less
// than minPause.
func (r *reader) backoffPause(fault *alert.Fault, minPause time.Duration) time.Duration {
	wait := retry.Backoff(r.pipeline.cfg.LowerBackoff, r.pipeline.cfg.UpperBackoff,
		r.retries.backoffSteps-1, r.query.timing.Jitter, fault.RetryAfter)
	since := r.pipeline.live.scomDownSince()
	if untilLastRetry := r.pipeline.cfg.OutageAlertAfter - lastRetryMargin - time.Since(since); untilLastRetry > 0 {
		return min(wait, max(untilLastRetry, minPause))
	}
	return wait
}

// endOutage resets the retry state after a successful query. If polls were failing before, it
// records the outage and may bring forward the next reconcile, the periodic check of all open
// alerts.
func (r *reader) endOutage(now time.Time) {
	since := r.pipeline.live.onPollSucceeded(now)
	r.retries.onRecovery()
	if !since.IsZero() {
		r.recordOutage(since, now)
		r.reconciler.afterOutage(now)
		r.log.Debug("SCOM is reachable again", "after", now.Sub(since).Round(time.Second).String())
	}
}

// warnUnreadSpan warns that the reader has skipped a time range for which SCOM's queries fail.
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
