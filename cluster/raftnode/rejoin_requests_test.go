package raftnode_test

import (
	"fmt"
	"testing"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// rejoinAfterLeadingOnAnOlderCopy starts the cluster, and puts an older copy of the Primary's disk
// back. That copy was made while the Primary was the only voter, so it leads while it is cut off.
// The function calls use at that time, and returns once the Primary has rejoined.
func rejoinAfterLeadingOnAnOlderCopy(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory, use func(clustertest.Node)) {
	formAlone(c, b)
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
	use(alone.Node("primary"))
	alone.Crash("primary")

	b.SetDisk("primary", cutOff.Disk("primary").Clone())
	c.Start("primary")
	c.Eventually(time.Minute, "the older copy is archived", func() bool {
		return len(c.Node("primary").View().Archives) > 0
	})
	c.AwaitVoters(3, time.Minute)
	c.AwaitSameState(time.Minute)
}

func closeRequestAt(number int, at time.Time) state.CloseRequest {
	return state.CloseRequest{ID: fmt.Sprintf("%016x", number), Alert: alert.ID{9, byte(number)}, State: 255, Node: "primary", At: at}
}

func TestOlderCopyHandsOverOnlyItsRecentCloseRequests(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		recent := closeRequestAt(1, time.Now())
		old := closeRequestAt(2, time.Now().Add(-state.CompletedRetention))
		rejoinAfterLeadingOnAnOlderCopy(t, c, b, func(olderCopy clustertest.Node) {
			for _, q := range []state.CloseRequest{old, recent} {
				mustPropose(t, olderCopy, state.Accept{MaxEntries: 100, MaxBytes: 1 << 20, Request: q})
			}
		})

		merged := c.Node("secondary").View().State
		if got, isPending := merged.PendingRequest(recent.ID); !isPending || !got.InDoubt {
			t.Errorf("pending: %v, in doubt: %v, want both", isPending, got.InDoubt)
		}
		if _, isPending := merged.PendingRequest(old.ID); isPending {
			t.Error("a request that the leader may have completed and forgotten is pending again")
		}
		if loss := c.Node("primary").View().Loss; loss.Text != "" {
			t.Errorf("a loss is reported: %s", loss.Text)
		}
	})
}

// The leader rejects the offer, because it has no space for another parked request.
func TestOlderCopyReportsCloseRequestsThatTheLeaderDidNotTake(t *testing.T) {
	park := func(t *testing.T, n clustertest.Node, number int) {
		parked := state.ParkedRequest{Request: closeRequestAt(number, time.Now()), Reason: "rejected", At: time.Now()}
		epoch := state.Epoch{Number: 1, Node: "primary"}
		mustPropose(t, n, state.AdoptOutbox{Node: "primary", Epoch: epoch, Parked: []state.ParkedRequest{parked}})
	}
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		rejoinAfterLeadingOnAnOlderCopy(t, c, b, func(olderCopy clustertest.Node) {
			for number := range state.MaxParked {
				park(t, c.Node("secondary"), number)
			}
			park(t, olderCopy, state.MaxParked)
		})

		if c.Node("primary").View().Loss.Text == "" {
			t.Error("no loss is reported")
		}
	})
}
