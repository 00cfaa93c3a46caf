package scom

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/rest"
)

// The prober checks the consoles that are not in use. It probes consoles with a higher priority in
// order to fail back to them, and it probes failed consoles so that the status shows when they
// recover. While no console works, it probes all of them, so that callers need not wait for the end
// of their backoff.
//
// A probe begins with a ping, which is an anonymous request. A ping proves only that the web server
// is up; SCOM behind it may still be down. So a console that failed because of SCOM must also pass
// a real query before it counts as recovered.

// ensureProber starts the prober's goroutine if any console needs probes. c.mu must be held.
func (c *Client) ensureProber() {
	if !c.selection.proberRunning && len(c.probeTargets())+len(c.selection.awaited) > 0 {
		c.selection.proberRunning = c.lifetime.start(c.runProber) == nil
		c.selection.nextProbeAt = time.Now().Add(c.cfg.ProbeInterval)
	}
}

// PauseProbes stops the probes until the next query. It is for a node that stops being the leader.
// Probes may log on, and failed log-ons from both the old and the new leader would count towards
// locking the account.
func (c *Client) PauseProbes() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.selection.probesPaused = true
	c.selection.signalRecovery()
}

// probeTargets returns the indexes of the consoles that are probed while another console works.
// c.mu must be held.
func (c *Client) probeTargets() []int {
	if c.selection.probesPaused {
		return nil
	}
	var all []int
	for i, con := range c.consoles {
		if i < c.selection.current || i > c.selection.current && con.health.isFailing() {
			all = append(all, i)
		}
	}
	return all
}

// runProber probes consoles until none needs probes.
func (c *Client) runProber(ctx context.Context) {
	tick := time.NewTicker(c.cfg.OutageProbeInterval)
	defer tick.Stop()
	for {
		requested := false
		select {
		case <-tick.C:
		case <-c.selection.retryRequests:
			requested = true
		case <-ctx.Done():
			return
		}
		c.mu.Lock()
		sel := &c.selection
		now := time.Now()
		due := map[int]bool{} // the consoles to ping, and whether each is due for a full probe
		for i := range sel.awaited {
			due[i] = false
		}
		probed := c.probeTargets()
		if len(due)+len(probed) == 0 {
			sel.proberRunning = false
			sel.nextProbeAt = time.Time{}
			c.mu.Unlock()
			return
		}
		if requested || !now.Before(sel.nextProbeAt) {
			sel.nextProbeAt = now.Add(c.cfg.ProbeInterval)
			for _, i := range probed {
				due[i] = true
			}
		}
		c.mu.Unlock()
		for i, fullProbe := range due {
			c.startProbe(i, fullProbe, requested)
		}
	}
}

// startProbe probes console i in the background, so that a console that hangs does not hide the
// recovery of another. requested means that an operator has called RetryNow.
func (c *Client) startProbe(i int, fullProbe, requested bool) {
	con := c.consoles[i]
	if con.probesInFlight.Load() > 0 && !requested {
		return
	}
	con.probesInFlight.Add(1)
	_ = c.lifetime.start(func(ctx context.Context) { // a closed client needs no probe
		defer con.probesInFlight.Add(-1)
		err := c.Ping(ctx, i)
		if c.recordPing(i, err) {
			c.queryForRecovery(ctx, i)
		}
		if fullProbe {
			c.probeAfterPing(ctx, i, err, requested)
		}
		c.failBack(requested)
	})
}

// recoverySignal returns a channel that is closed when a console responds again after an outage.
// Without it, callers would wait for the end of their backoff, many minutes after SCOM has
// recovered. c.mu must be held.
func (c *Client) recoverySignal() <-chan struct{} {
	if c.selection.recovered == nil {
		c.selection.recovered = make(chan struct{})
		c.selection.awaited = map[int]bool{}
		for i := range c.consoles {
			c.selection.awaited[i] = false
		}
		c.ensureProber()
	}
	return c.selection.recovered
}

// currentRecoverySignal returns the channel of recoverySignal, or nil if no recovery is awaited.
func (c *Client) currentRecoverySignal() <-chan struct{} {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.selection.recovered
}

// recordPing records a ping of console i during an outage, while callers wait in their backoff. It
// ends that backoff if an earlier ping failed and this one succeeded. It reports whether the
// console should also get a test query, because SCOM may be down although the ping succeeds.
func (c *Client) recordPing(i int, err error) (queryDue bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wasDown, awaited := c.selection.awaited[i]
	state := &c.selection.candidates[i]
	now := time.Now()
	switch {
	case !awaited:
	case err != nil:
		c.selection.awaited[i] = true
		state.inOutage = true
	case wasDown:
		c.switchAndEndBackoff(i)
	case state.inOutage || c.selection.failedRepeatedly && c.consoles[i].health.mayBeRestarting():
		// Test with a query. A single failure does not lead here, since the backoff after it is
		// short anyway.
		return !now.Before(state.nextQueryAt) && !now.Before(state.notBefore)
	default:
		c.selection.stopAwaiting(i)
	}
	return false
}

// queryForRecovery sends a minimal query to console i during an outage, and ends the callers'
// backoff if the outage is over. Success shows a recovery only if the console has failed an earlier
// probe. Otherwise the console is overloaded, or fails only for the callers' queries, and the
// backoff continues.
func (c *Client) queryForRecovery(ctx context.Context, i int) {
	const logOnInterval = 10 * time.Second // minimum time between log-ons while SCOM reports an outage
	con := c.consoles[i]
	var err error
	s := con.sessions.peek()
	if con.sessions.sinceLogOn() >= logOnInterval && con.logOnPause() == 0 {
		s, err = con.sessions.getOrLogOn(ctx, nil)
	} else if s == nil {
		return
	}
	if err == nil {
		err = con.checkReadAccess(ctx, s)
	}
	f, failed := errors.AsType[*rest.Failure](err)
	c.mu.Lock()
	defer c.mu.Unlock()
	_, awaited := c.selection.awaited[i]
	switch state := &c.selection.candidates[i]; {
	case !awaited:
	case failed && (con.account.HasFailed() || slices.Contains(restartCauses, f.Cause)):
		state.inOutage = true
		state.nextQueryAt = time.Now().Add(f.RetryAfter)
	case state.inOutage: // the query succeeded, or got a different kind of error, which the callers must report
		state.inOutage = false
		c.switchAndEndBackoff(i)
	default:
		c.selection.stopAwaiting(i)
	}
}

// switchAndEndBackoff switches to console i, which responds again, and ends the callers' backoff. Without the
// switch, the callers might retry at a console that is still down, and begin another backoff. c.mu
// must be held.
func (c *Client) switchAndEndBackoff(i int) {
	c.switchTo(i, "a web console responds again")
	c.selection.signalRecovery()
}

// probeAfterPing records a ping of a console that is not in use. It then sends a real query, if
// only that can show whether the console has recovered.
func (c *Client) probeAfterPing(ctx context.Context, i int, pingErr error, requested bool) {
	con := c.consoles[i]
	now := time.Now()
	c.mu.Lock()
	healthySince := &c.selection.candidates[i].healthySince
	switch {
	case pingErr != nil:
		*healthySince = time.Time{}
	case healthySince.IsZero():
		*healthySince = now
	}
	c.mu.Unlock()
	if pingErr != nil || !con.health.needsProbeQuery() {
		return
	}
	s := con.sessions.peek()
	if s == nil || s.suspect.Load() {
		due := con.logOnPause() == 0 && con.sessions.sinceLogOn() >= time.Minute
		if con.usable() && (requested || due) {
			s = nil
		} else if s == nil {
			return
		}
	}
	if con.probeWithQuery(ctx, s) == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	*healthySince = time.Time{}
}

// probeWithQuery checks that the console works, by querying an alert that does not exist. If s is
// nil, it gets a session first, which may log on.
func (c *console) probeWithQuery(ctx context.Context, s *session) error {
	var err error
	if s == nil {
		s, err = c.sessions.getOrLogOn(ctx, nil)
	}
	if err == nil {
		err = c.checkReadAccess(ctx, s)
	}
	if err == nil {
		c.health.recordQuerySuccess()
	}
	if f, failed := errors.AsType[*rest.Failure](err); failed && isLogOnRejection(f) {
		// The failure's text gives the time of the next log-on.
		c.recordFailure(f, time.Now())
	}
	return err
}

// failbackDelay returns how long console i must pass its probes before it is used again. c.mu must
// be held.
func (c *Client) failbackDelay(i int) time.Duration {
	const maxDoublings = 6 // about five hours with the default delay
	return c.cfg.FailbackDelay << min(c.selection.candidates[i].failedFailbacks, maxDoublings)
}

// failBack switches to the console with the highest priority that has passed its probes for long
// enough. If an operator has requested a retry, one passed probe is enough.
func (c *Client) failBack(requested bool) {
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.selection.current {
		healthySince := &c.selection.candidates[i].healthySince
		tooSoon := !requested && now.Sub(*healthySince) < c.failbackDelay(i)
		if healthySince.IsZero() || tooSoon || !c.consoles[i].usable() || c.consoles[i].health.needsProbeQuery() {
			continue
		}
		*healthySince = time.Time{} // if the console fails again, its delay starts anew
		c.switchTo(i, "returning to a preferred web console")
		c.selection.halfOpen = true
		return
	}
}

// Ping checks that a console responds, without logging on; i is an index into the result of Status.
// Any response from the web application counts, even a challenge for Windows authentication.
func (c *Client) Ping(ctx context.Context, i int) error {
	err := c.consoles[i].ping(ctx)
	if err != nil && ctx.Err() == nil {
		return fmt.Errorf("console %s: %w", c.consoles[i].conf.Name, err)
	}
	return err
}

// ping sends an anonymous request, and records the result in the console's health. An error is a
// *rest.Failure, or the error of ctx.
func (c *console) ping(ctx context.Context) error {
	start := time.Now()
	resp, err := c.fetch(ctx, authModeRequest)
	switch {
	case err != nil:
	case resp.status == http.StatusOK && rest.LooksLikeHTML(resp.body):
		err = &rest.Failure{Class: alert.FaultTransport, Cause: alert.CauseWrongPath, Err: rest.ErrHTML}
	case resp.status == http.StatusOK, resp.status == http.StatusUnauthorized:
		c.recordAuthMode(resp)
	case resp.status == http.StatusForbidden, resp.status == rest.StatusLoginTimeout:
	default:
		err = statusFailure(resp)
	}
	if err != nil {
		if ctx.Err() != nil {
			return ctx.Err()
		}
		c.health.recordProbe(0, false)
		return err
	}
	c.health.recordProbe(time.Since(start), true)
	return nil
}

// restartCauses are the causes of a console's failures while its management server or database restarts.
var restartCauses = []alert.Cause{
	alert.CauseDataAccessService, alert.CauseDatabase, alert.CauseServerError, alert.CauseSlow,
}

// causesClearedByPing are the causes of failures that a successful ping proves to be over.
var causesClearedByPing = []alert.Cause{
	alert.CauseUnreachable,
	alert.CauseUnknownName,
	alert.CauseNoTLS,
	alert.CauseTLSRequired,
	alert.CauseCertificate,
	alert.CauseUnknownAuthority,
	alert.CauseMissingIntermediate,
	alert.CauseWrongHost,
	alert.CauseCertificateExpired,
	alert.CauseProxyLogin,
	alert.CauseProxyScheme,
	alert.CauseProxyRejects,
	alert.CauseTLSVersion,
	alert.CauseTLSCipher,
	alert.CauseTLSCut,
	alert.CauseTLSCertificate,
	alert.CauseTLSOther,
}
