package etcdnode

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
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
				time.Sleep(time.Minute)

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

// A command that a member does not know would end it, whether it is running or away.
func TestANewKindOfCommandWaitsForEveryMember(t *testing.T) {
	overFake(t, func(t *testing.T, _ *rig, c *clustertest.Cluster) {
		refused := func(when string) {
			t.Helper()
			err := c.Node("primary").(*Node).members.checkAllSupport(state.MaxKind + 1)
			if !errors.Is(err, cluster.ErrOldMember) || !strings.Contains(err.Error(), "secondary runs test") {
				t.Errorf("%s: got %v, want a refusal that names the member", when, err)
			}
		}
		refused("while it runs")

		c.Crash("secondary")
		c.Crash("primary")
		c.Start("primary")
		c.AwaitLeader(time.Minute)
		refused("in a process that has never heard from it")
	})
}

// After all nodes were stopped and upgraded together, the stored greetings are those of any release.
func TestAMemberThatWasLastSeenWithAnOldReleaseBlocksNoCommand(t *testing.T) {
	overFake(t, func(t *testing.T, _ *rig, c *clustertest.Cluster) {
		n := c.Node("primary").(*Node)
		c.Crash("secondary")
		synctest.Wait() // no true greeting is on its way
		member := n.members.others["secondary"]
		g := member.Status().Greeting
		g.MaxKind = 1
		n.members.recordGreeting(member, g)

		must(t, n, state.SetMute{Mute: state.Mute{ID: "a", Until: time.Now().Add(time.Hour), Object: "Sales"}})
	})
}
