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

// LeaderSearch is the result of querying the other nodes for a leader, on a node that has no
// working leader. The zero value means that none leads.
type LeaderSearch struct {
	Leader     string // according to its own API, or to a member that follows it
	InProgress bool   // the leader was just lost, and the first search has not finished
}

// noLeaderFinding returns the finding of a node that has no working leader. Its level is Stopped
// only if no other node leads either.
func noLeaderFinding(s *v1.Status, in verdictInput) finding {
	view := in.View
	if id := in.LeaderSearch.Leader; id != "" {
		reason := notFollowingReason(view, id)
		f := finding{
			Key:      Key{Area: AreaNode, Cause: alert.CauseLeaderElsewhere},
			dedupKey: reason.dedupKey,
			level:    v1.Degraded,
		}
		f.server = id
		f.notReadyReason = "it has lost contact with the leader, " + id
		return f.withWording(wording.Facts{Leader: id, Detail: human.Sentence(reason.explanation), Advice: reason.remedy})
	}

	reason := noLeaderReasonOf(view)
	if in.LeaderSearch.InProgress {
		f := finding{
			Key:             Key{Area: AreaNode, Cause: alert.CauseLeaderUnknown},
			dedupKey:        reason.dedupKey,
			level:           v1.Degraded,
			loggedElsewhere: true,
		}
		return f.withWording(wording.Facts{Detail: human.Sentence(reason.explanation), Advice: reason.remedy})
	}
	f := finding{
		Key:       noLeaderKey,
		dedupKey:  reason.dedupKey,
		level:     v1.Stopped,
		since:     view.TakeoverPreview.LastLeaderContact,
		logFields: unreachableLogFields(s),
	}
	return f.withWording(wording.Facts{Detail: reason.explanation, Advice: reason.remedy})
}

// localImpasses lists the impasses whose remedy stays valid if another node turns out to lead. The
// remedies of the others assume that the missing nodes are down.
var localImpasses = []cluster.Impasse{
	cluster.ImpasseMembersDiffer, cluster.ImpasseTwoClusters, cluster.ImpasseEtcdUnusable, cluster.ImpasseEtcdForeign,
	cluster.ImpasseEtcdEmpty,
}

// notFollowingReason explains why this node does not follow the given leader.
func notFollowingReason(v cluster.View, leader string) noLeaderReason {
	member, _ := v.Member(leader)
	remedyApplies := member.Fault == "" || slices.Contains(localImpasses, v.Impasse)
	switch {
	case v.Remedy != "" && remedyApplies:
		return noLeaderReason{dedupKey: dedupKey{impasse: v.Impasse}, explanation: v.WaitingFor, remedy: v.Remedy}
	case member.Fault == "" && v.WaitingFor != "":
		return newNoLeaderReason(v.WaitingFor, cluster.Advice{Impasse: cluster.ImpasseTransient})
	}

	advice := cluster.Advice{Impasse: cluster.ImpasseCutOff, ActOn: member.Member}
	if cause := member.Unreachable.Cause; linkImpasses[cause] != "" || cause == cluster.LinkName {
		advice.Detail = member.Unreachable.Remedy
	}
	reason := newNoLeaderReason(cmp.Or(member.Unreachable.Text, member.Fault, v.Alarm), advice)
	reason.link = member.Unreachable.Cause
	return reason
}
