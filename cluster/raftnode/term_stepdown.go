package raftnode

import (
	"context"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/poller/kit/retry"
)

// stepDown hands over before this node stops.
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

// awaitThirdVoter waits until a new leader with two voters has added a third that only its own
// Members lists, which needs this node's vote. It returns false if the leader will still need this
// node to keep leading. A leader that is configured as a pair does not.
func (n *Node) awaitThirdVoter(ctx context.Context, leader string) (mayStop bool) {
	for n.raft.voterCount() == 2 {
		peerStatus := n.peers[leader].Status()
		same := peerStatus.MembersHash == n.membersHash
		isSamePair := same && n.pair != nil
		switch {
		case isSamePair || peerStatus.MemberCount == 2:
			return true
		case same || !retry.Sleep(ctx, termRetryInterval):
			return false
		}
	}
	return true
}
