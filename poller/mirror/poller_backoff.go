package mirror

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

// LastRetryMargin is how long before an outage alarm a request is retried once more, so that the
// alarm is not based on a failure that is minutes old.
const LastRetryMargin = 2 * time.Second

// retryState describes the current run of failed polls. The zero value means that polls succeed.
type retryState struct {
	failedConsole string          // SCOM web console that failed last; kept after a recovery
	since         time.Time       // when the first failed poll began
	earlierOutage time.Duration   // how long SCOM had been down before, under earlier pipelines
	failedPolls   int             // consecutive failures, not counting probes (test queries)
	probes        int             // successful probes since the last failed poll
	backoffSteps  int             // failures since the last success; the backoff grows with each
	consoleUp     <-chan struct{} // ends the backoff when a console recovers; may be nil
}

// failing reports whether a poll has failed, and SCOM has not recovered since.
func (s *retryState) failing() bool { return s.failedPolls > 0 }

// onFailure counts a failed poll or probe (test query).
func (s *retryState) onFailure(kind window.Kind, began time.Time) {
	if !s.failing() {
		s.since = began
	}
	s.backoffSteps++
	if kind != window.KindProbe {
		s.failedPolls++
		s.probes = 0
	}
}

// needsAnotherProbe reports whether another probe (a test query) must be sent before the failed
// poll is retried. Each retry is preceded by one more probe than the previous retry. If that number
// were fixed, a round-robin load balancer could route every retry to the same broken server.
func (s *retryState) needsAnotherProbe() bool { return s.probes < s.failedPolls }

// onRecovery ends the run of failed polls.
func (s *retryState) onRecovery() {
	s.failedPolls = 0
	s.earlierOutage = 0
	s.backoffSteps = 0
	s.consoleUp = nil
}

// onFailure prepares the retry of a failed poll. It returns the pause before that, and the item for
// the feeds.
func (p *poller) onFailure(plan window.Plan, fault *alert.Fault, took time.Duration) (time.Duration, Item) {
	cfg := p.mirror.cfg
	failed := &PollFailed{Fault: fault, StartedAt: time.Now().Add(-took)}
	p.retries.onFailure(plan.Kind, failed.StartedAt)
	var someSucceed bool
	someSucceed, failed.Narrowed = p.narrowQuery(plan, fault)

	p.retries.consoleUp = nil
	p.retries.failedConsole = fault.Console
	minPause := max(cfg.MinCycle, min(fault.RetryAfter, cfg.UpperBackoff))
	logOnPaused := fault.Class == alert.FaultAuth && fault.RetryAfter > 0
	retryMayHelp := failed.Narrowed || !fault.Cause.IsSCOMOutage()
	switch {
	case !fault.AllConsolesFailed, logOnPaused:
		// Do not back off. Either another console can still be tried, or log-ons are paused and
		// minPause already covers that pause.
		return minPause, failed
	case someSucceed && retryMayHelp:
		return max(minPause, min(took, cfg.LowerBackoff)), failed
	}
	p.retries.consoleUp = fault.Recovered
	return p.backoffPause(fault, minPause), failed
}

// narrowQuery reports a failed query to the window, which makes the next query smaller where it can,
// or skips a time range that keeps failing. someSucceed is true if the console responds to some other
// queries, and narrowed is true if the next query is smaller.
func (p *poller) narrowQuery(plan window.Plan, fault *alert.Fault) (someSucceed, narrowed bool) {
	// The fault concerns the configured SCOM groups, not the time range. So neither shrinking nor
	// skipping that range would help.
	if fault.Cause.IsAboutGroups() {
		return false, false
	}
	someSucceed = p.window.SomeQueriesSucceed()
	// During an outage of SCOM, a smaller query may still help an overloaded database. But the
	// alerts in the time range are not the cause, so the range must not be skipped.
	if fault.Cause.IsSCOMOutage() {
		p.window.ResetSkipCount()
	}

	m := p.mirror
	narrowed, skipped := p.window.OnFailure(plan, retry.ShouldShrink(fault, p.retries.failedPolls), m.clock.Now())
	if skipped != (window.Span{}) {
		m.store.noteGap()
		m.mu.Lock()
		defer m.mu.Unlock()
		p.push(&Unread{Span: skipped, Fault: fault, FromPoll: true})
	}
	return someSucceed, narrowed
}

// backoffPause returns the exponential backoff after a failure. If an outage alarm is due sooner,
// the pause is shortened so that one more retry precedes the alarm. It is never shortened to less
// than minPause.
func (p *poller) backoffPause(fault *alert.Fault, minPause time.Duration) time.Duration {
	cfg := p.mirror.cfg
	wait := retry.Backoff(cfg.LowerBackoff, cfg.UpperBackoff, p.retries.backoffSteps-1, p.mirror.Rand(), fault.RetryAfter)
	lasted := time.Since(p.retries.since) + p.retries.earlierOutage
	if untilLastRetry := cfg.OutageAlertAfter - LastRetryMargin - lasted; untilLastRetry > 0 {
		return min(wait, max(untilLastRetry, minPause))
	}
	return wait
}

// onProbeSucceeded counts a successful probe, which is a query that only tests the console. It
// schedules another probe if more are needed before the failed poll is retried.
func (p *poller) onProbeSucceeded() {
	p.retries.probes++
	if p.window.SomeQueriesSucceed() {
		p.retries.backoffSteps = 0
		if p.retries.needsAnotherProbe() {
			p.window.ProbeAgain()
		}
	}
}
