package raftnode

import (
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/poller/kit/human"
)

// candidacy describes the data of a node in contact, for choosing the node to continue with.
type candidacy struct {
	greeting
	member      cluster.Member
	isOlderCopy bool // another node considers it an older copy, and exchanges no data with it
}

// isIntact reports whether the node has data that is not known to be outdated.
func (c candidacy) isIntact() bool { return !c.Empty && !c.isOlderCopy }

// noLeaderReason explains that no leader can be elected because nodes returned empty or with an
// older copy, and too few are intact. Only a leader can add such nodes again, so this lasts until a
// takeover picks a copy, or enough intact voters return. Nodes that are in contact use the same
// facts, and so recommend the same copy. An empty node repeats the reason of another. In other
// situations it returns the zero value.
func (n *Node) noLeaderReason(local greeting) peer.NoLeaderReason {
	if local.Leader != "" || len(n.peers) == 0 {
		return peer.NoLeaderReason{}
	}
	if local.Empty { // an empty node does not know the voters
		return n.othersNoLeaderReason()
	}

	all, away, hasLeader := n.candidacies(local)
	if hasLeader {
		return peer.NoLeaderReason{}
	}

	voters := 0
	intactVoters := 0
	for _, s := range n.raft.servers() {
		if !n.raft.isVoter(string(s.ID)) {
			continue
		}
		voters++
		if slices.ContainsFunc(all, func(o candidacy) bool { return o.member.NodeID == string(s.ID) && o.isIntact() }) {
			intactVoters++
		}
	}

	anyLostData := slices.ContainsFunc(all, func(s candidacy) bool { return !s.isIntact() })
	best := bestCandidate(all)
	if !anyLostData || 2*intactVoters > voters || best == nil {
		return peer.NoLeaderReason{}
	}

	if at := n.takeover.automaticTakeoverAt(n.takeover.lastObservation()); best.member.NodeID == n.cfg.NodeID &&
		time.Now().Before(at) {
		return peer.NewNoLeaderReason(missingDataText(all, away), cluster.Advice{
			Impasse:    cluster.ImpasseTakeoverDue,
			ActOn:      best.member,
			TakeoverAt: at,
		})
	}
	advice := cluster.Advice{Impasse: cluster.ImpasseDataLost, DownNodes: away, ActOn: best.member}
	return peer.NewNoLeaderReason(missingDataText(all, away)+", so that no leader can be elected", advice)
}

// twoClustersReason explains that a member runs on the data of another cluster, so that starting it
// would not help. It returns the zero value if no member does.
func (n *Node) twoClustersReason() peer.NoLeaderReason {
	for _, p := range n.peerList {
		if p.Status().IsFresh() && n.others.isForeign(p.Status().Greeting) {
			return peer.NewNoLeaderReason(p.NodeID+": it belongs to another cluster",
				cluster.Advice{Impasse: cluster.ImpasseTwoClusters})
		}
	}
	return peer.NoLeaderReason{}
}

// othersNoLeaderReason returns the first reason that a member in contact reports.
func (n *Node) othersNoLeaderReason() peer.NoLeaderReason {
	for _, p := range n.peerList {
		if peerStatus := p.Status(); peerStatus.IsFresh() && peerStatus.NoLeader.Text != "" {
			return peerStatus.NoLeader
		}
	}
	return peer.NoLeaderReason{}
}

// candidacies returns the nodes in contact, including this one, in the order of Members. away holds
// the labels of the others, unless they are retired. hasLeader is true if any node in contact sees
// a leader.
func (n *Node) candidacies(local greeting) (all []candidacy, away []string, hasLeader bool) {
	olderCopies := map[string]bool{}
	for _, m := range n.cfg.Members {
		g := local
		inContact := true
		if p := n.peers[m.NodeID]; p != nil {
			g, inContact = p.olderCopy()
			if !inContact {
				peerStatus := p.Status()
				g = peerStatus.Greeting
				inContact = peerStatus.IsFresh()
			}
		}
		if !inContact {
			if n.cfg.Machines.RetirementOf(m) == "" {
				away = append(away, m.Label())
			}
			continue
		}

		for _, id := range g.OlderCopies {
			olderCopies[id] = true
		}
		hasLeader = hasLeader || g.Leader != ""
		all = append(all, candidacy{greeting: g, member: m})
	}

	for i := range all {
		all[i].isOlderCopy = olderCopies[all[i].member.NodeID]
	}
	return all, away, hasLeader
}

// bestCandidate returns the node to continue with, or nil if none has data.
func bestCandidate(all []candidacy) *candidacy {
	var best *candidacy
	for i := range all {
		c := &all[i]
		if c.Empty {
			continue
		}
		if best == nil || c.isBetterThan(best) {
			best = c
		}
	}
	return best
}

// isBetterThan prefers intact data, then a node that is not a witness, then the higher epoch, and
// then the longer log.
func (c *candidacy) isBetterThan(other *candidacy) bool {
	if c.isIntact() != other.isIntact() {
		return c.isIntact()
	}
	if witness := c.member.Role == cluster.Witness; witness != (other.member.Role == cluster.Witness) {
		return !witness
	}
	if order := c.Epoch.Compare(other.Epoch); order != 0 {
		return order > 0
	}
	return c.LastIndex > other.LastIndex
}

// missingDataText says which nodes are older copies, empty or unreachable.
func missingDataText(all []candidacy, away []string) string {
	var empty, older []string
	for _, s := range all {
		switch {
		case s.Empty:
			empty = append(empty, s.member.NodeID)
		case s.isOlderCopy:
			older = append(older, s.member.NodeID)
		}
	}

	var clauses []string
	for _, part := range []struct {
		ids              []string
		singular, plural string
	}{
		{older, "came back with an older copy of its data", "came back with older copies of their data"},
		{empty, "came back without its data", "came back without their data"},
		{away, "is unreachable", "are unreachable"},
	} {
		if len(part.ids) > 0 {
			clauses = append(clauses, strings.Join(part.ids, " and ")+" "+human.Plural(len(part.ids), part.singular, part.plural))
		}
	}
	return strings.Join(clauses, ", and ")
}
