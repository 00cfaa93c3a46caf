package etcdnode

import (
	"context"
	"testing"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

// The completed requests that expire with the Settle make it too large for one transaction.
func TestACrashDuringALargeSettleLosesNoRejectedRequest(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		leader := c.Node("primary")
		for i := range maxTxnOps {
			settleDone(t, leader, acceptClose(t, leader, 3+i))
		}
		rejected := []state.RequestResult{
			{ID: acceptClose(t, leader, 1), Outcome: state.RequestRejected, Reason: "unhealthy"},
			{ID: acceptClose(t, leader, 2), Outcome: state.RequestRejected, Reason: "unhealthy"},
		}
		c.AwaitSameState(time.Minute)

		// The leader is cut off after its next transaction.
		r.etcd.change(func() {
			r.etcd.lose = 1
			r.etcd.deafen = true
		})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		nextYear := time.Now().UTC().AddDate(1, 0, 0)
		if _, err := leader.Propose(ctx, state.Settle{Results: rejected, At: nextYear}); err == nil {
			t.Fatal("the Settle was finished: this tests nothing")
		}
		c.Crash("primary")

		st := c.Node(c.AwaitLeader(time.Minute, "primary")).View().State
		pending, _, _ := st.OutboxInfo()
		if parked := len(st.ParkedRequests()); pending+parked != len(rejected) {
			t.Errorf("got %d pending and %d parked requests, want %d in all", pending, parked, len(rejected))
		}
	})
}
