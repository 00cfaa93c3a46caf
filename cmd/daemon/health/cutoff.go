package health

import (
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

func cutOffKey(leader string) Key {
	return Key{Area: AreaNode, Cause: alert.CauseLeaderUnreachable, Subject: leader}
}

// cutOffFindings reports that this node cannot connect to the leader.
func (in *Snapshot) cutOffFindings() []finding {
	leader, _ := in.View.Member(in.View.Leader)
	if leader.Unreachable.Cause == "" {
		return nil
	}
	stall := leader.Unreachable.LeaderStall(leader.NodeID)
	f := finding{
		Key:      cutOffKey(leader.NodeID),
		dedupKey: dedupKey{server: leader.NodeID, link: leader.Unreachable.Cause},
		level:    v1.Degraded,
		// A lost leader stays in the view for some seconds, or until its etcd lease ends, and that is
		// no fault of this node.
		grace:          max(gracePeriod, in.Cluster.Lease.TTL+gracePeriod/2),
		notReadyReason: stall.Text,
	}
	return []finding{f.withWording(wording.Facts{Detail: human.Sentence(stall.Text), Advice: stall.Remedy})}
}

// CheckCutOff reports whether, and why, this node has been unable to connect to its leader for
// longer than a change of leader takes.
func (m *Monitor) CheckCutOff(v cluster.View) (stall cluster.Stall, isCutOff bool) {
	leader, _ := v.Member(v.Leader)
	hasLasted := slices.ContainsFunc(m.Assessment().findings, func(f finding) bool { return f.Key == cutOffKey(v.Leader) })
	return leader.Unreachable.LeaderStall(v.Leader), hasLasted && leader.Unreachable.Cause != ""
}
