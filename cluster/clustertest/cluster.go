package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"scomconnector/cluster"
)

// Cluster is a running cluster under test. It records and checks each lead, that is, each call of
// the function that it passes to a node's Run.
type Cluster struct {
	tb           testing.TB
	shape        Shape
	backend      Backend
	nodes        map[string]*runningNode
	paused       map[string]bool
	usesRealTime bool
	monitor      leadMonitor
	site         *Site // opens the nodes; if it is nil, backend does
}

// runningNode is the simulated process of one node.
type runningNode struct {
	Node
	stop func()        // cancels Run's context
	done chan struct{} // closed when Run has returned
	err  error         // Run's result; set before done is closed

	closeLock chan struct{} // capacity 1
}

// Close closes the node. Concurrent calls wait on a channel, because waiting on the node's own
// mutex would stop the clock of a synctest bubble.
func (r *runningNode) Close() error {
	r.closeLock <- struct{}{}
	defer func() { <-r.closeLock }()
	return r.Node.Close()
}

// New returns a cluster of in-memory raftnode nodes, and its backend. Start starts the nodes. They
// are closed when the test ends.
func New(t testing.TB, shape Shape) (*Cluster, *Memory) {
	b := NewMemory(shape)
	return NewWithBackend(t, shape, b), b
}

// NewWithBackend is like New, for any backend.
func NewWithBackend(t testing.TB, shape Shape, b Backend) *Cluster {
	c := &Cluster{tb: t, shape: shape, backend: b, nodes: map[string]*runningNode{}, paused: map[string]bool{}}
	c.monitor = leadMonitor{tb: t, exempt: map[string]bool{}, lastPause: map[string]int{}}
	t.Cleanup(func() {
		for _, m := range shape {
			c.backend.Heal(m.NodeID)
			c.Resume(m.NodeID)
		}
		for _, id := range slices.Sorted(maps.Keys(c.nodes)) {
			c.Crash(id)
		}
	})
	return c
}

// Start starts the named nodes, or all nodes if none is named.
func (c *Cluster) Start(nodeIDs ...string) {
	c.tb.Helper()
	if len(nodeIDs) == 0 {
		for _, m := range c.shape {
			nodeIDs = append(nodeIDs, m.NodeID)
		}
	}
	for _, id := range nodeIDs {
		n := c.open(id)
		ctx, stop := context.WithCancel(context.Background())
		r := &runningNode{Node: n, stop: stop, done: make(chan struct{}), closeLock: make(chan struct{}, 1)}
		c.nodes[id] = r
		go func() {
			r.err = n.Run(ctx, func(ctx context.Context, term cluster.Term) error { return c.monitor.lead(ctx, id, term) })
			close(r.done)
		}()
		if c.site != nil {
			go r.stopWhenRetired(c.site.Machines(id))
		}
	}
}

// open opens a node, and retries while its port is in use. A child process of any test keeps a
// closed listener alive between its fork and its exec.
func (c *Cluster) open(nodeID string) Node {
	c.tb.Helper()
	open := c.backend.Open
	if c.site != nil {
		open = c.site.openOn
	}
	n, err := open(nodeID)
	if errors.Is(err, syscall.EADDRINUSE) {
		c.Eventually(10*time.Second, "the port of "+nodeID+" is free", func() bool {
			n, err = open(nodeID)
			return !errors.Is(err, syscall.EADDRINUSE)
		})
	}
	if err != nil {
		c.tb.Fatalf("start %s: %v", nodeID, err)
	}
	return n
}

// Node returns the running node of that name, or nil.
func (c *Cluster) Node(nodeID string) Node {
	if r := c.nodes[nodeID]; r != nil {
		return r.Node
	}
	return nil
}

// Crash ends the node as kill -9 does.
func (c *Cluster) Crash(nodeID string) {
	c.tb.Helper()
	r := c.nodes[nodeID]
	delete(c.nodes, nodeID)
	c.monitor.recordCrash(nodeID)
	c.backend.Crashed(nodeID)
	c.resumeInBackend(nodeID)
	if err := r.Close(); err != nil {
		c.tb.Logf("close %s: %v", nodeID, err)
	}
	<-r.done
	r.stop()
}

// Stop shuts the node down in an orderly way, and returns Run's error.
func (c *Cluster) Stop(nodeID string) error {
	c.Resume(nodeID)
	r := c.nodes[nodeID]
	delete(c.nodes, nodeID)
	r.stop()
	<-r.done
	if err := r.Close(); err != nil {
		c.tb.Logf("close %s: %v", nodeID, err)
	}
	c.backend.Crashed(nodeID) // the end of the process also ends whatever still hung
	return r.err
}

// AwaitExit waits until the node's Run has returned by itself, closes the node, and returns Run's
// error.
func (c *Cluster) AwaitExit(nodeID string, within time.Duration) error {
	c.tb.Helper()
	r := c.nodes[nodeID]
	select {
	case <-r.done:
	case <-time.After(within):
		c.tb.Fatalf("%s still runs after %v", nodeID, within)
	}
	delete(c.nodes, nodeID)
	c.backend.Crashed(nodeID)
	c.resumeInBackend(nodeID)
	r.Close() //nolint:errcheck // Run's error is the one that matters
	r.stop()
	return r.err
}

// HasExited reports whether the node's Run has returned by itself.
func (c *Cluster) HasExited(nodeID string) bool {
	r := c.nodes[nodeID]
	if r == nil {
		return false
	}
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// Isolate cuts the node off from the network. It returns false if the backend cannot do that.
func (c *Cluster) Isolate(nodeID string) bool { return c.backend.Isolate(nodeID) }

// Heal ends Isolate.
func (c *Cluster) Heal(nodeID string) { c.backend.Heal(nodeID) }

// Pause suspends the node's process until Resume. It returns false if the backend cannot do that.
// The node is exempt from the check for overlapping leaders while it is suspended.
func (c *Cluster) Pause(nodeID string) bool {
	p, ok := c.backend.(pauser)
	if ok && !c.paused[nodeID] {
		c.paused[nodeID] = true
		c.monitor.recordPause(nodeID)
		p.Pause(nodeID)
	}
	return ok
}

// Resume ends Pause. If the node has lost its term, its lead must end within stepDownTimeout.
func (c *Cluster) Resume(nodeID string) {
	if c.resumeInBackend(nodeID) {
		c.monitor.recordResume(nodeID)
	}
}

// resumeInBackend resumes the node in the backend, and reports whether it was suspended.
func (c *Cluster) resumeInBackend(nodeID string) bool {
	if !c.paused[nodeID] {
		return false
	}
	delete(c.paused, nodeID)
	c.backend.(pauser).Resume(nodeID)
	return true
}

// TakeOver makes the node lead by force, as an operator does.
func (c *Cluster) TakeOver(ctx context.Context, nodeID, by string, force bool) error {
	m, ok := c.Node(nodeID).(cluster.MemberAdmin)
	if !ok {
		return fmt.Errorf("%s runs a backend without takeovers", nodeID)
	}
	return m.TakeOver(ctx, by, force)
}

// AllowOverlap sets whether leads of different epochs may overlap from now on, as they do after a
// forced takeover while the old leader still runs. A token must still have only one owner, and no
// node may lead twice at once.
func (c *Cluster) AllowOverlap(allowed bool) { c.monitor.setOverlapAllowed(allowed) }

// AwaitLeader waits until a running node that is not in except leads, and returns its name. By
// then, Leads includes its term.
func (c *Cluster) AwaitLeader(within time.Duration, except ...string) string {
	c.tb.Helper()
	var leader string
	c.Eventually(within, fmt.Sprintf("a leader other than %v", except), func() bool {
		leader = c.currentLeader(except...)
		return leader != "" && c.monitor.hasBegun(leader, c.nodes[leader].View().Token)
	})
	return leader
}

// currentLeader returns a running node that leads and is not in except, or "".
func (c *Cluster) currentLeader(except ...string) string {
	for id, r := range c.nodes {
		if !slices.Contains(except, id) && r.View().Leading {
			return id
		}
	}
	return ""
}

// Eventually waits until cond holds, and fails the test if that takes longer than within.
func (c *Cluster) Eventually(within time.Duration, description string, cond func() bool) {
	c.tb.Helper()
	eventually(c.tb, within, description, cond)
}

// AwaitVoters waits until every running node reports n voters.
func (c *Cluster) AwaitVoters(n int, within time.Duration) {
	c.tb.Helper()
	c.Eventually(within, fmt.Sprintf("%d voters everywhere", n), func() bool {
		for _, r := range c.nodes {
			if r.Health().Voters != n {
				return false
			}
		}
		return true
	})
}
