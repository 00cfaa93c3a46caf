package health

import (
	"testing"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// On etcd, such a leader may be in maintenance, and cannot hand over to a node that refuses it.
func TestTheAdviceForALeaderThatIsTooOldIsItsUpgrade(t *testing.T) {
	old := cluster.MemberView{
		Member:      cluster.Member{NodeID: "secondary", Role: cluster.Secondary},
		Fault:       "too old",
		Unreachable: cluster.Unreachable{Cause: cluster.LinkRelease, Remedy: "install the previous release"},
	}
	self := cluster.MemberView{Member: cluster.Member{NodeID: "primary", Role: cluster.Primary}}
	view := cluster.View{NodeID: "primary", Leader: "secondary", State: state.New(), Members: []cluster.MemberView{self, old}}

	if _, remedy := ExplainNoLeader(view); remedy != old.Unreachable.Remedy {
		t.Errorf("got the advice %q, want %q", remedy, old.Unreachable.Remedy)
	}
}
