package clustertest

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
)

// Node is an open node of any backend.
type Node interface {
	cluster.Coordinator
	Close() error // stops the node at once, like a crash
}

// Backend opens the nodes of one cluster, and injects network faults.
type Backend interface {
	// Open starts the node, with the data that earlier processes of that node have left.
	Open(nodeID string) (Node, error)
	// Crashed makes the node's process look dead to the others. For a crash, it is called before
	// the node is closed.
	Crashed(nodeID string)
	// Isolate cuts the node off from all others until Heal. It returns false if the backend cannot
	// do that.
	Isolate(nodeID string) bool
	Heal(nodeID string)
}

// pauser is a Backend that can suspend a process. The node's goroutines keep running in a synctest
// bubble, but have no outside effect, so leadMonitor ignores the node meanwhile.
type pauser interface {
	Pause(nodeID string)
	Resume(nodeID string)
}

// Shape is the list of members of a cluster.
type Shape []cluster.Member

// The shapes that the tests use.
var (
	One   = Shape{member("primary", cluster.Primary)}
	Pair  = Shape{member("primary", cluster.Primary), member("secondary", cluster.Secondary)}
	Three = Shape{member("primary", cluster.Primary), member("secondary", cluster.Secondary),
		member("witness", cluster.Witness)}
)

func member(id string, role cluster.Role) cluster.Member {
	return cluster.Member{NodeID: id, Role: role, ClusterAddress: id + ":8086", Url: "http://" + id + ":8085"}
}

// Memory is a Backend of raftnode nodes whose network and disks are in memory.
type Memory struct {
	Net    *pipenet.Net
	Shape  Shape
	Timing string
	// Host, if set, is the machine on which every node runs instead of the one in its
	// ClusterAddress. It simulates a clone.
	Host string
	// Log receives the log of every node. It may be nil.
	Log hclog.Logger
	// WriteDeadline is passed to each node. Zero selects raftnode's default.
	WriteDeadline time.Duration
	// PairTakeover is passed to each node. Empty selects raftnode's default.
	PairTakeover string
	// MayTakeOver decides whether a node may take over; nil allows it. It may be replaced while
	// nodes run.
	MayTakeOver func(nodeID string) error
	// Claims is the arbiter if PairTakeover is "claim".
	Claims *Claims
	// Older selects the nodes that pass for the previous release from their next start.
	Older OlderNodes

	disks map[string]*Disk

	mu           sync.Mutex               // guards clockOffsets
	clockOffsets map[string]time.Duration // each node's wall clock, relative to the test's
}

// NewMemory returns a backend whose nodes have empty disks.
func NewMemory(shape Shape) *Memory {
	b := &Memory{
		Net:          pipenet.New(),
		Shape:        shape,
		Claims:       newClaims(),
		disks:        map[string]*Disk{},
		clockOffsets: map[string]time.Duration{},
	}
	for _, m := range shape {
		b.disks[m.NodeID] = newDisk()
	}
	return b
}

// Disk returns the node's current disk, which Wipe replaces.
func (b *Memory) Disk(nodeID string) *Disk { return b.disks[nodeID] }

// SetDisk replaces the node's disk. The node must not be running.
func (b *Memory) SetDisk(nodeID string, d *Disk) { b.disks[nodeID] = d }

// CopyDisk gives a host a copy of another's disk. Neither may be running.
func (b *Memory) CopyDisk(from, to string) { b.disks[to] = b.disks[from].Clone() }

// Wipe gives the node an empty disk. It must not be running.
func (b *Memory) Wipe(nodeID string) { b.disks[nodeID] = newDisk() }

// Open starts the node.
func (b *Memory) Open(nodeID string) (Node, error) {
	for _, m := range b.Shape {
		if m.NodeID != nodeID {
			continue
		}
		address := m.ClusterAddress
		if b.Host != "" {
			address = b.Host + ":8086"
		}
		ln, err := b.Net.Listen(address)
		if err != nil {
			return nil, err
		}
		return b.OpenOn(Setup{
			Member:   m,
			Host:     nodeID,
			Members:  b.Shape,
			Listener: ln,
			Dial:     b.Net.Dialer(cmp.Or(b.Host, nodeID)),
		})
	}
	return nil, fmt.Errorf("the shape has no %q", nodeID)
}

// OpenOn starts a node on the host's disk.
func (b *Memory) OpenOn(s Setup) (Node, error) {
	log := cmp.Or(b.Log, hclog.NewNullLogger())
	b.disks[s.Host].startProcess()
	n, err := raftnode.Open(b.config(b.Older.Disguise(s)), log.Named(s.Host), prometheus.NewRegistry())
	if err != nil {
		s.Listener.Close()
		b.disks[s.Host].endProcess() // releases a write that hangs
		return nil, err
	}
	return n, nil
}

func (b *Memory) config(setup Setup) raftnode.Config {
	disk := b.disks[setup.Host]
	return raftnode.Config{
		NodeID: setup.NodeID, Role: setup.Role, Members: setup.Members, Timing: b.Timing, Version: "test",
		Listener: setup.Listener, Dial: setup.Dial, Machines: setup.Machines, Medium: disk.data,
		BeforeWrite: disk.beforeWrite, DiskSpace: disk.space, WriteDeadline: b.WriteDeadline,
		PairTakeover: b.PairTakeover, Claims: b.Claims.arbiterFor(setup.NodeID),
		WallClock: func() time.Time { return b.wallClock(setup.NodeID) }, Serve: EchoHandler(setup.NodeID),
		MayTakeOver: func(context.Context, state.ConfigVersion) error {
			if b.MayTakeOver == nil {
				return nil
			}
			return b.MayTakeOver(setup.NodeID)
		},
	}
}

// EchoHandler returns the request handler that each node of a Backend must use. It responds with
// the node's name, the caller's name and the request, and rejects an empty request.
func EchoHandler(nodeID string) func(ctx context.Context, from string, request []byte) ([]byte, error) {
	return func(_ context.Context, from string, request []byte) ([]byte, error) {
		if len(request) == 0 {
			return nil, errors.New("an empty request was refused")
		}
		return fmt.Appendf(nil, "%s to %s: %s", nodeID, from, request), nil
	}
}

func (b *Memory) wallClock(nodeID string) time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return time.Now().Round(0).Add(b.clockOffsets[nodeID])
}

// JumpClock moves the node's wall clock, and no other clock.
func (b *Memory) JumpClock(nodeID string, by time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.clockOffsets[nodeID] += by
}

// Pause makes the node's process look suspended. Until Resume, no packet goes in or out, and no
// write completes.
func (b *Memory) Pause(nodeID string) {
	b.Net.Freeze(nodeID)
	b.disks[nodeID].suspend()
}

// Resume ends Pause.
func (b *Memory) Resume(nodeID string) {
	b.disks[nodeID].resume()
	b.Net.Thaw(nodeID)
}

// Crashed closes the node's connections, as the end of a process does.
func (b *Memory) Crashed(nodeID string) {
	b.Net.Crash(cmp.Or(b.Host, nodeID))
	b.disks[nodeID].endProcess()
}

// Isolate cuts the links between the node and all other members.
func (b *Memory) Isolate(nodeID string) bool {
	for _, m := range b.Shape {
		if m.NodeID != nodeID {
			b.Net.Cut(nodeID, m.NodeID)
		}
	}
	return true
}

// Heal restores the links that Isolate has cut.
func (b *Memory) Heal(nodeID string) {
	for _, m := range b.Shape {
		if m.NodeID != nodeID {
			b.Net.Heal(nodeID, m.NodeID)
		}
	}
}

// eventually polls until cond holds, and fails the test after the timeout. The extra nanosecond
// matters in a synctest bubble: a poll at the same instant as a node's timer could see a
// half-finished step.
func eventually(t testing.TB, timeout time.Duration, description string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(timeout); !cond(); time.Sleep(5*time.Millisecond + time.Nanosecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", timeout, description)
		}
	}
}
