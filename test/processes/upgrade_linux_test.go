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

// inEachShape runs a long test on a pair, on a pair with a witness, on a pair on etcd, and on the
// shapes in more. All nodes run the program of the given release.
func inEachShape(t *testing.T, release string, test func(t *testing.T, p *rig.Testbed), more ...string) {
	t.Parallel()
	for _, shape := range append([]string{"pair", "witness", "etcd"}, more...) {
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

// A cluster is upgraded while alerts flow, in the order that upgrade-check names. Nothing is lost or
// repeated, and close requests that wait for SCOM all the while are carried out.
func TestARollingUpgradeIsNotNoticed(t *testing.T) {
	inEachShape(t, rig.LastRelease, func(t *testing.T, p *rig.Testbed) {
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
	}, "claim")
}

// The operator upgrades the leader first. The older Secondary then leads, and tries to fail back.
func TestAnUpgradedPrimaryLeavesTheLeadToTheOlderSecondary(t *testing.T) {
	inEachShape(t, rig.LastRelease, func(t *testing.T, p *rig.Testbed) {
		program := built(t, "v2.0.0")
		primary := p.StartWithFlow()
		secondary := p.Procs[1]
		applyWith(p, primary, `"FailbackDelay": 1,`)
		replaceProgram(p, primary.ID, program)
		upgradedAt := time.Now()
		rig.Await(t, "a failback has failed", time.Minute, func() bool {
			return strings.Contains(string(p.ReadFile(filepath.Join(secondary.Dir, "log"))), "failover to the Primary failed")
		})
		p.AwaitDeliveriesBy(secondary)
		if sent := p.Deliveries(upgradedAt, primary); len(sent) > 0 {
			t.Errorf("the upgraded node has sent %v", sent)
		}

		for range p.Procs[1:] {
			replaceProgram(p, upgradeCheck(p, program), program)
		}
		p.AwaitDeliveriesBy(p.AwaitAssembled())
		p.StopFlowAndVerify(0)
	})
}

// The leader of a pair crashes, and is upgraded before it returns. The older node has taken over, and
// cannot read what only the upgraded node has. That node keeps it until the leader is upgraded too.
func TestAnUpgradedNodeRejoinsOnceTheOlderLeaderIsUpgraded(t *testing.T) {
	p := testbedOf(t, rig.LastRelease, "pair")
	program := built(t, "v2.0.0")
	crashed := p.StartWithFlow()
	partner := p.Procs[1]
	crashed.Kill()
	p.AwaitDeliveriesBy(partner)

	crashed.Executable = program
	crashed.Start()
	rig.Await(t, "the status advises the upgrade", time.Minute, func() bool {
		s, err := crashed.Status()
		return err == nil && strings.Contains(s.Verdict.Text+s.Verdict.Do, "upgrade the leader now")
	})
	p.AwaitDeliveriesBy(partner)

	replaceProgram(p, partner.ID, program)
	p.AwaitDeliveriesBy(p.AwaitAssembled())
	p.StopFlowAndVerify(rig.BatchSize)
}

// The last release leads an upgraded standby, and is then killed. The standby leads in the new format,
// at which the other nodes stop until they are upgraded.
func TestTheOlderLeaderFailsInTheMiddleOfAnUpgrade(t *testing.T) {
	inEachShape(t, rig.LastRelease, func(t *testing.T, p *rig.Testbed) {
		program := built(t, "v2.0.0")
		older := p.Procs[0]
		newer := p.Procs[1]
		newer.Executable = program
		p.StartWithFlow()
		p.RunCommand("mute", "--host", "sql07", "--object", "Sales", "--for", "1h", "--yes", "--url", newer.URL)
		if code, out := runCommand(newer, "mute", "--host", "a,b", "--alert", "Disk", "--for", "1h", "--yes"); code == 0 ||
			!strings.Contains(out, "upgrade it first") {
			t.Errorf("a list of hosts under the older leader: exit code %d\n%s", code, out)
		}
		const window = `"MuteWindows": [{"Days": "Sun", "Hours": "02:00-06:00", "TimeZone": "UTC", "Alert": "Disk", "Hosts": ["a"]}],`
		if code, out := runCommand(newer, "config", "apply", fileWith(p, newer, window), "--yes"); code == 0 ||
			!strings.Contains(out, "Hosts") {
			t.Errorf("a window with Hosts under the older leader: exit code %d\n%s", code, out)
		}
		closes := closesWait(p, 10)
		code, out := runCommand(newer, "cursors", "rewind", "alerts/default", "--to", "1m", "--yes")
		if code == 0 || !strings.Contains(out, "upgrade it first") {
			t.Errorf("a rewind under the older leader: exit code %d\n%s", code, out)
		}

		older.Kill()
		killedAt := time.Now()
		p.AwaitDeliveriesBy(newer)
		older.Start()
		leftBehind := slices.Delete(slices.Clone(p.Procs), 1, 2)
		for _, pr := range leftBehind {
			awaitStopAtNewFormat(p, pr)
			pr.Start() // as its service manager does
			awaitStopAtNewFormat(p, pr)
		}
		p.AwaitDeliveriesBy(newer)
		closesDone(p, closes)
		if sent := p.Deliveries(killedAt.Add(time.Second), older); len(sent) > 0 {
			t.Errorf("the older node has sent %v", sent)
		}
		if s, err := newer.Status(); err != nil || !strings.Contains(s.Verdict.Text, "cannot follow this leader: upgrade it") {
			t.Errorf("got the verdict %+v and the error %v, want the advice to upgrade", s.Verdict, err)
		}

		for _, pr := range leftBehind {
			if next := upgradeCheck(p, program); next != pr.ID {
				t.Errorf("upgrade-check names %q, want %s", next, pr.ID)
			}
			pr.Executable = program
			pr.Start()
		}
		p.AwaitAssembled()
		p.RunCommand("transfer", "--to", older.ID, "--yes", "--url", newer.URL)
		p.AwaitDeliveriesBy(older)
		if mutes, err := client.New(older.URL, "").Mutes(t.Context()); err != nil || len(mutes) != 1 {
			t.Errorf("got the mutes %+v and the error %v, want one", mutes, err)
		}
		p.StopFlowAndVerify(rig.BatchSize)
	}, "claim")
}

// awaitStopAtNewFormat waits until a process has ended by itself, and checks that its last lines name the cause.
func awaitStopAtNewFormat(p *rig.Testbed, pr *rig.Process) {
	p.T.Helper()
	rig.Await(p.T, pr.ID+" stops", time.Minute, func() bool { return retry.IsClosed(pr.Done) })
	log := string(p.ReadFile(filepath.Join(pr.Dir, "log")))
	if end := log[max(0, len(log)-1000):]; pr.Err == nil || !strings.Contains(end, "upgrade this node") {
		p.T.Errorf("%s has ended with %v, and its log with:\n%s", pr.ID, pr.Err, end)
	}
}

// A single node has nobody to hand over to: alerts wait in SCOM while it is replaced. Its folder is
// taken over whole, even after a kill.
func TestTheFolderOfTheLastReleaseIsTakenOver(t *testing.T) {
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
