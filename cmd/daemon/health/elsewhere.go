package health

import (
	"cmp"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// Elsewhere is what a node without a working leader has found out by asking the other nodes. The zero value: none of them leads.
type Elsewhere struct {
	Leader string // leads, by its own API or by a member that follows it
	Asking bool   // the leader was lost a moment ago, and the answers are not in yet
}

// withoutLeader is the finding of a node that knows no working leader. It says that nothing is delivered only if no other node leads either.
func withoutLeader(s *v1.Status, in judged) finding {
	v := in.View
	if id := in.Elsewhere.Leader; id != "" {
		i := notFollowing(v, id)
		f := finding{Key: Key{AreaNode, alert.CauseLeaderElsewhere, ""}, circumstances: i.circumstances, level: v1.Degraded}
		f.server, f.unready = id, "it has lost contact with the leader, "+id
		return f.worded(wording.Facts{Leader: id, Detail: human.Sentence(i.what), Advice: i.do})
	}
	i := impasseOf(v)
	if in.Elsewhere.Asking {
		f := finding{Key: Key{AreaNode, alert.CauseLeaderUnknown, ""}, circumstances: i.circumstances, level: v1.Degraded, heard: true}
		return f.worded(wording.Facts{Detail: human.Sentence(i.what), Advice: i.do})
	}
	f := finding{Key: noLeader, circumstances: i.circumstances, level: v1.Stopped, since: v.Outlook.LastHeard, facts: awayFacts(s)}
	return f.worded(wording.Facts{Detail: i.what, Advice: i.do})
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
		return impasse{circumstances{impasse: v.Impasse}, v.Waiting, v.Do}
	case m.Fault == "" && v.Waiting != "":
		return advise(v.Waiting, cluster.Advice{Impasse: cluster.ImpassePassing})
	}
	advice := cluster.Advice{Impasse: cluster.ImpasseCutOff, On: m.Member}
	if cause := m.Unreachable.Cause; cause == cluster.LinkCertificate || cause == cluster.LinkName {
		advice.Detail = m.Unreachable.Do
	}
	i := advise(cmp.Or(m.Unreachable.Text, m.Fault, v.Alarm), advice)
	i.link = m.Unreachable.Cause
	return i
}
