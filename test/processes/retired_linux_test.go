package processes

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cmd/setup/members"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// Replacing, removing and moving a node, as in docs/high-availability.md, follow each other, and after each the old machine boots.
func TestMovedReplacedAndRemovedMachinesStayOut_Slow(t *testing.T) {
	onBothBackends(t, 1, func(t *testing.T, o rig.TestbedOptions) {
		o.ClusterSettings += `"Failback": "manual",`
		g := newGrowing(t, o)
		first := g.Procs[0]
		if len(g.sentBy(first, time.Time{})) == 0 {
			t.Fatal("events do not name their machine: this tests nothing")
		}
		var urls []string
		for _, host := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3", "127.0.0.4"} {
			urls = append(urls, strings.Replace(first.URL, "127.0.0.1", host, 1))
		}
		finishCloses := g.keepClosing(urls...)

		t.Log("move a single node")
		g.add(first, "127.0.0.2", "--role", "secondary")
		stays, copied := g.byHost["127.0.0.2"], g.snapshot(first)
		g.awaitOK()
		g.RunCommand(onNode(stays, "doctor", "--probe-event")...)
		g.remove(first)
		g.awaitRetired(first)
		g.explains(first, retiredNotice)
		g.staysOut(first, copied)
		g.explains(first, retiredNotice) // also while it is stopped

		t.Log("replace a machine")
		g.add(stays, "127.0.0.3", "--role", "primary")
		old := g.byHost["127.0.0.3"]
		copied = g.snapshot(old)
		g.leaves(old)
		g.must(old.Stop()) // the first of the printed steps
		g.add(stays, "127.0.0.4", "--role", "primary")
		g.staysOut(old, copied)

		t.Log("remove a node in maintenance")
		old = g.byHost["127.0.0.4"]
		g.RunCommand(onNode(stays, "maintenance", "enter", old.ID, "--yes")...)
		copied = g.snapshot(old)
		g.remove(old)
		g.staysOut(old)
		g.addAgain(stays, "127.0.0.4", copied)

		finishCloses()
		g.settledWithoutAlarm()
	})
}

// addAgain adds a removed Primary's host. Neither its old folder nor a copy that was never told can join, but a new installation does.
func (g *growing) addAgain(on *rig.Process, host string, copied *rig.Process) {
	g.t.Helper()
	var result members.Result
	add := slices.Concat(onNode(on, "members", "add", host, "--role", "primary", "--json", "--out", g.t.TempDir()), g.ca)
	g.must(json.Unmarshal([]byte(g.RunCommand(add...)), &result))
	if first := result.Steps[0].Text; !strings.Contains(first, "is retired") {
		g.t.Errorf("the first step is %q, want that the old node is uninstalled", first)
	}
	g.restart(on)
	file := result.Files[0]
	g.WriteFile(file.Path+".passphrase", file.Passphrase)
	join := []string{"join", file.Path, "--passphrase-file", file.Path + ".passphrase", "--dir"}
	g.says(1, append(join, g.byHost[host].Dir), retiredNotice)
	g.RunCommand(append(join, copied.Dir)...)
	copied.Start()
	g.awaitRetired(copied)
	g.must(copied.Stop())

	delete(g.byHost, host)
	g.join(file)
	g.AwaitAssembled()
	g.awaitOK()
	g.RunCommand(onNode(on, "transfer", file.Node, "--yes")...) // it has not inherited the maintenance
	g.AwaitDeliveriesBy(g.byHost[host])
}

func TestRemoveUndoesAnAdditionButNoReplacement_Slow(t *testing.T) {
	rig.ParallelLong(t)
	g := newGrowing(t, rig.TestbedOptions{NodeSettings: rig.DefaultTiming})
	own := g.Procs[0]
	g.add(own, "127.0.0.2", "--role", "secondary")
	onlyAdd := func(role string) {
		g.RunCommand(slices.Concat(onNode(own, "members", "add", "127.0.0.3", "--role", role, "--out", t.TempDir()), g.ca)...)
	}
	onlyAdd("witness")
	g.says(0, onNode(own, "members", "remove", "witness", "--yes"), "cannot retire it")
	onlyAdd("secondary")
	g.says(1, onNode(own, "members", "remove", "127.0.0.2", "--yes"), "is being replaced")
	if got := g.load(own).Members; len(got) != 2 || got[1].Host() != "127.0.0.3" {
		t.Errorf("node.json lists %v, want this node and the new Secondary", got)
	}
	onlyAdd("witness")
	g.Receiver.SetFaults(publishertest.Faults{Status: 503})
	rig.Await(t, "a warning that the leader does not deliver", time.Minute, func() bool {
		_, out := rig.RunProgram(t, nil, onNode(own, "members", "remove", "witness")...) // without a confirmation
		return strings.Contains(out, "the leader is not delivering")
	})
}

func TestTheLeadingPrimaryOfThreeIsRemoved_Slow(t *testing.T) {
	rig.ParallelLong(t)
	g := newGrowing(t, rig.ThreeNodesRelaxed)
	primary, secondary, witness := g.Procs[0], g.Procs[1], g.Procs[2]
	finishCloses := g.keepClosing(primary.URL, secondary.URL, witness.URL)
	copied := g.snapshot(primary)
	g.awaitOK()
	g.says(1, onNode(primary, "members", "remove", primary.ID, "--yes"), "cannot remove itself")
	g.says(1, onNode(witness, "members", "remove", primary.ID, "--yes"), "a witness cannot remove")

	g.leaves(primary)
	g.RunCommand(onNode(secondary, "members", "remove", primary.ID, "--yes")...)
	g.restart(secondary)
	g.AwaitDeliveriesBy(secondary)
	awaitReport(alert.CauseMemberRemoved, witness) // it was left out
	awaitReport(alert.CauseMembersDiffer, secondary)
	g.explains(witness, "members remove "+primary.ID)
	g.says(0, onNode(secondary, "status"), alert.CauseMembersDiffer.Wording().Action.Fill(wording.Facts{Subject: primary.ID, Away: "n3 (127.0.0.1)"}))
	g.RunCommand(onNode(witness, "members", "remove", primary.ID, "--yes")...)
	g.restart(witness)
	g.staysOut(primary, copied)

	g.remove(witness)
	g.staysOut(witness)
	finishCloses()
	g.settledWithoutAlarm()
}

// Up to 4abbe0e5 the manual had these steps.
func TestANodeIsRemovedAfterAnEditOfMembers_Slow(t *testing.T) {
	onBothBackends(t, 2, func(t *testing.T, o rig.TestbedOptions) {
		g := newGrowing(t, o)
		stays, gone := g.Procs[0], g.Procs[1]
		g.leaves(gone)
		g.must(gone.Stop())
		rig.AwaitVoters(t, stays, 1)
		keepMembers(stays, 1)
		g.restart(stays)
		g.AwaitDeliveriesBy(stays)
		g.RunCommand(onNode(stays, "members", "remove", gone.ID, "--yes")...)
		g.staysOut(gone)
		g.settledWithoutAlarm()
	})
}

// The first start has empty data folders, as after a total loss.
func TestAClusterWithoutAPrimaryFormsAndMigrates_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.EtcdPair(etcdrig.Installed.Start(t, 1), 5))
	for _, pr := range p.Procs {
		p.EditFile(filepath.Join(pr.Dir, "node.json"), `"Primary"`, `"Secondary"`, `"DataDir"`, rig.DefaultTiming+`"DataDir"`)
	}
	p.StopFlow = rig.StartFlow(p.Group)
	t.Cleanup(p.StopFlow)
	start := func() {
		for _, pr := range p.Procs {
			pr.Start()
		}
		p.AwaitDeliveriesBy(agreed(p))
	}
	start()
	stopPair(p)
	p.RunCommand(onNode(p.Procs[0], "migrate", "--to", "raft", "--yes")...)
	coordinate(p, "etcd", "raft")
	start()
	p.StopFlowAndVerify(rig.BatchSize)

	for _, pr := range p.Procs {
		pr.Kill()
		must(t, os.RemoveAll(filepath.Join(pr.Dir, "data")))
	}
	t.Cleanup(rig.StartFlow(p.Group))
	start()
}
