//go:build soak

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

// A suspended follower costs nothing.
func TestThreeNodesFollowerPaused(t *testing.T) {
	rig.ParallelLong(t)
	pauseFollower(t, rig.NewTestbed(t, rig.ThreeNodes()), 5*time.Second)
}

// pauseFollower suspends the follower, which must deliver nothing while the leader goes on.
func pauseFollower(t *testing.T, p *rig.Testbed, pause time.Duration) {
	leader, follower := p.StartWithFlow(), p.Procs[1]
	paused := time.Now()
	freeze(follower)
	<-time.After(pause)
	p.AwaitDeliveriesBy(leader)
	thaw(follower)
	p.AwaitFollower(follower, leader)
	p.AwaitDeliveriesBy(leader)
	checkGap(p, paused, rig.MaxDeliveryGap)
	if n := len(p.Deliveries(paused, follower)); n > 0 {
		t.Errorf("the follower delivered %d batches", n)
	}
	p.StopFlowAndVerify(0)
}

// The machine of the leader is lost: nothing says so to the others but its silence.
func TestThreeNodesLeaderMachineLost(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 3)
	p := newPlantOn(l, rig.ThreeNodes())
	leader := p.StartWithFlow()
	lost := time.Now()
	l.unplug(0)
	leader.Kill()
	next := p.AwaitNewLeader(leader)
	p.AwaitDeliveriesBy(next)
	checkFailover(p, lost, next)
	l.plug(0)
	leader.Start()
	p.AwaitFollower(leader, next)
	inTurn(p, lost)
	p.StopFlowAndVerify(rig.BatchSize)
}

// The link between the two that can lead is cut, and both reach the witness: one of them leads at any time.
func TestThreeNodesLinkOfTheTwoCut(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 3)
	p := newPlantOn(l, rig.ThreeNodes())
	p.StartWithFlow()
	begun := time.Now()
	l.cut(0, 1)
	<-time.After(8 * time.Second)
	flows(p)
	checkGap(p, begun, rig.MaxDeliveryGap)
	inTurn(p, begun)
	healed := time.Now()
	l.heal()
	leader := p.AwaitAssembled()
	p.AwaitDeliveriesBy(leader)
	checkGap(p, healed, rig.MaxDeliveryGap)
	p.StopFlowAndVerify(2 * rig.BatchSize)
}

// A witness that is lost changes nothing but that the leader says so.
func TestThreeNodesWitnessLost(t *testing.T) {
	rig.ParallelLong(t)
	oneLost(t, 2)
}

// Nor does a follower.
func TestThreeNodesFollowerLost(t *testing.T) {
	rig.ParallelLong(t)
	oneLost(t, 1)
}

// oneLost kills a node that does not lead.
func oneLost(t *testing.T, i int) {
	p := rig.NewTestbed(t, rig.ThreeNodes())
	leader, lost := p.StartWithFlow(), p.Procs[i]
	killed := time.Now()
	lost.Kill()
	<-time.After(3 * time.Second)
	if !leader.IsLeader() {
		t.Error("the leader leads no more")
	}
	p.AwaitDeliveriesBy(leader)
	checkGap(p, killed, rig.MaxDeliveryGap)
	rig.Await(t, "the leader shows a fault of the lost node", time.Second, func() bool {
		s, err := leader.Status()
		return err == nil && slices.ContainsFunc(s.Members, func(m v1.Member) bool { return m.Node == lost.ID && m.Fault != "" })
	})
	lost.Start()
	p.AwaitFollower(lost, leader)
	p.StopFlowAndVerify(0)
}

// With the witness and another one lost nobody can know that it leads alone: nobody publishes, until one is back.
func TestThreeNodesWitnessAndOneLost(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.ThreeNodes())
	leader, other, witness := p.StartWithFlow(), p.Procs[1], p.Procs[2]
	other.Kill()
	witness.Kill()
	rig.Await(t, "the leader leads no more", 3*time.Second, func() bool { return !leader.IsLeader() })
	stopped := time.Now()
	<-time.After(4 * time.Second)
	if n := len(p.Deliveries(stopped, nil)); n > 1 || leader.IsLeader() { // one may have been in flight
		t.Errorf("a node that is left alone of three delivered %d batches", n)
	}
	witness.Start()
	rig.Await(t, "the one that was left leads again", 10*time.Second, leader.IsLeader)
	p.AwaitDeliveriesBy(leader)
	other.Start()
	p.AwaitFollower(other, leader)
	p.StopFlowAndVerify(rig.BatchSize)
}

// All nodes lose their power at once and come back: they form again by themselves, and know what they knew.
func TestThreeNodesAllRestarted(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.ThreeNodes())
	p.StartWithFlow()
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
	leader := p.AwaitAssembled()
	t.Logf("all were voters again %v after the start", time.Since(back).Round(time.Millisecond))
	p.AwaitDeliveriesBy(leader)
	p.StopFlowAndVerify(rig.BatchSize)
	if s, err := leader.Status(); err != nil || s.Config.Version != 1 || len(s.Changes) < 2 {
		t.Errorf("settings version %d, %d changes of leaders, %v: want what was before the restart", s.Config.Version, len(s.Changes), err)
	}
}

// The disk of a follower fills up: the leader goes on.
func TestThreeNodesFollowerDiskFull(t *testing.T) {
	rig.ParallelLong(t)
	fillFollowersDisk(t, rig.NewTestbed(t, rig.ThreeNodes()))
}

// fillFollowersDisk expects that the follower exits with the reason while the leader goes on.
func fillFollowersDisk(t *testing.T, p *rig.Testbed) {
	follower := p.Procs[1]
	data := dataOn(follower, 4)
	leader := p.StartWithFlow()
	full := time.Now()
	fill(t, data+"/ballast")
	code, log := awaitExit(follower, 60*time.Second)
	if code != 1 || !strings.Contains(log, "no space") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 8))
	}
	p.AwaitDeliveriesBy(leader)
	checkGap(p, full, rig.MaxDeliveryGap)
	syscall.Unlink(data + "/ballast")
	follower.Start()
	p.AwaitFollower(follower, leader)
	p.StopFlowAndVerify(0)
}
