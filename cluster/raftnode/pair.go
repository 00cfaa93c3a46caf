package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/claims"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
)

// pairTiming holds the additional timeouts of a cluster of two. Both voters are needed for a
// commit, so a leader must demote a lost follower before its own lease ends. Afterwards it cannot.
// With a lease of 1 s, the demotion was measured at 0.75 to 0.88 s after the loss.
type pairTiming struct {
	rpcTimeout time.Duration // limits one message, so that a silent link is noticed within the lease
	maxSilence time.Duration // the follower is lost after this long without a response
	maxStall   time.Duration // the follower is lost if it responds but nothing commits for this long
	// claimTimeout limits one access to the claims. Together with maxSilence and one write to the
	// disk, it must be less than the lease.
	claimTimeout time.Duration
}

var pairTimings = map[string]struct {
	timing
	pairTiming
}{
	"lan": {
		timing{
			heartbeat:         time.Second,
			election:          time.Second,
			lease:             time.Second,
			commit:            250 * time.Millisecond,
			heartbeatInterval: 200 * time.Millisecond,
		},
		pairTiming{
			rpcTimeout:   250 * time.Millisecond,
			maxSilence:   400 * time.Millisecond,
			maxStall:     time.Second,
			claimTimeout: 200 * time.Millisecond,
		},
	},
	"relaxed": { // a pause of 0.8 s costs neither a connection nor the follower's vote
		timing{
			heartbeat:         2 * time.Second,
			election:          2 * time.Second,
			lease:             2 * time.Second,
			commit:            400 * time.Millisecond,
			heartbeatInterval: 50 * time.Millisecond,
		},
		pairTiming{
			rpcTimeout:   time.Second,
			maxSilence:   1100 * time.Millisecond,
			maxStall:     2 * time.Second,
			claimTimeout: 500 * time.Millisecond,
		},
	},
}

// isPair reports whether the cluster has exactly two members, so that a majority needs both. That
// also holds if one is a witness.
func (c Config) isPair() bool { return len(c.Members) == 2 }

// pair returns the timeouts of a pair, or nil for any other cluster.
func (c Config) pair() *pairTiming {
	if !c.isPair() {
		return nil
	}
	p := pairTimings[c.Timing].pairTiming
	return &p
}

// claimArbiter returns the arbiter of a pair that uses claims, or nil.
func (c Config) claimArbiter() claims.Arbiter {
	switch {
	case !c.isPair() || c.PairTakeover != takeoverClaim:
		return nil
	case c.Claims != nil:
		return c.Claims
	}
	return claims.NewShare(c.ClaimDir)
}

func (c Config) timing() timing {
	t := timings[c.Timing].forRole(c.Role)
	if c.isPair() {
		t = pairTimings[c.Timing].timing
	}
	t.heartbeatInterval = cmp.Or(c.HeartbeatInterval, t.heartbeatInterval)
	return t
}

const (
	// stallCheckInterval is how often the leader of a pair checks for progress while entries are
	// uncommitted.
	stallCheckInterval = 50 * time.Millisecond
	// A follower that is lost again within revoteResetAge of its promotion waits minRevoteDelay for
	// the next one. The delay doubles up to maxRevoteDelay. Otherwise a follower with a slow disk
	// would be demoted every second.
	minRevoteDelay = 2 * time.Second
	maxRevoteDelay = time.Minute
	revoteResetAge = time.Minute
)

// revoteDelay is the backoff before a demoted follower gets its vote back.
type revoteDelay struct {
	demotedAt, promotedAt time.Time
	pause                 time.Duration
	index                 uint64 // the log index of the demotion
}

func (r *revoteDelay) recordDemotion(now time.Time, index uint64) {
	switch {
	case r.demotedAt.IsZero() || now.Sub(r.promotedAt) > revoteResetAge:
		r.pause = 0
	default:
		r.pause = min(max(minRevoteDelay, 2*r.pause), maxRevoteDelay)
	}
	r.demotedAt = now
	r.index = index
}

func (r *revoteDelay) hasElapsed(now time.Time) bool {
	return r.demotedAt.IsZero() || now.Sub(r.demotedAt) >= r.pause
}

// guardPair runs on the leader of a pair, and demotes a lost follower before the lease ends. If
// claims are in use, it claims the next epoch first, because the follower may be taking over at the
// same time.
func (t *term) guardPair(ctx context.Context) {
	if t.pair == nil {
		return
	}
	p := t.peerList[0] // a pair has exactly one peer
	progress := commitProgress{at: time.Now(), allCommitted: true}
	for t.awaitPairCheck(ctx, p, progress) {
		if !t.raft.isVoter(p.NodeID) || t.raft.unlistedVoter() != "" {
			progress.at = time.Now()
			continue
		}
		reason := t.checkFollower(p, &progress)
		if reason == "" {
			continue
		}
		if err := t.continueAlone(ctx, p, reason); err != nil {
			if errors.Is(err, errClaimLost) {
				return
			}
			t.log.Debug("the standby cannot be demoted yet", "error", err)
		}
	}
}

// awaitPairCheck waits until the follower could count as lost, or until the next tick. It returns
// false if ctx ends.
func (t *term) awaitPairCheck(ctx context.Context, p *remote, last commitProgress) bool {
	if !last.allCommitted {
		return t.tick(ctx, stallCheckInterval)
	}
	return t.tickOrDeadline(ctx, checkInterval, later(p.lastAck(), t.startedAt).Add(t.pair.maxSilence))
}

// commitProgress records when the commit index last advanced or was level with the log.
type commitProgress struct {
	commit       uint64
	at           time.Time
	allCommitted bool // if true, a stall counts from the next check that finds an uncommitted entry
}

// checkFollower returns why the follower counts as lost, or "". It updates last.
func (t *term) checkFollower(p *remote, last *commitProgress) string {
	now := time.Now()
	if g := p.Status(); g.IsOlder() && t.mayLead() { // see mustLoseVote
		return "it runs the older release " + g.Version
	}
	if silent := now.Sub(later(p.lastAck(), t.startedAt)); silent > t.pair.maxSilence {
		return fmt.Sprintf("it has not responded for %v", silent.Round(time.Millisecond))
	}

	r := t.inst.raft
	commit := r.CommitIndex()
	allCommitted := commit == r.LastIndex()
	if commit != last.commit || allCommitted || last.allCommitted {
		*last = commitProgress{commit: commit, at: now, allCommitted: allCommitted}
	}
	if now.Sub(last.at) > t.pair.maxStall {
		return fmt.Sprintf("it responds, but has confirmed nothing for %v", now.Sub(last.at).Round(time.Millisecond))
	}
	return ""
}

// errClaimLost means that this node did not win the claim, so the other node may continue alone.
var errClaimLost = errors.New("the other node has claimed the next epoch")

// continueAlone demotes the follower. If claims are in use, it claims the next epoch first, and
// begins it afterwards. The follower may return meanwhile, but must not get its vote back, because
// the claimed epoch could then never begin.
func (t *term) continueAlone(ctx context.Context, p *remote, reason string) (err error) {
	t.demoting.Store(true)
	defer func() {
		if err != nil || t.takeover.claims == nil { // otherwise the term ends
			t.demoting.Store(false)
		}
	}()
	if !t.raft.isVoter(p.NodeID) {
		return errors.New("it has lost its vote already")
	}

	next := state.Epoch{Number: t.state.Token().Epoch.Number + 1, Node: t.cfg.NodeID}
	if t.takeover.claims != nil {
		if err := t.takeover.claim(ctx, next.Number, t.pair.claimTimeout); err != nil {
			t.log.Error("no longer leader: the other node is lost, and this node did not get the claim to continue alone",
				"member", p.NodeID, "lost", reason, "error",
				err)
			t.drop("the claim was not won")
			return errClaimLost
		}
	}

	f := t.inst.raft.DemoteVoter(raft.ServerID(p.NodeID), 0, t.pair.maxSilence)
	if err := t.raft.awaitFuture(ctx, f); err != nil {
		if t.takeover.claims != nil {
			t.takeover.claimResolved.Store(false) // if this leadership ends here, the claim must still be used
		}
		return err
	}

	p.recordDemotion(f.Index())
	t.status.setLeader(phaseAlone, "", "")
	t.log.Warn("the other node is lost: continuing alone until it has caught up", "member", p.NodeID, "lost", reason)
	if t.takeover.claims == nil {
		return nil
	}

	why := cluster.Reason{Cause: cluster.CauseAlone, Text: p.NodeID + " was lost"}
	err = t.folder.SaveForcedEpoch(folder.ForcedEpoch{Epoch: next, Reason: why}, t.token.Epoch, f.Index())
	if err != nil {
		t.fail(err)
		return err
	}
	t.restartInNewEpoch()
	return nil
}
