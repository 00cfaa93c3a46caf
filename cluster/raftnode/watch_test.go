package raftnode_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

// A machine that was suspended has no monotonic time for it, and another node may lead already.
func TestClockJumpDropsTheTermAndAGreaterOneFollows(t *testing.T) {
	for _, shape := range []clustertest.Shape{clustertest.One, clustertest.Pair, clustertest.Three} {
		bubble(t, shape, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			c.Start()
			leader := c.AwaitLeader(10 * time.Second)
			c.AwaitVoters(len(shape), 10*time.Second)
			for _, by := range []time.Duration{time.Hour, -time.Hour} {
				before := c.Node(leader).View().Token
				b.JumpClock(leader, by)
				c.Eventually(2*time.Second, "the term is dropped", func() bool { v := c.Node(leader).View(); return v.Leader != leader || v.Token != before })
				leader = c.AwaitLeader(10 * time.Second)
				mustSet(t, c.Node(leader), by.String())
				if after := c.Node(leader).View().Token; after.Compare(before) <= 0 {
					t.Errorf("after a jump of %v: token %v, before %v", by, after, before)
				}
			}
		})
	}
}

func TestSmallClockStepsAreNoPause(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		before := c.Node("primary").View().Token
		for range 50 {
			b.JumpClock("primary", 100*time.Millisecond)
			synctest.Sleep(time.Second)
		}
		if after := c.Node("primary").View().Token; after != before {
			t.Errorf("the term was dropped: %v, before %v", after, before)
		}
	})
}

func TestNodeInMaintenanceNeitherLeadsNorIsHandedTo(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		mustPropose(t, c.Node("witness"), state.SetMaintenance{Node: "primary", On: true, Sticky: true, At: time.Now()})
		wantLeader(t, c, "secondary", 10*time.Second, "primary")
		if cause := c.Node("secondary").View().State.LeaderChanges()[0].Cause; cause != string(cluster.CauseMaintenance) {
			t.Errorf("cause: got %q", cause)
		}
		wantErr(t, c.Node("secondary").Transfer(t.Context(), "primary", askedFor), "maintenance")
		c.Crash("secondary")
		synctest.Sleep(time.Minute)
		if c.Node("primary").View().Leading {
			t.Error("it polls while in maintenance")
		}
		// The cluster has a leader all the same, so that maintenance can be ended.
		mustPropose(t, c.Node("witness"), state.SetMaintenance{Node: "primary", At: time.Now()})
		wantLeader(t, c, "primary", 10*time.Second)
	})
}

// In a pair there is nobody left to end it by: a takeover does.
func TestPairTakeoverEndsTheMaintenanceOfTheSurvivor(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		mustPropose(t, c.Node("primary"), state.SetMaintenance{Node: "secondary", On: true, Sticky: true, At: time.Now()})
		c.AwaitSameState(time.Second)
		c.Crash("primary")
		synctest.Sleep(5 * time.Second)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", false))
		if v := c.Node("secondary").View(); !v.Leading || v.State.InMaintenance("secondary") {
			t.Errorf("after the takeover: leading %v, maintenance %v", v.Leading, v.State.Maintenance())
		}
	})
}

func TestTakeoverIsRefusedWhileALeaderLivesAndOnAWitness(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		for _, id := range []string{"primary", "secondary"} {
			if err := c.TakeOver(t.Context(), id, "alice", true); !errors.Is(err, cluster.ErrLeaderAlive) {
				t.Errorf("takeover on %s: got %v, want ErrLeaderAlive", id, err)
			}
		}
		c.Crash("primary")
		c.Crash("secondary")
		synctest.Sleep(10 * time.Second)
		wantErr(t, c.TakeOver(t.Context(), "witness", "alice", true), "witness")
	})
}

// The isolated node cannot know of the leader that the others have; once it hears of it, it gives way.
func TestTakeoverOfThreeWithTheOthersCutOffYieldsToNobodyAndTheyYield(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Isolate("secondary")
		mustSet(t, c.Node("primary"), "majority")
		synctest.Sleep(5 * time.Second)
		c.AllowOverlap(true)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true))
		mustPropose(t, c.Node("primary"), parkedCommit())
		c.Heal("secondary")
		c.AwaitVoters(3, 20*time.Second)
		c.AwaitSameState(time.Second)
		wantLeader(t, c, "secondary", time.Second)
		wantParked(t, c.Node("primary"))
	})
}

// restartAs restarts the nodes one at a time, with other Members in their files.
func restartAs(c *clustertest.Cluster, b *clustertest.Memory, shape clustertest.Shape, ids ...string) {
	b.Shape = shape
	for _, id := range ids {
		c.Stop(id) //nolint:errcheck // what counts is that it comes back
		c.Start(id)
		c.AwaitLeader(10 * time.Second)
		c.Eventually(10*time.Second, id+" follows", func() bool { return c.Node(id).View().Leader != "" })
	}
}

// A pair that still counts a witness which is in no file any more, and gone, needs both its nodes: the leader that took the vote of one that
// restarted was left with a vote that nobody could give, and nobody was ever elected again.
func TestPairThatStillCountsALostWitnessIsThereAgainWithBothNodes(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		restartAs(c, b, clustertest.Pair, "secondary", "primary")
		c.Crash("witness")
		leader := c.AwaitLeader(10 * time.Second)
		follower := map[string]string{"primary": "secondary", "secondary": "primary"}[leader]
		c.Crash(follower)
		synctest.Sleep(5 * time.Second)
		c.Start(follower)
		c.AwaitLeader(10 * time.Second)
		mustSetWithin(t, c.Node(follower), "with both", 10*time.Second)
		requireNoError(t, c.Node("primary").(cluster.MemberAdmin).Remove(t.Context(), "witness"))
		c.AwaitVoters(2, 10*time.Second)
	})
}

// Members are changed by editing every file and restarting one node at a time, the leader last.
func TestWitnessIsAddedLaterAndRemovedAgain(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Shape = clustertest.Pair
		c.Start("primary", "secondary")
		c.AwaitLeader(10 * time.Second)
		c.AwaitVoters(2, 10*time.Second)

		b.Shape = clustertest.Three
		c.Start("witness")
		restartAs(c, b, clustertest.Three, "secondary", "primary")
		c.AwaitVoters(3, 10*time.Second)
		mustSet(t, c.Node("witness"), "with a witness")

		leader := c.AwaitLeader(time.Second)
		err := c.Node("witness").(cluster.MemberAdmin).Remove(t.Context(), "witness")
		if err == nil || !strings.Contains(err.Error(), "a witness cannot remove a member") {
			t.Fatalf("a witness removes a member that the leader's file names: got %v", err)
		}
		c.Stop("witness") //nolint:errcheck // as above
		others := map[string]string{"primary": "secondary", "secondary": "primary"}
		restartAs(c, b, clustertest.Pair, others[leader], leader)
		requireNoError(t, c.Node("primary").(cluster.MemberAdmin).Remove(t.Context(), "witness"))
		c.AwaitVoters(2, 10*time.Second)
		if err := c.Node("primary").(cluster.MemberAdmin).Remove(t.Context(), "witness"); err != nil {
			t.Errorf("remove it again: %v", err)
		}
		mustSet(t, c.Node("secondary"), "without")
		c.AwaitSameState(time.Second)
	})
}
