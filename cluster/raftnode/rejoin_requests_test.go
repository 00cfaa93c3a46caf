package raftnode_test

import (
	"testing"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// The copy was made while the Primary was the only voter, so it leads while it is cut off.
func TestOlderCopyHandsOverTheCloseRequestsThatItAccepted(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("primary").SetBootstrapMark()
		c.Start("primary")
		c.AwaitLeader(10 * time.Second)
		c.Crash("primary")
		old := b.Disk("primary").Clone()
		c.Start()
		c.AwaitLeader(20 * time.Second)
		c.AwaitVoters(3, 10*time.Second)
		for range 2 { // the copy must stay behind the Primary's start number
			c.Crash("primary")
			c.AwaitLeader(20*time.Second, "primary")
			c.Start("primary")
			start := c.Node("primary").View().StartCount
			c.Eventually(time.Minute, "the others know the start", func() bool {
				return member(t, c, "secondary", "primary").StartCount == start &&
					member(t, c, "witness", "primary").StartCount == start
			})
		}
		c.Crash("primary")
		c.AwaitLeader(20*time.Second, "primary")

		// The copy runs in a cluster of its own, because c fails a test with two leaders in one epoch.
		cutOff := clustertest.NewMemory(b.Shape)
		cutOff.SetDisk("primary", old)
		alone := clustertest.NewWithBackend(t, b.Shape, cutOff)
		alone.Start("primary")
		alone.AwaitLeader(time.Minute)
		now := time.Now()
		q := state.CloseRequest{ID: "0000000000000001", Alert: alert.ID{9}, State: 255, Node: "primary", At: now}
		mustPropose(t, alone.Node("primary"), state.Accept{MaxEntries: 100, MaxBytes: 1 << 20, Request: q})
		alone.Crash("primary")

		b.SetDisk("primary", cutOff.Disk("primary").Clone())
		c.Start("primary")
		c.Eventually(time.Minute, "the older copy is archived", func() bool {
			return len(c.Node("primary").View().Archives) > 0
		})
		c.AwaitVoters(3, time.Minute)
		c.AwaitSameState(time.Minute)
		if got, isPending := c.Node("secondary").View().State.PendingRequest(q.ID); !isPending || !got.InDoubt {
			t.Errorf("pending: %v, in doubt: %v, want both", isPending, got.InDoubt)
		}
	})
}
