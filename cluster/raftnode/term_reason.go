package raftnode

import (
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
)

// leaderChangeReason returns why the leader changed: the previous leader's reason if it handed
// over, and otherwise this node's own conclusion.
func (n *Node) leaderChangeReason(previousLeader string) cluster.Reason {
	n.mu.Lock()
	announced := n.succession
	ledUntil := n.ledUntil
	n.mu.Unlock()

	p := n.peers[previousLeader]
	restarted := n.restartedMember(previousLeader, !ledUntil.IsZero())
	switch {
	case announced.from == previousLeader && previousLeader != "" && time.Since(announced.at) < lead.HandoverTimeout:
		return announced.why
	case previousLeader == "":
		return cluster.Reason{Cause: cluster.CauseFormed, Text: "the cluster was formed"}
	case restarted != "":
		return cluster.Reason{Cause: cluster.CauseRestart, Text: "there was no leader during the restart of " + restarted}
	case previousLeader == n.cfg.NodeID && ledUntil.IsZero():
		return cluster.Reason{Cause: cluster.CauseReelected, Text: n.cfg.NodeID + " was started again, and elected again"}
	case previousLeader == n.cfg.NodeID:
		return cluster.Reason{
			Cause: cluster.CauseReelected,
			Text: fmt.Sprintf("%s was elected again, %v after it was paused or lost the majority",
				n.cfg.NodeID, roundedSince(ledUntil)),
		}
	case p != nil && p.Status().IsReachable():
		return cluster.Reason{Cause: cluster.CauseLeaderLost, Text: previousLeader + " was restarted or lost its leadership"}
	}
	return cluster.Reason{Cause: cluster.CauseLeaderLost, Text: previousLeader + " was lost"}
}

// restartedMember returns the member whose planned stop explains an election: the previous leader,
// or a member whose vote it needed. It returns "" if the previous leader is gone, or is this node
// after a crash. hasLed says whether this process has led before.
func (n *Node) restartedMember(previousLeader string, hasLed bool) string {
	previous := n.peers[previousLeader]
	leaderIsGone := previous != nil && !previous.Status().IsReachable()
	thisNodeCrashed := previousLeader == n.cfg.NodeID && !hasLed && !n.cleanStart
	if leaderIsGone || thisNodeCrashed {
		return ""
	}

	for id, p := range n.peers {
		if peerStatus := p.Status(); peerStatus.IsReachable() && peerStatus.Restarted {
			return id
		}
	}
	if !hasLed && len(n.peers) > 0 && n.justRestarted() {
		return n.cfg.NodeID
	}
	return ""
}

// justRestarted returns the value of peer.Greeting.Restarted. It stays true after the first contact
// with a leader for as long as an election and a greeting take, because that contact may be a
// delayed request from a leader that has stepped down.
func (n *Node) justRestarted() bool {
	firstContact := n.takeover.lastObservation().firstContact
	return n.cleanStart && (firstContact.IsZero() ||
		time.Since(firstContact) < n.cfg.minSilenceBeforeVote()+4*n.timing.election+peer.MaxContactAge)
}

// succession is a leader's announcement that it is about to hand over to this node.
type succession struct {
	from string
	why  cluster.Reason
	at   time.Time
}

func (n *Node) recordSuccession(from string, why cluster.Reason) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.succession = succession{from: from, why: why, at: time.Now()}
}
