package rig

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/freeport"
)

// Plant is simulators on loopback, and processes of the real binary around them.
type Plant struct {
	T       testing.TB
	Dir     string
	Group   *scomtest.Group
	Console *scomtest.Console
	LAM     *publishertest.LAM
	More    string // further keys of the cluster's settings
	Node    string // further keys of each node.json
	Procs   []*Process
	// KeepLeader starts three nodes with a lease that outlasts a pause of the machine. Only planned failovers are quick then.
	KeepLeader bool
	// StopFlow ends a steady flow of alerts where one was begun; it may be called twice.
	StopFlow func()
}

// PlantOptions says what a plant consists of. The zero value is one node.
type PlantOptions struct {
	Nodes int
	Node  string // further keys of each node.json; without them Timing is fast for one node, and relaxed for several
	SCOM  scomtest.Options
	LAM   publishertest.Options
	Front func(http.Handler) http.Handler // between the node and the LAM
	More  string
}

// NewPlant starts the simulators and writes the nodes' folders. It starts no node.
func NewPlant(t testing.TB, o PlantOptions) *Plant {
	t.Helper()
	p := &Plant{T: t, Dir: t.TempDir(), Group: scomtest.New(o.SCOM), LAM: publishertest.New(o.LAM), More: o.More, Node: o.Node}
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	scom, lam := Listen(t), Listen(t)
	p.Console.Serve(scom)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.LAM.Close)
	if o.Front == nil {
		p.LAM.Serve(lam)
	} else {
		server := &http.Server{Handler: o.Front(p.LAM), ReadHeaderTimeout: time.Minute}
		go server.Serve(lam)
		t.Cleanup(func() { server.Close() })
	}
	p.Write(OnLoopback(t, max(o.Nodes, 1)), scom.Addr().String(), lam.Addr().String())
	t.Cleanup(p.End)
	return p
}

// PlantFromInit is three nodes on loopback in the folders that init makes, certificates included. What differs from three machines is
// the ports, which have to be free here, and a console without TLS.
func PlantFromInit(t testing.TB) *Plant {
	p := &Plant{T: t, Dir: t.TempDir(), Group: scomtest.New(scomtest.Options{}), LAM: publishertest.New(publishertest.Options{})}
	scom, lam := Listen(t), Listen(t)
	p.Console = p.Group.Console(scomtest.ConsoleOptions{})
	p.Console.Serve(scom)
	p.LAM.Serve(lam)
	t.Cleanup(p.Console.Close)
	t.Cleanup(p.LAM.Close)
	t.Cleanup(p.End)
	p.Tool("init", "--primary", "127.0.0.1", "--secondary", "127.0.0.1", "--witness", "127.0.0.1",
		"--scom", scom.Addr().String(), "--scom-user", `CONTOSO\svc-moogsoft`, "--lam", "http://"+lam.Addr().String()+"/events/scom", "--out", p.Path("nodes"))
	var ports []string
	for _, taken := range []string{"8085", "8086", "8087", "8088", "8089", "8090"} {
		ports = append(ports, "127.0.0.1:"+taken, freeport.Take(t))
	}
	for i, id := range []string{"primary", "secondary", "witness"} {
		pr := &Process{Plant: p, ID: id, Dir: p.Path("nodes", id), URL: "http://" + ports[4*i+1]}
		p.Procs = append(p.Procs, pr)
		p.Edit(filepath.Join(pr.Dir, "node.json"), ports...)
		if id != "witness" {
			p.Edit(filepath.Join(pr.Dir, "SCOMConnectorConfig.json"), `"Priority"`, `"Url": "http://`+scom.Addr().String()+`/OperationsManager", "Priority"`)
			p.Put(filepath.Join(pr.Dir, "scom-password"), "simulated\n")
		}
		if out := p.Tool("check", "--node", filepath.Join(pr.Dir, "node.json")); strings.Contains(out, "ClusterTls") {
			t.Errorf("check finds something in the certificates that init made:\n%s", out)
		}
	}
	return p
}

// Place is where a node is found.
type Place struct{ Listen, API, Cluster string }

// OnLoopback reserves free ports for so many nodes.
func OnLoopback(t testing.TB, nodes int) []Place {
	var all []Place
	for range nodes {
		api := freeport.Take(t)
		all = append(all, Place{Listen: api, API: api, Cluster: freeport.Take(t)})
	}
	return all
}

// Listen listens on a free port of loopback.
func Listen(t testing.TB) net.Listener {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// Write makes the nodes' folders with both files.
func (p *Plant) Write(places []Place, scom, lam string) {
	p.T.Helper()
	roles := []string{"Primary", "Secondary", "Witness"}
	switch {
	case p.Node != "":
	case len(places) == 1:
		p.Node = `"Timing": "fast",`
	default: // a busy machine can stall a leader for longer than a shorter lease
		p.Node = `"Timing": "relaxed",`
	}
	var members []string
	for i, at := range places {
		members = append(members, fmt.Sprintf(`{"NodeID": "n%d", "Role": %q, "ClusterAddress": %q, "Url": "http://%s"}`, i+1, roles[i], at.Cluster, at.API))
	}
	for i, at := range places {
		pr := &Process{Plant: p, ID: fmt.Sprintf("n%d", i+1), URL: "http://" + at.API}
		pr.Dir = filepath.Join(p.Dir, pr.ID)
		if err := os.MkdirAll(pr.Dir, 0o700); err != nil {
			p.T.Fatal(err)
		}
		node := fmt.Sprintf(`{"NodeID": %q, "Role": %q, "ListenAddress": %q, "AdvertiseUrl": %q, "ClusterAddress": %q, "DataDir": "data", %s "Members": [%s]}`,
			pr.ID, roles[i], at.Listen, pr.URL, at.Cluster, p.Node, strings.Join(members, ", "))
		cluster := fmt.Sprintf(`{
			"ScomServers": [{"ScomAddressHost": "sim", "Url": "http://%s/OperationsManager", "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated"}],
			"MoogServers": [{"MoogUrl": "http://%s/events/scom"}], %s "ConnectorName": "test"}`, scom, lam, p.More)
		p.Put(filepath.Join(pr.Dir, "node.json"), node)
		p.Put(filepath.Join(pr.Dir, "SCOMConnectorConfig.json"), cluster)
		p.Procs = append(p.Procs, pr)
	}
}

// Put writes a file.
func (p *Plant) Put(path, text string) {
	p.T.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.T.Fatal(err)
	}
}

// Path is a path in the plant's folder.
func (p *Plant) Path(parts ...string) string {
	return filepath.Join(append([]string{p.Dir}, parts...)...)
}

// Read reads a file.
func (p *Plant) Read(path string) []byte {
	p.T.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		p.T.Fatal(err)
	}
	return b
}

// Edit replaces pairs of texts, which must all be there.
func (p *Plant) Edit(path string, pairs ...string) {
	p.T.Helper()
	text := string(p.Read(path))
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			p.T.Fatalf("%s does not hold %s", path, pairs[i])
		}
	}
	p.Put(path, strings.NewReplacer(pairs...).Replace(text))
}

// Tool runs a command of the program that has to succeed.
func (p *Plant) Tool(args ...string) string {
	p.T.Helper()
	code, out := RunProgram(p.T, nil, args...)
	if code != 0 {
		p.T.Fatalf("scomconnector %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return out
}

// End kills what still runs, and shows the logs of a failed test.
func (p *Plant) End() {
	for _, pr := range p.Procs {
		pr.Kill()
		if p.T.Failed() {
			b, _ := os.ReadFile(filepath.Join(pr.Dir, "log"))
			p.T.Logf("the last of %s's log:\n%s", pr.ID, b[max(0, len(b)-6000):])
		}
	}
}

// missing lists what the LAM lacks of what SCOM shows now.
func (p *Plant) missing() []string {
	var out []string
	for _, a := range p.Group.Snapshot() {
		e, ok := p.LAM.Latest(strings.ToLower(a.ID))
		if ok && e.ResolutionState == a.ResolutionState {
			if at, err := time.Parse(time.RFC3339Nano, e.LastModified); err == nil && at.UnixMilli() == a.LastModified.UnixMilli() {
				continue
			}
		}
		out = append(out, fmt.Sprintf("%s of %v, state %d (the LAM has %+v)", a.ID, a.LastModified, a.ResolutionState, e.LastModified))
	}
	return out
}

// AwaitAll waits until nothing is missing.
func (p *Plant) AwaitAll(limit time.Duration) {
	p.T.Helper()
	var missing []string
	defer func() {
		if p.T.Failed() && len(missing) > 0 {
			p.T.Logf("%d missing, such as %s", len(missing), missing[0])
		}
	}()
	Await(p.T, "everything that SCOM shows is at the LAM", limit, func() bool {
		missing = p.missing()
		return len(missing) == 0
	})
}

// WriteSecret writes a file that only its owner can read.
func WriteSecret(t testing.TB, dir, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}
