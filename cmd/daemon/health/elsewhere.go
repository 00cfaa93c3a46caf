package health

import (
	"cmp"
	"fmt"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
)

// Elsewhere is what a node without a working leader has found out by asking the other nodes. The zero value: none of them leads.
type Elsewhere struct {
	Leader string // leads, by its own API or by a member that follows it
	Asking bool   // the leader was lost a moment ago, and the answers are not in yet
}

// elsewhereCause is that of the finding that another node leads, which this node does not follow.
const elsewhereCause = "leads elsewhere"

// withoutLeader is the finding of a node that knows no working leader. It says that nothing is delivered only if no other node leads either.
func withoutLeader(s *v1.Status, in judged) finding {
	v := in.View
	if id := in.Elsewhere.Leader; id != "" {
		why, do := notFollowing(v, id)
		return finding{
			level: v1.Degraded, cause: elsewhereCause, area: areaNode, do: do, over: "This node is no longer cut off from a leader",
			text: ended(fmt.Sprintf("%s leads, but this node is cut off from it and is no standby: %s", id, why)),
		}
	}
	i := impasseOf(v)
	if in.Elsewhere.Asking {
		return finding{level: v1.Degraded, cause: "unsettled", area: areaNode, heard: true, text: "This node does not know who leads: " + ended(i.what), do: i.do}
	}
	return finding{level: v1.Stopped, cause: noLeaderCause, area: areaNode, since: v.Outlook.LastHeard, text: i.what, do: i.do, impasse: i.kind, facts: awayFacts(s)}
}

// notFollowing says in a clause each why this node does not follow the leader, and what to do.
func notFollowing(v cluster.View, leader string) (why, do string) {
	const stay = "; do not take over"
	m, _ := v.Member(leader)
	switch {
	case v.Waiting != "" && m.Fault == "":
		return v.Waiting, cmp.Or(v.Do, "wait some seconds; if it lasts, look at this node's log") + stay
	case v.Alarm != "" && m.Fault == "":
		return v.Alarm, "fix the problem named above" + stay
	}
	return cmp.Or(m.Fault, "no heartbeat arrives"),
		fmt.Sprintf("run `scomconnector doctor` here and on %s, and repair the network between their ClusterAddress or the certificate that it names", leader) + stay
}
