package raftnode

import (
	"reflect"
	"time"
)

// duplicateAlarmAge is how long the alarm about two nodes of one name lasts after the duplicate's
// last call.
const duplicateAlarmAge = time.Minute

// checkOlderCopy returns why the member's data folder is an older copy, such as a restored
// snapshot, unless isInNewerEpoch or hasCaughtUp accepts that copy. Otherwise it records the
// greeting in folder.Identity.LastSeen and returns "". Pass it only responses, not inbound calls.
func (c *contacts) checkOlderCopy(p *remote, g greeting) (reason string) {
	lastSeen := c.identity().LastSeen[p.NodeID]
	reason = lastSeen.OlderCopyReason(g, p.highestAppliedBy(g))
	if reason != "" && !c.isInNewerEpoch(g) && !c.hasCaughtUp(p, g) {
		return reason
	}

	p.clearSuspicion()
	if g.Incarnation == "" || reflect.DeepEqual(lastSeen, lastSeen.Updated(g)) {
		return ""
	}
	err := c.folder.RecordLastSeen(p.NodeID, g)
	if err != nil { // disk faults are reported elsewhere, and the next change retries the write
		c.log.Debug("what is known of a member was not written", "member", p.NodeID, "error", err)
	}
	return ""
}

// isInNewerEpoch reports whether the member is in an epoch that this node has not reached. It was
// then decided to continue with the member's copy, even if that copy is older. A node that did not
// accept this could never rejoin.
func (c *contacts) isInNewerEpoch(g greeting) bool {
	return !g.Empty && g.Epoch.Compare(c.identity().Epoch) > 0
}

// olderCopyGracePeriod is how long an older copy is observed before this node accepts it as a
// follower, or rejoins it as the leader.
const olderCopyGracePeriod = 10 * time.Second

// hasCaughtUp reports whether a suspected older copy can be accepted because the leader has
// accepted it. Not every node sees each start of the others, and the leader replaces real older
// copies. The suspicion must have lasted for a while, and the member must follow this node's leader
// and have all of this node's log. Under another leader, a log of the same length may hold another
// history.
func (c *contacts) hasCaughtUp(p *remote, g greeting) bool {
	inst := c.raft.inst.Load()
	leader, hasLeader := c.raft.leader()
	suspectedFor := p.markSuspected()
	if suspectedFor < olderCopyGracePeriod || !hasLeader || g.Leader != leader.NodeID || inst == nil ||
		g.Applied < inst.raft.LastIndex() {
		return false
	}
	p.Log.Info("a member that seemed to have an older copy of its data has caught up: accepting it again")
	return true
}

// olderLeader returns a member that has led this node's epoch for olderCopyGracePeriod, although
// its folder is an older copy. It was the only voter, or a majority was restored with it. The two
// histories have then diverged, as after a takeover.
func (c *contacts) olderLeader() (greeting, bool) {
	id := c.identity()
	for _, p := range c.peers {
		if g, older := p.olderCopy(); older && g.ClusterID == id.ClusterID && g.Epoch == id.Epoch &&
			p.olderLedFor() >= olderCopyGracePeriod {
			return g, true
		}
	}
	return greeting{}, false
}

// checkImpostor returns why a greeting must not count as the member's own: it comes from a second
// process of that name, or from an older copy. It returns "" otherwise.
func (c *contacts) checkImpostor(g greeting) string {
	p := c.peers[g.NodeID]
	if p == nil {
		return ""
	}
	if reason := c.recordDuplicate(g); reason != "" { // checked first, because a clone's folder may also look older
		return reason
	}
	if reason := c.identity().LastSeen[g.NodeID].OlderCopyReason(g, p.highestAppliedBy(g)); reason != "" &&
		!c.isInNewerEpoch(g) {
		return "its data folder is an older copy that was put back: " + reason
	}
	return ""
}

// recordDuplicate returns "" unless another process of the same name is in contact. In that case it
// records g as a duplicate, and returns the reason for rejecting it.
func (c *contacts) recordDuplicate(g greeting) string {
	if !c.isDuplicate(g) {
		return ""
	}
	p := c.peers[g.NodeID]
	p.recordDuplicate(g)
	// After a quick restart, the stopped process's last response is still fresh.
	if _, bothRun := p.runningDuplicate(); !bothRun {
		return "the previous process of " + g.NodeID + " was in contact a moment ago; retrying"
	}
	return "another process called " + g.NodeID + " is in contact: was the machine or its data folder cloned?"
}

// isDuplicate reports whether a different process is in contact under the greeting's NodeID.
func (c *contacts) isDuplicate(g greeting) bool {
	p := c.peers[g.NodeID]
	if p == nil {
		return false
	}
	peerStatus := p.Status()
	return peerStatus.IsReachable() && peerStatus.Process != "" && g.Process != peerStatus.Process
}

// olderCopies lists the members that have recently responded from an older copy of their data
// folder.
func (c *contacts) olderCopies() (ids []string) {
	for _, p := range c.peerList {
		if _, older := p.olderCopy(); older {
			ids = append(ids, p.NodeID)
		}
	}
	return ids
}
