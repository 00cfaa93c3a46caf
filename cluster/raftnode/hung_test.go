package raftnode

import (
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/test/memdisk"
	"scomconnector/test/pipenet"
)

// hangs is a disk on which writes of one kind hang once it is said so, until the test ends.
type hangs struct {
	op    atomic.Value // string
	begun chan struct{}
	ended chan struct{}
}

func newHangs() *hangs { return &hangs{begun: make(chan struct{}, 100), ended: make(chan struct{})} }

func (h *hangs) before(op string) error {
	if op == h.op.Load() {
		h.begun <- struct{}{}
		<-h.ended
	}
	return nil
}

// running is closed when Run has returned.
func running(n *Node) <-chan struct{} {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.runDone
}

// The data folder hung together with the link, or when the other node was started again. The write
// of identity.json had no deadline, and all that is known of the node was locked during that:
// neither its page nor the end of its process ever came.
func TestIdentityThatHangsEndsTheProcess(t *testing.T) {
	for name, provoke := range map[string]func(net *pipenet.Net, restart func()){
		"the leader claims":               func(net *pipenet.Net, _ func()) { net.Cut("primary", "secondary") },
		"the other node is started again": func(_ *pipenet.Net, restart func()) { restart() },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, claims, disk := pipenet.New(), &slowClaims{during: func() {}}, newHangs()
				cfg := Config{Members: two, PairTakeover: takeoverClaim, Claims: claims}
				p, s := cfg, cfg
				p.NodeID, p.Role, p.BeforeWrite = "primary", cluster.Primary, disk.before
				s.NodeID, s.Role, s.Medium = "secondary", cluster.Secondary, memdisk.New()
				n, other := inMemoryWith(t, net, p), inMemoryWith(t, net, s)
				defer net.Heal("primary", "secondary")
				defer close(disk.ended)
				until(t, 10*time.Second, "both vote", func() bool { return n.term.Load() != nil && n.Health().Voters == 2 })
				synctest.Sleep(time.Second)
				disk.op.Store("identity")
				provoke(net, func() {
					if err := other.Close(); err != nil {
						t.Error(err)
					}
					inMemoryWith(t, net, s)
				})
				<-disk.begun
				hung := time.Now()
				if n.View().NodeID != "primary" || time.Since(hung) > 0 {
					t.Errorf("what is known of the node was to be had after %v", time.Since(hung))
				}
				select {
				case <-running(n):
				case <-time.After(time.Minute):
					t.Fatal("Run goes on")
				}
				if took := time.Since(hung); took > defaultWriteDeadline+time.Second {
					t.Errorf("Run returned %v after the write had begun", took)
				}
				wantErr(t, n.Failure(), "(identity) has not ended within 5s")
				if err := n.Close(); err != nil {
					t.Log(err)
				}
				if took := time.Since(hung); took > 3*defaultWriteDeadline {
					t.Errorf("the node was closed %v after the write had begun", took)
				}
			})
		})
	}
}

func TestASingleNodeOutlastsAShortStall(t *testing.T) {
	for stall, ends := range map[time.Duration]bool{25 * time.Second: false, 35 * time.Second: true} {
		synctest.Test(t, func(t *testing.T) {
			var stalls atomic.Bool
			n := inMemoryWith(t, pipenet.New(), Config{NodeID: "primary", Role: cluster.Primary, Members: alone, BeforeWrite: func(string) error {
				if stalls.Swap(false) {
					time.Sleep(stall)
				}
				return nil
			}})
			until(t, 10*time.Second, "it leads", func() bool { return n.View().Leading })
			stalls.Store(true)
			synctest.Sleep(time.Minute)
			if err := n.Failure(); (err != nil) != ends || n.View().Leading == ends {
				t.Errorf("a stall of %v: got the failure %v, want one: %v", stall, err, ends)
			}
		})
	}
}

func TestStartOnADiskThatHangsEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		disk := newHangs()
		defer close(disk.ended)
		disk.op.Store("identity")
		cfg := Config{NodeID: "primary", Role: cluster.Primary, Members: alone, Version: "test", Medium: memdisk.New(), BeforeWrite: disk.before}
		if _, err := open(cfg); err == nil || !strings.Contains(err.Error(), "the disk hangs") {
			t.Errorf("open: got %v, want the write deadline", err)
		}
	})
}

// Of a follower whose disk hangs while it is sent a snapshot, and of a node whose disk hangs while it puts its state aside, nothing else was
// written: neither ended, and neither came back.
func TestSnapshotOrArchiveThatHangsEndsTheProcess(t *testing.T) {
	for _, op := range []string{"snapshot", "archive"} {
		t.Run(op, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net, disk, marked := pipenet.New(), newHangs(), memdisk.New()
				defer close(disk.ended)
				marked.AddBootstrapMark()
				n := inMemoryWith(t, net, Config{NodeID: "primary", Role: cluster.Primary, Members: two, Medium: marked})
				until(t, 10*time.Second, "it leads", func() bool { return n.View().Leading })
				for i := range trailingEntries + 10 { // more than are sent without a snapshot
					if _, err := n.Propose(t.Context(), entryOf(i)); err != nil {
						t.Fatal(err)
					}
				}
				requireNoError(t, n.raft.inst.Load().raft.Snapshot().Error())
				disk.op.Store(op)
				s := inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: two, BeforeWrite: disk.before})
				if op == "archive" {
					until(t, 10*time.Second, "both vote", func() bool { return n.Health().Voters == 2 && s.Health().Voters == 2 })
					id := s.identity()
					rejoin := request{Op: opRejoin, ClusterID: id.ClusterID, Epoch: id.Epoch, Body: []byte(id.Incarnation), Timeout: time.Minute}
					go s.handleRequest(n.greeting(), rejoin) // as an older copy is told
				}
				<-disk.begun
				hung := time.Now()
				select {
				case <-running(s):
				case <-time.After(time.Minute):
					t.Fatal("Run goes on")
				}
				if took, err := time.Since(hung), s.Failure(); took > defaultWriteDeadline+2*time.Second || err == nil ||
					!strings.Contains(err.Error(), "("+op+") has not ended") {
					t.Errorf("Run returned %v after the write had begun, with %v", took, err)
				}
			})
		})
	}
}
