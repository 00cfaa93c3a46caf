package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
)

func TestNoAdviceStartsARetiredMember(t *testing.T) {
	for how, want := range map[cluster.Retirement]struct {
		cause   alert.Cause
		command string
	}{cluster.Removed: {alert.CauseMemberRemoved, "members remove b"}, cluster.Replaced: {alert.CauseMemberReplaced, "join"}} {
		in := Snapshot{Node: &settings.Node{}, View: cluster.View{NodeID: "a", State: state.New(), Members: []cluster.MemberView{
			{Member: cluster.Member{NodeID: "a", Role: cluster.Primary}, LastContact: time.Now()},
			{Member: cluster.Member{NodeID: "b", Role: cluster.Secondary}, Fault: "refused", Retired: how},
			{Member: cluster.Member{NodeID: "c", Role: cluster.Witness}, Fault: "refused"},
		}}}
		s := &v1.Status{Node: "a", Leader: "a", Members: in.members()}
		found := append(in.membershipFindings(), memberFinding(s.Member("b"), false, false)...)
		if len(found) != 1 || found[0].Cause != want.cause || found[0].Subject != "b" {
			t.Errorf("%s: got %+v, want only %q", how, found, want.cause)
		}
		if away := takeCensus(in.View).unreachable; !slices.Equal(away, []string{"c"}) {
			t.Errorf("%s: without a leader, the nodes to start are %q, want only c", how, away)
		}
		if do := safety.CheckStop(s, s.Member("a")).Remedy; !strings.Contains(do, want.command) {
			t.Errorf("%s: before a stop, got %q, want %q", how, do, want.command)
		}
	}
}

func TestAMemberThatWasTakenOutByHandIsNotCalledUnreachable(t *testing.T) {
	if found := memberFinding(v1.Member{Node: "b"}, true, false); len(found) != 1 || found[0].Cause != alert.CauseMemberUnlisted {
		t.Errorf("got %+v, want %q", found, alert.CauseMemberUnlisted)
	}
}
