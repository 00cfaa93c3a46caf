package scom

import (
	"context"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/rest"
)

// selection holds the console in use, and the state for failing over and back. Guarded by Client.mu.
type selection struct {
	current  int // index of the console in use
	failures int // consecutive failures of the current console
	// halfOpen is set from a failback until a poll succeeds at the current console. Meanwhile a
	// single failure switches consoles again.
	halfOpen bool
	// failedRepeatedly is set if the console that failed last had already failed before, with no
	// success at any console in between.
	failedRepeatedly bool
	// proberRunning is set while the goroutine that probes consoles runs (prober.go). It runs
	// whenever a console needs probes, unless the client is closed.
	proberRunning bool
	probesPaused  bool        // no console is probed until the next query; see PauseProbes
	candidates    []candidate // one for each console, in the order of Client.consoles
	// recovered is closed when a console responds again after an outage. It is nil if no caller
	// waits for that.
	recovered chan struct{}
	awaited   map[int]bool // consoles probed for that recovery, by index; true once a ping has failed
	// retryRequestedAt is the time of the last effective call of RetryNow.
	retryRequestedAt time.Time
	retryRequests    chan struct{} // RetryNow wakes the prober through this channel
	nextProbeAt      time.Time     // time of the next scheduled probe
}

// candidate is the selection's state for one console.
type candidate struct {
	down         bool      // the console has failed since the last success of any console
	notBefore    time.Time // end of the pause that the console requested with Retry-After
	healthySince time.Time // since when the unused console has passed all probes; zero if the last one failed
	inOutage     bool      // the console failed a ping or test query during an outage, and no query has succeeded since
	nextQueryAt  time.Time // earliest time for the prober's next test query
	// failedFailbacks counts consecutive failbacks to this console that failed. Each doubles the time for
	// which it must pass its probes.
	failedFailbacks int
}

func newSelection(n int) selection {
	return selection{candidates: make([]candidate, n), retryRequests: make(chan struct{}, 1)}
}

// stopAwaitingRecovery stops waiting for the end of an outage, without waking any caller.
func (s *selection) stopAwaitingRecovery() {
	s.recovered = nil
	s.awaited = nil
}

// stopAwaiting stops probing console i for the end of an outage, so that only the callers' backoff
// decides when it is queried again.
func (s *selection) stopAwaiting(i int) {
	delete(s.awaited, i)
	if len(s.awaited) == 0 {
		s.stopAwaitingRecovery()
	}
}

// signalRecovery ends the backoff of all callers that wait for the end of an outage.
func (s *selection) signalRecovery() {
	if s.recovered != nil {
		close(s.recovered)
		s.stopAwaitingRecovery()
	}
}

// selectConsole returns the console to query now. It skips consoles that need a log-on while their
// log-ons are paused, and returns a fault if that leaves none.
func (c *Client) selectConsole(now time.Time) (*console, error) {
	if c.lifetime.ctx.Err() != nil {
		return nil, ErrClosed
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.selection.probesPaused {
		c.selection.probesPaused = false
		c.ensureProber()
	}
	if next := c.nextUsable(); next >= 0 && !c.consoles[c.selection.current].usable() {
		c.switchTo(next, "switching to another web console")
	}
	con := c.consoles[c.selection.current]
	if con.usable() {
		return con, nil
	}
	_, f := con.account.Pause()
	if f == nil { // the pause has just ended
		return con, nil
	}
	fault := con.toFault(f)
	fault.AllConsolesFailed = true
	fault.RetryAfter = c.shortestPause(now)
	if c.scheduleLogOnRetries() {
		fault.Recovered = c.recoverySignal()
	}
	return nil, fault
}

// inUse returns the current console, whether or not it is usable.
func (c *Client) inUse() *console {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.consoles[c.selection.current]
}

// usable reports whether the console has a session, or its log-ons are not paused.
func (c *console) usable() bool {
	return c.sessions.peek() != nil || c.logOnPause() == 0
}

// logOnPause returns how much longer log-ons at this console are paused.
func (c *console) logOnPause() time.Duration {
	wait, _ := c.account.Pause()
	return wait
}

// scheduleLogOnRetries finds the consoles where a log-on has failed, and reports whether there are
// any. It marks them so that the background prober retries the log-on as soon as that is allowed.
// Otherwise the retry would also have to wait for the end of the callers' backoff. c.mu must be held.
func (c *Client) scheduleLogOnRetries() (expected bool) {
	for i, con := range c.consoles {
		if con.account.HasFailed() {
			c.selection.candidates[i].inOutage = true
			expected = true
		}
	}
	return expected
}

// recordFailure records a failure of con, switches to the next console if necessary, and returns
// the fault for the caller.
func (c *Client) recordFailure(con *console, f *rest.Failure, now time.Time) *alert.Fault {
	con.recordFailure(f, now)
	c.mu.Lock()
	defer c.mu.Unlock()
	sel := &c.selection
	sel.failedRepeatedly = sel.candidates[con.index].down
	sel.candidates[con.index].down = true
	sel.candidates[con.index].notBefore = now.Add(f.RetryAfter)
	allDown := c.allDown()
	if con.index == sel.current {
		sel.failures++
		if sel.halfOpen {
			sel.candidates[con.index].failedFailbacks++
		}
		// After no response or a server error, switch at once, since the next console may work.
		// After an unreadable response or a rejected query, the same console may succeed next time.
		// If all consoles are down, the caller waits out a backoff before each attempt, so each
		// attempt should try a different console.
		if f.Down || f.Class == alert.FaultTransport || allDown || sel.halfOpen ||
			sel.failures >= c.cfg.MaxPollRetryAttempt {
			c.switchToNext()
		}
	}
	c.ensureProber()
	fault := con.toFault(f)
	fault.AllConsolesFailed = allDown
	fault.RetryAfter = 0
	if allDown {
		fault.RetryAfter = c.shortestPause(now)
	}
	if allDown && (c.scheduleLogOnRetries() || fault.RetryAfter == 0) {
		fault.Recovered = c.recoverySignal()
	}
	// With NTLM, even a console that has a session needs log-ons, for new connections. If these
	// log-ons are paused, wake the caller when the pause ends, so that its backoff does not prolong
	// the wait.
	paused := f.Class == alert.FaultAuth && f.Unsent && fault.RetryAfter == 0
	if wait := con.logOnPause(); allDown && paused && wait > 0 {
		recovered := fault.Recovered
		pauseOver := make(chan struct{})
		// Starting the goroutine fails only if the client is closed, and then nobody waits.
		_ = c.lifetime.start(func(ctx context.Context) {
			retry.Sleep(ctx, wait, recovered) // the old session may work again meanwhile
			close(pauseOver)
		})
		fault.Recovered = pauseOver
	}
	return fault
}

// recordSuccess records a complete response from con.
func (c *Client) recordSuccess(con *console, now time.Time) {
	if con.health.recordSuccess(now) {
		c.log.Debug("web console works again", "console", con.conf.Name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.selection.candidates[con.index].inOutage { // other callers are still in their backoff
		c.selection.signalRecovery()
	}
	for i := range c.selection.candidates {
		c.selection.candidates[i].down = false
		c.selection.candidates[i].inOutage = false
	}
	c.selection.stopAwaitingRecovery()
	c.selection.candidates[con.index].notBefore = time.Time{}
	if con.index == c.selection.current {
		c.selection.failures = 0
		c.selection.halfOpen = false
		c.selection.candidates[con.index].failedFailbacks = 0
	}
}

// allDown reports whether every console has failed or is unusable. c.mu must be held.
func (c *Client) allDown() bool {
	for i, con := range c.consoles {
		if !c.selection.candidates[i].down && con.usable() {
			return false
		}
	}
	return true
}

// shortestPause returns the time until any console may be queried. c.mu must be held.
func (c *Client) shortestPause(now time.Time) time.Duration {
	shortest := time.Duration(-1)
	for i, con := range c.consoles {
		wait := max(0, c.selection.candidates[i].notBefore.Sub(now))
		if !con.usable() {
			wait = max(wait, con.logOnPause())
		}
		if shortest < 0 || wait < shortest {
			shortest = wait
		}
	}
	return shortest
}

// switchToNext makes the next usable console the current one. If log-ons are paused at all other
// consoles, it still switches to the next in order. The reason is that only one log-on is allowed
// after the pause. That log-on should not go to the console that has just rejected the account,
// since that console may be at fault. c.mu must be held.
func (c *Client) switchToNext() {
	next := c.nextUsable()
	if next < 0 {
		next = (c.selection.current + 1) % len(c.consoles)
	}
	if next != c.selection.current {
		c.switchTo(next, "switching to another web console")
	}
	c.selection.failures = 0
	c.selection.halfOpen = false
}

// nextUsable returns the index of the first usable console after the current one, or -1. c.mu must
// be held.
func (c *Client) nextUsable() int {
	for step := 1; step < len(c.consoles); step++ {
		if i := (c.selection.current + step) % len(c.consoles); c.consoles[i].usable() {
			return i
		}
	}
	return -1
}

// switchTo makes console i the current one, and starts probing the consoles with a higher priority.
// c.mu must be held.
func (c *Client) switchTo(i int, logMessage string) {
	from := c.consoles[c.selection.current].conf.Name
	c.selection.current = i
	c.selection.failures = 0
	c.selection.halfOpen = false
	// The switch is logged only at debug level, because its cause, the failure or recovery of a
	// console, is reported to operators separately.
	c.log.Debug(logMessage, "from", from, "to", c.consoles[i].conf.Name)
	c.ensureProber()
}
