package raftnode

import (
	"context"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/poller/kit/retry"
)

// stepDown tries to hand over before this node stops.
func (n *Node) stepDown(t *term) {
	n.raft.leaving.Store(true)
	ctx, cancel := context.WithTimeout(context.Background(), lead.HandoverTimeout)
	defer cancel()
	target, why := n.terms.AwaitSuccessor(ctx)
	if target == "" {
		if len(n.peers) > 0 {
			n.log.Warn("stopping without a planned failover", "reason", why)
		}
		return
	}

	err := n.terms.HandOver(ctx, target, cluster.Reason{Cause: cluster.CauseStop, Text: n.cfg.NodeID + " was stopped"})
	if err == nil {
		// With two voters, the new leader's first commit needs this node.
		err = n.terms.AwaitTerm(ctx, target, t.token, t.token.Term)
	}
	if err != nil {
		n.log.Warn("stopping without a planned failover", "to", target, "error", err)
		return
	}

	if !n.awaitThirdVoter(ctx, target) {
		n.log.Warn("the new leader needs this node's vote: there is no leader until this node runs again", "leader", target,
			"do", "start this node again soon, with the same Members as the others")
	}
}

// awaitThirdVoter waits until the new leader no longer needs this node's vote, and reports whether
// that came about. A leader with two voters needs that vote to keep leading, unless it is
// configured as a pair. If its Members differs from this node's, it may be about to add a third
// voter, which also needs this node's vote.
func (n *Node) awaitThirdVoter(ctx context.Context, leader string) (mayStop bool) {
	for n.raft.voterCount() == 2 {
		peerStatus := n.peers[leader].Status()
		switch {
		case peerStatus.MemberCount == 2:
			return true
		case peerStatus.MembersHash == n.membersHash || !retry.Sleep(ctx, termRetryInterval):
			return false
		}
	}
	return true
}
