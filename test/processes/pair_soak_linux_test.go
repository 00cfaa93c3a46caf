//go:build soak

package processes

import (
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/test/rig"
)

// The follower's process is killed: the leader demotes it within its lease, goes on, and takes it back.
func TestPairFollowerKilled(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.PairWithTiming("lan", "operator"))
	leader, follower := p.StartWithFlow(), p.Procs[1]
	killed := time.Now()
	follower.Kill()
	<-time.After(3 * time.Second)
	p.AwaitDeliveriesBy(leader)
	checkGap(p, killed, rig.MaxDeliveryGap)
	rig.AwaitVoters(t, leader, 1)
	follower.Start()
	p.AwaitFollower(follower, leader)
	inTurn(p, killed)
	p.StopFlowAndVerify(0)
}

// A suspended follower is demoted, and taken back when it continues; it does not lead in between.
func TestPairFollowerPaused(t *testing.T) {
	rig.ParallelLong(t)
	pauseFollower(t, rig.NewTestbed(t, rig.Pair("availability")), rig.TakeoverAfter+5*time.Second)
}

// The disk of the follower fills up: the leader goes on alone.
func TestPairFollowerDiskFull(t *testing.T) {
	rig.ParallelLong(t)
	fillFollowersDisk(t, rig.NewTestbed(t, rig.Pair("operator")))
}

// The disk of the leader fills up: its process ends with the reason, and the other one takes over.
func TestPairLeaderDiskFull(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.Pair("availability"))
	data := dataOn(p.Procs[0], 4)
	leader, other := p.StartWithFlow(), p.Procs[1]
	full := time.Now()
	fill(t, data+"/ballast")
	code, log := awaitExit(leader, 60*time.Second)
	if code != 1 || !strings.Contains(log, "no space") {
		t.Errorf("exit code %d, and the end of the log is\n%s\nwant 1 and the reason", code, lastLines(log, 8))
	}
	ended := time.Now()
	rig.Await(t, "the other one leads", 30*time.Second, other.IsLeader)
	p.AwaitDeliveriesBy(other)
	checkGap(p, ended, rig.TakeoverAfter+3*time.Second)
	t.Logf("from the disk's being full: %v", p.LongestGap(full).Round(time.Millisecond))
	syscall.Unlink(data + "/ballast")
	leader.Start()
	p.AwaitFollower(leader, other)
	p.StopFlowAndVerify(rig.BatchSize)
}

// The leader's process crashes and the service manager starts it again: the pair goes on by itself.
func TestPairLeaderRestarted(t *testing.T) {
	rig.ParallelLong(t)
	for _, takeover := range []string{"operator", "availability"} {
		t.Run(takeover, func(t *testing.T) {
			p := rig.NewTestbed(t, rig.Pair(takeover))
			leader := p.StartWithFlow()
			killed := time.Now()
			leader.Kill()
			leader.Start()
			now := agreed(p)
			p.AwaitDeliveriesBy(now)
			checkGap(p, killed, 8*time.Second)
			if s, err := now.Status(); err != nil || s.Epoch != 1 {
				t.Errorf("epoch %d, %v: want 1, since nobody had to take over", s.Epoch, err)
			}
			inTurn(p, killed.Add(-time.Second))
			p.StopFlowAndVerify(rig.BatchSize)
		})
	}
}

// The leader is suspended for less than any time-out: no other node leads, and it continues.
func TestPairLeaderPaused(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.Pair("operator"))
	leader, other := p.StartWithFlow(), p.Procs[1]
	paused := time.Now()
	freeze(leader)
	<-time.After(5 * time.Second)
	if n := len(p.Deliveries(paused, other)); n > 0 || other.IsLeader() {
		t.Errorf("the other node delivered %d batches while it had lost its leader", n)
	}
	thaw(leader)
	p.AwaitDeliveriesBy(agreed(p))
	checkGap(p, paused, 10*time.Second)
	p.StopFlowAndVerify(rig.BatchSize)
}

// The leader's machine is lost and an operator has to decide: nobody publishes until then. The takeover's node leads
// alone, and the old one yields when it is back.
func TestPairLeaderMachineLostOperator(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	p := newPlantOn(l, rig.Pair("operator"))
	leader, survivor := p.StartWithFlow(), p.Procs[1]
	if code, out := runCommand(survivor, "takeover", "--yes", "--force"); code != 1 || !strings.Contains(out, "transfer") {
		t.Errorf("takeover while the leader is well: exit code %d\n%s\nwant 1, and the way to a handover", code, out)
	}
	l.lose(0, leader)
	lost := time.Now()
	<-time.After(rig.TakeoverAfter + 4*time.Second)
	if n := len(p.Deliveries(lost, survivor)); n > 0 || survivor.IsLeader() {
		t.Errorf("the survivor delivered %d batches without anybody's word", n)
	}
	if s, err := survivor.Status(); err != nil || !s.Takeover.Possible || !s.Takeover.At.IsZero() || s.Verdict.Level != v1.Stopped {
		t.Errorf("the survivor shows takeover %+v, verdict %+v, %v; want that a takeover is possible and that all stands still", s.Takeover, s.Verdict, err)
	}
	if code, out := runCommand(survivor, "takeover", "--yes", "--force"); code != 0 {
		t.Fatalf("takeover: exit code %d\n%s", code, out)
	}
	if !survivor.IsLeader() {
		t.Error("takeover has succeeded, and the node does not lead")
	}
	p.AwaitDeliveriesBy(survivor)
	l.plug(0)
	leader.Start()
	p.AwaitFollower(leader, survivor)
	if s, err := agreed(p).Status(); err != nil || s.Epoch != 2 || s.Changes[0].Cause != "takeover" {
		t.Errorf("epoch %d, last change %+v, %v; want epoch 2 by a takeover", s.Epoch, s.Changes[0], err)
	}
	inTurn(p, lost)
	p.StopFlowAndVerify(rig.BatchSize)
}

// The leader's machine is lost and there is a share: the survivor claims what comes next, and goes on.
func TestPairLeaderMachineLostClaim(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	p := newPlantOn(l, pairWithShare(t))
	leader, survivor := p.StartWithFlow(), p.Procs[1]
	l.lose(0, leader)
	lost := time.Now()
	rig.Await(t, "the survivor leads", 20*time.Second, survivor.IsLeader)
	p.AwaitDeliveriesBy(survivor)
	checkGap(p, lost, 10*time.Second)
	l.plug(0)
	leader.Start()
	p.AwaitFollower(leader, survivor)
	inTurn(p, lost)
	p.StopFlowAndVerify(rig.BatchSize)
}

// Only the link between the two is cut, and an operator would have to decide: the leader goes on, the follower does not begin.
func TestPairLinkCutOperator(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	p := newPlantOn(l, rig.Pair("operator"))
	leader := p.StartWithFlow()
	begun := time.Now()
	l.cut(0, 1)
	<-time.After(rig.TakeoverAfter + 5*time.Second)
	p.AwaitDeliveriesBy(leader)
	checkGap(p, begun, rig.MaxDeliveryGap)
	l.heal()
	if now := agreed(p); now != leader {
		t.Errorf("%s leads after the link was mended, want %s still", now.ID, leader.ID)
	}
	p.AwaitDeliveriesBy(leader)
	if got := publishers(p, begun); got != leader.ID {
		t.Errorf("%s published, want only %s", got, leader.ID)
	}
	p.StopFlowAndVerify(0)
}

// Only the link between the two is cut, and both reach the share: one of them goes on.
func TestPairLinkCutClaim(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	p := newPlantOn(l, pairWithShare(t))
	p.StartWithFlow()
	begun := time.Now()
	l.cut(0, 1)
	<-time.After(12 * time.Second)
	last := time.Now().Add(-3 * time.Second)
	flows(p)
	if got := publishers(p, last); len(strings.Split(got, ", ")) != 1 || got == "" {
		t.Errorf("%q publish while the link is cut, want one", got)
	}
	checkGap(p, begun, 10*time.Second)
	inTurn(p, begun)
	l.heal()
	p.AwaitDeliveriesBy(agreed(p))
	inTurn(p, begun)
	p.StopFlowAndVerify(rig.BatchSize)
}

// Only the link between the two is cut, and availability was chosen: both publish, as documented, until the link works again.
func TestPairLinkCutAvailability(t *testing.T) {
	rig.ParallelLong(t)
	l := newLAN(t, 2)
	p := newPlantOn(l, rig.Pair("availability"))
	leader, other := p.StartWithFlow(), p.Procs[1]
	begun := time.Now()
	l.cut(0, 1)
	rig.Await(t, "the other one leads, too", rig.TakeoverAfter+10*time.Second, other.IsLeader)
	p.AwaitDeliveriesBy(other)
	p.AwaitDeliveriesBy(leader)
	checkGap(p, begun, rig.MaxDeliveryGap)
	healed := time.Now()
	l.heal()
	now := agreed(p)
	p.AwaitDeliveriesBy(now)
	checkGap(p, healed, rig.MaxDeliveryGap)
	after := time.Now()
	p.AwaitDeliveriesBy(now)
	if got := publishers(p, after); got != now.ID {
		t.Errorf("%s published after the link was mended and all agreed, want only %s", got, now.ID)
	}
	p.StopFlowAndVerify(int(^uint(0) >> 1)) // while the link is cut all may come twice
}

// Maintenance on each node in turn, as an operator does it: enter, stop, start. The node comes back without the flag,
// and the Primary leads again by itself.
func TestPairMaintenance(t *testing.T) {
	rig.ParallelLong(t)
	o := rig.Pair("operator")
	o.ClusterSettings += `"FailbackDelay": 1,`
	p := rig.NewTestbed(t, o)
	primary := p.StartWithFlow()
	begun := time.Now()
	p.AwaitDeliveriesBy(primary)
	for i, pr := range p.Procs {
		other := p.Procs[1-i]
		code, answer := pr.Post("/api/v1/maintenance", v1.MaintenanceOrder{Node: pr.ID, Action: "enter"})
		if code != http.StatusOK || !strings.Contains(answer, `"leader":"`+other.ID+`"`) && pr == primary {
			t.Fatalf("maintenance of %s: %d %s", pr.ID, code, answer)
		}
		p.AwaitDeliveriesBy(p.AwaitNewLeader(pr))
		must(t, pr.Stop())
		p.AwaitDeliveriesBy(other)
		pr.Start()
		rig.Await(t, "the Primary leads, and nobody is in maintenance", 30*time.Second, func() bool {
			s, err := pr.Status()
			return err == nil && primary.IsLeader() && s.Leader == primary.ID && len(s.Maintenance) == 0
		})
		rig.AwaitVoters(t, primary, 2)
	}
	checkGap(p, begun, rig.MaxDeliveryGap)
	if got := strings.Join(turns(p, begun), " "); got != "n1 n2 n1" {
		t.Errorf("published by %s, want n1 n2 n1", got)
	}
	p.StopFlowAndVerify(0)
}

// Both lose their power at once and come back.
func TestPairBothRestarted(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.Pair("operator"))
	p.StartWithFlow()
	for _, pr := range p.Procs {
		pr.Cmd.Process.Kill()
	}
	for _, pr := range p.Procs {
		pr.Kill()
	}
	for _, pr := range p.Procs {
		pr.Start()
	}
	p.AwaitDeliveriesBy(agreed(p))
	p.StopFlowAndVerify(rig.BatchSize)
}

// A leader that had gone on alone is restarted while the other one is still away: it leads again, after it has looked for it.
// One that had not gone on alone waits for the other.
func TestPairOneRestartedWhileTheOtherIsAway(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, rig.Pair("operator"))
	leader, follower := p.StartWithFlow(), p.Procs[1]
	follower.Kill()
	rig.AwaitVoters(t, leader, 1)
	leader.Kill()
	follower.Start()
	<-time.After(12 * time.Second)
	if follower.IsLeader() {
		t.Error("the node that had been demoted leads: what the other one did alone is not known to it")
	}
	follower.Kill()
	leader.Start()
	rig.Await(t, "the one that had gone on alone leads again", 20*time.Second, leader.IsLeader)
	follower.Start()
	p.AwaitFollower(follower, leader)
	p.AwaitDeliveriesBy(leader)
	p.StopFlowAndVerify(2 * rig.BatchSize)
}
