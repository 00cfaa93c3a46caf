package failover

import (
	"cmp"
	"context"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/kit/retry"
)

const (
	// askEvery is how often the leader asks a standby, which mostly answers with its last probe.
	askEvery = 3 * time.Second
	// readyHolds is how long a probe that found no lack will do for that. Each one connects to SCOM and to every destination.
	readyHolds = 30 * time.Second
	// lackHolds is the same for a probe that found one.
	lackHolds = 5 * time.Second
	// ownLackAfter is longer than the probes of two nodes can disagree on an outage that both have.
	ownLackAfter = 12 * time.Second
)

// Lack is why a standby could not deliver everything.
type Lack struct {
	Why string
	// Own: for some time the leader could do more. Otherwise the fault may be a server's, or passing.
	Own bool
}

// readiness is the last answer of one standby.
type readiness struct {
	Lack
	of         compared
	at         time.Time
	worseSince time.Time // than the leader; zero: it is not
}

// WatchStandbys finds what a standby lacks before a failover does, until ctx ends.
func (c *Controller) WatchStandbys(ctx context.Context) {
	for range retry.Every(ctx, checkEvery) {
		v := c.cfg.Cluster.View()
		for _, id := range c.cfg.Node.Workers() {
			if m, _ := v.Member(id); v.Leading && id != v.NodeID && m.Present() && c.version() > 0 {
				c.checkStandby(ctx, id, compared{v.Token, m.Start})
			}
		}
	}
}

// checkStandby asks when that is due, and at once after a failover or a restart.
func (c *Controller) checkStandby(ctx context.Context, id string, of compared) {
	c.mu.Lock()
	last := c.ready[id]
	c.mu.Unlock()
	if last.of == of && time.Since(last.at) < askEvery {
		return
	}
	theirs, err := c.abilityOf(ctx, id, AbilityQuestion{MaxAge: readyHolds})
	if err == nil && theirs.Version != c.version() {
		return // the settings are on their way
	}
	now := readiness{Lack: Lack{Why: lacking(theirs, err)}, of: of, at: time.Now()}
	switch {
	case now.Why == "":
	case err == nil && theirs.Missing == "" && theirs.covers(c.Answer(ctx, AbilityQuestion{MaxAge: lackHolds})):
		now.Why += "; the leader fails the same check"
	case last.worseSince.IsZero() || last.of.token != of.token || now.at.Sub(last.at) > readyHolds:
		now.worseSince = now.at
	default:
		now.worseSince, now.Own = last.worseSince, theirs.Missing != "" || now.at.Sub(last.worseSince) >= ownLackAfter
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.ready[id] = now
}

// lacking says why the node that has given this answer is not ready; empty: it is.
func lacking(theirs Ability, err error) string {
	if err != nil {
		return "its readiness check failed: " + err.Error()
	}
	return cmp.Or(theirs.Lacks(), theirs.Missing)
}

// Lacks are those of the standbys in contact; none unless this node leads.
func (c *Controller) Lacks(v cluster.View) map[string]Lack {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := map[string]Lack{}
	for id, last := range c.ready {
		m, _ := v.Member(id)
		if m.Start != last.of.start { // a rolling restart asks just now whether the leader may be stopped
			last.Why = cmp.Or(last.Why, "it has just started, and is being checked")
		}
		if v.Leading && v.Token == last.of.token && m.Fault == "" {
			all[id] = last.Lack
		}
	}
	return all
}
