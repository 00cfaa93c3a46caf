package failover

import (
	"context"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

const (
	// lastedFor is how long the Primary must lead after a fail-back for it to count as a good one.
	lastedFor = 10 * time.Minute
	// leastBackoff and mostBackoff bound the delay after a fail-back that failed or was undone.
	leastBackoff = time.Minute
	mostBackoff  = 24 * time.Hour
)

// failback is what a leader remembers of the Primary between two checks.
type failback struct {
	since   time.Time // when all conditions were first met; zero: they are not
	start   uint64    // of the Primary's process at that time
	applied [2]uint64 // this node's applied index two checks ago, and at the last one
	failed  int       // handovers that failed in this term
	asked   time.Time // when the Primary was last asked for its Ability
	lacks   string    // its answer; empty: it can do all that this node does
}

// checkFailback hands over to the Primary once it has been well for long enough.
func (c *Controller) checkFailback(ctx context.Context, v cluster.View, f *failback) Return {
	to := c.cfg.Node.Primary()
	cfg, err := c.cfg.Settings.Of(v.State.ConfigNumber())
	if to == v.NodeID || err != nil {
		return Return{}
	}
	if cfg.Failback == "manual" {
		return Return{To: to, Held: "Failback is manual: scomconnector transfer --to " + to}
	}
	if held := c.notReady(ctx, to, f); held != "" {
		f.since = time.Time{}
		return Return{To: to, Held: held}
	}
	if f.since.IsZero() {
		m, _ := v.Member(to)
		f.since, f.start = time.Now(), m.Start
	}
	due := f.since.Add(backoff(cfg.FailbackDelay, undone(v.State.Changes(), to, time.Now())+f.failed))
	if time.Now().Before(due) {
		return Return{To: to, At: due}
	}
	if held := c.lacksFor(ctx, to); held != "" { // the last answer may be old
		f.since = time.Time{}
		return Return{To: to, Held: held}
	}
	why := cluster.Reason{Cause: cluster.CauseFailback, Text: fmt.Sprintf("%s has been healthy for %v", to, time.Since(f.since).Round(time.Second))}
	if err := c.order(ctx, to, why); err != nil {
		c.cfg.Log.Warn("the planned failover to the Primary failed; retrying later", "to", to, "error", err)
		f.failed++
		f.since = time.Time{}
		return Return{To: to, Held: err.Error()}
	}
	return Return{}
}

// notReady says why the Primary must not lead yet; empty: it may.
func (c *Controller) notReady(ctx context.Context, to string, f *failback) string {
	if err := c.Unfit(to); err != nil {
		return Reason(err)
	}
	v := c.cfg.Cluster.View()
	self, _ := v.Member(v.NodeID)
	m, _ := v.Member(to)
	// With Timing relaxed, a healthy follower can take longer than one check to learn of a commit and report it.
	applied := f.applied[0]
	f.applied = [2]uint64{f.applied[1], self.Applied}
	switch {
	case m.Applied < applied:
		return fmt.Sprintf("%s has applied entry %d of %d", to, m.Applied, applied)
	case !f.since.IsZero() && m.Start != f.start:
		return to + " was restarted"
	case m.Space != "" && self.Space == "":
		return to + ": " + m.Space
	}
	if time.Since(f.asked) >= probeAgain {
		f.asked = time.Now()
		f.lacks = c.lacksFor(ctx, to)
	}
	return f.lacks
}

// lacksFor says which part of this node's work the other one could not do; empty: it could do all.
func (c *Controller) lacksFor(ctx context.Context, id string) string {
	theirs, err := AbilityCall.Ask(ctx, c.cfg.Peers, id, AbilityQuestion{})
	if err != nil {
		return err.Error()
	}
	if theirs.Version != c.version() {
		return id + " has not received the settings in use yet"
	}
	if why := c.mismatch(ctx, id).Password; why != "" {
		return why
	}
	lacks := theirs.Lacks()
	if lacks == "" {
		return ""
	}
	// This node may lack the same.
	if mine, outage := c.present(ctx); outage && theirs.Any() && theirs.covers(mine) {
		return ""
	}
	return lacks
}

// backoff is the delay of the next fail-back after so many bad ones.
func backoff(delay time.Duration, bad int) time.Duration {
	for range bad {
		if delay = max(2*delay, leastBackoff); delay >= mostBackoff {
			return mostBackoff
		}
	}
	return delay
}

// undone counts the fail-backs in a row after which the Primary was soon lost, or could not do the work. One that lasted
// ends the row; one that ended as planned does not count.
func undone(newestFirst []state.Change, primary string, now time.Time) int {
	bad := 0
	for i, c := range slices.Backward(newestFirst) {
		if c.Node != primary || c.Cause != string(cluster.CauseFailback) {
			continue
		}
		end, cause := now, cluster.Cause("")
		for j := i - 1; j >= 0; j-- {
			if next := newestFirst[j]; next.Node != primary {
				end, cause = next.At, cluster.Cause(next.Cause)
				break
			}
		}
		switch {
		case end.Sub(c.At) >= lastedFor:
			bad = 0
		case cause == cluster.CauseWork, cause == cluster.CauseLost, cause == cluster.CauseTakeover:
			bad++
		}
	}
	return bad
}
