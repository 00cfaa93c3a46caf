package test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"
)

// relaxedPair has the default PairTakeover, availability.
var relaxedPair = plantOptions{nodes: 2, more: haste, node: fmt.Sprintf(`"Timing": "relaxed", "TakeoverAfter": %d,`, takeoverAfter/time.Second)}

// takesOverAlone waits until the node leads by a takeover that nobody asked for.
func (p *plant) takesOverAlone(pr *process) {
	p.t.Helper()
	await(p.t, pr.id+" takes over", 4*takeoverAfter+time.Minute, pr.leads)
	p.flowsBy(pr)
	if s, err := pr.status(); err != nil || s.Epoch != 2 || !strings.Contains(fmt.Sprint(s.Changes), "(availability)") {
		p.t.Errorf("epoch %d, changes %+v, %v; want epoch 2 by a takeover", s.Epoch, s.Changes, err)
	}
}

// Both machines go down, and only one comes back at first.
func TestPairOnlyOneMachineComesBack(t *testing.T) {
	for name, down := range map[string]func(p *plant, back, later *process){
		"after a power cut": func(_ *plant, back, later *process) {
			later.freeze() // so that it does nothing about the loss of the other
			back.kill()
			later.kill()
		},
		"the one that was shut down first": func(p *plant, back, later *process) {
			if err := back.stop(); err != nil {
				p.t.Fatal(err)
			}
			awaitVoters(p.t, later, 1)
			p.flowsBy(later)
			if err := later.stop(); err != nil {
				p.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			long(t)
			p := newPlant(t, relaxedPair)
			back, later := p.works(), p.procs[1]
			down(p, back, later)
			later.deaf = false
			started := time.Now()
			back.start()
			p.takesOverAlone(back)
			if first := p.deliveries(started, back)[0].at; first.Sub(started) < 4*takeoverAfter {
				t.Errorf("it delivered %v after its start, want four times TakeoverAfter for the other machine to boot", first.Sub(started))
			}
			later.start()
			p.follows(later, back)
			p.flowsBy(back)
			p.settled(int(^uint(0) >> 1)) // the older copy repeats what the other node sent alone
		})
	}
}

// The follower stands still so often that it has to wait for its vote, and then the leader dies.
func TestPairFollowerWithoutAVoteTakesOver(t *testing.T) {
	long(t)
	p := newPlant(t, relaxedPair)
	leader, follower := p.works(), p.procs[1]
	awaitVote := func(asked *process, want bool) {
		t.Helper()
		await(t, fmt.Sprintf("%s says that the follower votes: %t", asked.id, want), 30*time.Second, func() bool {
			s, err := asked.status()
			return err == nil && s.Members[1].Voter == want
		})
	}
	for range 4 { // after the fourth, it waits 8 s
		awaitVote(leader, true)
		awaitVote(follower, true)
		follower.signal(syscall.SIGSTOP)
		awaitVote(leader, false)
		follower.signal(syscall.SIGCONT)
	}
	awaitVote(follower, false)
	leader.kill()
	p.takesOverAlone(follower)
	leader.start()
	p.follows(leader, follower)
	p.settled(2 * batch)
}
