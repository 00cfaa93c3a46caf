package scom

import (
	"context"
	"errors"
	"time"

	"scomconnector/poller/scom/auth"
	"scomconnector/poller/scom/rest"
)

// checkStandby looks for faults of a console that is not in use, before that console is needed. It
// does not log on at a healthy console. With Windows authentication, or without a session, it
// therefore sends only an anonymous request, which finds faults of IIS and the web console but not
// of SCOM behind them. Once the console has failed, the prober (prober.go) takes over.
func (c *Client) checkStandby(ctx context.Context, standby *console) {
	if s := standby.status().State; s == StateFailing && !standby.health.seemsRecovered() {
		return
	}
	err := standby.ping(ctx)
	if f, failed := errors.AsType[*rest.Failure](err); failed {
		c.recordStandbyFailure(standby, f)
		standby.health.allowRecoveryByProbe()
		return
	}
	s := standby.sessions.peek()
	if err != nil || s == nil || standby.conf.Auth != auth.Network {
		// Send no query that needs a log-on. With Windows authentication, even a query in an
		// existing session logs on, to authenticate its connection.
		return
	}
	err = standby.checkReadAccess(ctx, s)
	if err != nil && s.suspect.Load() && standby.logOnPause() == 0 { // perhaps only the session is broken
		err = standby.probeWithQuery(ctx, nil)
	}
	if f, failed := errors.AsType[*rest.Failure](err); failed && !errors.Is(err, errSessionExpired) {
		c.recordStandbyFailure(standby, f)
	}
}

// recordStandbyFailure records the failure of a console that is not in use, and starts probing it.
func (c *Client) recordStandbyFailure(standby *console, f *rest.Failure) {
	standby.recordFailure(f, time.Now())
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ensureProber()
}
