package raftnode

import (
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/poller/kit/human"
)

// View returns this node's view of the cluster, which may be stale.
func (n *Node) View() cluster.View {
	v := cluster.View{NodeID: n.cfg.NodeID, State: n.state, Token: n.state.Token()}
	if m, ok := n.raft.leader(); ok {
		v.Leader = m.NodeID
	}
	if t := n.term.Load(); t != nil {
		v.Leading = n.terms.Leading() && t.ctx.Err() == nil
	}
	v.Archives = n.folder.Archives()
	v.Loss = n.supervisor.describeFailedOffer()
	waiting := n.status.current().NoLeaderReason
	id := n.identity()
	v.StartCount = id.StartCount
	v.CleanStart = n.cleanStart

	v.RaiseAlarm(cluster.AlarmMemberMismatch, n.others.alarms()...)
	for _, p := range n.peers {
		if from, bothRun := p.runningDuplicate(); bothRun && !n.cfg.Machines.IsRetired(p.duplicateMachine()) {
			v.RaiseAlarm(cluster.AlarmClone,
				fmt.Sprintf("%s: two processes of that name are running, on %s: stop the one that was cloned or replaced",
					p.NodeID, human.Join(" and on ", p.Host(), from)))
		}
	}

	if why := n.noLeaderReason(n.describe(id)); why.Text != "" {
		waiting = why
	}
	if v.Leader == "" && waiting.Text == "" {
		waiting = n.twoClustersReason()
		v.WaitingIsAlarm = waiting.Text != "" && v.AlarmCounts[cluster.AlarmMemberMismatch] > 0
	}
	v.WaitingFor = waiting.Text
	v.Impasse = waiting.Impasse
	v.Remedy = waiting.Remedy
	v.TakeoverPreview = n.takeoverPreview()

	servers := n.raft.servers()
	members := n.cfg.membersWith(servers)
	v.Members = make([]cluster.MemberView, 0, len(members))
	for _, m := range members {
		mv := n.memberView(m, suffrage(servers, m.NodeID))
		if mv.SpaceWarning != "" {
			v.RaiseAlarm(cluster.AlarmDiskSpace, m.NodeID+": "+mv.SpaceWarning+"; when it is full that node stops")
		}
		v.Members = append(v.Members, mv)
	}

	v.RaiseAlarm(cluster.AlarmSharedStore, n.shareAlarms()...)
	n.port.AddRetiredToView(&v)
	for i, m := range v.Members {
		if raftAddress := string(addressOf(servers, m.NodeID)); m.Retired != "" && raftAddress != "" &&
			raftAddress != m.ClusterAddress {
			v.Members[i].Retired = cluster.Replaced // it was added again, so another removal would retire its new machine
		}
	}
	v.RaiseAlarmForOlderMembers()
	return v
}

// memberView returns the view of one member, which may be this node.
func (n *Node) memberView(m cluster.Member, suffrage string) cluster.MemberView {
	mv := cluster.MemberView{Member: m, Suffrage: suffrage}
	if m.NodeID == n.cfg.NodeID {
		mv.LastContact = time.Now().UTC()
		mv.Version = n.cfg.Version
		mv.SpaceWarning = n.space.Warning()
		mv.Slowness = n.slow.report(time.Now())
		id := n.identity()
		mv.Epoch = id.Epoch
		mv.StartCount = id.StartCount
		mv.UnreachableMembers = n.others.unreachableMembers()
		mv.ClaimFault = n.share.Fault()
		if i := n.raft.inst.Load(); i != nil {
			mv.Applied = i.raft.AppliedIndex()
		}
		return mv
	}

	p := n.peers[m.NodeID]
	if p == nil {
		return mv
	}
	peerStatus := p.Status()
	mv = peerStatus.View(m, suffrage)
	if peerStatus.IsFresh() {
		mv.SpaceWarning = peerStatus.SpaceWarning
		mv.Slowness = peerStatus.Slowness
	}
	return mv
}

// Health returns the latest measurements of Raft and the store.
func (n *Node) Health() cluster.Health {
	h := cluster.Health{
		Voters:            n.raft.voterCount(),
		StoreWriteLatency: n.folder.Store.LastWriteLatency(),
		Slowness:          n.slow.report(time.Now()),
	}
	if err := n.folder.Store.CurrentFault(); err != nil {
		h.StoreFault = err.Error()
	}
	if at := n.raft.fsm.lastAppliedAt.Load(); at != 0 {
		h.LastCommit = time.Unix(0, at).UTC()
	}
	if t := n.term.Load(); t != nil {
		h.LeaderSince = t.startedAt
	}
	if i := n.raft.inst.Load(); i != nil {
		h.CommitIndex = i.raft.CommitIndex()
		h.Applied = i.raft.AppliedIndex()
		h.StateIndex = n.raft.fsm.index.Load()
	}
	return h
}

// shareAlarms returns the faults of ClaimDir: it is unusable, or the nodes see different folders.
func (n *Node) shareAlarms() (alarms []string) {
	if fault := n.share.Fault(); fault != "" {
		alarms = append(alarms, fault)
	}
	dirID := n.share.DirID()
	for _, p := range n.peers {
		if peerStatus := p.Status(); dirID != "" && peerStatus.IsFresh() && peerStatus.ClaimDirID != "" &&
			peerStatus.ClaimDirID != dirID {
			alarms = append(alarms,
				fmt.Sprintf("%s and this node see different folders as ClaimDir, so both could become leader if they lose contact: "+
					"mount the same share on both, and empty the folder that was not the share", p.NodeID))
		}
	}
	return alarms
}

// takeoverPreview returns whether this node could take over by force, and at what risk.
func (n *Node) takeoverPreview() cluster.TakeoverPreview {
	inst := n.raft.inst.Load()
	if inst == nil || inst.raft.LastIndex() == 0 { // it has not joined, or has received nothing yet
		return cluster.TakeoverPreview{Rejection: "this node belongs to no cluster yet: it has no data to continue with"}
	}

	observed := n.takeover.lastObservation()
	preview := cluster.TakeoverPreview{LastLeaderContact: observed.lastContact.UTC()}

	if m, ok := n.raft.leader(); ok {
		preview.Rejection = m.NodeID + " is the leader: use transfer"
		return preview
	}

	switch {
	case n.term.Load() != nil:
		preview.Rejection = "this node is already the leader"
	case n.cfg.Role == cluster.Witness && !n.hasBestRemainingCopy():
		preview.Rejection = "a witness cannot become leader: take over on the Primary or the Secondary"
	case len(n.peers) == 0:
		preview.Rejection = "Members has one node, which needs no takeover; if it waits for a removed node, put that back into Members, restart, and take over"
	case n.identity().Forced.Pending():
		preview.Rejection = "this node is taking over"
	default:
		preview.Possible = true
	}
	if !preview.Possible {
		return preview
	}

	preview.Warnings = n.takeoverWarnings(observed)
	preview.AutomaticAt = n.takeover.automaticTakeoverAt(observed)
	preview.InMaintenance = n.takeover.isCurrent(observed.stored) && n.takeover.inMaintenance(observed.stored)
	return preview
}

// takeoverWarnings returns the reasons why a takeover needs force.
func (n *Node) takeoverWarnings(observed observation) (warnings []string) {
	switch {
	case observed.lastContact.IsZero():
		warnings = append(warnings, "this node has not heard from a leader since it was started: its copy may be old")
	case time.Since(observed.lastContact) > maxCopyAge && !observed.lastContactAsVoter.Equal(observed.lastContact):
		warnings = append(warnings,
			fmt.Sprintf("this node's copy is %v old", time.Since(observed.lastContact).Round(time.Second)))
	}
	if n.raft.isCatchingUp() {
		warnings = append(warnings, "this node was still receiving its first copy, and holds only part of the data")
	}
	if !n.raft.isVoter(n.cfg.NodeID) {
		warnings = append(warnings,
			"this node had no vote: the other one continued without it, so its copy may lack later changes")
	}

	all, _, _ := n.candidacies(n.describe(n.identity()))
	if best := bestCandidate(all); n.noLeaderReason(n.describe(n.identity())).Text != "" {
		if best != nil && best.member.NodeID != n.cfg.NodeID {
			warnings = append(warnings, "the data of "+best.member.NodeID+" is newer than this node's: take over there")
		}
		return warnings
	}
	for _, s := range all {
		if s.member.NodeID != n.cfg.NodeID && !s.Empty {
			warnings = append(warnings, s.member.NodeID+" is in contact: wait for a leader to be elected")
		}
	}
	return warnings
}

// hasBestRemainingCopy reports whether no leader can be elected for lack of data, and this node has
// the best copy. Even a witness may then take over. It hands over once it has brought the others up
// to date.
func (n *Node) hasBestRemainingCopy() bool {
	local := n.describe(n.identity())
	if n.noLeaderReason(local).Text == "" {
		return false
	}
	all, _, _ := n.candidacies(local)
	best := bestCandidate(all) // nil if the last copy has just been wiped
	return best != nil && best.member.NodeID == n.cfg.NodeID
}
