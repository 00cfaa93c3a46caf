package raftnode

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/claims"
	"scomconnector/test/pipenet"
)

// slowClaims has everybody win, once during has returned.
type slowClaims struct{ during func() }

func (c *slowClaims) Claim(_ context.Context, _ uint64, by claims.Claim) (claims.Claim, error) {
	c.during()
	return by, nil
}

func (c *slowClaims) Owner(context.Context, uint64) (claims.Claim, bool, error) {
	return claims.Claim{}, false, nil
}

// While a leader claimed the next epoch its follower came back with an empty disk, lost its vote
// for that, and was given one again between the last step but one of going on alone and the last.
// The epoch needed both nodes then, which do not speak to each other before it has begun: nobody
// ever led again.
func TestFollowerIsGivenNoVoteWhileItIsLeftBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, claims := pipenet.New(), &slowClaims{during: func() {}}
		n := inMemoryWith(t, net, Config{NodeID: "primary", Role: cluster.Primary, Members: two, PairTakeover: takeoverClaim, Claims: claims})
		inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: two, PairTakeover: takeoverClaim, Claims: claims})
		votes := func() bool { return n.term.Load() != nil && suffrage(n.raft.servers(), "secondary") == "voter" }
		until(t, 10*time.Second, "the secondary votes", votes)
		claims.during = func() {
			until(t, 10*time.Second, "the secondary has lost its vote", func() bool {
				return n.term.Load().inst.raft.DemoteVoter("secondary", 0, 0).Error() == nil
			})
			time.Sleep(3 * time.Second)
			if votes() {
				t.Error("the secondary was given a vote while the primary went on alone")
			}
		}
		requireNoError(t, n.term.Load().continueAlone(t.Context(), n.peers["secondary"], "the test says so"))
		claims.during = func() {}
		until(t, 10*time.Second, "the epoch that was claimed begins", func() bool { return n.state.Token().Epoch.Number == 2 })
		until(t, 10*time.Second, "the secondary is taken back", votes)
	})
}

// The keeper can read the time of the leader's last message before it sees the vote that the message gave.
func TestFollowerThatGotItsVoteWithTheLastMessageTakesOver(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, claims := pipenet.New(), &slowClaims{during: func() {}}
		leader := inMemoryWith(t, net, Config{NodeID: "primary", Role: cluster.Primary, Members: two, PairTakeover: takeoverClaim, Claims: claims})
		n := inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: two, PairTakeover: takeoverClaim, Claims: claims})
		until(t, 10*time.Second, "the secondary votes", func() bool { return n.raft.isVoter("secondary") })
		net.Cut("primary", "secondary")
		synctest.Wait()
		n.takeover.mu.Lock()
		n.takeover.watching = takeoverWatch{lastContact: n.raft.inst.Load().raft.LastContact()}
		n.takeover.mu.Unlock()
		requireNoError(t, leader.Close())
		until(t, 30*time.Second, "the secondary leads", func() bool { return n.term.Load() != nil })
	})
}

// A leader that was stopped after the other node said of a witness that it never leads, and of a pair's other node that it must catch up.
func TestALeaderWithoutAnHeirSaysThatTheOtherOneIsAway(t *testing.T) {
	for name, members := range map[string][]cluster.Member{"a pair": two, "with a witness": withWitness} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := pipenet.New()
				nodes := map[string]*Node{}
				for _, m := range members {
					nodes[m.NodeID] = inMemory(t, net, m.NodeID, members...)
				}
				n := nodes["primary"]
				until(t, 10*time.Second, "all vote", func() bool {
					return n.term.Load() != nil && !slices.ContainsFunc(members, func(m cluster.Member) bool { return suffrage(n.raft.servers(), m.NodeID) != "voter" })
				})
				requireNoError(t, nodes["secondary"].Close())
				synctest.Sleep(10 * time.Second)
				term := n.term.Load()
				if term == nil {
					t.Fatal("the primary does not lead any more")
				}
				if heir, why := n.terms.AwaitSuccessor(t.Context()); heir != "" || !strings.Contains(why, "secondary is unreachable") {
					t.Errorf("got heir %q, %q", heir, why)
				}
			})
		})
	}
}

// A member that has forgotten its votes counts again once it has the log up to what its leader named. If that ended before the entry
// that takes its vote away, it would take itself for a voter.
func TestAMemberIsNotToldToJoinBeforeItsPlaceIsCommitted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := pipenet.New()
		n := inMemory(t, net, "primary", withWitness...)
		inMemory(t, net, "secondary", withWitness...)
		witness := inMemory(t, net, "witness", withWitness...)
		until(t, 10*time.Second, "all vote", func() bool { return n.term.Load() != nil && n.raft.isVoter("secondary") && n.raft.isVoter("witness") })
		term := n.term.Load()
		requireNoError(t, errors.Join(term.inst.raft.Barrier(0).Error(), witness.Close()))
		synctest.Sleep(10 * time.Second) // else the next one is taken for a clone
		net.Cut("primary", "secondary")  // nothing is committed from here on
		witness = inMemory(t, net, "witness", withWitness...)
		term.inst.raft.DemoteVoter("witness", 0, 0)
		synctest.Wait()
		err := term.sendJoin(term.ctx, n.peers["witness"])
		if id := witness.identity(); id.ClusterID != "" {
			t.Errorf("it has joined, and counts from entry %d; its vote is taken away by entry %d (%v)", id.CatchUpIndex, term.inst.raft.LastIndex(), err)
		}
	})
}
