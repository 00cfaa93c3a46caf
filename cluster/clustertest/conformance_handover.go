package clustertest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

func testHandoverReasonIsKept(t *testing.T, s Suite, c *Cluster) {
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	if got := c.lastLeaderChange(); got.Cause != string(cluster.CauseFormed) || got.Node != c.shape[0].NodeID ||
		got.Reason == "" {
		t.Errorf("the first change: got %+v, want that %s formed the cluster", got, c.shape[0].NodeID)
	}
	if len(c.shape) < 2 {
		return
	}
	why := cluster.Reason{Cause: cluster.CauseMaintenance, Text: "asked for by alice"}
	to := c.follower()
	if err := c.Node(to).Transfer(ctx, to, why); err != nil {
		t.Fatal(err)
	}
	got := c.lastLeaderChange()
	if got.Cause != string(why.Cause) || got.Reason != why.Text || got.Node != to ||
		got.Token != c.Node(to).View().State.Token() {
		t.Errorf("after the handover: got %+v, want %+v", got, why)
	}
	if err := c.Stop(to); err != nil {
		t.Errorf("stop: %v", err)
	}
	next := c.AwaitLeader(s.Timeout)
	// In a pair, the next leader may have begun another epoch since.
	for _, ch := range c.Node(next).View().State.LeaderChanges() {
		if ch.Node == to {
			break
		}
		got = ch
	}
	if got.Cause != string(cluster.CauseStop) || !strings.Contains(got.Reason, to) {
		t.Errorf("after the stop of %s: got %+v", to, got)
	}
}

// lastLeaderChange returns the newest leader change in the leader's state.
func (c *Cluster) lastLeaderChange() state.LeaderChange {
	return c.Node(c.currentLeader()).View().State.LeaderChanges()[0]
}

// testLeadFinishes checks that the leader's work can still commit in its own term while it
// finishes, and that the next term begins only afterwards.
func testLeadFinishes(t *testing.T, s Suite, c *Cluster) {
	if len(c.shape) < 2 {
		t.Log("this takes another node")
		return
	}
	to := c.follower()
	var finished, failed atomic.Int64
	c.SetWork(func(ctx context.Context, _ string, term cluster.Term) error {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-term.Finish:
		}
		if ctx.Err() != nil {
			failed.Add(1)
			return ctx.Err()
		}
		if res, err := term.Propose(ctx, entryCommit(int(1000+finished.Load()))); err != nil || res.Err != nil {
			t.Errorf("propose while finishing: %v, %v", err, res.Err)
			failed.Add(1)
			return err
		}
		finished.Add(1)
		return nil
	})

	old := c.AwaitLeader(s.Timeout)
	c.Crash(old)
	c.Start(old) // the new lead runs the work set above
	c.AwaitLeader(s.Timeout)
	c.AwaitVoters(len(c.shape), s.Timeout)
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	for range 3 { // in real time, a busy machine may have moved the leadership already
		if c.currentLeader() == to {
			to = c.follower()
		}
		c.Eventually(s.Timeout, to+" takes over", func() bool { return c.Node(to).Transfer(ctx, to, handoverReason) == nil })
		if s.Bubble || finished.Load()+failed.Load() > 0 {
			break
		}
	}

	if finished.Load() != 1 || failed.Load() != 0 {
		t.Errorf("lead finished %d times and could not %d times, want once", finished.Load(), failed.Load())
	}
	if !hasEntry(c.Node(to), 1000) {
		t.Error("the next term began without what the last one had finished")
	}
}

// testLossIsNotPlanned checks that the leader's work is not signalled to finish when its term is
// lost, because it could commit nothing.
func testLossIsNotPlanned(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	c.Crash(leader)
	if c.wasSignalledToFinish(leader) {
		t.Errorf("%s was told to finish its work as for a planned handover, though it was killed", leader)
	}
}

// wasSignalledToFinish reports whether Term.Finish is closed for the node's newest lead, which must
// have returned.
func (c *Cluster) wasSignalledToFinish(nodeID string) bool {
	var newest Lead
	for _, l := range c.Leads() {
		if l.Node == nodeID {
			newest = l
		}
	}
	select {
	case <-newest.Term.Finish:
		return true
	default:
		return false
	}
}

func testMaintenance(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	setMaintenance := func(node string, on bool) {
		t.Helper()
		ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
		defer cancel()
		res, err := c.Node(c.shape[0].NodeID).Propose(ctx, state.SetMaintenance{
			Node:   node,
			On:     on,
			Author: "alice",
			At:     time.Now(),
		})
		if err := errors.Join(err, res.Err); err != nil {
			t.Fatalf("maintenance of %s: %v", node, err)
		}
	}
	if len(c.shape) < 2 {
		setMaintenance(leader, true)
		c.Eventually(s.Timeout, "the node in maintenance stops leading", func() bool {
			return !c.Node(leader).View().Leading
		})
		setMaintenance(leader, false)
		c.AwaitLeader(s.Timeout)
		return
	}

	other := c.follower()
	setMaintenance(other, true)
	c.AwaitSameState(s.Timeout)
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	if err := c.Node(other).Transfer(ctx, other, handoverReason); err == nil ||
		!strings.Contains(err.Error(), "maintenance") {
		t.Errorf("transfer to a node in maintenance: got %v, want the reason", err)
	}
	if got := c.AwaitLeader(s.Timeout); got != leader {
		t.Errorf("leader: got %s, want %s still", got, leader)
	}

	setMaintenance(other, false)
	setMaintenance(leader, true)
	if got := c.AwaitLeader(s.Timeout, leader); got != other {
		t.Errorf("leader once %s is in maintenance: got %s, want %s", leader, got, other)
	}
	c.mustCommit(s.Timeout, 1, leader)
	c.Crash(other)
	c.Start(other)
	if got := c.AwaitLeader(s.Timeout); got != other {
		t.Errorf("leader once %s has returned: got %s, since %s is in maintenance", other, got, leader)
	}
	setMaintenance(leader, false)
	c.AwaitSameState(s.Timeout)
}

func testRequestsBetweenMembers(t *testing.T, s Suite, c *Cluster) {
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	for _, from := range c.shape {
		p, ok := c.Node(from.NodeID).(cluster.Peers)
		if !ok {
			t.Log("this backend has no way between the nodes")
			return
		}
		for _, to := range c.shape {
			got, err := p.Request(ctx, to.NodeID, []byte("how are you"))
			if from.NodeID == to.NodeID {
				if err == nil {
					t.Errorf("%s asks itself: got no error", from.NodeID)
				}
				continue
			}
			if want := fmt.Sprintf("%s to %s: how are you", to.NodeID, from.NodeID); err != nil || string(got) != want {
				t.Errorf("%s asks %s: got %q, %v, want %q", from.NodeID, to.NodeID, got, err, want)
			}
			if _, err := p.Request(ctx, to.NodeID, nil); err == nil || !strings.Contains(err.Error(), "empty request") {
				t.Errorf("%s asks %s for nothing: got %v, want what that node's answering function said",
					from.NodeID, to.NodeID, err)
			}
		}
	}

	if len(c.shape) < 2 {
		return
	}
	gone := c.follower()
	from := c.currentLeader()
	c.Crash(gone)
	short, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	if _, err := c.Node(from).(cluster.Peers).Request(short, gone, []byte("x")); err == nil ||
		!strings.Contains(err.Error(), gone) {
		t.Errorf("ask a member that is gone: got %v, want an error that names it", err)
	}
}

// testLostFollower checks that the same leader continues while a follower is down, and takes the
// follower back.
func testLostFollower(t *testing.T, s Suite, c *Cluster) {
	if len(c.shape) < 2 {
		t.Log("this takes another node")
		return
	}
	leader := c.AwaitLeader(s.Timeout)
	lost := c.follower()
	leads := len(c.Leads())
	c.Crash(lost)
	c.mustCommit(s.Timeout, 1, leader)
	c.Start(lost)
	c.AwaitVoters(len(c.shape), s.Timeout)
	c.AwaitSameState(s.Timeout)
	for _, l := range c.Leads()[leads:] { // a claim begins a new epoch, and so a new lead
		if l.Node != leader {
			t.Errorf("%s led term %v, want %s to go on", l.Node, l.Token, leader)
		}
	}
}
