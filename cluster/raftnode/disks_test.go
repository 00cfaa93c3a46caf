package raftnode_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// Disks that hang, break, are full, or nearly.

// A leader whose disk hangs keeps its leadership, since heartbeats need no disk (hashicorp/raft#503).
func TestHungDiskEndsTheProcessAndAnotherLeads(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("primary").SetDelay(time.Hour)
		go set(withTimeout(t, time.Minute), c.Node("secondary"), "during") //nolint:errcheck // it only makes the leader write
		wantErr(t, c.AwaitExit("primary", time.Minute), "has not ended within")
		c.AwaitLeader(10*time.Second, "primary")
		mustSet(t, c.Node("witness"), "after")
	})
}

func TestIdleLeaderWithHungDiskIsFoundByTheCommitWatchdog(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("primary").SetDelay(time.Hour)
		if err := c.AwaitExit("primary", time.Minute); err == nil {
			t.Error("Run: got no error")
		}
		c.AwaitLeader(10*time.Second, "primary")
	})
}

func TestBrokenDiskEndsTheProcess(t *testing.T) {
	for _, id := range []string{"primary", "secondary"} {
		three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Disk(id).Break()
			go set(withTimeout(t, 10*time.Second), c.Node("witness"), "during") //nolint:errcheck // it only makes both write
			wantErr(t, c.AwaitExit(id, time.Minute), "input/output error")
			b.Disk(id).Heal()
			c.Start(id)
			mustSet(t, c.Node(id), "after")
			c.AwaitSameState(10 * time.Second)
		})
	}
}

func TestFullDiskOfTheLeaderGivesLeadershipAway(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("primary").SetFull(0)
		go set(withTimeout(t, 10*time.Second), c.Node("witness"), "during") //nolint:errcheck // it only makes the leader write
		wantLeader(t, c, "secondary", 10*time.Second, "primary")
		mustSet(t, c.Node("witness"), "after")
	})
}

// A node without room on its disk looks alive, starts elections and can do nothing: it must end
// and say so, unless there is room again soon.
func TestFullDiskThatStaysFullEndsTheProcess(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("secondary").SetFull(0)
		mustSet(t, c.Node("primary"), "written while the disk is full")
		wantErr(t, c.AwaitExit("secondary", time.Minute), "free space")
		mustSet(t, c.Node("primary"), "after")
	})
}

func TestFullDiskThatIsFreedInTimeIsForgotten(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("secondary").SetFull(0)
		mustSet(t, c.Node("primary"), "written while the disk is full")
		synctest.Sleep(5 * time.Second)
		if fault := c.Node("secondary").Health().StoreFault; !strings.Contains(fault, "write to the store") {
			t.Errorf("StoreFault while the disk is full: %q", fault)
		}
		b.Disk("secondary").Heal()
		mustSet(t, c.Node("primary"), "written after")
		synctest.Sleep(time.Minute)
		if fault := c.Node("secondary").Health().StoreFault; fault != "" {
			t.Errorf("StoreFault after the disk was freed: %q", fault)
		}
		mustSet(t, c.Node("primary"), "after")
	})
}

// Every node, and so every page, says whose disk is about to be full, before it is.
func TestDiskThatIsNearlyFullIsKnownToAllBeforeItIsFull(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		known := func(want bool) func() bool {
			return func() bool {
				for _, id := range []string{"primary", "secondary", "witness"} {
					v := c.Node(id).View()
					i := slices.IndexFunc(v.Members, func(m cluster.MemberView) bool { return m.NodeID == "secondary" })
					if (v.Members[i].SpaceWarning != "") != want || strings.Contains(v.Alarm, "secondary: the disk that holds DataDir has only 10 MB left") != want {
						return false
					}
				}
				return true
			}
		}
		b.Disk("secondary").SetNearlyFull(true)
		c.Eventually(5*time.Second, "all know", known(true))
		b.Disk("secondary").SetNearlyFull(false)
		c.Eventually(5*time.Second, "all know that it is over", known(false))
	})
}

// A full disk that answers writes of votes but not of entries must not have its node elected again and again.
func TestNodeWithAFullDiskIsNotElected(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("secondary").SetFull(0)
		mustSet(t, c.Node("primary"), "so that the disk is met")
		synctest.Sleep(time.Second)
		c.Crash("primary")
		synctest.Sleep(4 * time.Second)
		for _, l := range c.Leads() {
			if l.Node == "secondary" {
				t.Errorf("a node that can store nothing led term %v", l.Token)
			}
		}
		b.Disk("secondary").Heal()
		c.Start("primary")
		c.AwaitLeader(20 * time.Second)
		mustSet(t, c.Node("witness"), "after")
	})
}

// Pipelining wedged a follower whose store failed slowly for a while (hashicorp/raft#612).
func TestFollowerWithSlowlyFailingStoreCatchesUp(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("secondary").SetFull(15 * time.Millisecond)
		b.Disk("primary").SetDelay(time.Millisecond)
		var wg sync.WaitGroup
		for range 8 { // so that there is always one more to send
			wg.Go(func() {
				for range 200 {
					set(t.Context(), c.Node("primary"), "during") //nolint:errcheck // "after" is what counts
				}
			})
		}
		wg.Wait()
		b.Disk("secondary").Heal()
		mustSet(t, c.Node("primary"), "after")
		c.Eventually(10*time.Second, "the secondary has caught up", func() bool {
			return c.Node("secondary").View().State.ManagementGroup() == "after"
		})
	})
}

// Heartbeats go on while nothing can be committed, and raft's VerifyLeader is content.
func TestLeaderThatCannotCommitEndsTheProcess(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("secondary").SetFull(0)
		b.Disk("witness").SetFull(0)
		wantErr(t, c.AwaitExit("primary", 2*time.Minute), "committed nothing")
	})
}

// What a node measures of its disk is what it tells.
func TestANodeTellsThatItsDiskIsTooSlow(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		n := c.Node("primary")
		for i := range 3 {
			if got := n.Health().Slowness; got.Text != "" {
				t.Fatalf("after %d slow writes: says %q", i, got.Text)
			}
			b.Disk("primary").SetDelay(700 * time.Millisecond)
			mustSetWithin(t, c.Node("secondary"), fmt.Sprint("slow ", i), 10*time.Second)
			synctest.Sleep(2 * time.Second)
			b.Disk("primary").SetDelay(0)
			synctest.Sleep(15 * time.Second)
		}
		if got := n.Health().Slowness; !strings.Contains(got.Text, "its disk took 500ms or longer") || !strings.Contains(got.Remedy, "DataDir") {
			t.Errorf("says %q, do %q; want that its disk is too slow", got.Text, got.Remedy)
		}
		for _, node := range []string{"primary", "secondary", "witness"} {
			synctest.Sleep(5 * time.Second) // members are asked how they are
			for _, m := range c.Node(node).View().Members {
				if says := strings.Contains(m.Slowness.Text, "its disk took 500ms or longer"); says != (m.NodeID == "primary") {
					t.Errorf("%s shows of %s: %q", node, m.NodeID, m.Slowness.Text)
				}
			}
		}
		if got := c.Node("secondary").Health().Slowness; got.Text != "" {
			t.Errorf("the other one, whose disk is fast, says %q", got.Text)
		}
	})
}
