package raftnode

import (
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
)

// dialled keeps the raft connections that a node has made.
type dialled struct {
	mu   sync.Mutex // guards all below
	raft []*dialledConn
}

// dialledConn knows by its first byte what it is for.
type dialledConn struct {
	net.Conn
	of     *dialled
	begun  bool // guarded by of.mu, as what follows
	closed bool
}

func (d *dialled) by(dial func(ctx context.Context, network, addr string) (net.Conn, error)) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &dialledConn{Conn: conn, of: d}, nil
	}
}

// open are the raft connections that are not closed.
func (d *dialled) open() (list []*dialledConn) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, c := range d.raft {
		if !c.closed {
			list = append(list, c)
		}
	}
	return list
}

func (c *dialledConn) Write(b []byte) (int, error) {
	c.of.mu.Lock()
	if !c.begun && len(b) > 0 && b[0] == peer.KindRaft {
		c.of.raft = append(c.of.raft, c)
	}
	c.begun = true
	c.of.mu.Unlock()
	return c.Conn.Write(b)
}

func (c *dialledConn) Close() error {
	c.of.mu.Lock()
	c.closed = true
	c.of.mu.Unlock()
	return c.Conn.Close()
}

// Raft knows no epochs: over a connection from before, the node that was left behind would be given entries of the new one.
func TestRaftConnectionsEndWithTheirEpoch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, claims, conns := pipenet.New(), &slowClaims{during: func() {}}, &dialled{}
		cfg := Config{NodeID: "primary", Role: cluster.Primary, Members: two, PairTakeover: takeoverClaim, Claims: claims}
		cfg.Dial = conns.by(net.Dialer("primary"))
		n := inMemoryWith(t, net, cfg)
		inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: two, PairTakeover: takeoverClaim, Claims: claims})
		until(t, 10*time.Second, "the secondary votes", func() bool { return n.term.Load() != nil && suffrage(n.raft.servers(), "secondary") == "voter" })
		synctest.Sleep(time.Second)
		before := conns.open()
		if len(before) == 0 {
			t.Fatal("the leader has no connection to its follower: this tests nothing")
		}
		requireNoError(t, n.term.Load().continueAlone(t.Context(), n.peers["secondary"], "the test says so"))
		until(t, 10*time.Second, "the epoch begins", func() bool { id := n.identity(); return id.Epoch.Number == 2 && !id.Forced.Pending() })
		synctest.Wait()
		for _, c := range conns.open() {
			for _, old := range before {
				if c == old {
					t.Error("a connection of the epoch before is still open")
				}
			}
		}
	})
}

// Between the decision and the first entry of the new epoch both are still in the old one, by what they say.
func TestNoRaftConnectionWhileAnEpochIsAboutToBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := votingPair(t)
		synctest.Sleep(time.Second)
		theirs := s.greeting()
		if got := n.checkCaller(peer.KindRaft, theirs); got != "" {
			t.Fatalf("at rest: %q", got)
		}
		theirs.ForcingEpoch = true
		if n.checkCaller(peer.KindRaft, theirs) == "" {
			t.Error("it takes a connection from a node that is about to begin an epoch")
		}
		theirs.ForcingEpoch = false
		force := func(f folder.ForcedEpoch) {
			requireNoError(t, n.folder.UpdateIdentity(func(id *folder.Identity) { id.Forced = f }))
		}
		force(folder.ForcedEpoch{Epoch: state.Epoch{Number: 2, Node: "primary"}})
		if n.checkCaller(peer.KindRaft, theirs) == "" {
			t.Error("it takes a connection while it is itself about to begin an epoch")
		}
		force(folder.ForcedEpoch{})
	})
}

// A node may be wiped and taken in elsewhere while it answers a greeting.
func TestRaftConnectionIsJudgedAgainOnceItWasGreeted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := votingPair(t)
		theirs := s.greeting()
		theirs.Epoch.Number++
		near, far := net.Pipe()
		near.SetReadDeadline(time.Now().Add(time.Minute)) //nolint:errcheck // a pipe has deadlines
		defer near.Close()
		n.handleConn(peer.KindRaft, theirs, far)
		if _, err := near.Read(make([]byte, 1)); !errors.Is(err, io.EOF) {
			t.Errorf("a connection from another epoch: got %v, want it closed", err)
		}
	})
}

// It never happened but for a fault, and then the node's state was of neither history, for good.
func TestNodeThatHasAppliedWhatItsLeaderReplacesStartsFromNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, s := votingPair(t)
		synctest.Sleep(time.Second)
		log := guardedLog{s.folder.Store, s.raft.fsm, &s.raft.diverged}
		last, err := log.LastIndex()
		requireNoError(t, err)
		before := s.identity().Incarnation
		if err := log.DeleteRange(s.raft.fsm.index.Load(), last); !errors.Is(err, errDiverged) {
			t.Fatalf("an entry that was applied is replaced: got %v", err)
		}
		until(t, 30*time.Second, "it was filled again", func() bool {
			return s.identity().Incarnation != before && n.Health().Voters == 2 && s.Health().Voters == 2 && s.Health().Applied == n.Health().Applied
		})
		if got := len(s.folder.Archives()); got != 1 {
			t.Errorf("what it had was archived %d times, want once", got)
		}
	})
}
