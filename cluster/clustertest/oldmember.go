package clustertest

import (
	"net"
	"testing"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
)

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

	g.Version = "v0.6.0"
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
