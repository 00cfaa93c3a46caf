package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/test/testmain"
)

// forward has the node propose something, within the time that a close request has.
func forward(t *testing.T, n clustertest.Node) error {
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
	defer cancel()
	_, err := n.Propose(ctx, state.SetMaintenance{Node: "secondary"})
	return err
}

// keepsItsShape sees that for half a minute, first with commits from every node and then at rest, the term lasts and all have a vote.
func keepsItsShape(t *testing.T, c *clustertest.Cluster, shape clustertest.Shape) (leader string) {
	t.Helper()
	c.AwaitLeader(30 * time.Second)
	c.AwaitVoters(len(shape), 30*time.Second)
	c.Eventually(30*time.Second, "a node leads that may", func() bool { leader = c.AwaitLeader(30 * time.Second); return leader != "witness" })
	token, start := c.Node(leader).View().Token, time.Now()
	var flow sync.WaitGroup
	defer flow.Wait()
	ctx, stop := context.WithTimeout(t.Context(), 15*time.Second)
	defer stop()
	for _, m := range shape {
		n := c.Node(m.NodeID)
		flow.Go(func() {
			for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
				if err := forward(t, n); err != nil && ctx.Err() == nil {
					t.Errorf("propose on %s: %v", m.NodeID, err)
				}
			}
		})
	}
	for ; time.Since(start) < 30*time.Second; time.Sleep(20 * time.Millisecond) {
		if v, voters := c.Node(leader).View(), c.Node(leader).Health().Voters; !v.Leading || v.Token != token || voters != len(shape) {
			t.Fatalf("after %v: leading %v in term %v with %d voters, want term %v with all", time.Since(start), v.Leading, v.Token, voters, token)
		}
	}
	return leader
}

func TestAClusterWorksOverALongDistance(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for timing, roundTrip := range map[string]time.Duration{"lan": 100 * time.Millisecond, "relaxed": 300 * time.Millisecond} {
		for _, shape := range []clustertest.Shape{clustertest.Pair, clustertest.Three} {
			t.Run(fmt.Sprint(timing, "/", len(shape)), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) { worksOver(t, shape, timing, roundTrip) })
			})
		}
	}
}

func worksOver(t *testing.T, shape clustertest.Shape, timing string, roundTrip time.Duration) {
	c, b := clustertest.New(t, shape)
	b.Timing, b.PairTakeover = timing, "operator"
	for i, m := range shape {
		for _, other := range shape[:i] {
			b.Net.SetRoundTrip(m.NodeID, other.NodeID, roundTrip)
		}
	}
	c.Start()
	keepsItsShape(t, c, shape)

	mustTransfer(t, c.Node("secondary"), "secondary")
	if leader := keepsItsShape(t, c, shape); leader != "secondary" {
		t.Errorf("%s leads after the transfer", leader)
	}

	requireNoError(t, c.Stop("secondary"))
	if leader := c.AwaitLeader(30 * time.Second); leader != "primary" { // in a pair only by a handover
		t.Errorf("%s leads after a planned stop", leader)
	}
	time.Sleep(5 * time.Second) // a pair takes its vote away
	c.Start("secondary")
	keepsItsShape(t, c, shape)

	for _, m := range shape {
		c.Crash(m.NodeID)
	}
	c.Start()
	leader := keepsItsShape(t, c, shape)

	if len(shape) > 2 { // the lease now rests on a single follower
		c.Crash(leader)
		next := c.AwaitLeader(30*time.Second, "witness")
		token := c.Node(next).View().Token
		time.Sleep(30 * time.Second)
		if v := c.Node(next).View(); !v.Leading || v.Token != token {
			t.Errorf("%s has not kept its term %v: %v", next, token, v.Token)
		}
	}
}

// The open connections go on, so that the follower hears its leader.
func TestAFollowerThatCannotConnectToItsLeaderKnowsWhy(t *testing.T) {
	pair(t, "", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		follower := c.Node("secondary")
		cause := func() cluster.LinkCause { m, _ := follower.View().Member("primary"); return m.Unreachable.Cause }
		b.Net.BlockDials("secondary", "primary")
		c.Eventually(10*time.Second, "the follower notices without a request", func() bool { return cause() == cluster.LinkNetwork })

		ctx := withTimeout(t, 5*time.Second)
		for _, err := range []error{follower.Transfer(ctx, "secondary", cluster.Reason{}), forward(t, follower)} {
			m, _ := follower.View().Member("primary")
			if why, _ := errors.AsType[cluster.Stall](err); why != m.Unreachable.LeaderStall("primary") || !errors.Is(err, cluster.ErrNoLeader) {
				t.Errorf("got %v, want the cause %+v", err, m.Unreachable)
			}
		}
		b.Net.UnblockDials("secondary", "primary")
		c.Eventually(10*time.Second, "it notices the repair", func() bool { return cause() == "" })
	})
}
