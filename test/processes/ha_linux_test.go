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
func freeze(pr *rig.Process) { sendSignal(pr, syscall.SIGSTOP); pr.Deaf = true }

// thaw lets it go on. A write to the disk that was under way all the while may seem to have hung, which ends the process:
// then it is started again, as a service manager does.
func thaw(pr *rig.Process) {
	pr.Plant.T.Helper()
	pr.Deaf = false
	sendSignal(pr, syscall.SIGCONT)
	select {
	case <-pr.Done:
		pr.Plant.T.Logf("%s has ended after its pause", pr.ID)
		pr.Cmd = nil
		pr.Start()
	case <-time.After(2 * time.Second):
	}
}

func sendSignal(pr *rig.Process, s syscall.Signal) {
	pr.Plant.T.Helper()
	if err := pr.Cmd.Process.Signal(s); err != nil {
		pr.Plant.T.Fatal(err)
	}
}

func checkGap(p *rig.Plant, since time.Time, limit time.Duration) {
	p.T.Helper()
	rig.CheckDuration(p.T, "the longest time without a delivery", p.Gap(since), limit)
}

// behindLimit is for the case that the witness alone had the newest entry: only it can be elected then, which it is loath to be,
// and brings the other one up to date.
const behindLimit = 6 * time.Second

// checkFailover is checkGap after the loss of a leader.
func checkFailover(p *rig.Plant, since time.Time, next *rig.Process) {
	p.T.Helper()
	s, err := next.Status()
	if err != nil {
		p.T.Fatal(err)
	}
	limit := rig.GapLimit
	if slices.ContainsFunc(s.Changes, func(c v1.Change) bool { return c.Cause == "witness" && c.At.After(since) }) {
		p.T.Log("the witness had to lead for a moment")
		limit = behindLimit
	}
	checkGap(p, since, limit)
}

// turns names who delivered since then, one after the other.
func turns(p *rig.Plant, since time.Time) []string {
	var all []string
	for _, d := range p.Deliveries(since, nil) {
		all = append(all, d.Node)
	}
	return slices.Compact(all)
}

// inTurn sees that since then nobody delivered once more after another one had begun: two would have published at a time.
func inTurn(p *rig.Plant, since time.Time) {
	p.T.Helper()
	turns := turns(p, since)
	if len(slices.Compact(slices.Sorted(slices.Values(turns)))) != len(turns) {
		p.T.Errorf("the LAM got alerts from %s: two nodes published at a time", strings.Join(turns, ", then "))
	}
}

// The leader's process is killed under a steady flow: another node leads, and the killed one comes back as a voter.
func TestThreeNodesLeaderKilled(t *testing.T) {
	rig.Parallel(t)
	p := rig.NewPlant(t, rig.LAN3)
	leader := p.Works()
	killed := time.Now()
	leader.Kill()
	next := p.NewLeader(leader)
	p.FlowsBy(next)
	checkFailover(p, killed, next)
	leader.Start()
	p.Follows(leader, next)
	inTurn(p, killed.Add(-time.Second))
	p.Settled(rig.BatchSize)
}

// The leader is suspended for five seconds, as when a virtual machine is moved: another one leads, and the old
// leader, when it goes on, publishes nothing more than what was in flight and becomes a follower.
func TestThreeNodesLeaderPaused(t *testing.T) {
	rig.Long(t)
	p := rig.NewPlant(t, rig.Three())
	leader := p.Works()
	paused := time.Now()
	freeze(leader)
	next := p.NewLeader(leader)
	p.FlowsBy(next)
	checkFailover(p, paused, next)
	<-time.After(time.Until(paused.Add(5 * time.Second)))
	resumed := time.Now()
	thaw(leader)
	p.Follows(leader, next)
	p.FlowsBy(next)
	if n := len(p.Deliveries(resumed, leader)); n > 1 {
		t.Errorf("the old leader delivered %d batches after it was resumed, want at most the one in flight", n)
	}
	p.Settled(2 * rig.BatchSize) // one for the change, and one in flight
}

// A suspended follower costs nothing.
func TestThreeNodesFollowerPaused(t *testing.T) {
	rig.Long(t)
	p := rig.NewPlant(t, rig.Three())
	leader, follower := p.Works(), p.Procs[1]
	paused := time.Now()
	freeze(follower)
	<-time.After(5 * time.Second)
	p.FlowsBy(leader)
	thaw(follower)
	p.Follows(follower, leader)
	p.FlowsBy(leader)
	checkGap(p, paused, rig.GapLimit)
	if n := len(p.Deliveries(paused, follower)); n > 0 {
		t.Errorf("the follower delivered %d batches", n)
	}
	p.Settled(0)
}

// The link between the leader and both others is cut without a word, and SCOM and the LAM remain in its reach: it stops
// before another begins, and follows once the link works again.
func TestThreeNodesLeaderCutOffFromTheOthers(t *testing.T) {
	rig.Long(t)
	l := newLAN(t, 3)
	p := newPlantOn(l, rig.Three())
	leader := p.Works()
	begun := time.Now()
	l.cut(0, 1)
	l.cut(0, 2)
	next := p.NewLeader(leader)
	p.FlowsBy(next)
	checkFailover(p, begun, next)
	if leader.Leads() {
		t.Error("the node that was cut off still says that it leads")
	}
	l.heal()
	p.Follows(leader, next)
	p.FlowsBy(next)
	inTurn(p, begun)
	p.Settled(rig.BatchSize)
}

// The machine of the leader is lost: nothing says so to the others but its silence.
func TestThreeNodesLeaderMachineLost(t *testing.T) {
	rig.Long(t)
	l := newLAN(t, 3)
	p := newPlantOn(l, rig.Three())
	leader := p.Works()
	lost := time.Now()
	l.unplug(0)
	leader.Kill()
	next := p.NewLeader(leader)
	p.FlowsBy(next)
	checkFailover(p, lost, next)
	l.plug(0)
	leader.Start()
	p.Follows(leader, next)
	inTurn(p, lost)
	p.Settled(rig.BatchSize)
}

// The link between the two that can lead is cut, and both reach the witness: one of them leads at any time.
func TestThreeNodesLinkOfTheTwoCut(t *testing.T) {
	rig.Long(t)
	l := newLAN(t, 3)
	p := newPlantOn(l, rig.Three())
	p.Works()
	begun := time.Now()
	l.cut(0, 1)
	<-time.After(8 * time.Second)
	flows(p)
	checkGap(p, begun, rig.GapLimit)
	inTurn(p, begun)
	healed := time.Now()
	l.heal()
	leader := p.Assembled()
	p.FlowsBy(leader)
	checkGap(p, healed, rig.GapLimit)
	p.Settled(2 * rig.BatchSize)
}

// A witness that is lost changes nothing but that the leader says so.
func TestThreeNodesWitnessLost(t *testing.T) {
	rig.Long(t)
	oneLost(t, 2)
}

// Nor does a follower.
func TestThreeNodesFollowerLost(t *testing.T) {
	rig.Long(t)
	oneLost(t, 1)
}

// oneLost kills a node that does not lead.
func oneLost(t *testing.T, i int) {
	p := rig.NewPlant(t, rig.Three())
	leader, lost := p.Works(), p.Procs[i]
	killed := time.Now()
	lost.Kill()
	<-time.After(3 * time.Second)
	if !leader.Leads() {
		t.Error("the leader leads no more")
	}
	p.FlowsBy(leader)
	checkGap(p, killed, rig.GapLimit)
	rig.Await(t, "the leader shows a fault of the lost node", time.Second, func() bool {
		s, err := leader.Status()
		return err == nil && slices.ContainsFunc(s.Members, func(m v1.Member) bool { return m.Node == lost.ID && m.Fault != "" })
	})
	lost.Start()
	p.Follows(lost, leader)
	p.Settled(0)
}

// With the witness and another one lost nobody can know that it leads alone: nobody publishes, until one is back.
func TestThreeNodesWitnessAndOneLost(t *testing.T) {
	rig.Long(t)
	p := rig.NewPlant(t, rig.Three())
	leader, other, witness := p.Works(), p.Procs[1], p.Procs[2]
	other.Kill()
	witness.Kill()
	rig.Await(t, "the leader leads no more", 3*time.Second, func() bool { return !leader.Leads() })
	stopped := time.Now()
	<-time.After(4 * time.Second)
	if n := len(p.Deliveries(stopped, nil)); n > 1 || leader.Leads() { // one may have been in flight
		t.Errorf("a node that is left alone of three delivered %d batches", n)
	}
	witness.Start()
	rig.Await(t, "the one that was left leads again", 10*time.Second, leader.Leads)
	p.FlowsBy(leader)
	other.Start()
	p.Follows(other, leader)
	p.Settled(rig.BatchSize)
}

// All nodes lose their power at once and come back: they form again by themselves, and know what they knew.
func TestThreeNodesAllRestarted(t *testing.T) {
	rig.Long(t)
	p := rig.NewPlant(t, rig.Three())
	p.Works()
	for _, pr := range p.Procs {
		pr.Cmd.Process.Kill()
	}
	for _, pr := range p.Procs {
		pr.Kill()
	}
	back := time.Now()
	for _, pr := range p.Procs {
		pr.Start()
	}
	leader := p.Assembled()
	t.Logf("all were voters again %v after the start", time.Since(back).Round(time.Millisecond))
	p.FlowsBy(leader)
	p.Settled(rig.BatchSize)
	if s, err := leader.Status(); err != nil || s.Config.Version != 1 || len(s.Changes) < 2 {
		t.Errorf("settings version %d, %d changes of leaders, %v: want what was before the restart", s.Config.Version, len(s.Changes), err)
	}
}

// The disk of the leader fills up: another one leads, and the process ends with the reason.
func TestThreeNodesLeaderDiskFull(t *testing.T) {
	rig.Long(t)
	p := rig.NewPlant(t, rig.Three())
	data := dataOn(p.Procs[0], 4)
	leader := p.Works()
	full := time.Now()
	fill(t, data+"/ballast")
	code, log := awaitExit(leader, 60*time.Second)
	if code != 1 || !strings.Contains(log, "no space") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 8))
	}
	next := p.NewLeader(leader)
	p.FlowsBy(next)
	checkGap(p, full, 2*rig.GapLimit)
	syscall.Unlink(data + "/ballast")
	leader.Start()
	p.Follows(leader, next)
	p.Settled(rig.BatchSize)
}

// The disk of a follower fills up: the leader goes on.
func TestThreeNodesFollowerDiskFull(t *testing.T) {
	rig.Long(t)
	p := rig.NewPlant(t, rig.Three())
	follower := p.Procs[1]
	data := dataOn(follower, 4)
	leader := p.Works()
	full := time.Now()
	fill(t, data+"/ballast")
	code, log := awaitExit(follower, 60*time.Second)
	if code != 1 || !strings.Contains(log, "no space") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 8))
	}
	p.FlowsBy(leader)
	checkGap(p, full, rig.GapLimit)
	syscall.Unlink(data + "/ballast")
	follower.Start()
	p.Follows(follower, leader)
	p.Settled(0)
}
