package processes

import (
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/rig"
)

// freeze pauses the process, as a hypervisor does that moves its machine.
func freeze(pr *rig.Process) { sendSignal(pr, syscall.SIGSTOP); pr.Unreachable = true }

// thaw lets it go on. A write to the disk that was under way all the while may seem to have hung, which ends the process:
// then it is started again, as a service manager does.
func thaw(pr *rig.Process) {
	pr.Testbed.T.Helper()
	pr.Unreachable = false
	sendSignal(pr, syscall.SIGCONT)
	select {
	case <-pr.Done:
		pr.Testbed.T.Logf("%s has ended after its pause", pr.ID)
		pr.Cmd = nil
		pr.Start()
	case <-time.After(2 * time.Second):
	}
}

func sendSignal(pr *rig.Process, s syscall.Signal) {
	pr.Testbed.T.Helper()
	must(pr.Testbed.T, pr.Cmd.Process.Signal(s))
}

func checkGap(p *rig.Testbed, since time.Time, limit time.Duration) {
	p.T.Helper()
	rig.CheckDuration(p.T, "the longest time without a delivery", p.LongestGap(since), limit)
}

// behindLimit is for the case that the witness alone had the newest entry: only it can be elected then, which it is loath to be,
// and brings the other one up to date.
const behindLimit = 6 * time.Second

// checkFailover is checkGap after the loss of a leader.
func checkFailover(p *rig.Testbed, since time.Time, next *rig.Process) {
	p.T.Helper()
	s, err := next.Status()
	if err != nil {
		p.T.Fatal(err)
	}
	limit := rig.MaxDeliveryGap
	if slices.ContainsFunc(s.Changes, func(c v1.Change) bool { return c.Cause == "witness" && c.At.After(since) }) {
		p.T.Log("the witness had to lead for a moment")
		limit = behindLimit
	}
	checkGap(p, since, limit)
}

// turns names who delivered since then, one after the other.
func turns(p *rig.Testbed, since time.Time) []string {
	var all []string
	for _, d := range p.Deliveries(since, nil) {
		all = append(all, d.Node)
	}
	return slices.Compact(all)
}

// inTurn sees that since then nobody delivered once more after another one had begun: two would have published at a time.
func inTurn(p *rig.Testbed, since time.Time) {
	p.T.Helper()
	turns := turns(p, since)
	if len(slices.Compact(slices.Sorted(slices.Values(turns)))) != len(turns) {
		p.T.Errorf("the LAM got alerts from %s: two nodes published at a time", strings.Join(turns, ", then "))
	}
}

// The leader's process is killed under a steady flow: another node leads, and the killed one comes back as a voter.
func TestThreeNodesLeaderKilled(t *testing.T) {
	rig.Parallel(t)
	p := rig.NewTestbed(t, rig.ThreeNodesLAN)
	leader := p.StartWithFlow()
	killed := time.Now()
	leader.Kill()
	next := p.AwaitNewLeader(leader)
	p.AwaitDeliveriesBy(next)
	checkFailover(p, killed, next)
	leader.Start()
	p.AwaitFollower(leader, next)
	inTurn(p, killed.Add(-time.Second))
	p.StopFlowAndVerify(rig.BatchSize)
}

// The leader is suspended for five seconds, as when a virtual machine is moved: another one leads, and the old
// leader, when it goes on, publishes nothing more than what was in flight and becomes a follower.
func TestThreeNodesLeaderPaused(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.ThreeNodes())
	leader := p.StartWithFlow()
	paused := time.Now()
	freeze(leader)
	next := p.AwaitNewLeader(leader)
	p.AwaitDeliveriesBy(next)
	checkFailover(p, paused, next)
	<-time.After(time.Until(paused.Add(5 * time.Second)))
	resumed := time.Now()
	thaw(leader)
	p.AwaitFollower(leader, next)
	p.AwaitDeliveriesBy(next)
	if n := len(p.Deliveries(resumed, leader)); n > 1 {
		t.Errorf("the old leader delivered %d batches after it was resumed, want at most the one in flight", n)
	}
	p.StopFlowAndVerify(2 * rig.BatchSize) // one for the change, and one in flight
}

// The link between the leader and both others is cut without a word, and SCOM and the LAM remain in its reach: it stops
// before another begins, and follows once the link works again.
func TestThreeNodesLeaderCutOffFromTheOthers(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 3)
	p := newPlantOn(l, rig.ThreeNodes())
	leader := p.StartWithFlow()
	begun := time.Now()
	l.cut(0, 1)
	l.cut(0, 2)
	next := p.AwaitNewLeader(leader)
	p.AwaitDeliveriesBy(next)
	checkFailover(p, begun, next)
	if leader.IsLeader() {
		t.Error("the node that was cut off still says that it leads")
	}
	l.heal()
	p.AwaitFollower(leader, next)
	p.AwaitDeliveriesBy(next)
	inTurn(p, begun)
	p.StopFlowAndVerify(rig.BatchSize)
}

// The disk of the leader fills up: another one leads, and the process ends with the reason.
func TestThreeNodesLeaderDiskFull(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.ThreeNodes())
	data := dataOn(p.Procs[0], 4)
	leader := p.StartWithFlow()
	full := time.Now()
	fill(t, data+"/ballast")
	code, log := awaitExit(leader, 60*time.Second)
	if code != 1 || !strings.Contains(log, "no space") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 8))
	}
	next := p.AwaitNewLeader(leader)
	p.AwaitDeliveriesBy(next)
	checkGap(p, full, 2*rig.MaxDeliveryGap)
	syscall.Unlink(data + "/ballast")
	leader.Start()
	p.AwaitFollower(leader, next)
	p.StopFlowAndVerify(rig.BatchSize)
}
