package etcdnode

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
)

func TestANodeDoesNotCampaignAgainstALeaderThatIsTooOld(t *testing.T) {
	for name, test := range map[string]struct{ reachesEtcd, inMaintenance, secondaryLeads bool }{
		"it may lead":          {reachesEtcd: true},
		"it cannot reach etcd": {secondaryLeads: true},
		"it is in maintenance": {reachesEtcd: true, inMaintenance: true, secondaryLeads: true},
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				if test.inMaintenance {
					must(t, c.Node("primary"), state.SetMaintenance{Node: "primary", On: true, At: time.Now()})
				}
				g := clustertest.GreetingOf(t, r.net, clustertest.Pair[0])
				g.Ready = test.reachesEtcd
				c.Crash("secondary")
				c.Crash("primary")
				old := clustertest.RunOldMember(t, r.net, clustertest.Pair[0], g)
				c.Start("secondary")
				synctest.Sleep(time.Minute)

				const advice = "install release " + peer.PreviousRelease + " on primary first"
				if v := c.Node("secondary").View(); v.Leading != test.secondaryLeads || !strings.Contains(v.Alarm, advice) {
					t.Errorf("leading: %t, with the alarm %q", v.Leading, v.Alarm)
				}
				_, _, err := old.Call(t.Context(), peer.KindCall, clustertest.Pair[1])
				if err == nil || !strings.Contains(err.Error(), advice) {
					t.Errorf("the old member's call: got %v, want %q", err, advice)
				}

				old.Close()
				c.AwaitLeader(2 * time.Second)
			})
		})
	}
}

func TestTheMiddleOfAnUpgrade(t *testing.T) {
	clustertest.RunUpgrade(t, clustertest.Pair, func(t *testing.T) (clustertest.Backend, *clustertest.OlderNodes) {
		r := newRig(t, clustertest.Pair)
		return r, &r.older
	})
}
