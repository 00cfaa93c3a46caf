package health

import (
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/poller/kit/wording"
)

// MembershipConflicts describes how nodes disagree about the cluster's identity or members. It is
// zero if they agree.
type MembershipConflicts struct {
	OtherCluster []string // nodes, with their hosts, that have the data of another cluster
	OtherMembers []string // nodes that were started with other Members
	Removed      string   // a removed member that OtherMembers still list, if that is the difference
	FileEdited   bool     // this node's node.json has other Members than it was started with
}

// membershipFindings reports the conflicts, and retired members. They precede the findings about
// unreachable members, which they explain.
func (in *Snapshot) membershipFindings() []finding {
	var out []finding
	add := func(cause alert.Cause, subject string, others []string) {
		self, _ := in.View.Member(in.View.NodeID)
		listed := human.List(lists.Map(in.Node.Members, cluster.Member.Label), "and")
		facts := wording.Facts{
			Subject: subject,
			Node:    self.Label(),
			Away:    human.List(others, "and"),
			Count:   len(others),
			Detail:  listed,
		}
		f := degradedFinding(Key{Area: AreaNode, Cause: cause, Subject: subject}, facts)
		// The headline omits this node's name, because this node may be the correct one.
		f.headline = cause.Wording().Headline.Fill(facts)
		f.alsoWarning = true
		out = append(out, f)
	}

	if others := in.MembershipConflicts.OtherCluster; len(others) > 0 {
		add(alert.CauseTwoClusters, "", others)
	}
	if in.MembershipConflicts.FileEdited {
		add(alert.CauseMembersEdited, "", nil)
	}
	for _, m := range in.View.Members {
		switch {
		case in.MembershipConflicts.FileEdited:
		case m.Retired == cluster.Replaced:
			add(alert.CauseMemberReplaced, m.NodeID, []string{m.Label()})
		case m.Retired == cluster.Removed:
			add(alert.CauseMemberRemoved, m.NodeID, []string{m.Label()})
		}
	}
	if others := in.MembershipConflicts.OtherMembers; len(others) > 0 {
		add(alert.CauseMembersDiffer, in.MembershipConflicts.Removed, others)
	}
	return out
}
