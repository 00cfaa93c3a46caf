package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/raftnode"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// bubble runs a cluster of the shape in simulated time.
func bubble(t *testing.T, shape clustertest.Shape, f func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory)) {
	t.Helper()
	raftnode.InBubble(t, func(t *testing.T) {
		c, b := clustertest.New(t, shape)
		f(t, c, b)
	})
}

// three is a running cluster of three.
func three(t *testing.T, f func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory)) {
	t.Helper()
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Start()
		c.AwaitLeader(10 * time.Second)
		c.AwaitVoters(3, 10*time.Second)
		f(t, c, b)
	})
}

// pair is a running strict pair.
func pair(t *testing.T, takeover string, f func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory)) {
	t.Helper()
	bubble(t, clustertest.Pair, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.PairTakeover = takeover
		c.Start()
		c.AwaitLeader(10 * time.Second)
		c.AwaitVoters(2, 10*time.Second)
		f(t, c, b)
	})
}

func set(ctx context.Context, n cluster.Coordinator, name string) error {
	res, err := n.Propose(ctx, state.SetManagementGroup{Name: name, Force: true})
	return errors.Join(err, res.Err)
}

func mustSet(t *testing.T, n cluster.Coordinator, name string) {
	t.Helper()
	mustSetWithin(t, n, name, 20*time.Second)
}

func mustSetWithin(t *testing.T, n cluster.Coordinator, name string, within time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	if err := set(ctx, n, name); err != nil {
		t.Fatalf("propose %q within %v: %v", name, within, err)
	}
}

func mustPropose(t *testing.T, n cluster.Coordinator, op state.Op) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if res, err := n.Propose(ctx, op); err != nil || res.Err != nil {
		t.Fatalf("propose %T: %v, %v", op, err, res.Err)
	}
}

// formAlone has the Primary form the cluster while the other members are away.
func formAlone(c *clustertest.Cluster, b *clustertest.Memory) {
	b.Disk("primary").SetBootstrapMark()
	c.Start("primary")
	c.AwaitLeader(10 * time.Second)
}

func mustTransfer(t *testing.T, through cluster.Coordinator, to string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	requireNoError(t, through.Transfer(ctx, to, askedFor))
}

// awaitEpoch waits until the node leads in the epoch of that number.
func awaitEpoch(c *clustertest.Cluster, id string, number uint64, within time.Duration) {
	c.Eventually(within, fmt.Sprint(id, " leads in epoch ", number), func() bool {
		v := c.Node(id).View()
		return v.Leading && v.Token.Epoch.Number == number
	})
}

// wantLeader waits for a leader that is not in except, and checks which node it is.
func wantLeader(t *testing.T, c *clustertest.Cluster, want string, within time.Duration, except ...string) {
	t.Helper()
	if got := c.AwaitLeader(within, except...); got != want {
		t.Fatalf("%s leads, want %s", got, want)
	}
}

// wantValue checks the node's copy of the value that set commits.
func wantValue(t *testing.T, n cluster.Coordinator, want string) {
	t.Helper()
	if got := n.View().State.ManagementGroup(); got != want {
		t.Errorf("%s has the value %q, want %q", n.View().NodeID, got, want)
	}
}

// parkedCommit parks the entry that wantParked looks for.
func parkedCommit() state.Commit {
	return state.Commit{Pipeline: "p", Parked: []state.Parked{{Key: alert.ID{1}, At: time.Now(), Reason: "x"}}}
}

func wantParked(t *testing.T, n cluster.Coordinator) {
	t.Helper()
	if !n.View().State.HasParked("p", alert.ID{1}) {
		t.Errorf("%s lacks the parked entry", n.View().NodeID)
	}
}

// requireNoError ends the test if a step that the rest depends on has failed.
func requireNoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantErr(t *testing.T, err error, part string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), part) {
		t.Errorf("got error %v, want one with %q", err, part)
	}
}

// withTimeout returns a context that ends after d, or with the test.
func withTimeout(t *testing.T, d time.Duration) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), d)
	t.Cleanup(cancel)
	return ctx
}
