package clustertest

import (
	"context"
	"errors"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// proposeEntry commits test entry i through the node.
func proposeEntry(ctx context.Context, n cluster.Coordinator, i int) error {
	res, err := n.Propose(ctx, entryCommit(i))
	return errors.Join(err, res.Err)
}

// entryCommit returns a Commit that records test entry i in the pipeline "test".
func entryCommit(i int) state.Op {
	id := alert.ID{byte(i >> 16), byte(i >> 8), byte(i)}
	return state.Commit{Pipeline: "test", Sent: Sent(alert.Version{ID: id, LastModified: alert.Millis(i + 1)})}
}

// Sent returns the versions as a Commit records them once they are delivered.
func Sent(versions ...alert.Version) (list []ledger.Last) {
	for _, v := range versions {
		list = append(list, ledger.Last{Version: v, Delivery: ledger.Sent})
	}
	return list
}

// hasEntry reports whether the node's state holds test entry i.
func hasEntry(n cluster.Coordinator, i int) bool {
	return n.View().State.Entry("test", alert.ID{byte(i >> 16), byte(i >> 8), byte(i)}).Last.Exists()
}

// mustCommit commits test entry i through the node, or fails the test. In real time it retries
// after an unknown outcome, because a busy machine may cost the leader its lease. Committing an
// entry twice changes nothing.
func (c *Cluster) mustCommit(within time.Duration, i int, nodeID string) {
	c.tb.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	err := proposeEntry(ctx, c.nodes[nodeID], i)
	for c.usesRealTime && errors.Is(err, cluster.ErrUnknownOutcome) && ctx.Err() == nil {
		err = proposeEntry(ctx, c.nodes[nodeID], i)
	}
	if err != nil {
		c.tb.Fatalf("propose entry %d through %s: %v", i, nodeID, err)
	}
}
