package health

import (
	"cmp"
	"fmt"
	"slices"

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
		i := notFollowing(v, id)
		return finding{
			level: v1.Degraded, cause: elsewhereCause, area: areaNode, over: "This node is no longer cut off from a leader",
			text: ended(fmt.Sprintf("%s leads, but this node is cut off from it and is no standby: %s", id, i.what)),
			do:   i.do + "; do not take over", impasse: i.kind,
		}
	}
	i := impasseOf(v)
	if in.Elsewhere.Asking {
		return finding{level: v1.Degraded, cause: "unsettled", area: areaNode, heard: true, text: "This node does not know who leads: " + ended(i.what),
			do: i.do, impasse: i.kind}
	}
	return finding{level: v1.Stopped, cause: noLeaderCause, area: areaNode, since: v.Outlook.LastHeard, text: i.what, do: i.do, impasse: i.kind, facts: awayFacts(s)}
}

// localImpasses keep their remedy if another node turns out to lead. That of the other kinds assumes that the missing nodes are down.
var localImpasses = []cluster.Impasse{
	cluster.ImpasseMembers, cluster.ImpasseTwoClusters, cluster.ImpasseEtcdUnusable, cluster.ImpasseEtcdForeign, cluster.ImpasseEtcdEmpty,
}

// notFollowing is why this node does not follow the leader, and what to do.
func notFollowing(v cluster.View, leader string) impasse {
	m, _ := v.Member(leader)
	switch {
	case v.Do != "" && (m.Fault == "" || slices.Contains(localImpasses, v.Impasse)):
		return impasse{v.Impasse, v.Waiting, v.Do}
	case m.Fault == "" && v.Waiting != "":
		return advise(v.Waiting, cluster.Advice{Impasse: cluster.ImpassePassing})
	}
	advice := cluster.Advice{Impasse: cluster.ImpasseCutOff, On: m.Member}
	if cause := m.Unreachable.Cause; cause == cluster.LinkCertificate || cause == cluster.LinkName {
		advice.Detail = m.Unreachable.Do
	}
	return advise(cmp.Or(m.Unreachable.Text, m.Fault, v.Alarm, "no heartbeat arrives"), advice)
}
