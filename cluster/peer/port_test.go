package peer

import (
	"crypto/rand"
	"net"
	"testing"
	"testing/synctest"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
)

// openPort accepts every caller at id:8086 until the test ends.
func openPort(t *testing.T, network *pipenet.Net, id string, take func(net.Conn)) *Port {
	t.Helper()
	return openSecurePort(t, network, id, TLS{}, take)
}

func openSecurePort(t *testing.T, network *pipenet.Net, id string, tls TLS, take func(net.Conn)) *Port {
	t.Helper()
	ln, err := network.Listen(id + ":8086")
	if err != nil {
		t.Fatal(err)
	}
	own := Greeting{NodeID: id, Process: rand.Text(), MaxKind: state.MaxKind}
	p := &Port{
		Listener: ln, TLS: tls, Dial: network.Dialer(id), LocalGreeting: func() Greeting { return own },
		CheckCaller: func(byte, Greeting) string { return "" }, Handle: func(_ byte, _ Greeting, c net.Conn) { take(c) },
	}
	p.UseMachines(NewMachines(id), id, nil)
	p.Serve(t.Context())
	t.Cleanup(p.Close)
	return p
}

func hangUp(c net.Conn) { c.Close() }

// Others who connect and say nothing do not keep this node from calling its members.
func TestAPortFullOfCallersStillCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		primary := openPort(t, network, "primary", hangUp)
		openPort(t, network, "secondary", hangUp)
		for range maxConns {
			conn, err := network.Dialer("stranger")(t.Context(), "tcp", "primary:8086")
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
		}
		synctest.Wait()
		conn, _, err := primary.Call(t.Context(), KindRaft, cluster.Member{NodeID: "secondary", ClusterAddress: "secondary:8086"})
		if err != nil {
			t.Fatal(err)
		}
		conn.Close()
	})
}
