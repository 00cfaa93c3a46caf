package raftnode_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/test/testmain"
)

func TestFormsOnceAllHaveAnsweredAndSaysWhomItWaitsFor(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Start("primary", "secondary")
		synctest.Sleep(20 * time.Second)
		for id, want := range map[string]string{"primary": "witness", "secondary": "primary"} {
			v := c.Node(id).View()
			if !strings.Contains(v.WaitingFor, want) || v.Leader != "" {
				t.Errorf("%s: got leader %q, waiting %q, want none and %q named", id, v.Leader, v.WaitingFor, want)
			}
		}
		c.Start("witness")
		start := time.Now()
		wantLeader(t, c, "primary", 10*time.Second)
		led := time.Now()
		c.AwaitVoters(3, 2*time.Second)
		t.Logf("leads %v after the last start, all vote %v later", led.Sub(start), time.Since(led))
	})
}

func TestMarkFormsWhileOthersAreAwayAndIsUsedOnce(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		formAlone(c, b)
		if b.Disk("primary").HasBootstrapMark() {
			t.Error("the mark is still there")
		}
		for _, id := range []string{"secondary", "witness"} {
			c.Start(id)
			start := time.Now()
			c.Eventually(10*time.Second, id+" is in contact", func() bool { return !member(t, c, "primary", id).LastContact.IsZero() })
			contacted := time.Now()
			c.Eventually(2*time.Second, id+" votes", func() bool { return suffrage(c, id) == "voter" })
			t.Logf("%s: contact after %v, vote %v later", id, contacted.Sub(start), time.Since(contacted))
		}
	})
}

// A mark next to data would form a second cluster if that data were wiped one day while the others
// are away.
func TestMarkBesideStateIsDeletedUnusedAtTheStart(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("primary")
		b.Disk("primary").SetBootstrapMark()
		c.Start("primary")
		if b.Disk("primary").HasBootstrapMark() {
			t.Error("the mark is still there")
		}
		c.AwaitVoters(2, 10*time.Second)
	})
}

// suffrage returns the member's suffrage in the Primary's view.
func suffrage(c *clustertest.Cluster, id string) string {
	m, _ := c.Node("primary").View().Member(id)
	return m.Suffrage
}

func TestMemberWithStateForbidsBootstrap(t *testing.T) {
	for _, marked := range []bool{false, true} {
		three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			mustSet(t, c.Node("primary"), "before")
			id := c.Node("primary").View().State.ClusterID()
			c.Crash("primary")
			b.Wipe("primary")
			if marked {
				b.Disk("primary").SetBootstrapMark()
			}
			c.Start("primary")
			c.AwaitLeader(10 * time.Second)
			c.AwaitVoters(3, 10*time.Second)
			c.AwaitSameState(10 * time.Second)
			s := c.Node("primary").View().State
			if s.ClusterID() != id || s.ManagementGroup() != "before" {
				t.Errorf("the wiped Primary is in cluster %q with %q, want %q with what was there", s.ClusterID(), s.ManagementGroup(), id)
			}
			if b.Disk("primary").HasBootstrapMark() {
				t.Error("the mark beside state was kept")
			}
		})
	}
}

func TestWipedVoterHasNoVoteUntilItHasCaughtUp(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("secondary")
		b.Wipe("secondary")
		mustSet(t, c.Node("primary"), "while away")
		c.Start("secondary")
		seen := map[string]bool{}
		c.Eventually(5*time.Second, "the secondary votes again", func() bool {
			seen[suffrage(c, "secondary")] = true
			return seen["nonvoter"] && suffrage(c, "secondary") == "voter"
		})
		c.AwaitSameState(time.Second)
	})
}

func TestRestartedMemberCatchesUpWithinFiveSecondsHoweverLongItWasAway(t *testing.T) {
	testmain.SkipUnlessReal(t)
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		for _, away := range []time.Duration{time.Second, 20 * time.Second, 10 * time.Minute} {
			c.Crash("secondary")
			synctest.Sleep(away)
			mustSet(t, c.Node("primary"), away.String())
			c.Start("secondary")
			start := time.Now()
			c.Eventually(5*time.Second, "the secondary has caught up", func() bool {
				return c.Node("secondary").View().State.ManagementGroup() == away.String()
			})
			t.Logf("away %v: caught up after %v", away, time.Since(start))
		}
	})
}

func TestDifferentClustersRefuseAndNeitherIsWiped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// The secondary's data is a cluster of its own.
		alone := clustertest.Shape{{NodeID: "secondary", Role: cluster.Primary, ClusterAddress: "secondary:8086"}}
		foreign := clustertest.NewMemory(alone)
		first := clustertest.NewWithBackend(t, alone, foreign)
		first.Start()
		first.AwaitLeader(10 * time.Second)
		mustSet(t, first.Node("secondary"), "theirs")
		first.Crash("secondary")

		c, b := clustertest.New(t, clustertest.Pair)
		formAlone(c, b)
		mustSet(t, c.Node("primary"), "ours")
		b.SetDisk("secondary", foreign.Disk("secondary"))
		theirs := clustertest.NewWithBackend(t, clustertest.Pair, b) // it leads its own cluster, next to ours
		theirs.Start("secondary")
		c.Eventually(10*time.Second, "both say so", func() bool {
			return strings.Contains(c.Node("primary").View().Alarm, "another cluster") &&
				strings.Contains(theirs.Node("secondary").View().Alarm, "another cluster")
		})
		synctest.Sleep(time.Minute)
		if got := c.Node("primary").Health().Voters; got != 1 {
			t.Errorf("the primary has %d voters, want itself alone", got)
		}
		wantValue(t, c.Node("primary"), "ours")
		theirs.Crash("secondary")
		// Its data is still what it was.
		b2 := clustertest.NewMemory(alone)
		b2.SetDisk("secondary", foreign.Disk("secondary"))
		again := clustertest.NewWithBackend(t, alone, b2)
		again.Start()
		again.AwaitLeader(10 * time.Second)
		wantValue(t, again.Node("secondary"), "theirs")
	})
}

// What is known of a member is half a second old. In a burst that is hundreds of entries, and it
// lacks none of them.
func TestTransferInABurstIsNotRefusedForWhatTheOtherOneHadBefore(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		for i := range 200 {
			mustSet(t, c.Node("primary"), "burst "+strconv.Itoa(i))
		}
		mustTransfer(t, c.Node("primary"), "secondary")
		for i := range 200 {
			mustSet(t, c.Node("secondary"), "burst "+strconv.Itoa(i))
		}
		if err := c.Stop("secondary"); err != nil { // a planned stop hands over, too
			t.Error(err)
		}
		if got := c.Node("primary").View().State.LeaderChanges()[0].Cause; got != string(cluster.CauseStop) {
			t.Errorf("leadership changed for %q, want for the stop", got)
		}
	})
}

// A transfer to a member that lags leaves raft refusing all proposals for ever (hashicorp/raft#696).
func TestTransferToAMemberThatCannotLeadIsRefusedAndHarmless(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Isolate("secondary")
		synctest.Sleep(3 * time.Second)
		before := len(c.Leads())
		wantErr(t, c.Node("primary").Transfer(t.Context(), "secondary", askedFor), "unreachable")
		mustSet(t, c.Node("primary"), "after")
		if got := len(c.Leads()); got != before {
			t.Errorf("lead was stopped for nothing: %d calls, before %d", got, before)
		}
	})
}

func TestTransferWhileTheLinkIsCutLeavesALeader(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Isolate("secondary") // not known yet
		if err := c.Node("primary").Transfer(withTimeout(t, time.Minute), "secondary", askedFor); err == nil {
			t.Error("transfer over a cut link: got no error")
		}
		c.AwaitLeader(10*time.Second, "secondary")
		mustSet(t, c.Node("primary"), "after")
	})
}

func TestWitnessBringsTheLaggingOneUpToDateAndHandsOver(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Isolate("secondary")
		for range 300 {
			mustSet(t, c.Node("primary"), "only on two")
		}
		mustSet(t, c.Node("primary"), "newest")
		c.Crash("primary")
		c.Heal("secondary")
		wantLeader(t, c, "secondary", 2500*time.Millisecond)
		wantValue(t, c.Node("secondary"), "newest")
		for _, l := range c.Leads() {
			if l.Node == "witness" {
				t.Error("the witness ran lead")
			}
		}
	})
}

// raft takes a wiped voter for one like any other, until it is told otherwise.
func TestWitnessDoesNotHandOverToAWipedVoter(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Isolate("secondary")
		mustSet(t, c.Node("primary"), "newest") // on the witness, too, which therefore must win
		c.Crash("primary")
		b.Wipe("primary")
		c.Start("primary")
		c.Heal("secondary")
		wantLeader(t, c, "secondary", 10*time.Second)
		c.AwaitVoters(3, 10*time.Second)
		c.AwaitSameState(time.Second)
		wantValue(t, c.Node("primary"), "newest")
	})
}

func TestWitnessAloneNeverLeads(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Crash("primary")
		c.Crash("secondary")
		synctest.Sleep(time.Minute)
		if v := c.Node("witness").View(); v.Leader != "" || v.Leading {
			t.Errorf("the witness alone: got leader %q, leading %v", v.Leader, v.Leading)
		}
		c.Start("secondary")
		wantLeader(t, c, "secondary", 20*time.Second)
	})
}

func TestOneWayLinkLeavesOneLeader(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		for _, cut := range [][2]string{{"primary", "secondary"}, {"secondary", "primary"}, {"primary", "witness"}, {"witness", "primary"}} {
			b.Net.CutOneWay(cut[0], cut[1])
			synctest.Sleep(10 * time.Second)
			mustSet(t, c.Node(c.AwaitLeader(10*time.Second)), "cut "+cut[0]+" "+cut[1])
			b.Net.Heal(cut[0], cut[1])
			c.AwaitSameState(10 * time.Second)
		}
	})
}

// The leader's last heartbeat is up to 0.14 s before its crash.
func TestCrashOfTheLeaderIsNoticedOnceTheTimeoutIsOver(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		for range 10 {
			leader := c.AwaitLeader(10 * time.Second)
			start := time.Now()
			c.Crash(leader)
			c.AwaitLeader(2500*time.Millisecond, leader)
			if took := time.Since(start); took < 350*time.Millisecond || took > 600*time.Millisecond {
				t.Errorf("%s crashed: another leads after %v, want 0.35 to 0.6 s", leader, took)
			}
			c.Start(leader)
			c.AwaitSameState(10 * time.Second)
			synctest.Sleep(5 * time.Second)
		}
	})
}

// raft's own shutdown waits for reads that have no deadline: with a peer that swallows everything it took a minute.
func TestCloseIsBoundedThoughPeersSwallowEverything(t *testing.T) {
	for _, id := range []string{"primary", "secondary", "witness"} {
		three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
			c.Isolate(id)
			synctest.Sleep(100 * time.Millisecond) // what is on its way hangs
			begun := time.Now()
			c.Crash(id)
			if took := time.Since(begun); took > 2*time.Second {
				t.Errorf("closing %s took %v", id, took)
			}
		})
	}
}
