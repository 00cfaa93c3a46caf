package failover

import (
	"context"
	"time"

	"scomconnector/cluster"
)

const (
	// outageBefore is how long a leader must be unable to do its work before it hands over, unless the fault is local.
	outageBefore = 5 * time.Minute
	// orderAgain is the pause after a handover that failed.
	orderAgain = time.Minute
)

// lack is what a leader remembers of its own Ability between two checks.
type lack struct {
	since time.Time // zero: it can do everything
	next  time.Time // no check before
}

// checkWork has a leader that cannot deliver hand over to a node that can do strictly more.
func (c *Controller) checkWork(ctx context.Context, v cluster.View, l *lack) {
	if time.Now().Before(l.next) {
		return
	}
	mine, outage := c.present(ctx)
	if !outage || mine.Version == 0 || mine.Lacks() == "" {
		*l = lack{}
		return
	}
	if l.since.IsZero() {
		l.since = time.Now()
	}
	if !mine.lacksLocally() {
		l.next = time.Now().Add(probeAgain)
		if time.Since(l.since) < outageBefore {
			return
		}
	}
	if err := c.giveWay(ctx, v, mine.Lacks(), func(_ cluster.MemberView, theirs Ability) bool { return theirs.exceeds(mine) }); err != nil {
		l.next = time.Now().Add(orderAgain)
	}
}

// giveWay hands over to the first other node that fits.
func (c *Controller) giveWay(ctx context.Context, v cluster.View, why string, fits func(m cluster.MemberView, theirs Ability) bool) error {
	for _, to := range c.cfg.Node.Workers() {
		if to == v.NodeID || c.Unfit(to) != nil {
			continue
		}
		m, _ := v.Member(to)
		theirs, err := AbilityCall.Ask(ctx, c.cfg.Peers, to, AbilityQuestion{})
		if err == nil {
			err = c.mismatch(ctx, to).wrongPassword(to)
		}
		if err != nil || !fits(m, theirs) {
			c.cfg.Log.Debug("no planned failover", "to", to, "reason", why, "lacks", theirs.Lacks(), "error", err)
			continue
		}
		c.cfg.Changes.Warn("failing over to a node that can deliver more", "to", to, "reason", why)
		if err = c.order(ctx, to, cluster.Reason{Cause: cluster.CauseWork, Text: why}); err != nil {
			c.cfg.Log.Warn("the planned failover failed", "to", to, "error", err)
		}
		return err
	}
	return nil
}

// fullDisk is what a leader remembers of its disk between two checks.
type fullDisk struct {
	next time.Time // no check before
}

// checkSpace has a leader whose disk is nearly full hand over, while it still can, to a node that has room and can do as much.
func (c *Controller) checkSpace(ctx context.Context, v cluster.View, f *fullDisk) {
	self, _ := v.Member(v.NodeID)
	if self.Space == "" || time.Now().Before(f.next) {
		return
	}
	f.next = time.Now().Add(probeAgain)
	mine := c.Ability(ctx)
	err := c.giveWay(ctx, v, v.NodeID+": "+self.Space, func(m cluster.MemberView, theirs Ability) bool { return m.Space == "" && theirs.covers(mine) })
	if err != nil {
		f.next = time.Now().Add(orderAgain)
	}
}
