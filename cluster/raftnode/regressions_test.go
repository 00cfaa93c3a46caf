package raftnode_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

// What the random schedules have found, one test each.

func TestRaftStartedAnewAppliesNothingTwice(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		mustPropose(t, c.Node("primary"), parkedCommit())
		mustPropose(t, c.Node("primary"), state.Unpark{Pipeline: "p", Keys: []alert.ID{{1}}})
		b.JumpClock("primary", time.Hour) // its raft is restarted
		synctest.Sleep(time.Second)       // once it has looked
		c.AwaitLeader(10 * time.Second)
		mustSet(t, c.Node("primary"), "after")
		c.AwaitSameState(10 * time.Second)
	})
}

// A node that was just started has applied nothing of its log: what it hands over is read from there.
func TestNodeThatYieldsRightAfterItsStartHandsOverWhatItsLogHolds(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Isolate("primary")
		synctest.Sleep(5 * time.Second)
		mustPropose(t, c.Node("primary"), parkedCommit())
		c.AllowOverlap(true)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", false))
		c.Crash("primary")
		c.Heal("primary")
		c.Start("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
		wantParked(t, c.Node("secondary"))
	})
}

// raft gives up a handover although the heir is being elected: an heir does not wait for the lease
// to end.
func TestHandoverThatIsGivenUpTooSoonLeavesOneLeader(t *testing.T) {
	for by := 50 * time.Millisecond; by <= 500*time.Millisecond; by += 50 * time.Millisecond {
		bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Timing = "fast"
			c.Start()
			c.AwaitLeader(10 * time.Second)
			c.AwaitVoters(3, 10*time.Second)
			b.Disk("primary").SetDelay(by)
			ctx := withTimeout(t, 20*time.Second)
			c.Node("secondary").Transfer(ctx, "secondary", askedFor) //nolint:errcheck // with such a disk it may well fail
			b.Disk("primary").Heal()
			c.AwaitLeader(20 * time.Second)
			mustSet(t, c.Node("witness"), "after")
			c.AwaitSameState(20 * time.Second)
		})
	}
}

// raft looks at its lease in the goroutine that hangs.
func TestLeaderWhoseDiskHangsWhenItsLinkIsCutEndsWithItsLease(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Disk("primary").SetDelay(time.Hour)
		go set(withTimeout(t, 10*time.Second), c.Node("primary"), "during") //nolint:errcheck // it only makes the leader write
		synctest.Sleep(100 * time.Millisecond)
		cut := time.Now()
		c.Isolate("primary")
		c.AwaitLeader(10*time.Second, "primary")
		for _, l := range c.Leads() {
			if l.Node == "primary" && l.Ended.Sub(cut) > 500*time.Millisecond {
				t.Errorf("the old leader ended %v after its link was cut", l.Ended.Sub(cut))
			}
		}
	})
}

// What is applied of the log after raft was restarted is an older epoch.
func TestEpochIsBegunOnceThoughRaftWasStartedAnew(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("primary")
		c.AwaitLeader(10*time.Second, "primary") // by a takeover, which leaves a snapshot
		c.Start("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
		c.Crash("primary")
		c.Eventually(5*time.Second, "the secondary goes on alone", func() bool { return c.Node("secondary").View().Token.Epoch.Number == 3 })
		c.Start("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.Crash("primary")
		b.JumpClock("secondary", time.Hour)
		c.Eventually(20*time.Second, "a new epoch", func() bool {
			return c.Node("secondary").View().Leading && c.Node("secondary").View().Token.Epoch.Number != 3
		})
		mustSet(t, c.Node("secondary"), "alone")
		if got := c.Node("secondary").View().Token.Epoch; got.Number != 4 || got.Node != "secondary" {
			t.Errorf("epoch: got %+v, want the fourth", got)
		}
	})
}

// Nobody else can go on alone while a claim is not used.
func TestClaimOfANodeThatIsKilledBeforeItUsesItIsUsedAtItsNextStart(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Claims.SetDelay("secondary", 2500*time.Millisecond) // the claim is made after all, and nobody is told
		c.Crash("primary")
		synctest.Sleep(6 * time.Second)
		if v := c.Node("secondary").View(); v.Leading {
			t.Fatal("the secondary knows of its claim: this tests nothing")
		}
		c.Crash("secondary")
		b.Claims.SetDelay("secondary", 0)
		c.Start()
		c.Eventually(30*time.Second, "the claim is used", func() bool { return c.Node("primary").View().Token.Epoch.Number == 2 })
		c.AwaitVoters(2, 20*time.Second)
		c.AwaitSameState(time.Second)
		c.Crash("secondary")
		wantLeader(t, c, "primary", 10*time.Second, "secondary")
		mustSet(t, c.Node("primary"), "alone")
	})
}

// The share answers late: the claim is won when the other node leads again, by this node's own vote.
func TestClaimThatIsWonLateWaitsForTheLeaderOfTheMeantimeToStop(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for d := time.Duration(0); d < 4*time.Second; d += 100 * time.Millisecond {
		pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Claims.SetUnreachable("primary", true)
			b.Claims.SetDelay("secondary", 1500*time.Millisecond)
			c.Isolate("primary")
			synctest.Sleep(3500 * time.Millisecond)
			c.Heal("primary")
			synctest.Sleep(d)
			b.Claims.SetDelay("secondary", 0)
			c.Isolate("primary") // two that lead at once are the watch's to find
			awaitEpoch(c, "secondary", 2, 30*time.Second)
			c.Heal("primary")
			b.Claims.SetUnreachable("primary", false)
			c.AwaitVoters(2, time.Minute)
			c.AwaitSameState(time.Second)
		})
	}
}

// While the keeper waits for the share, its node is elected, loses the follower, and uses the same claim as the leader.
func TestClaimThatTheLeaderHasUsedCausesNoTakeover(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for d := time.Duration(0); d < 4*time.Second; d += 100 * time.Millisecond {
		pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Claims.SetUnreachable("primary", true)
			b.Claims.SetUnreachable("secondary", true)
			c.Isolate("primary")
			synctest.Sleep(4*time.Second + d)
			c.Heal("primary")
			leader := c.AwaitLeader(time.Minute)
			c.Isolate(leader)
			b.Claims.SetUnreachable(leader, false)
			c.Eventually(30*time.Second, "the claim is used", func() bool { return c.Node(leader).View().Token.Epoch.Number > 1 })
			first := c.Node(leader).View().Token
			synctest.Sleep(15 * time.Second)
			if v := c.Node(leader).View(); !v.Leading || v.Token != first {
				t.Errorf("got term %s (leading: %v), want term %s to last", v.Token, v.Leading, first)
			}
		})
	}
}

// A node that is killed between the end of one raft and the start of the next is not an empty one, whatever its sibling holds.
func TestNodeKilledWhileItTakesOverFormsNoClusterOfItsOwn(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for d := 100 * time.Millisecond; d < 3*time.Second; d += 100 * time.Millisecond {
		pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			c.Crash("secondary")
			mustSetWithin(t, c.Node("primary"), "alone", 5*time.Second)
			b.Wipe("secondary")
			b.Disk("primary").SetDelay(400 * time.Millisecond)
			b.JumpClock("primary", time.Hour) // its raft is restarted, and a claim is made before the other node was waited for
			synctest.Sleep(2300 * time.Millisecond)
			c.Start("secondary")
			synctest.Sleep(d)
			c.Crash("primary")
			b.Disk("primary").Heal()
			c.Start("primary")
			c.AwaitVoters(2, time.Minute)
			c.AwaitSameState(10 * time.Second)
			wantValue(t, c.Node("secondary"), "alone")
		})
	}
}

// In a pair with claims each restart of the other node is a new epoch. It hands over nothing then:
// what was removed since would be there again. Until it was taken in, its archive is its only copy.
func TestRestartInAPairWithClaimsHandsOverNothingAndKeepsACopyUntilItWasTakenIn(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		archives := func() int { return len(c.Node("primary").View().Archives) }
		alone := func(epoch uint64) {
			c.Crash("primary")
			awaitEpoch(c, "secondary", epoch, 10*time.Second)
		}
		alone(2) // by a takeover
		c.Start("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(10 * time.Second)
		before := len(c.Node("secondary").View().State.Notes())
		put := archives() // what only it could have had
		mustPropose(t, c.Node("secondary"), parkedCommit())
		c.AwaitSameState(time.Second)
		alone(3) // as the leader
		mustPropose(t, c.Node("secondary"), state.Unpark{Pipeline: "p", Keys: []alert.ID{{1}}})
		c.Start("primary")
		c.Eventually(10*time.Second, "the state was put aside, and nothing else is left", func() bool {
			v := c.Node("primary").View()
			return len(v.Archives) == put+1 && strings.Contains(v.TakeoverPreview.Rejection, "belongs to no cluster yet") && !strings.Contains(v.WaitingFor, "rejoining")
		})
		c.Crash("secondary")
		c.Crash("primary")
		c.Start("primary")
		synctest.Sleep(10 * time.Second)
		if got := archives() - put; got != 1 {
			t.Errorf("copies of a node that has nothing yet: got %d", got)
		}
		c.Start("secondary")
		c.AwaitVoters(2, time.Minute)
		c.AwaitSameState(10 * time.Second)
		c.Eventually(5*time.Second, "the copy is dropped", func() bool { return archives() == put })
		if st := c.Node("secondary").View().State; st.HasParked("p", alert.ID{1}) || len(st.Notes()) != before {
			t.Errorf("the entry that was removed is there again: %v; notes: %d, before %d", st.HasParked("p", alert.ID{1}), len(st.Notes()), before)
		}
	})
}
