package processes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// built is the program as a release of that version.
func built(t testing.TB, version string) string {
	t.Helper()
	path, err := rig.Build("scomconnector-"+version, nil, "-ldflags=-s -w -X scomconnector/cmd/cli.linkedVersion="+version, "scomconnector/cmd/scomconnector")
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// inShapes runs a long test on each shape of a cluster. All nodes run the program of the given release.
func inShapes(t *testing.T, release string, test func(t *testing.T, p *rig.Testbed), shapes ...string) {
	t.Parallel()
	for _, shape := range shapes {
		t.Run(shape, func(t *testing.T) { test(t, testbedOf(t, release, shape)) })
	}
}

// testbedOf returns the nodes for a long test. They are not started yet.
func testbedOf(t *testing.T, release, shape string) *rig.Testbed {
	rig.ParallelLong(t)
	older := rig.ReleasedProgram(t, release)
	o := rig.PairWithTiming("relaxed", "availability")
	switch shape {
	case "claim": // each stop of a node begins an epoch, which that node must rejoin
		o = rig.PairWithTiming("relaxed", "claim")
		o.NodeSettings += fmt.Sprintf(`"ClaimDir": %q,`, t.TempDir())
	case "witness":
		o = rig.ThreeNodesRelaxed
	case "etcd":
		o = rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5)
	}
	o.ClusterSettings += `"SendOwnChanges": true,`

	p := rig.NewTestbed(t, o)
	for _, pr := range p.Procs {
		pr.Executable = older
	}
	return p
}

func TestARollingUpgradeIsNotNoticed(t *testing.T) {
	upgradeNodeByNode(t, testbedOf(t, rig.LastRelease, "witness"))
}

func TestARollingUpgradeOfAPairIsNotNoticed_Slow(t *testing.T) {
	inShapes(t, rig.LastRelease, upgradeNodeByNode, "pair", "claim", "etcd")
}

// upgradeNodeByNode upgrades a cluster while alerts flow, in the order that upgrade-check names. Nothing
// may be lost or repeated, and close requests that wait for SCOM all the while must be carried out.
func upgradeNodeByNode(t *testing.T, p *rig.Testbed) {
	newer := built(t, "v2.0.0")
	kept := keepsakes(p, p.StartWithFlow())
	closes := closesWait(p, 20)
	since := time.Now()
	roll(p, newer)
	p.AwaitDeliveriesBy(p.AwaitAssembled())
	checkGap(p, since, rig.MaxDeliveryGap)
	closesDone(p, closes)
	kept()
	p.StopFlowAndVerify(0)
}

// The last release leads an upgraded standby, and is then killed. The standby leads, and adds a person.
// At that new kind of command, the other nodes stop until they are upgraded.
func TestEitherReleaseLeadsInTheMiddleOfAnUpgrade_Slow(t *testing.T) {
	inShapes(t, rig.LastRelease, func(t *testing.T, p *rig.Testbed) {
		older := p.Procs[0]
		newer := p.Procs[1]
		newer.Executable = ""
		applyWith(p, p.StartWithFlow(), `"Failback": "manual",`)
		muteThrough := func(pr *rig.Process) {
			for _, hosts := range []string{"sql07", "web01,web02"} {
				p.RunCommand("mute", "--host", hosts, "--alert", "muted by "+pr.ID, "--for", "1h", "--yes", "--url", pr.URL)
			}
		}
		code, said := rig.RunProgram(t, nil, "mute", "--host", "sql07", "--for", "1h", "--yes", "--url", newer.URL)
		if code != 1 || !strings.Contains(said, older.URL) {
			t.Errorf("the standby exits with %d, want a refusal that names the leader:\n%s", code, said)
		}
		muteThrough(older)
		closes := closesWait(p, 10)

		older.Kill()
		p.AwaitDeliveriesBy(newer)
		p.RunCommand("people", "add", "alice", "--yes", "--url", newer.URL)
		older.Start()
		leftBehind := slices.Delete(slices.Clone(p.Procs), 1, 2)
		for _, pr := range leftBehind {
			if strings.HasSuffix(t.Name(), "etcd") { // there it ignores the new kind of key
				agreed(p)
				must(t, pr.Stop())
			} else {
				awaitStopAtNewFormat(p, pr)
			}
		}
		p.AwaitDeliveriesBy(newer)
		closesDone(p, closes)

		for _, pr := range leftBehind {
			pr.Executable = ""
			pr.Start()
		}
		p.AwaitAssembled()
		muteThrough(newer)
		p.RunCommand("transfer", "--to", older.ID, "--yes", "--url", newer.URL)
		p.AwaitDeliveriesBy(older)
		p.RunCommand("people", "remove", "alice", "--yes", "--url", older.URL)
		mutes, err := client.New(older.URL, "").Mutes(t.Context())
		if err != nil || len(mutes) != 4 || slices.ContainsFunc(mutes, func(m v1.Mute) bool { return len(m.HostNames()) == 0 }) {
			t.Errorf("got the mutes %+v and the error %v, want four with their hosts", mutes, err)
		}
		p.StopFlowAndVerify(rig.BatchSize)
	}, "pair", "witness", "etcd")
}

// A single node has nobody to hand over to: alerts wait in SCOM while it is replaced. Its folder is
// taken over whole, even after a kill.
func TestTheFolderOfTheLastReleaseIsTakenOver_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{ClusterSettings: rig.FastSettings + `"SendOwnChanges": true,`})
	node := p.Procs[0]
	node.Executable = rig.ReleasedProgram(t, rig.LastRelease)
	p.StartWithFlow()
	closes := closesWait(p, 20)
	before, err := node.Status()
	if err != nil {
		t.Fatal(err)
	}

	node.Kill()
	node.Executable = ""
	node.Start()
	p.AwaitDeliveriesBy(p.AwaitNewLeader(nil))
	closesDone(p, closes)
	after, err := node.Status()
	if err != nil || after.Totals.Processed < before.Totals.Processed || after.Config.Version != before.Config.Version {
		t.Errorf("before: %+v, settings %d; after: %+v, settings %d, %v",
			before.Totals, before.Config.Version, after.Totals, after.Config.Version, err)
	}
	p.StopFlowAndVerify(rig.BatchSize)
}

// keepsakes makes a second version of the settings and a parked entry, and returns a check that all nodes still have both.
func keepsakes(p *rig.Testbed, leader *rig.Process) (check func()) {
	p.T.Helper()
	applyWith(p, leader, `"ConnectorDescription": "second version",`)
	p.Receiver.SetFaults(publishertest.Faults{RejectIf: func(event []byte) bool { return strings.Contains(string(event), "to be parked") }})
	id := p.Group.Raise(rig.NewAlert("to be parked"))
	check = func() {
		p.T.Helper()
		for _, pr := range p.Procs {
			rig.Await(p.T, pr.ID+" has the parked entry and both versions of the settings", time.Minute, func() bool {
				s, err := pr.Status()
				return err == nil && s.Parked.Count == 1 && len(s.Config.Versions) == 2
			})
		}
	}
	check()
	p.Group.Delete(id) // which the LAM will never have
	return check
}

// applyWith puts the node's own file into use, with more keys.
func applyWith(p *rig.Testbed, pr *rig.Process, keys string) {
	p.T.Helper()
	if code, out := rig.RunProgram(p.T, nil, "config", "apply", fileWith(p, pr, keys), "--yes", "--url", pr.URL); code != 0 {
		p.T.Fatalf("config apply with %s: exit code %d\n%s", keys, code, out)
	}
}

// fileWith is a copy of the node's file of the shared settings, with more keys.
func fileWith(p *rig.Testbed, pr *rig.Process, keys string) string {
	p.T.Helper()
	path := filepath.Join(p.T.TempDir(), "new.json")
	p.WriteFile(path, strings.Replace(string(p.ReadFile(filepath.Join(pr.Dir, "SCOMConnectorConfig.json"))), "{", "{"+keys, 1))
	return path
}

// closesWait has Moogsoft close alerts through all nodes while SCOM takes no changes.
func closesWait(p *rig.Testbed, n int) (ids []string) {
	p.T.Helper()
	for range n {
		ids = append(ids, p.Group.Raise(rig.NewAlert("to be closed")))
	}
	rig.Await(p.T, "they are delivered", 30*time.Second, func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { _, known := p.Receiver.Latest(strings.ToLower(id)); return !known })
	})
	p.Console.SetFaults(scomtest.Faults{Path: "data/alertresolutionstates", Status: http.StatusServiceUnavailable})
	for i, id := range ids {
		if code, answer := p.Procs[i%len(p.Procs)].Post("/event_post/", map[string]string{"id": id, "detail": "Closed"}); code != http.StatusOK {
			p.T.Errorf("close %s: %d %s", id, code, answer)
		}
	}
	return ids
}

// closesDone has SCOM take changes again, and waits until it shows all of them closed.
func closesDone(p *rig.Testbed, ids []string) {
	p.T.Helper()
	for _, id := range ids {
		if a, _ := p.Group.Get(id); a.ResolutionState == scomtest.Closed {
			p.T.Fatalf("%s is closed already: this tests nothing", id)
		}
	}
	p.Console.Heal()
	rig.Await(p.T, "the closes that waited are carried out", time.Minute, func() bool {
		return !slices.ContainsFunc(ids, func(id string) bool { a, _ := p.Group.Get(id); return a.ResolutionState != scomtest.Closed })
	})
}

// roll brings all nodes to a program, in the order that its upgrade-check says, the leader last.
func roll(p *rig.Testbed, program string) {
	p.T.Helper()
	first := p.AwaitAssembled()
	var order []string
	for {
		leader := p.AwaitNewLeader(nil) // a pause of the machine may have changed it
		next := upgradeCheck(p, program)
		if next == "" {
			break
		}
		if next == leader.ID && leader.IsLeader() && len(order) < len(p.Procs)-1 {
			p.T.Errorf("after %v it says %s, want the leader last", order, next)
		}
		if len(order) == len(p.Procs) {
			p.T.Fatalf("after %v it says %s", order, next)
		}
		order = append(order, next)
		replaceProgram(p, next, program)
	}
	p.T.Logf("replaced %v", order)
	if len(order) != len(p.Procs) || *rig.Timed && order[len(order)-1] != first.ID {
		p.T.Errorf("replaced %v, want all, and %s, which led, last", order, first.ID)
	}
}

// replaceProgram stops a node in good order and starts another program in its place.
func replaceProgram(p *rig.Testbed, id, program string) {
	p.T.Helper()
	for _, pr := range p.Procs {
		if pr.ID == id {
			if err := pr.Stop(); err != nil {
				p.T.Errorf("stop %s: %v", id, err)
			}
			pr.Executable = program
			pr.Start()
		}
	}
}

// upgradeCheck asks, as an operator does, until it is time: which node is to be stopped next? Empty: none is left.
func upgradeCheck(p *rig.Testbed, program string) (next string) {
	p.T.Helper()
	var said string
	defer func() {
		if p.T.Failed() {
			p.T.Log(said)
		}
	}()
	for _, pr := range p.Procs {
		rig.Await(p.T, pr.ID+" has started or ended", time.Minute, func() bool { // as a service manager waits
			_, err := pr.Status()
			return err == nil || retry.IsClosed(pr.Done)
		})
	}
	rig.Await(p.T, "upgrade-check names a node", 60*time.Second, func() bool {
		for _, pr := range p.Procs { // any node will do, if it answers
			out, err := exec.Command(program, "upgrade-check", "--json", "--url", pr.URL).Output()
			said = fmt.Sprintf("%s %v", out, err)
			var u struct{ Next string }
			if err == nil && json.Unmarshal(out, &u) == nil {
				next = u.Next
				return true
			}
		}
		return false
	})
	return next
}

// The commands of this machine's node need neither its address nor its token, with a certificate that no authority knows, too.
func TestCommandsFindThisMachinesNode(t *testing.T) {
	rig.Parallel(t)
	p := rig.NewTestbed(t, rig.TestbedOptions{
		Nodes: 1, NodeSettings: `"Auth": {"OperatorTokenFile": "token", "ReadTokenFile": "read"}, "Tls": {"CertFile": "api.crt", "KeyFile": "api.key"},`,
	})
	dir := p.Procs[0].Dir
	for _, name := range []string{"api", "other"} {
		cert, err := publishertest.SelfSigned(publishertest.LeafOptions{Hosts: []string{"scomc1.contoso.com"}})
		if err != nil {
			t.Fatal(err)
		}
		p.WriteFile(filepath.Join(dir, name+".crt"), string(cert.CertPEM))
		p.WriteFile(filepath.Join(dir, name+".key"), string(cert.KeyPEM))
	}
	p.WriteFile(filepath.Join(dir, "token"), "s3cret\n")
	p.WriteFile(filepath.Join(dir, "read"), "r3ad\n")
	p.Procs[0].Start()
	node := filepath.Join(dir, "node.json")
	rig.Await(t, "the node has settings", 30*time.Second, func() bool {
		code, _ := rig.RunProgram(t, nil, "config", "show", "--node", node)
		return code == 0
	})
	text, err := os.ReadFile(filepath.Join(dir, "SCOMConnectorConfig.json"))
	if err != nil {
		t.Fatal(err)
	}
	p.WriteFile(filepath.Join(dir, "new.json"), strings.Replace(string(text), `"ConnectorName": "test"`, `"ConnectorName": "other"`, 1))
	for _, args := range [][]string{{"status"}, {"members"}, {"maintenance"}, {"outbox"}, {"parked", "list"}, {"config", "apply", filepath.Join(dir, "new.json"), "--yes"}} {
		if code, out := rig.RunProgram(t, nil, append(args, "--node", node)...); code != 0 {
			t.Errorf("%v: exit code %d\n%s", args, code, out)
		}
	}
	// Another certificate: somebody else listens there, and gets no token.
	text, err = os.ReadFile(node)
	if err != nil {
		t.Fatal(err)
	}
	stranger := filepath.Join(dir, "stranger.json")
	p.WriteFile(stranger, strings.Replace(string(text), "api.crt", "other.crt", 1))
	if code, out := rig.RunProgram(t, nil, "status", "--node", stranger); code != 1 || !strings.Contains(out, "its certificate is not the one in Tls.CertFile") {
		t.Errorf("a node with another certificate is believed: exit code %d\n%s", code, out)
	}
}
