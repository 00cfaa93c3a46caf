package clustertest

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"testing"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
)

// A release that adds no kind of command has no older members, so the code for them would go untested
// until the next release that does. These tests therefore pretend that every Commit is new.
func init() { state.PreviousMaxKind = state.KindOf(state.Commit{}) - 1 }

// GreetingOf returns a running member's greeting, which it also sends to a caller that it rejects.
func GreetingOf(t *testing.T, network *pipenet.Net, m cluster.Member) peer.Greeting {
	t.Helper()
	port := &peer.Port{Dial: network.Dialer("stranger"), LocalGreeting: func() peer.Greeting { return peer.Greeting{} }}
	port.UseMachines(peer.NewMachines("stranger"), "stranger", nil)
	_, g, err := port.Call(t.Context(), peer.KindCall, m)
	if g.NodeID != m.NodeID {
		t.Fatalf("%s has sent no greeting: %v", m.NodeID, err)
	}
	return g
}

// RunOldMember stands in for a member whose release is too old, until its port is closed or the
// test ends. It accepts every caller, and presents the greeting g with the release's values.
func RunOldMember(t *testing.T, network *pipenet.Net, m cluster.Member, g peer.Greeting) *peer.Port {
	t.Helper()
	ln, err := network.Listen(m.ClusterAddress)
	if err != nil {
		t.Fatal(err)
	}

	g.Version = "v0.1.0"
	g.MaxKind = state.PreviousMaxKind - 1
	port := &peer.Port{
		Listener:      ln,
		Dial:          network.Dialer(m.NodeID),
		LocalGreeting: func() peer.Greeting { return g },
		CheckCaller:   func(byte, peer.Greeting) string { return "" },
		Handle: func(_ byte, _ peer.Greeting, conn net.Conn) {
			peer.ServeCalls(conn, func(peer.Request) (peer.Response, bool) { return peer.Response{Greeting: g}, true })
		},
	}
	port.UseMachines(peer.NewMachines(g.Machine), m.NodeID, nil)
	port.Serve(t.Context())
	t.Cleanup(port.Close)
	return port
}

// OlderNodes is the set of nodes that pass for the previous release. Its zero value is empty, and it
// is safe for concurrent use.
type OlderNodes struct{ isOlder sync.Map }

// Set selects the release of a node that is not running.
func (o *OlderNodes) Set(nodeID string, isOlder bool) { o.isOlder.Store(nodeID, isOlder) }

func (o *OlderNodes) contains(nodeID string) bool {
	isOlder, _ := o.isOlder.Load(nodeID)
	return isOlder == true
}

// Disguise makes a node in the set report state.PreviousMaxKind to the nodes outside the set. No
// member seems older to such a node, so it acts as the previous release does. Unlike that release,
// it applies every command.
func (o *OlderNodes) Disguise(s Setup) Setup {
	if !o.contains(s.NodeID) {
		return s
	}
	dial := s.Dial
	s.Listener = olderListener{Listener: s.Listener, older: o}
	s.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return o.disguiseConn(conn), nil
	}
	return s
}

func (o *OlderNodes) disguiseConn(conn net.Conn) net.Conn {
	if host, _, _ := strings.Cut(conn.RemoteAddr().String(), ":"); o.contains(host) {
		return conn
	}
	return olderConn{conn}
}

type olderListener struct {
	net.Listener
	older *OlderNodes
}

func (l olderListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.older.disguiseConn(conn), nil
}

// olderConn rewrites the greetings that it sends. Each frame is one write, and its length stays
// valid while both kinds have the same number of digits.
type olderConn struct{ net.Conn }

func (c olderConn) Write(frame []byte) (int, error) {
	knows := func(kind byte) []byte { return fmt.Appendf(nil, `"Knows":%d`, kind) }
	return c.Conn.Write(bytes.ReplaceAll(frame, knows(state.MaxKind), knows(state.PreviousMaxKind)))
}
