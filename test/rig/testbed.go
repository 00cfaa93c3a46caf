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

// Testbed is a simulated SCOM and LAM on loopback, and the nodes that use them, as processes of the
// real program.
type Testbed struct {
	T               testing.TB
	Dir             string
	Group           *scomtest.Group         // the simulated management group
	Console         *scomtest.Console       // its web console
	Receiver        *publishertest.Receiver // the simulated LAM
	ClusterSettings string                  // additional JSON members for SCOMConnectorConfig.json
	NodeSettings    string                  // additional JSON members for each node.json
	Procs           []*Process
	// KeepLeader starts the nodes with a lease that outlasts a pause of the machine. Only planned
	// failovers are quick then.
	KeepLeader bool
	// StopFlow stops the flow of alerts that StartWithFlow began. It may be called more than once.
	StopFlow func()
}

// TestbedOptions configures a Testbed. The zero value gives one node.
type TestbedOptions struct {
	Nodes int
	// NodeSettings are additional JSON members for each node.json, each followed by a comma. If it
	// is empty, the Timing is "fast" for one node, and "relaxed" for several.
	NodeSettings    string
	SCOM            scomtest.Options
	Receiver        publishertest.Options
	WrapReceiver    func(http.Handler) http.Handler // optional middleware in front of the LAM
	ClusterSettings string                          // like NodeSettings, for SCOMConnectorConfig.json
}

// NewTestbed starts the simulators and writes the nodes' folders. It starts no node.
func NewTestbed(t testing.TB, opts TestbedOptions) *Testbed {
	t.Helper()
	testbed := &Testbed{
		T:               t,
		Dir:             t.TempDir(),
		Group:           scomtest.New(opts.SCOM),
		Receiver:        publishertest.New(opts.Receiver),
		ClusterSettings: opts.ClusterSettings,
		NodeSettings:    opts.NodeSettings,
	}

	testbed.Console = testbed.Group.Console(scomtest.ConsoleOptions{})
	scom := Listen(t)
	lam := Listen(t)
	testbed.Console.Serve(scom)
	t.Cleanup(testbed.Console.Close)
	t.Cleanup(testbed.Receiver.Close)
	if opts.WrapReceiver == nil {
		testbed.Receiver.Serve(lam)
	} else {
		server := &http.Server{Handler: opts.WrapReceiver(testbed.Receiver), ReadHeaderTimeout: time.Minute}
		go server.Serve(lam)
		t.Cleanup(func() { server.Close() })
	}

	testbed.WriteNodeFolders(LoopbackAddresses(t, max(opts.Nodes, 1)), scom.Addr().String(), lam.Addr().String())
	t.Cleanup(testbed.Close)
	return testbed
}

// NewTestbedFromInit returns a Testbed of three nodes, whose folders and certificates init has
// created. It differs from a real installation in the ports, which must be free on this machine,
// and in a console without TLS.
func NewTestbedFromInit(t testing.TB) *Testbed {
	testbed := &Testbed{
		T:        t,
		Dir:      t.TempDir(),
		Group:    scomtest.New(scomtest.Options{}),
		Receiver: publishertest.New(publishertest.Options{}),
	}
	scom := Listen(t)
	lam := Listen(t)
	testbed.Console = testbed.Group.Console(scomtest.ConsoleOptions{})
	testbed.Console.Serve(scom)
	testbed.Receiver.Serve(lam)
	t.Cleanup(testbed.Console.Close)
	t.Cleanup(testbed.Receiver.Close)
	t.Cleanup(testbed.Close)

	testbed.RunCommand("init", "--primary", "127.0.0.1", "--secondary", "127.0.0.1", "--witness", "127.0.0.1",
		"--scom", scom.Addr().String(), "--scom-user", `CONTOSO\svc-moogsoft`, "--lam",
		"http://"+lam.Addr().String()+"/events/scom", "--out", testbed.Path("nodes"))

	var replacements []string // pairs of init's address and a free one
	for _, initPort := range []string{"8085", "8086", "8087", "8088", "8089", "8090"} {
		replacements = append(replacements, "127.0.0.1:"+initPort, freeport.Reserve(t))
	}

	for i, id := range []string{"primary", "secondary", "witness"} {
		pr := &Process{Testbed: testbed, ID: id, Dir: testbed.Path("nodes", id), URL: "https://" + replacements[4*i+1]}
		testbed.Procs = append(testbed.Procs, pr)
		testbed.EditFile(filepath.Join(pr.Dir, "node.json"), replacements...)
		if id != "witness" {
			testbed.EditFile(filepath.Join(pr.Dir, "SCOMConnectorConfig.json"),
				`"Priority"`, `"Url": "http://`+scom.Addr().String()+`/OperationsManager", "Priority"`)
			testbed.WriteFile(filepath.Join(pr.Dir, "scom-password"), "simulated\n")
		}
		if out := testbed.RunCommand("check", "--node", filepath.Join(pr.Dir, "node.json")); strings.Contains(out,
			"ClusterTls") {
			t.Errorf("check finds something in the certificates that init made:\n%s", out)
		}
	}
	return testbed
}

// NodeAddresses are the host:port addresses of a node: where its API listens, where clients reach
// that API, and where other nodes reach it.
type NodeAddresses struct{ Listen, API, Cluster string }

// LoopbackAddresses reserves free ports for the given number of nodes.
func LoopbackAddresses(t testing.TB, nodes int) []NodeAddresses {
	var all []NodeAddresses
	for range nodes {
		api := freeport.Reserve(t)
		all = append(all, NodeAddresses{Listen: api, API: api, Cluster: freeport.Reserve(t)})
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

// WriteNodeFolders creates a folder with both settings files for each node, and adds the nodes to
// p.Procs. scom and lam are host:port addresses.
func (p *Testbed) WriteNodeFolders(addresses []NodeAddresses, scom, lam string) {
	p.T.Helper()
	roles := []string{"Primary", "Secondary", "Witness"}
	switch {
	case p.NodeSettings != "":
	case len(addresses) == 1:
		p.NodeSettings = `"Timing": "fast",`
	default: // a busy machine can stall a leader for longer than the lease of a faster Timing
		p.NodeSettings = `"Timing": "relaxed",`
	}

	var members []string
	for i, addr := range addresses {
		members = append(members, fmt.Sprintf(`{"NodeID": "n%d", "Role": %q, "ClusterAddress": %q, "Url": "http://%s"}`,
			i+1, roles[i], addr.Cluster, addr.API))
	}
	for i, addr := range addresses {
		pr := &Process{Testbed: p, ID: fmt.Sprintf("n%d", i+1), URL: "http://" + addr.API}
		pr.Dir = filepath.Join(p.Dir, pr.ID)
		if err := os.MkdirAll(pr.Dir, 0o700); err != nil {
			p.T.Fatal(err)
		}

		node := fmt.Sprintf(`{"NodeID": %q, "Role": %q, "ListenAddress": %q, "AdvertiseUrl": %q, "ClusterAddress": %q, "DataDir": "data", %s "Members": [%s]}`,
			pr.ID, roles[i], addr.Listen, pr.URL, addr.Cluster, p.NodeSettings, strings.Join(members, ", "))
		cluster := fmt.Sprintf(`{
			"ScomServers": [{"ScomAddressHost": "sim", "Url": "http://%s/OperationsManager", "Domain": "CONTOSO", "UserId": "svc-moogsoft", "Password": "plain:simulated"}],
			"MoogServers": [{"MoogUrl": "http://%s/events/scom"}], %s "ConnectorName": "test"}`, scom, lam, p.ClusterSettings)
		p.WriteFile(filepath.Join(pr.Dir, "node.json"), node)
		p.WriteFile(filepath.Join(pr.Dir, "SCOMConnectorConfig.json"), cluster)
		p.Procs = append(p.Procs, pr)
	}
}

// WriteFile writes a file, or fails the test.
func (p *Testbed) WriteFile(path, text string) {
	p.T.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		p.T.Fatal(err)
	}
}

// Path returns a path within the testbed's folder.
func (p *Testbed) Path(parts ...string) string {
	return filepath.Join(append([]string{p.Dir}, parts...)...)
}

// ReadFile reads a file, or fails the test.
func (p *Testbed) ReadFile(path string) []byte {
	p.T.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		p.T.Fatal(err)
	}
	return b
}

// EditFile replaces text in a file. pairs are the old and new texts, as for strings.NewReplacer.
// The test fails if an old text is not in the file.
func (p *Testbed) EditFile(path string, pairs ...string) {
	p.T.Helper()
	text := string(p.ReadFile(path))
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(text, pairs[i]) {
			p.T.Fatalf("%s does not hold %s", path, pairs[i])
		}
	}
	p.WriteFile(path, strings.NewReplacer(pairs...).Replace(text))
}

// RunCommand runs a command of the program and returns its output. The test fails if the command
// does.
func (p *Testbed) RunCommand(args ...string) string {
	p.T.Helper()
	code, out := RunProgram(p.T, nil, args...)
	if code != 0 {
		p.T.Fatalf("scomconnector %s: exit code %d\n%s", strings.Join(args, " "), code, out)
	}
	return out
}

// Close kills the processes that still run. If the test has failed, it logs the end of each
// process's log.
func (p *Testbed) Close() {
	for _, pr := range p.Procs {
		pr.Kill()
		if p.T.Failed() {
			b, _ := os.ReadFile(filepath.Join(pr.Dir, "log"))
			p.T.Logf("the last of %s's log:\n%s", pr.ID, b[max(0, len(b)-6000):])
		}
	}
}

// undelivered describes each alert in SCOM whose current version is not the latest one at the LAM.
func (p *Testbed) undelivered() []string {
	var out []string
	for _, a := range p.Group.Snapshot() {
		e, ok := p.Receiver.Latest(strings.ToLower(a.ID))
		if ok && e.ResolutionState == a.ResolutionState {
			if at, err := time.Parse(time.RFC3339Nano, e.LastModified); err == nil &&
				at.UnixMilli() == a.LastModified.UnixMilli() {
				continue
			}
		}
		out = append(out,
			fmt.Sprintf("%s of %v, state %d (the LAM has %+v)", a.ID, a.LastModified, a.ResolutionState, e.LastModified))
	}
	return out
}

// AwaitAllDelivered waits until the LAM has the current version of every alert in SCOM.
func (p *Testbed) AwaitAllDelivered(limit time.Duration) {
	p.T.Helper()
	var missing []string
	defer func() {
		if p.T.Failed() && len(missing) > 0 {
			p.T.Logf("%d missing, such as %s", len(missing), missing[0])
		}
	}()
	Await(p.T, "everything that SCOM shows is at the LAM", limit, func() bool {
		missing = p.undelivered()
		return len(missing) == 0
	})
}

// WriteSecret writes a file that only its owner can read.
func WriteSecret(t testing.TB, dir, name, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(dir, 0o700),
		os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}
