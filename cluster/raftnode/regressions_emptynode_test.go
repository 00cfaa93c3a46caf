package raftnode_test

import (
	"errors"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

// What the random schedules have found about nodes that were taken in, and hold nothing yet or only
// the beginning of the log.

// takenIn starts the node, and cuts it off once it was taken into the epoch and before anything of
// that has come.
func takenIn(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory, id string, epoch uint64) {
	t.Helper()
	b.Disk(id).SetDelay(time.Second)
	c.Start(id)
	c.Eventually(time.Minute, id+" is taken in", func() bool { return member(t, c, id, id).Epoch.Number == epoch })
	c.Isolate(id)
	b.Disk(id).Heal()
	time.Sleep(2 * time.Second)
	if got := c.Node(id).Health().CommitIndex; got != 0 {
		t.Fatalf("%s holds %d entries: this tests nothing", id, got)
	}
}

// split has the secondary lead epoch 2, and the primary keep to epoch 1. The witness belongs to
// epoch 2, and holds nothing of it.
func split(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
	t.Helper()
	c.Isolate("primary")
	mustSetWithin(t, c.Node("secondary"), "in epoch 1", 20*time.Second)
	c.Crash("witness")
	time.Sleep(5 * time.Second)
	requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true))
	mustSet(t, c.Node("secondary"), "in epoch 2")
	takenIn(t, c, b, "witness", 2)
}

// It gave its vote to a leader of the epoch before, and took that one's log: two nodes led, and what
// it had applied was not what its log said later.
func TestNodeThatHoldsNothingYetOfItsEpochTakesNothingOfAnOlderOne(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		split(t, c, b)
		b.Net.Heal("witness", "primary")
		for range 300 {
			synctest.Sleep(100 * time.Millisecond)
			if c.Node("primary").View().Leading {
				t.Fatal("the primary leads the older epoch again, with the vote of a node that belongs to the newer one")
			}
		}
		c.Heal("primary")
		c.Heal("witness")
		c.AwaitVoters(3, time.Minute)
		c.AwaitSameState(10 * time.Second)
	})
}

func TestNodeThatHoldsNothingIsTakenInAgainWhenItsLeaderIsGone(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		split(t, c, b)
		c.Crash("secondary")
		c.AllowOverlap(true)
		// Its epoch counts less than the witness's.
		requireNoError(t, c.TakeOver(t.Context(), "primary", "alice", true))
		b.Net.Heal("witness", "primary")
		c.AwaitVoters(2, time.Minute)
		c.AwaitSameState(10 * time.Second)
		b.Wipe("secondary")
		c.Heal("primary")
		c.Heal("witness")
		c.Start("secondary")
		c.AwaitVoters(3, time.Minute)
		c.AwaitSameState(10 * time.Second)
	})
}

// A large snapshot takes longer than that patience, and the log is empty until all of it has come.
func TestNodeThatHoldsNothingWaitsForALargeSnapshot(t *testing.T) {
	testmain.SkipUnlessReal(t)
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		for i := range 130 {
			entry := state.Parked{Key: alert.ID{byte(i)}, At: time.Now(), Reason: "x", Payload: make([]byte, 62_000)}
			mustPropose(t, c.Node("primary"), state.Commit{Pipeline: "p", Parked: []state.Parked{entry}})
		}
		c.AwaitSameState(10 * time.Second)
		c.Crash("primary")
		synctest.Sleep(5 * time.Second)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true)) // leaves a snapshot, and no log
		b.Wipe("primary")
		b.Disk("primary").SetDelay(80 * time.Millisecond)
		c.Start("primary")
		began := time.Now()
		c.AwaitVoters(2, time.Minute)
		if took := time.Since(began); took < 16*time.Second {
			t.Errorf("it took only %v: this tests nothing", took)
		}
		c.AwaitSameState(10 * time.Second)
	})
}

func TestNodeThatHoldsNothingIsTakenInByAnotherClusterWhenItsOwnIsGone(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		formAlone(c, b)
		takenIn(t, c, b, "witness", 1)
		c.Crash("primary")
		b.Wipe("primary")
		b.Disk("primary").SetBootstrapMark()
		c.Heal("witness")
		other := clustertest.NewWithBackend(t, clustertest.Three, b)
		other.Start("primary")
		other.AwaitLeader(time.Minute)
		mustSet(t, other.Node("primary"), "in the new cluster")
		other.AwaitVoters(2, time.Minute)
		c.Eventually(10*time.Second, "the witness has what the new cluster has", func() bool {
			return c.Node("witness").View().State.ManagementGroup() == "in the new cluster"
		})
	})
}

// Nothing is left of such a cluster but the term and the vote that this node remembers.
func TestPrimaryThatHoldsNothingFormsANewClusterWhenItsOwnIsGone(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("primary")
		synctest.Sleep(5 * time.Second)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true))
		b.Wipe("primary")
		takenIn(t, c, b, "primary", 2)
		c.Crash("secondary")
		b.Wipe("secondary")
		c.AllowOverlap(true)
		c.Heal("primary")
		c.Start("secondary")
		c.AwaitVoters(2, time.Minute)
		c.AwaitSameState(10 * time.Second)
	})
}

// A node that was taken in a moment ago holds nothing: what it had decided would have kept it out for ever.
func TestNodeThatHoldsNothingYetDoesNotTakeOver(t *testing.T) {
	bubble(t, clustertest.Pair, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.PairTakeover = "operator"
		formAlone(c, b)
		b.Disk("secondary").SetDelay(3 * time.Second)
		c.Start("secondary")
		c.Eventually(20*time.Second, "the secondary is taken in", func() bool { return suffrage(c, "secondary") != "none" })
		c.Crash("primary")
		wantErr(t, c.TakeOver(t.Context(), "secondary", "alice", true), "no data to continue with")
		b.Disk("secondary").Heal()
		c.Start("primary")
		c.AwaitVoters(2, time.Minute)
	})
}

// The first entries of a log know this node as the only voter. While they are all that has come, it must not act on them: it elected
// itself, and what the others had was gone.
func TestNodeThatHoldsOnlyTheBeginningOfTheLogNeverLeads(t *testing.T) {
	for _, takeover := range []string{"operator", "claim", "availability"} {
		bubble(t, clustertest.Pair, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.PairTakeover = takeover
			formAlone(c, b)
			for i := range 100 {
				mustSet(t, c.Node("primary"), "entry "+strconv.Itoa(i))
			}
			c.Start("secondary")
			c.AwaitVoters(2, 10*time.Second)
			c.AwaitSameState(time.Second)
			synctest.Sleep(time.Second)
			mustTransfer(t, c.Node("primary"), "secondary")
			c.Crash("primary")
			mustSetWithin(t, c.Node("secondary"), "newest", 5*time.Second)
			b.Wipe("primary")
			b.Disk("primary").SetDelay(400 * time.Millisecond)
			c.Start("primary")
			c.Eventually(20*time.Second, "the first entries have come", func() bool { return suffrage(c, "primary") == "voter" })
			c.Crash("secondary")
			b.Disk("primary").Heal()
			for range 2 { // what it knows of this outlives its process
				for range 300 {
					if c.Node("primary").View().Leading {
						t.Fatal("a node that was only being sent the cluster's data leads")
					}
					synctest.Sleep(100 * time.Millisecond)
				}
				c.Crash("primary")
				c.Start("primary")
			}
			wantErr(t, c.TakeOver(t.Context(), "primary", "alice", false), "only part")
			c.Start("secondary")
			c.AwaitVoters(2, time.Minute)
			c.AwaitSameState(time.Second)
			wantValue(t, c.Node("primary"), "newest")
			c.Crash("secondary")
			if takeover != "operator" { // it has all by now
				c.Eventually(time.Minute, "the primary takes over", func() bool { return c.Node("primary").View().Leading })
			}
		})
	}
}

// A node that yields empties itself, so until it is filled again the other one alone has what both had
// acknowledged. An operator is told so, and may go on with what is there. What a node that yields
// hands over comes back with the other one; alerts that were delivered are sent again.
func TestTakeoverOfANodeThatWasStillBeingFilledNeedsForceAndGetsTheRestFromTheOther(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		if c.AwaitLeader(time.Second) != "primary" {
			t.Fatal("the primary does not lead: this tests nothing")
		}
		for i := range 100 {
			mustSet(t, c.Node("primary"), "entry "+strconv.Itoa(i))
		}
		mustPropose(t, c.Node("primary"), parkedCommit())
		c.AwaitSameState(time.Second)
		c.Isolate("secondary")
		c.Eventually(5*time.Second, "the primary goes on alone", func() bool { return c.Node("primary").View().Token.Epoch.Number == 2 })
		b.Disk("secondary").SetDelay(400 * time.Millisecond)
		c.Heal("secondary")
		applied := func() uint64 { return c.Node("secondary").Health().Applied }
		c.Eventually(30*time.Second, "the secondary has emptied itself", func() bool { return applied() == 0 })
		c.Eventually(30*time.Second, "the first entries have come", func() bool { return applied() > 0 })
		c.Crash("primary")
		b.Disk("secondary").Heal()
		c.Eventually(10*time.Second, "the secondary says what it holds", func() bool {
			return strings.Contains(strings.Join(c.Node("secondary").View().TakeoverPreview.Warnings, "; "), "still receiving its first copy")
		})
		if c.Node("secondary").View().State.HasParked("p", alert.ID{1}) {
			t.Fatal("the secondary has all: this tests nothing")
		}
		if err := c.TakeOver(t.Context(), "secondary", "alice", false); !errors.Is(err, cluster.ErrForceRequired) {
			t.Errorf("takeover without force: got %v, want a warning", err)
		}
		c.AllowOverlap(true)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true))
		c.Start("primary")
		c.AwaitVoters(2, time.Minute)
		c.AwaitSameState(10 * time.Second)
		wantParked(t, c.Node("secondary"))
	})
}

func TestNodeKilledWhileItIsTakenInIsTakenInAtItsNextStart(t *testing.T) {
	for d := time.Duration(0); d < 3*time.Second; d += 200 * time.Millisecond { // what it is to be is kept in steps
		bubble(t, clustertest.Pair, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			formAlone(c, b)
			c.Start("secondary")
			b.Disk("secondary").SetDelay(400 * time.Millisecond)
			c.Eventually(20*time.Second, "the secondary is taken in", func() bool { return suffrage(c, "secondary") != "none" })
			synctest.Sleep(d)
			c.Crash("secondary")
			b.Disk("secondary").Heal()
			c.Start("secondary")
			c.AwaitVoters(2, 10*time.Second)
		})
	}
}
