package processes

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/pki"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
)

// lan is machines on one switch. The simulators, and the test itself, are at the switch, so that what
// happens between the machines leaves the way to SCOM and the LAM alone.
type lan struct {
	t        testing.TB
	hub      *rig.Namespace
	machines []*machine
}

type machine struct {
	*rig.Namespace
	addr string
	port string // the switch's end of the cable
}

const hubAddr = "10.77.0.1"

func newLAN(t testing.TB, machines int) *lan {
	t.Helper()
	for _, tool := range []string{"ip", "iptables"} {
		_, err := exec.LookPath(tool)
		rig.Require(t, err == nil, "program "+tool)
	}
	rig.Require(t, os.Getuid() == 0, "root, to make network namespaces")
	l := &lan{t: t, hub: rig.NewNamespace(t)}
	l.hub.IP(t, "link add br0 type bridge")
	l.hub.IP(t, "addr add "+hubAddr+"/24 dev br0")
	l.hub.IP(t, "link set br0 up")
	for i := range machines {
		m := &machine{Namespace: rig.NewNamespace(t), addr: fmt.Sprintf("10.77.0.%d", 11+i), port: fmt.Sprintf("port%d", i+1)}
		l.hub.IP(t, fmt.Sprintf("link add %s type veth peer name eth0 netns %s", m.port, m.Path()))
		l.hub.IP(t, "link set "+m.port+" master br0 up")
		m.IP(t, "addr add "+m.addr+"/24 dev eth0")
		m.IP(t, "link set eth0 up")
		l.machines = append(l.machines, m)
	}
	return l
}

// cut has what two machines send to each other vanish without a word.
func (l *lan) cut(a, b int) {
	l.t.Helper()
	l.cutWay(a, b)
	l.cutWay(b, a)
}

// cutWay does so one way only.
func (l *lan) cutWay(from, to int) {
	l.t.Helper()
	l.machines[to].Run(l.t, "iptables -w -I INPUT -s "+l.machines[from].addr+" -j DROP")
}

// heal restores all links between the machines.
func (l *lan) heal() {
	l.t.Helper()
	for _, m := range l.machines {
		m.Run(l.t, "iptables -w -F INPUT")
	}
}

// unplug cuts a machine off from everything, as a switch does that has lost its power; the machine still has a link.
func (l *lan) unplug(i int) { l.t.Helper(); l.hub.IP(l.t, "link set "+l.machines[i].port+" nomaster") }

func (l *lan) plug(i int) { l.t.Helper(); l.hub.IP(l.t, "link set "+l.machines[i].port+" master br0") }

// newPlantOn is a plant whose nodes are on machines of their own, with certificates for what they say to each other.
func newPlantOn(l *lan, o rig.TestbedOptions) *rig.Testbed {
	t := l.t
	t.Helper()
	p := &rig.Testbed{T: t, Dir: t.TempDir(), Group: scomtest.New(o.SCOM), Receiver: publishertest.New(o.Receiver), ClusterSettings: o.ClusterSettings}
	p.NodeSettings = o.NodeSettings + `"ClusterTls": {"CertFile": "cluster.crt", "KeyFile": "cluster.key", "CaFile": "cluster-ca.crt"},`
	p.NodeSettings += `"Auth": {"NoTokenFrom": ["` + hubAddr + `"]},` // the test reads and closes from the hub
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	p.Console.Serve(l.hub.Listen(t, hubAddr+":8080"))
	p.Receiver.Serve(l.hub.Listen(t, hubAddr+":8888"))
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.Receiver.Close)
	var places []rig.NodeAddresses
	for _, m := range l.machines {
		places = append(places, rig.NodeAddresses{Listen: "0.0.0.0:8085", API: m.addr + ":8085", Cluster: m.addr + ":8086"})
	}
	p.WriteNodeFolders(places, hubAddr+":8080", hubAddr+":8888")
	t.Cleanup(p.Close)
	ca, err := pki.NewAuthority(time.Now())
	if err != nil {
		t.Fatal(err)
	}
	for i, pr := range p.Procs {
		m := l.machines[i]
		pr.Inside, pr.Dial, pr.DialLocal = m.Inside, l.hub.Dial, m.Dial
		cert, err := ca.Issue(pr.ID, m.addr, time.Now())
		if err != nil {
			t.Fatal(err)
		}
		must(t, pki.Write(pr.Dir, cert.Files))
	}
	return p
}

// A silent cut drops packets without an answer, and heal ends it. The tests of lost links depend on this.
func TestACutLinkSaysNothing_Slow(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	ln := l.machines[1].Listen(t, l.machines[1].addr+":80")
	t.Cleanup(func() { ln.Close() })
	reach := func() error {
		ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
		defer cancel()
		conn, err := l.machines[0].Dial(ctx, "tcp", ln.Addr().String())
		if err == nil {
			conn.Close()
		}
		return err
	}
	timeout := func(err error) bool { n, ok := err.(net.Error); return ok && n.Timeout() } //nolint:errorlint // as dial returns it
	rig.Await(t, "the machines reach each other", 5*time.Second, func() bool { return reach() == nil })
	for what, fault := range map[string]func(){"cut": func() { l.cut(0, 1) }, "one way cut": func() { l.cutWay(1, 0) }, "unplugged": func() { l.unplug(1) }} {
		fault()
		if err := reach(); !timeout(err) {
			t.Errorf("%s: %v, want a time-out", what, err)
		}
		l.heal()
		l.plug(1)
		rig.Await(t, "mended after "+what, 5*time.Second, func() bool { return reach() == nil })
	}
}

// dataOn gives the node a data folder on a file system of its own of so many megabytes.
func dataOn(pr *rig.Process, megabytes int) (data string) {
	t := pr.Testbed.T
	t.Helper()
	rig.Require(t, os.Getuid() == 0, "root, to mount a small tmpfs")
	data = filepath.Join(pr.Dir, "data")
	must(t, os.Mkdir(data, 0o700))
	out, err := exec.Command("mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%dm", megabytes), "tmpfs", data).CombinedOutput()
	rig.Require(t, err == nil, "permission to mount a tmpfs: "+strings.TrimSpace(string(out)))
	t.Cleanup(func() {
		pr.Kill()
		exec.Command("umount", data).Run()
	})
	return data
}
