package processes

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/pki"
	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/install"
	"scomconnector/cmd/setup/joinfile"
	"scomconnector/cmd/setup/members"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// growing follows the steps of members add with processes instead of services. Each loopback address is a machine.
type growing struct {
	*rig.Testbed
	t      *testing.T
	byHost map[string]*rig.Process
	last   map[string]install.ExportedFile // the newest join file, by host
	ca     []string                        // the flags that open the CA, once there is one
}

func newGrowing(t *testing.T, o rig.TestbedOptions) *growing { return growingFrom(t, o, "") }

// growingFrom starts the first node with that program; empty: the one that is tested.
func growingFrom(t *testing.T, o rig.TestbedOptions, program string) *growing {
	g := &growing{Testbed: rig.NewTestbed(t, o), t: t, last: map[string]install.ExportedFile{}}
	g.Procs[0].Executable = program
	g.byHost = map[string]*rig.Process{"127.0.0.1": g.Procs[0]}
	g.StartWithFlow()
	return g
}

// add runs members add on a node, and follows the steps.
func (g *growing) add(on *rig.Process, args ...string) {
	g.t.Helper()
	g.follow(g.RunCommand(slices.Concat([]string{"members", "add", "--json", "--node", filepath.Join(on.Dir, "node.json"),
		"--out", g.t.TempDir()}, args, g.ca)...))
}

// follow carries out the steps in the JSON of members add.
func (g *growing) follow(said string) {
	g.t.Helper()
	var result members.Result
	g.must(json.Unmarshal([]byte(said), &result))
	for _, f := range result.Files {
		if g.WriteFile(f.Path+".passphrase", f.Passphrase); f.Kind == string(joinfile.KindCA) {
			g.ca = []string{"--ca", f.Path, "--passphrase-file", f.Path + ".passphrase"}
		}
	}
	for _, step := range result.Steps {
		switch i := slices.IndexFunc(result.Files, func(f install.ExportedFile) bool { return f.Host == step.Host }); {
		case step.Command == "":
		case i >= 0:
			g.join(result.Files[i])
		default:
			g.restart(g.byHost[step.Host])
		}
	}
	// The leader takes the vote from a member without data before that one learns who leads.
	for _, pr := range g.Procs {
		rig.Await(g.t, pr.ID+" knows the leader", 0, func() bool { s, err := pr.Status(); return err == nil && s.Leader != "" })
	}
	g.AwaitAssembled()
	now := time.Now()
	rig.Await(g.t, "alerts flow", 0, func() bool { return len(g.Deliveries(now, nil)) >= 3 }) // by either node: the Primary fails back
}

func (g *growing) join(f install.ExportedFile) {
	g.t.Helper()
	g.last[f.Host] = f
	pr, installed := g.byHost[f.Host]
	if !installed {
		pr = &rig.Process{Testbed: g.Testbed, ID: f.Node, Dir: g.t.TempDir()}
		g.t.Cleanup(pr.Kill) // before its folder is removed
		g.byHost[f.Host], g.Procs = pr, append(g.Procs, pr)
	}
	said := g.RunCommand("join", f.Path, "--passphrase-file", f.Path+".passphrase", "--dir", pr.Dir)
	if installed != strings.Contains(said, "Restart the node") {
		g.t.Fatalf("join on %s says\n%s", f.Host, said)
	}
	if installed {
		g.restart(pr)
	} else {
		g.start(pr)
	}
}

func (g *growing) restart(pr *rig.Process) {
	g.t.Helper()
	g.must(pr.Stop())
	g.start(pr)
}

// start returns once the node serves, as systemctl does.
func (g *growing) start(pr *rig.Process) {
	g.t.Helper()
	pr.URL = g.load(pr).LocalURL()
	pr.Start()
	rig.Await(g.t, pr.ID+" serves", 0, func() bool { _, err := pr.Status(); return err == nil })
}

// lose ends a machine with its disk.
func (g *growing) lose(host string) {
	pr := g.byHost[host]
	pr.Kill()
	delete(g.byHost, host)
	g.Procs = slices.DeleteFunc(g.Procs, func(other *rig.Process) bool { return other == pr })
}

func (g *growing) load(pr *rig.Process) *settings.Node {
	g.t.Helper()
	n, faults := settings.LoadNode(filepath.Join(pr.Dir, "node.json"))
	g.must(faults.Err())
	return n
}

func (g *growing) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// A single node gets another address and two more members. Then every role is replaced, and the state outlives all machines that had it first.
func TestMembersAreAddedAndReplaced(t *testing.T) {
	rig.ParallelLong(t)
	g := newGrowing(t, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings})
	first := g.Procs[0]
	before, err := first.Status()
	g.must(err)
	g.byHost = map[string]*rig.Process{"127.0.0.11": first}
	g.add(first, "127.0.0.2", "--role", "secondary", "--own-host", "127.0.0.11")
	g.add(first, "127.0.0.3", "--role", "witness")
	if twice := g.Receiver.Counts().Duplicates; twice > 0 {
		t.Errorf("%d events came twice while the cluster grew", twice)
	}

	g.lose("127.0.0.3")
	g.add(first, "127.0.0.4", "--role", "witness")
	g.lose("127.0.0.2")
	g.add(first, "127.0.0.2", "--role", "secondary") // the same machine, with an empty disk
	g.lose("127.0.0.11")
	second := g.byHost["127.0.0.2"]
	g.AwaitDeliveriesBy(second)
	g.add(second, "127.0.0.5", "--role", "primary")

	g.lose("127.0.0.2")
	last := g.byHost["127.0.0.5"]
	g.AwaitDeliveriesBy(last)
	if now, err := last.Status(); err != nil || now.ClusterID != before.ClusterID {
		t.Errorf("the cluster was %s and is %s (%v)", before.ClusterID, now.ClusterID, err)
	}
	g.StopFlowAndVerify(5 * rig.BatchSize) // two leaders were lost, and three lost their majority during a restart

	certificate := filepath.Join(last.Dir, pki.NodeCertFile)
	old := g.ReadFile(certificate)
	g.RunCommand(append([]string{"cert", "renew", "--node", filepath.Join(last.Dir, "node.json")}, g.ca...)...)
	if renewed := g.ReadFile(certificate); bytes.Equal(renewed, old) || pki.Verify(renewed, g.load(first).ClusterTls.CaFile) != nil {
		t.Errorf("the encrypted CA has renewed the certificate to\n%s", renewed)
	}
}

// A single node of the last release is upgraded and grows. Then files from before the last change of the members are refused.
func TestANodeOfTheLastReleaseGrowsAndOutdatedFilesAreRefused_Slow(t *testing.T) {
	rig.ParallelLong(t)
	g := growingFrom(t, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings}, rig.ReleasedProgram(t, rig.LastRelease))
	first := g.Procs[0]
	node, passphrase := filepath.Join(first.Dir, "node.json"), g.Path("passphrase")
	g.WriteFile(passphrase, "a passphrase of my own")
	g.RunCommand("backup", g.Path("single.backup"), "--node", node, "--passphrase-file", passphrase)
	first.Executable = "" // at its next start, as after the program was replaced
	g.add(first, "127.0.0.2", "--role", "secondary")
	second := g.byHost["127.0.0.2"]
	g.add(first, "127.0.0.3", "--role", "witness")
	older := g.last["127.0.0.2"]
	g.lose("127.0.0.3")
	written, err := joinfile.Read(older.Path, func() (string, error) { return older.Passphrase, nil })
	g.must(err)
	rig.Await(t, "the next file has a later time", 0, func() bool { return time.Since(written.Created) > time.Second })
	g.add(first, "127.0.0.4", "--role", "witness")
	refused := func(want string, args ...string) {
		t.Helper()
		if code, out := rig.RunProgram(t, nil, append([]string{"join"}, args...)...); code != 1 || !strings.Contains(out, want) {
			t.Errorf("join %q: exit code %d, want 1 and %q:\n%s", args, code, want, out)
		}
	}
	refused("has used a later one", older.Path, "--passphrase-file", older.Path+".passphrase", "--dir", second.Dir)

	g.must(first.Stop())
	g.AwaitDeliveriesBy(second)
	refused("would start a second cluster", g.Path("single.backup"), "--passphrase-file", passphrase, "--dir", g.Path("rebuilt"))
	g.StopFlowAndVerify(2 * rig.BatchSize)

	g.RunCommand(append([]string{"cert", "issue", "--node", "other", "--out", g.Path("issued")}, g.ca...)...)
	g.must(pki.Verify(g.ReadFile(g.Path("issued", pki.NodeCertFile)), g.load(second).ClusterTls.CaFile))
}

// Neither a pair nor an etcd has a third vote to bridge the change.
func TestThePartnerOfAPairIsAddedAndReplaced_Slow(t *testing.T) {
	rig.ParallelLong(t)
	partnerIsAddedAndReplaced(t, rig.TestbedOptions{NodeSettings: rig.DefaultTiming, ClusterSettings: rig.FastSettings})
}

func TestThePartnerOnAnEtcdIsAddedAndReplaced_Slow(t *testing.T) {
	onAnEtcd(t, func(t *testing.T, v etcdrig.Version) { partnerIsAddedAndReplaced(t, rig.EtcdPair(v.Start(t, 1), 5)) })
}

func partnerIsAddedAndReplaced(t *testing.T, o rig.TestbedOptions) {
	o.Nodes = 1
	g := newGrowing(t, o)
	first := g.Procs[0]
	g.add(first, "127.0.0.2", "--role", "secondary")
	g.lose("127.0.0.2")
	g.AwaitDeliveriesBy(first)
	g.add(first, "127.0.0.3", "--role", "secondary")
	g.must(first.Stop())
	g.AwaitDeliveriesBy(g.byHost["127.0.0.3"])
	g.StopFlowAndVerify(rig.BatchSize)
}
