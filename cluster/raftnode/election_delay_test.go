package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
	"scomconnector/test/testmain"
)

// A node in maintenance votes, and starts an election itself only when no other node has for a
// while: it would hand over again at once.
func TestNodeInMaintenanceStandsForElectionOnlyAfterAWhile(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for range 20 { // which node is first is by chance
		synctest.Test(t, func(t *testing.T) {
			net := pipenet.New()
			p := inMemory(t, net, "primary", withWitness...)
			s := inMemory(t, net, "secondary", withWitness...)
			w := inMemory(t, net, "witness", withWitness...)
			until(t, 10*time.Second, "all vote", func() bool { return p.Health().Voters == 3 })
			if res, err := p.Propose(t.Context(), state.SetMaintenance{Node: "secondary", On: true, Author: "alice", At: time.Now()}); err != nil || res.Err != nil {
				t.Fatal(err, res.Err)
			}
			until(t, 10*time.Second, "all know", func() bool { return s.state.InMaintenance("secondary") && w.state.InMaintenance("secondary") })
			synctest.Sleep(time.Second)
			before := s.raft.inst.Load().raft.CurrentTerm()
			requireNoError(t, p.Close())
			for gone := time.Now(); time.Since(gone) < 5*s.timing.election; synctest.Sleep(50 * time.Millisecond) {
				if got := s.raft.inst.Load().raft.CurrentTerm(); got != before {
					t.Fatalf("it stood for election %v after the leader was lost", time.Since(gone))
				}
			}
			until(t, time.Minute, "somebody is elected", func() bool { return s.raft.inst.Load().raft.CurrentTerm() > before })
		})
	}
}

// The leader is cut off from the others, and only the witness has its last entry: the witness is elected, and the Secondary leads soon.
// The witness does not wait for the leader that was just lost.
func TestAWitnessHandsOverToWhomItReaches(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := pipenet.New()
		nodes := map[string]*Node{}
		for _, m := range withWitness {
			nodes[m.NodeID] = inMemory(t, net, m.NodeID, withWitness...)
		}
		primary, secondary := nodes["primary"], nodes["secondary"]
		until(t, 10*time.Second, "all vote", func() bool { return primary.Health().Voters == 3 })
		synctest.Sleep(time.Second)
		net.Cut("primary", "secondary")
		if res, err := primary.Propose(t.Context(), state.SetMaintenance{Node: "witness", Author: "alice", At: time.Now()}); err != nil || res.Err != nil {
			t.Fatal(err, res.Err)
		}
		net.Cut("primary", "witness")
		cut := time.Now()
		until(t, 10*time.Second, "the secondary leads", secondary.terms.Leading)
		if took := time.Since(cut); took > 2*time.Second {
			t.Errorf("the secondary led after %v", took)
		}
		if why := secondary.succession.why.Cause; why != cluster.CauseWitness {
			t.Errorf("it leads because of %q", why)
		}
		net.Heal("primary", "secondary")
		net.Heal("primary", "witness")
	})
}
