package raftnode_test

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// This file is about waits that had no end.

// The work of a term may hang, such as in a read of a file on a share. Where nothing else ends it, the end of the process does.
func TestNodeWhoseWorkHangsEnds(t *testing.T) {
	for name, c := range map[string]struct {
		befalls func(c *clustertest.Cluster, b *clustertest.Memory)
		within  time.Duration
		why     string
	}{
		"its store has failed": {func(c *clustertest.Cluster, b *clustertest.Memory) {
			b.Disk("primary").Break()
			go set(context.Background(), c.Node("primary"), "during") //nolint:errcheck // it only makes it write
		}, 10 * time.Second, "write to the store"},
		"it has lost its term": {func(c *clustertest.Cluster, _ *clustertest.Memory) { c.Isolate("primary") }, 90 * time.Second, "has not ended within 1m0s"},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, clustertest.Three, func(t *testing.T, cl *clustertest.Cluster, b *clustertest.Memory) {
				release := make(chan struct{})
				defer close(release)
				cl.SetWork(func(ctx context.Context, id string, _ cluster.Term) error {
					if id == "primary" {
						<-release
					}
					<-ctx.Done()
					return nil
				})
				cl.Start()
				cl.AwaitLeader(20 * time.Second)
				cl.AwaitVoters(3, 20*time.Second)
				c.befalls(cl, b)
				if err := cl.AwaitExit("primary", c.within); err == nil || !strings.Contains(err.Error(), c.why) {
					t.Errorf("Run: got %v, want %q", err, c.why)
				}
				cl.AwaitLeader(20*time.Second, "primary")
			})
		})
	}
}

// The heir was lost between its election and its first commit, and the old leader led again: nobody would make the heir lead any more, and
// the order to hand over waited for it.
func TestTransferEndsWhenItsHeirIsLostBeforeItLeads(t *testing.T) {
	for _, from := range []string{"primary", "witness"} {
		three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Disk("secondary").SetDelay(150 * time.Millisecond)
			done := make(chan error, 1)
			n := c.Node(from)
			go func() { done <- n.Transfer(t.Context(), "secondary", askedFor) }()
			c.Eventually(5*time.Second, "the secondary is elected", func() bool { return c.Node("witness").View().Leader == "secondary" })
			c.Crash("secondary")
			wantLeader(t, c, "primary", 20*time.Second, "secondary")
			select {
			case err := <-done:
				if err == nil || !strings.Contains(err.Error(), "secondary did not become leader, and primary is the leader now") {
					t.Errorf("asked for on %s: got %v", from, err)
				}
			case <-time.After(10 * time.Second):
				t.Errorf("asked for on %s: the primary leads again, and the order has not ended", from)
			}
		})
	}
}

// A witness is added to a pair: the nodes are restarted one after the other with the new file, the leader last. That one stays away for a
// while. The new leader had two votes, one of them of the node that had just ended, and stopped leading after 0.2 s.
func TestWitnessThatIsAddedVotesBeforeTheLastNodeIsRestarted(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Shape = clustertest.Pair
		c.Start("primary", "secondary")
		c.AwaitLeader(10 * time.Second)
		c.AwaitVoters(2, 10*time.Second)
		b.Shape = clustertest.Three
		c.Start("witness")
		c.Stop("secondary") //nolint:errcheck // it comes back
		c.Start("secondary")
		c.Eventually(20*time.Second, "the secondary votes again", func() bool { return voters(c, "primary") == 2 && suffrage(c, "secondary") == "voter" })
		synctest.Sleep(10 * time.Second)
		wantLeader(t, c, "primary", time.Second)
		began := time.Now()
		requireNoError(t, c.Stop("primary"))
		if took := time.Since(began); took > 6*time.Second {
			t.Errorf("the old leader stopped after %v", took)
		}
		for range 600 {
			synctest.Sleep(100 * time.Millisecond)
			if !c.Node("secondary").View().Leading {
				t.Fatalf("secondary and witness run, and nobody leads %v after the stop", time.Since(began))
			}
		}
	})
}
