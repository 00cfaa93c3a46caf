package processes

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"scomconnector/test/rig"
)

// relaxedPair has the default PairTakeover, availability.
var relaxedPair = rig.TestbedOptions{
	Nodes:           2,
	ClusterSettings: rig.FastSettings,
	NodeSettings:    fmt.Sprintf(`"Timing": "relaxed", "TakeoverAfter": %d,`, rig.TakeoverAfter/time.Second),
}

// takesOverAlone waits until the node leads by a takeover that nobody asked for.
func takesOverAlone(p *rig.Testbed, pr *rig.Process) {
	p.T.Helper()
	rig.Await(p.T, pr.ID+" takes over", 4*rig.TakeoverAfter+time.Minute, pr.IsLeader)
	p.AwaitDeliveriesBy(pr)
	if s, err := pr.Status(); err != nil || s.Epoch != 2 || !strings.Contains(fmt.Sprint(s.Changes), "(availability)") {
		p.T.Errorf("epoch %d, changes %+v, %v; want epoch 2 by a takeover", s.Epoch, s.Changes, err)
	}
}

// Both machines go down, and only one comes back at first.
func TestPairOnlyOneMachineComesBack_Slow(t *testing.T) {
	for name, down := range map[string]func(p *rig.Testbed, back, later *rig.Process){
		"after a power cut": func(_ *rig.Testbed, back, later *rig.Process) {
			freeze(later) // so that it does nothing about the loss of the other
			back.Kill()
			later.Kill()
		},
		"the one that was shut down first": func(p *rig.Testbed, back, later *rig.Process) {
			must(p.T, back.Stop())
			rig.AwaitVoters(p.T, later, 1)
			p.AwaitDeliveriesBy(later)
			must(p.T, later.Stop())
		},
	} {
		t.Run(name, func(t *testing.T) {
			rig.ParallelLong(t)
			p := rig.NewTestbed(t, relaxedPair)
			back, later := p.StartWithFlow(), p.Procs[1]
			down(p, back, later)
			later.Unreachable = false
			started := time.Now()
			back.Start()
			takesOverAlone(p, back)
			if first := p.Deliveries(started, back)[0].At; first.Sub(started) < 4*rig.TakeoverAfter {
				t.Errorf("it delivered %v after its start, want four times TakeoverAfter for the other machine to boot", first.Sub(started))
			}
			later.Start()
			p.AwaitFollower(later, back)
			p.AwaitDeliveriesBy(back)
			p.StopFlowAndVerify(int(^uint(0) >> 1)) // the older copy repeats what the other node sent alone
		})
	}
}

// The follower stands still so often that it has to wait for its vote, and then the leader dies.
func TestPairFollowerWithoutAVoteTakesOver_Slow(t *testing.T) {
	rig.ParallelLong(t)
	p := rig.NewTestbed(t, relaxedPair)
	leader, follower := p.StartWithFlow(), p.Procs[1]
	awaitVote := func(asked *rig.Process, want bool) {
		t.Helper()
		rig.Await(t, fmt.Sprintf("%s says that the follower votes: %t", asked.ID, want), 30*time.Second, func() bool {
			s, err := asked.Status()
			return err == nil && s.Members[1].Voter == want
		})
	}
	for range 4 { // after the fourth, it waits 8 s
		awaitVote(leader, true)
		awaitVote(follower, true)
		sendSignal(follower, syscall.SIGSTOP)
		awaitVote(leader, false)
		sendSignal(follower, syscall.SIGCONT)
	}
	awaitVote(follower, false)
	leader.Kill()
	takesOverAlone(p, follower)
	leader.Start()
	p.AwaitFollower(leader, follower)
	p.StopFlowAndVerify(2 * rig.BatchSize)
}
