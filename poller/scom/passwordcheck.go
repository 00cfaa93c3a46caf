package scom

import (
	"context"
	"time"

	"scomconnector/poller/scom/auth"
)

// testPassword logs on in the background, at most once a minute, after a server has rejected the
// account. A working session needs no logons, so the rejection would otherwise count for as long as
// that session lasts. The current session and connections stay in use if the log-on fails. Kerberos
// needs no such test, since each new ticket tests the password.
func (c *console) testPassword() {
	if credentials := c.conf.credentials(); credentials.SendsPassword() {
		c.sessions.renewInBackground()
		return
	}
	s := c.sessions.peek()
	if s == nil || c.conf.Auth != auth.Windows || c.logOnPause() > 0 {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.passwordTestedAt) < minRenewInterval {
		return
	}
	c.passwordTestedAt = time.Now()
	_ = c.client.lifetime.start(func(ctx context.Context) { // a closed client needs no test
		_ = c.checkReadAccess(auth.WithNewConnection(ctx), s)
	})
}
