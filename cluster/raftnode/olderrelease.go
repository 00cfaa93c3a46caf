package raftnode

import (
	"context"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// This file guards the upgrade to any release that adds a kind of command. An older member stops at
// the first command that it does not know, so an elected node passes leadership to such a member if
// it can. Otherwise it takes their votes before it commits such a command. So an older member has a
// vote only as long as it can read the log, and the leader keeps its majority when the member stops.

// olderStopTimeout limits the wait for an older leader's process to end after its handover.
const olderStopTimeout = 2 * time.Second

// yieldToOlderMember hands a term that has just begun to an older member that can lead. Avoiding the
// election would not be enough: this node may have the longest log, and a witness may hand over to it.
func (t *term) yieldToOlderMember(ctx context.Context) {
	for _, p := range t.peerList {
		g := p.Status().Greeting
		if g.IsOlder() && t.cause == cluster.CauseStop && p.NodeID == t.previous {
			t.awaitStop(ctx, p)
		}
		if !t.terms.LeavesLeadTo(g, t.previous, t.cause) || !t.raft.isVoter(p.NodeID) || !t.responds(ctx, p) {
			continue
		}
		why := cluster.Reason{Cause: cluster.CauseTransfer, Text: t.cfg.NodeID + " runs a newer release"}
		err := t.terms.HandOver(ctx, p.NodeID, why)
		if err == nil {
			return
		}
		t.log.Warn("a member of an older release cannot become leader", "member", p.NodeID, "error", err)
	}
}

// awaitStop waits for the end of a member that has handed over because it is being stopped. A
// command that it does not know would turn its planned stop into a failure.
func (t *term) awaitStop(ctx context.Context, p *remote) {
	ctx, cancel := context.WithTimeout(ctx, olderStopTimeout)
	defer cancel()
	t.inst.raft.Barrier(olderStopTimeout) // the member waits for the TermStart's commit, which the next entry reports
	for t.responds(ctx, p) && retry.Sleep(ctx, termRetryInterval) {
	}
}

// responds queries the member's status, because the last poll may predate its loss or its return.
func (t *term) responds(ctx context.Context, p *remote) bool {
	ctx, cancel := context.WithTimeout(ctx, peer.StatusTimeout)
	defer cancel()
	_, err := t.others.call(ctx, p.Member, request{Op: opStatus})
	return err == nil
}

// olderVoter returns the last greeting of a voter that runs an older release, or the zero value. It
// finds none while there is an unlistedVoter, because a demotion could then cost the majority.
func (t *term) olderVoter() greeting {
	for _, p := range t.peerList {
		if g := p.Status().Greeting; g.IsOlder() && t.raft.isVoter(p.NodeID) && t.raft.unlistedVoter() == "" {
			return g
		}
	}
	return greeting{}
}

// mustLoseVote reports whether the member is the next to be demoted, so that no older voter remains.
// Absent voters of any release come first, because their demotion needs the older voters' votes. A
// leader that may not work demotes nobody, since it needs a successor.
func (t *term) mustLoseVote(p *remote) bool {
	if !t.olderVoter().IsOlder() || !t.mayLead() || !t.raft.isVoter(p.NodeID) {
		return false
	}
	isAbsentVoter := func(p *remote) bool {
		isAbsent := !p.Status().IsReachable() || p.lastAck().Before(t.startedAt)
		return isAbsent && t.raft.isVoter(p.NodeID)
	}
	if slices.ContainsFunc(t.peerList, isAbsentVoter) {
		return isAbsentVoter(p)
	}
	return p.Status().IsOlder()
}

// awaitVotersSupport waits for the demotion of the older voters, unless they can apply op.
func (t *term) awaitVotersSupport(ctx context.Context, op state.Op) error {
	for {
		switch err := t.olderVoter().CheckSupports(op); {
		case err == nil:
			return nil
		case t.ctx.Err() != nil:
			return cluster.ErrTermOver
		case !t.mayLead():
			return err
		case !retry.Sleep(ctx, proposeRetryInterval):
			return ctx.Err()
		}
	}
}

// overruleOlderRelease begins an epoch above that of an older member, which has taken over while
// this node was the only voter. That member could not read this node's merge, but this node can read
// the member's. So the member must be the one that rejoins.
func (tk *takeover) overruleOlderRelease(ctx context.Context, nodeID string) error {
	next, err := tk.claimForOperator(ctx, tk.others.highestEpoch()+1, true)
	if err != nil {
		return err
	}
	return tk.beginEpoch(next, cluster.Reason{
		Cause: cluster.CauseTakeover,
		Text:  nodeID + " had taken over, but runs an older release",
	})
}
