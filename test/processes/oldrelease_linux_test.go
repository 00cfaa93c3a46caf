package processes

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/retry"
	"scomconnector/test/rig"
)

const installFirst = "install release 0.8.0 (commit " + rig.LastRelease + ") on n1 first"

// A standby skips a release. It refuses the old leader, and does not lead beside it. Then the
// operator follows the advice, and upgrades the others in two steps.
func TestAMemberThatIsTooOldIsRefused_Slow(t *testing.T) {
	inShapes(t, rig.RefusedRelease, func(t *testing.T, p *rig.Testbed) {
		leader := p.StartWithFlow()
		standby := p.Procs[1]
		if code, out := runCommand(leader, "upgrade-check"); code != 1 || !strings.Contains(out, "0.8.0") {
			t.Errorf("upgrade-check: exit code %d, want the release to install first\n%s", code, out)
		}

		replaceProgram(p, standby.ID, "")
		upgradedAt := time.Now()
		awaitRefusal(p, standby)
		rig.Await(t, "a takeover is overdue", time.Minute, func() bool { return time.Since(upgradedAt) > 5*rig.TakeoverAfter })
		p.AwaitDeliveriesBy(leader)
		if sent := p.Deliveries(upgradedAt, standby); len(sent) > 0 || standby.IsLeader() {
			t.Errorf("the standby leads beside the old leader, and has sent %v", sent)
		}

		others := slices.Delete(slices.Clone(p.Procs), 1, 2)
		for _, program := range []string{rig.ReleasedProgram(t, rig.LastRelease), ""} {
			for _, pr := range slices.Backward(others) {
				replaceProgram(p, pr.ID, program)
				flows(p)
			}
			p.AwaitDeliveriesBy(agreed(p))
		}
		p.StopFlowAndVerify(0)
	}, "pair", "witness", "etcd")
}

// All nodes are stopped, and resume with their data. The refusal also holds for an old member that
// then returns.
func TestAllNodesOfAnOldReleaseAreUpgradedTogether_Slow(t *testing.T) {
	inShapes(t, rig.RefusedRelease, func(t *testing.T, p *rig.Testbed) {
		primary := p.StartWithFlow()
		kept := keepsakes(p, primary)
		closes := closesWait(p, 10)
		for _, pr := range slices.Backward(p.Procs) {
			if err := pr.Stop(); err != nil {
				t.Error(err)
			}
		}
		for _, pr := range p.Procs {
			pr.Executable = ""
			pr.Start()
		}
		p.AwaitDeliveriesBy(agreed(p))
		closesDone(p, closes)
		kept()

		replaceProgram(p, primary.ID, rig.ReleasedProgram(t, rig.RefusedRelease))
		returnedAt := time.Now()
		leader := p.AwaitNewLeader(primary)
		if strings.HasSuffix(t.Name(), "/etcd") { // the old member reads the keys itself
			awaitStopAtNewFormat(p, primary)
		} else {
			awaitRefusal(p, leader)
		}
		rig.Await(t, "a takeover is overdue", time.Minute, func() bool { return time.Since(returnedAt) > 5*rig.TakeoverAfter })
		p.AwaitDeliveriesBy(leader)
		if sent := p.Deliveries(returnedAt, primary); len(sent) > 0 || primary.IsLeader() {
			t.Errorf("the old member leads beside the new leader, and has sent %v", sent)
		}
		p.StopFlowAndVerify(0)
	}, "pair", "witness", "etcd")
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

// awaitRefusal waits until the node's status is not OK, and names the release to install on n1.
func awaitRefusal(p *rig.Testbed, pr *rig.Process) {
	p.T.Helper()
	var verdict v1.Verdict
	defer func() { p.T.Logf("%s: %+v", pr.ID, verdict) }()
	rig.Await(p.T, pr.ID+" names the release to install", time.Minute, func() bool {
		status, err := pr.Status()
		verdict = status.Verdict
		return err == nil && verdict.Level != v1.OK && strings.Contains(verdict.Text+verdict.Do, installFirst)
	})
}
