package processes

import (
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// pairWithShare is two nodes that settle by a file on a share who goes on.
func pairWithShare(t testing.TB) rig.TestbedOptions {
	o := rig.Pair("claim")
	o.NodeSettings += fmt.Sprintf(`"ClaimDir": %q,`, t.TempDir())
	return o
}

// runCommand runs a command of the program against the node, on its own machine.
func runCommand(pr *rig.Process, args ...string) (code int, out string) {
	t := pr.Testbed.T
	t.Helper()
	bin, err := rig.Program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, append(args, "--url", pr.LocalURL())...)
	run := func() error { b, err := cmd.CombinedOutput(); out = string(b); return err }
	if pr.Inside != nil {
		err = pr.Inside(run)
	} else {
		err = run()
	}
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), out
}

// agreed sees that all nodes name the same leader, epoch and settings, and none but that one says that it leads.
func agreed(p *rig.Testbed) (leader *rig.Process) {
	p.T.Helper()
	leader = p.AwaitAssembled()
	rig.Await(p.T, "all agree who leads, in which epoch", 10*time.Second, func() bool {
		want, err := leader.Status()
		for _, pr := range p.Procs {
			s, err2 := pr.Status()
			if err != nil || err2 != nil || s.Leader != leader.ID || s.Epoch != want.Epoch || s.Term != want.Term || pr.IsLeader() != (pr == leader) {
				return false
			}
		}
		return true
	})
	return leader
}

// publishers since then, in order of their names.
func publishers(p *rig.Testbed, since time.Time) string {
	return strings.Join(slices.Compact(slices.Sorted(slices.Values(turns(p, since)))), ", ")
}

// lose takes the power from the machine of a node: nothing says so but silence.
func (l *lan) lose(i int, pr *rig.Process) {
	l.t.Helper()
	l.unplug(i)
	pr.Kill()
}

// The leader's machine is lost and availability was chosen: the survivor takes over by itself.
func TestPairLeaderMachineLostAvailability_Slow(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	p := newPlantOn(l, rig.Pair("availability"))
	leader, survivor := p.StartWithFlow(), p.Procs[1]
	l.lose(0, leader)
	lost := time.Now()
	rig.Await(t, "the survivor leads", 20*time.Second, survivor.IsLeader)
	p.AwaitDeliveriesBy(survivor)
	checkGap(p, lost, rig.TakeoverAfter+3*time.Second)
	l.plug(0)
	leader.Start()
	p.AwaitFollower(leader, survivor)
	inTurn(p, lost)
	p.StopFlowAndVerify(rig.BatchSize)
}

// A leader that is stopped in good order hands over at once; the other one goes on alone, and takes it back.
func TestPairPlannedStop(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.Pair("operator"))
	leader, other := p.StartWithFlow(), p.Procs[1]
	began := time.Now()
	must(t, leader.Stop())
	if !other.IsLeader() {
		t.Error("the leader has stopped, and the other one does not lead yet")
	}
	p.AwaitDeliveriesBy(other)
	checkGap(p, began, 1500*time.Millisecond)
	leader.Start()
	p.AwaitFollower(leader, other)
	inTurn(p, began)
	p.StopFlowAndVerify(0)
}
