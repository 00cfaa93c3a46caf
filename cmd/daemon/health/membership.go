package health

import (
	"scomconnector/cluster"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/wording"
)

// Membership is how nodes disagree on who the cluster is. The zero value: they agree.
type Membership struct {
	OtherCluster []string // nodes, with their hosts, that have the data of another cluster
	OtherMembers []string // those that were started with other Members
	FileEdited   bool     // this node's node.json has other Members than it was started with
}

// membershipFindings come before those of unreachable members, which they explain.
func (in *Snapshot) membershipFindings() []finding {
	var out []finding
	add := func(cause alert.Cause, others []string) {
		self, _ := in.View.Member(in.View.NodeID)
		listed := human.List(each(in.Node.Members, cluster.Member.Label), "and")
		with := wording.Facts{Node: self.Label(), Away: human.List(others, "and"), Count: len(others), Detail: listed}
		f := degraded(Key{AreaNode, cause, ""}, with)
		f.headline, f.warn = cause.Wording().Headline.Fill(with), true // without this node's name: it may be the one that is right
		out = append(out, f)
	}
	if others := in.Membership.OtherCluster; len(others) > 0 {
		add(alert.CauseTwoClusters, others)
	}
	if in.Membership.FileEdited {
		add(alert.CauseMembersEdited, nil)
	}
	if others := in.Membership.OtherMembers; len(others) > 0 {
		add(alert.CauseMembersDiffer, others)
	}
	return out
}
