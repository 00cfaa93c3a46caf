package health

import (
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// cutOffDetector tracks since when this node cannot connect to the leader. It is zero while the
// node can.
type cutOffDetector struct {
	leader string
	since  time.Time
}

// check updates c from the view, and reports whether this node has been cut off for longer than a
// change of leader takes. A lost leader stays in the view for some seconds, or until its etcd lease
// ends, and that is no fault of this node.
func (c *cutOffDetector) check(v cluster.View, h cluster.Health) (stall cluster.Stall, isCutOff bool) {
	leader, _ := v.Member(v.Leader)
	if leader.Unreachable.Cause == "" {
		*c = cutOffDetector{}
		return stall, false
	}

	if c.leader != v.Leader {
		*c = cutOffDetector{leader: v.Leader, since: time.Now()}
	}
	if time.Since(c.since) < max(gracePeriod, h.Lease.TTL+gracePeriod/2) {
		return stall, false
	}

	stall = leader.Unreachable.LeaderStall(v.Leader)
	stall.Since = c.since
	return stall, true
}

// CheckCutOff reports whether, and why, this node has been unable to connect to its leader for
// longer than a change of leader takes.
func (m *Monitor) CheckCutOff(v cluster.View, h cluster.Health) (stall cluster.Stall, isCutOff bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.cutOff.check(v, h)
}

func (c *cutOffDetector) findings(in verdictInput) []finding {
	stall, isCutOff := c.check(in.View, in.Cluster)
	if !isCutOff {
		return nil
	}
	f := finding{
		Key:            Key{Area: AreaNode, Cause: alert.CauseLeaderUnreachable},
		level:          v1.Degraded,
		since:          stall.Since,
		notReadyReason: stall.Text,
	}
	leader, _ := in.View.Member(c.leader)
	f.server = c.leader
	f.link = leader.Unreachable.Cause
	return []finding{f.withWording(wording.Facts{Detail: human.Sentence(stall.Text), Advice: stall.Remedy})}
}
