package peer

import (
	"net"
	"testing"
	"testing/synctest"

	"scomconnector/cluster"
	"scomconnector/test/pipenet"
)

// Others who connect and say nothing do not keep this node from calling its members.
func TestAPortFullOfCallersStillCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := pipenet.New()
		open := func(id string) *Port {
			ln, err := network.Listen(id + ":8086")
			if err != nil {
				t.Fatal(err)
			}
			p := &Port{
				Listener: ln, Dial: network.Dialer(id), Greet: func() Greeting { return Greeting{NodeID: id} },
				Judge: func(byte, Greeting) string { return "" }, Take: func(_ byte, _ Greeting, c net.Conn) { c.Close() },
			}
			p.UseMachines(NewMachines(id), id, nil)
			p.Serve(t.Context())
			return p
		}
		primary, secondary := open("primary"), open("secondary")
		defer primary.Close()
		defer secondary.Close()
		for range maxCallers {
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
