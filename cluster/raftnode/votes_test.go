package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/test/pipenet"
)

// withWitness is a pair with a witness.
var withWitness = append(two[:2:2], cluster.Member{NodeID: "witness", Role: cluster.Witness, ClusterAddress: "witness:8086"})

// A witness voted for another node at the very moment at which the leader's lease ended, and a leader whose disk hung led on for half a
// heartbeat.
func TestLeaderStopsBeforeAnybodyVotesForAnother(t *testing.T) {
	for timing := range timings {
		ends := Config{Timing: timing, Members: withWitness}.leaseLimit()
		for _, role := range []cluster.Role{cluster.Primary, cluster.Secondary, cluster.Witness} {
			if votes := timings[timing].forRole(role).heartbeat; votes < ends+10*time.Millisecond {
				t.Errorf("%s: a %s votes %v after it has heard from the leader last, which stops after %v", timing, role, votes, ends)
			}
		}
	}
}

// A voter that is restarted in a moment knows nothing of the leader whose lease it has just confirmed.
func TestVoterThatHasJustStartedVotesForNobodyButANamedHeir(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := inMemory(t, pipenet.New(), "witness", withWitness...)
		i := n.raft.newInstance()
		defer i.transport.Close() //nolint:errcheck // it was not used
		asks := func(command any) (granted, forRaft bool) {
			answer := make(chan raft.RPCResponse, 1)
			forRaft = n.raft.filterVoteRequest(i, raft.RPC{Command: command, RespChan: answer})
			select {
			case a := <-answer:
				switch r := a.Response.(type) {
				case *raft.RequestVoteResponse:
					granted = r.Granted
				case *raft.RequestPreVoteResponse:
					granted = r.Granted
				}
			default:
			}
			return granted, forRaft
		}
		for _, c := range []struct {
			after   time.Duration
			command any
			forRaft bool
		}{
			{0, &raft.RequestPreVoteRequest{}, false},
			{0, &raft.RequestVoteRequest{}, false},
			{0, &raft.RequestVoteRequest{LeadershipTransfer: true}, true},
			{0, &raft.AppendEntriesRequest{}, true},
			{n.cfg.minSilenceBeforeVote(), &raft.RequestPreVoteRequest{}, true},
			{0, &raft.RequestVoteRequest{}, true},
		} {
			synctest.Sleep(c.after)
			if granted, forRaft := asks(c.command); granted || forRaft != c.forRaft {
				t.Errorf("%T %v after the start: granted %v, left to raft: %v, want %v", c.command, time.Since(i.started), granted, forRaft, c.forRaft)
			}
		}
	})
}

// The patience without end was a day, and over after a weekend.
func TestNodeThatHoldsOnlyTheBeginningStandsForNoElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := inMemory(t, pipenet.New(), "primary", two...)
		i := n.raft.newInstance()
		defer i.transport.Close() //nolint:errcheck // it was not used
		i.catchingUp.Store(true)
		if c := n.raft.raftConfig(i); c.HeartbeatTimeout < 10*365*24*time.Hour || c.ElectionTimeout < c.HeartbeatTimeout {
			t.Errorf("it stands for election after %v and %v", c.HeartbeatTimeout, c.ElectionTimeout)
		}
	})
}

// Nodes of released versions count on these leases.
func TestNoLeaseIsLongerThanItWasReleased(t *testing.T) {
	for _, c := range []struct {
		members []cluster.Member
		timing  string
		lease   time.Duration
	}{
		{withWitness, "fast", 150 * time.Millisecond}, {withWitness, "lan", 250 * time.Millisecond}, {withWitness, "relaxed", time.Second},
		{two, "lan", time.Second}, {two, "relaxed", 2 * time.Second},
	} {
		if got := (Config{Timing: c.timing, Members: c.members}).timing().lease; got > c.lease {
			t.Errorf("%d members, %s: the lease is %v, want at most %v", len(c.members), c.timing, got, c.lease)
		}
	}
}
