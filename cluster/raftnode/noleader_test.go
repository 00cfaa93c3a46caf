package raftnode_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/test/testmain"
)

// snapshots makes a copy of each node's disk as a snapshot of its machine does, one after the other, with a restart after each.
func snapshots(c *clustertest.Cluster, b *clustertest.Memory, nodes int, ids ...string) map[string]*clustertest.Disk {
	disks := map[string]*clustertest.Disk{}
	for _, id := range ids {
		c.Stop(id) //nolint:errcheck // it comes back
		disks[id] = b.Disk(id).Clone()
		for range 2 {
			c.Start(id)
			c.AwaitVoters(nodes, 20*time.Second)
			c.Stop(id) //nolint:errcheck // as above
		}
		c.Start(id)
		c.AwaitVoters(nodes, 20*time.Second)
		time.Sleep(5 * time.Second)
	}
	return disks
}

// back puts the copies in place of the nodes' disks, all at once.
func back(c *clustertest.Cluster, b *clustertest.Memory, disks map[string]*clustertest.Disk) {
	for id := range disks {
		c.Crash(id)
	}
	for id, d := range disks {
		b.SetDisk(id, d)
		c.Start(id)
	}
}

// Nodes that came back with older copies of their data, or without any, have no vote until a leader takes them in, and may be needed to
// elect one. Then each node names the same cure, and it works: all are back, with what the newest copy has.
func TestNodesThatLackDataNameTheCureWhenNobodyCanBeElected(t *testing.T) {
	testmain.SkipUnlessReal(t)
	both := []string{"secondary", "primary"}
	for name, c := range map[string]struct {
		shape    clustertest.Shape
		takeover string
		befalls  func(c *clustertest.Cluster, b *clustertest.Memory)
		says     string
		do       string
		on       string // that takes over
		force    bool
		kept     bool // nothing is lost
	}{
		"both of a pair were put back to their snapshots": {
			clustertest.Pair, "claim", func(c *clustertest.Cluster, b *clustertest.Memory) { back(c, b, snapshots(c, b, 2, both...)) },
			"secondary came back with an older copy of its data, so", takeOverOn("primary"), "primary", true, false,
		},
		"both of a pair were, and the other one takes over": {
			clustertest.Pair, "operator", func(c *clustertest.Cluster, b *clustertest.Memory) { back(c, b, snapshots(c, b, 2, both...)) },
			"secondary came back with an older copy of its data, so", takeOverOn("primary"), "secondary", true, false,
		},
		"both nodes of three were": {
			clustertest.Three, "", func(c *clustertest.Cluster, b *clustertest.Memory) { back(c, b, snapshots(c, b, 3, both...)) },
			"primary and secondary came back with older copies of their data, so", takeOverOn("witness"), "witness", false, true,
		},
		"both nodes of three were, and one of them takes over": {
			clustertest.Three, "", func(c *clustertest.Cluster, b *clustertest.Memory) { back(c, b, snapshots(c, b, 3, both...)) },
			"primary and secondary came back with older copies of their data, so", takeOverOn("witness"), "secondary", true, false,
		},
		"both nodes of three lost their disks": {
			clustertest.Three, "", func(c *clustertest.Cluster, b *clustertest.Memory) {
				for _, id := range both {
					c.Crash(id)
					b.Wipe(id)
				}
				c.Start(both...)
			},
			"primary and secondary came back without their data, so", takeOverOn("witness"), "witness", false, true,
		},
		"the leader of a pair came back without its data": {
			clustertest.Pair, "operator", func(c *clustertest.Cluster, b *clustertest.Memory) {
				c.Crash("primary")
				b.Wipe("primary")
				c.Start("primary")
			},
			"primary came back without its data, so", takeOverOn("secondary"), "secondary", false, true,
		},
		"the leader came back without its data, and its heir is away": {
			clustertest.Three, "", func(c *clustertest.Cluster, b *clustertest.Memory) {
				c.Crash("primary")
				c.Crash("secondary")
				b.Wipe("primary")
				c.Start("primary")
			},
			"primary came back without its data, and secondary is unreachable, so", takeOverOn("witness", "secondary"), "witness", false, true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, c.shape, func(t *testing.T, cl *clustertest.Cluster, b *clustertest.Memory) {
				b.PairTakeover = c.takeover
				cl.Start()
				cl.AwaitLeader(20 * time.Second)
				cl.AwaitVoters(len(c.shape), 20*time.Second)
				mustSet(t, cl.Node("primary"), "newest")
				cl.AwaitSameState(time.Second)
				c.befalls(cl, b)
				synctest.Sleep(20 * time.Second)
				for _, m := range c.shape {
					if n := cl.Node(m.NodeID); n != nil {
						if v := n.View(); v.Leader != "" || !strings.HasPrefix(v.WaitingFor, c.says) || v.Remedy != c.do {
							t.Errorf("%s: leader %q, says %q, to do: %q", m.NodeID, v.Leader, v.WaitingFor, v.Remedy)
						}
					}
				}
				cl.AllowOverlap(true)
				ctx := withTimeout(t, time.Minute)
				if c.force {
					if err := cl.TakeOver(ctx, c.on, "alice", false); err == nil {
						t.Error("takeover without force: it was not refused")
					}
				}
				requireNoError(t, cl.TakeOver(ctx, c.on, "alice", c.force))
				for _, m := range c.shape {
					if cl.Node(m.NodeID) == nil {
						cl.Start(m.NodeID)
					}
				}
				cl.AwaitVoters(len(c.shape), time.Minute)
				cl.AwaitSameState(10 * time.Second)
				v := cl.Node(cl.AwaitLeader(time.Second)).View()
				if got := v.State.ManagementGroup(); c.kept && got != "newest" || v.WaitingFor != "" {
					t.Errorf("afterwards: management group %q, waiting %q", got, v.WaitingFor)
				}
			})
		})
	}
}

// The leader's machine goes back to its snapshot, or gets a new disk, and answers before the other node's patience is over. It can never lead
// without that one: somebody else has to, whether it delivers or not.
func TestPairAvailabilityTakesOverFromALeaderThatCameBackWithoutItsNewestData(t *testing.T) {
	for name, replaced := range map[string]func(b *clustertest.Memory, old *clustertest.Disk){
		"an older copy": func(b *clustertest.Memory, old *clustertest.Disk) { b.SetDisk("primary", old) },
		"nothing":       func(b *clustertest.Memory, _ *clustertest.Disk) { b.Wipe("primary") },
	} {
		t.Run(name, func(t *testing.T) {
			pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
				old := snapshots(c, b, 2, "primary")["primary"]
				mustTransfer(t, c.Node("primary"), "primary")
				mustSet(t, c.Node("primary"), "newest")
				c.AwaitSameState(time.Second)
				b.MayTakeOver = func(string) error { return errAnswers }
				c.Crash("primary")
				lost := time.Now()
				replaced(b, old)
				c.Start("primary")
				synctest.Sleep(5 * time.Second)
				if do := c.Node("secondary").View().Remedy; !wordingtest.HasAction(do, cluster.ImpasseTakeoverDue.Cause()) || !strings.Contains(do, "secondary") {
					t.Errorf("after five seconds: to do: %q", do)
				}
				c.AwaitLeader(20*time.Second, "primary")
				if took := time.Since(lost); took < 14*time.Second || took > 18*time.Second {
					t.Errorf("took over after %v, want TakeoverAfter (15 s) and at most 3 s", took)
				}
				c.AwaitVoters(2, 20*time.Second)
				c.AwaitSameState(time.Second)
				wantValue(t, c.Node("primary"), "newest")
			})
		})
	}
}

// raft elects a node that is alone at once, but the node must read the claims before it leads. While the share was gone it counted as the
// leader: nobody was told that nobody leads, and no takeover was possible.
func TestNodeThatCannotReadTheClaimsIsNoLeaderAndCanTakeOver(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("secondary")
		awaitEpoch(c, "primary", 2, 10*time.Second)
		mustSet(t, c.Node("primary"), "alone")
		synctest.Sleep(time.Second)
		c.Crash("primary")
		b.Claims.SetUnreachable("primary", true)
		c.Start("primary")
		synctest.Sleep(20 * time.Second)
		v := c.Node("primary").View()
		if v.Leader != "" || !strings.Contains(v.WaitingFor, "has read the claims") || v.Impasse != cluster.ImpasseClaimsUnreadable ||
			!strings.Contains(v.Remedy, "http://primary:8085/maintenance") {
			t.Errorf("leader %q, says %q, to do: %q", v.Leader, v.WaitingFor, v.Remedy)
		}
		requireNoError(t, c.TakeOver(withTimeout(t, time.Minute), "primary", "alice", true))
		if got := c.Node("primary").View(); !got.Leading || got.WaitingFor != "" || got.State.ManagementGroup() != "alone" {
			t.Errorf("afterwards: leading %v, waiting %q, %q", got.Leading, got.WaitingFor, got.State.ManagementGroup())
		}
	})
}

// takeOverOn is the advice to start the nodes that are away, or to take over on the node with the newest data.
func takeOverOn(node string, away ...string) string {
	return cluster.Advice{Impasse: cluster.ImpasseDataLost, DownNodes: away, ActOn: cluster.Member{NodeID: node, Url: "http://" + node + ":8085"}}.String()
}
