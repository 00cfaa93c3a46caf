package scom

import (
	"time"

	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/auth"
)

// minRetryNowInterval is the minimum time between two effective calls of RetryNow. Pressing a
// button repeatedly must not lock an account.
const minRetryNowInterval = 5 * time.Second

// RetryNow ends the client's pauses, because an operator wants SCOM to be queried now. Consoles
// that were unreachable, or had requested a pause, are tried again in priority order. A console
// with a higher priority than the one in use is used again as soon as it passes a probe. Within
// five seconds of the last effective call, RetryNow does nothing and returns false.
//
// A rejected password is retried only if the parameter unlocked is true, which means that the
// operator has confirmed that the account was unlocked, or its password corrected in the directory.
// That resets the count of its rejections.
//
// RetryNow sends no query itself; the next Poll does. A caller that sleeps between polls should
// therefore wake up afterwards.
func (c *Client) RetryNow(unlocked bool) bool {
	if unlocked { // this may wait for the cluster, so it runs without c.mu
		c.cfg.Lockout.AllowRetry(auth.LockoutOwner, true)
	}
	now := time.Now()
	c.mu.Lock()
	defer c.mu.Unlock()
	sel := &c.selection
	if c.lifetime.ctx.Err() != nil || now.Sub(sel.retryRequestedAt) < minRetryNowInterval {
		return false
	}
	sel.retryRequestedAt = now
	for _, con := range c.consoles {
		con.sessions.allowRenewal()
		con.eventSessions.allowRenewal()
		con.account.EndOutagePause()
	}
	// Check the standby consoles again at once, since one of them may have rejected the account.
	c.nextComparisonAt = now
	if sel.candidates[sel.current].down { // the console in use does not work
		for i, con := range c.consoles {
			if con.usable() {
				c.switchTo(i, "retrying the web consoles on request")
				break
			}
		}
	}
	for i := range sel.candidates {
		sel.candidates[i].down = false
		sel.candidates[i].notBefore = time.Time{}
	}
	if sel.proberRunning {
		retry.Wake(sel.retryRequests)
	}
	sel.signalRecovery()
	return true
}
