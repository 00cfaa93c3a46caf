package raftnode_test

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/test/testmain"
)

// withTiming runs f on a whole cluster that the Primary leads.
func withTiming(t *testing.T, shape clustertest.Shape, timing, takeover string, f func(*testing.T, *clustertest.Cluster, *clustertest.Memory)) {
	t.Helper()
	bubble(t, shape, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Timing, b.PairTakeover = timing, takeover
		c.Start()
		c.AwaitLeader(20 * time.Second)
		c.AwaitVoters(len(shape), 20*time.Second)
		c.AwaitSameState(10 * time.Second)
		f(t, c, b)
	})
}

// eachShape runs f for each kind of cluster in which Timing matters.
func eachShape(t *testing.T, f func(t *testing.T, shape clustertest.Shape, takeover string)) {
	t.Run("witness", func(t *testing.T) { f(t, clustertest.Three, "") })
	t.Run("pair", func(t *testing.T) { f(t, clustertest.Pair, "availability") })
	t.Run("pair by claim", func(t *testing.T) { f(t, clustertest.Pair, "claim") })
}

// The pauses begin at every phase of the heartbeats, and half of them while a change is being committed.
func TestRelaxedOutlastsPausesOfAnyNode(t *testing.T) {
	testmain.SkipUnlessReal(t)
	eachShape(t, func(t *testing.T, shape clustertest.Shape, takeover string) {
		withTiming(t, shape, "relaxed", takeover, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			for round := range 20 {
				for _, m := range shape {
					synctest.Sleep(time.Second + time.Duration(round)*37*time.Millisecond)
					b.Pause(m.NodeID)
					committed := make(chan error, 1)
					if round%2 == 0 {
						committed <- nil
					} else {
						go func() { committed <- set(t.Context(), c.Node("primary"), fmt.Sprint(round)) }()
					}
					synctest.Sleep(800 * time.Millisecond)
					b.Resume(m.NodeID)
					err := <-committed
					leader := c.Node("primary")
					if terms, voters := len(c.Leads()), leader.Health().Voters; err != nil || terms != 1 || voters != len(shape) || !leader.View().Leading {
						t.Fatalf("pause %d of %s: %d terms, %d voters, leading %v, commit: %v", round, m.NodeID, terms, voters, leader.View().Leading, err)
					}
				}
			}
		})
	})
}

// If only the witness has the leader's last entry, only the witness can be elected, and it has to hand over.
func TestRelaxedReplacesALostMachineWithinThreeSeconds(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, witnessAhead := range map[string]bool{"logs are equal": false, "the witness is ahead": true} {
		t.Run(name, func(t *testing.T) {
			withTiming(t, clustertest.Three, "relaxed", "", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
				for round := range 10 {
					synctest.Sleep(5*time.Second + time.Duration(round)*37*time.Millisecond)
					leader := c.AwaitLeader(time.Second)
					if witnessAhead {
						b.Net.Cut("primary", "secondary")
						mustSet(t, c.Node(leader), fmt.Sprint(round))
					}
					lost := time.Now()
					c.Isolate(leader)
					c.AwaitLeader(time.Minute, leader)
					if took := time.Since(lost); took > 2500*time.Millisecond { // the rest is for the first poll
						t.Errorf("loss %d: another node leads after %v, want at most 2.5 s", round, took)
					}
					c.Heal(leader)
					c.AwaitSameState(20 * time.Second)
				}
			})
		})
	}
}

// The manual's procedure: the witness, the standby and then the leader are restarted with the new Timing.
func TestTimingIsChangedNodeByNode(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, way := range [][2]string{{"lan", "relaxed"}, {"relaxed", "lan"}} {
		t.Run(way[0]+" to "+way[1], func(t *testing.T) {
			eachShape(t, func(t *testing.T, shape clustertest.Shape, takeover string) {
				withTiming(t, shape, way[0], takeover, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
					b.Timing = way[1]
					for _, m := range slices.Backward(shape) {
						restart(t, c, m.NodeID)
						c.AwaitVoters(len(shape), 20*time.Second)
						terms := len(c.Leads())
						synctest.Sleep(30 * time.Second)
						if got := len(c.Leads()); got != terms {
							t.Errorf("%d terms began in the half minute after the restart of %s", got-terms, m.NodeID)
						}
						mustSet(t, c.Node(m.NodeID), m.NodeID)
					}
					c.AwaitSameState(10 * time.Second)
					v := c.Node("primary").View()
					changes := v.State.LeaderChanges()
					for i, change := range changes {
						cause, moved := cluster.Cause(change.Cause), i+1 < len(changes) && changes[i+1].Node != change.Node
						if cause == cluster.CauseLeaderLost || cause == cluster.CauseTakeover || cause == cluster.CauseRestart && moved {
							t.Errorf("an unplanned change of leader: %+v", change)
						}
					}
					if v.Alarm != "" {
						t.Errorf("all nodes have the new Timing, and the alarm is %q", v.Alarm)
					}
				})
			})
		})
	}
}

func restart(t *testing.T, c *clustertest.Cluster, nodeID string) {
	t.Helper()
	requireNoError(t, c.Stop(nodeID))
	time.Sleep(2 * time.Second)
	c.Start(nodeID)
	c.AwaitSameState(20 * time.Second)
}

// Whichever nodes have the new Timing already, a leader that loses its links, one after the other, stops before another node leads:
// the Cluster fails the test if two leads overlap.
func TestMixedTimingsNeverGiveTwoLeaders(t *testing.T) {
	testmain.SkipUnlessReal(t)
	eachShape(t, func(t *testing.T, shape clustertest.Shape, takeover string) {
		for changed := 1; changed < 1<<len(shape)-1; changed++ { // a bit for each member
			for _, cutFirst := range shape[1:] {
				withTiming(t, shape, "relaxed", takeover, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
					b.Timing = "lan"
					for i, m := range shape {
						if changed&(1<<i) != 0 {
							restart(t, c, m.NodeID)
							c.AwaitVoters(len(shape), 20*time.Second)
						}
					}
					mustTransfer(t, c.Node("primary"), "primary")
					c.AwaitSameState(10 * time.Second)
					b.Net.Cut("primary", cutFirst.NodeID)
					synctest.Sleep(3 * time.Second)
					c.Isolate("primary")
					synctest.Sleep(8 * time.Second) // less than TakeoverAfter, after which availability lets both lead
					c.Heal("primary")
					c.AwaitSameState(30 * time.Second)
					mustSet(t, c.Node("secondary"), "after the cut")
				})
			}
		}
	})
}
