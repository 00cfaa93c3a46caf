package raftnode_test

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

func TestPairClaimShareOutOfReachLeaderStopsFollowerGoesOn(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Claims.SetUnreachable("primary", true)
		c.Isolate("primary")
		got := c.AwaitLeader(10*time.Second, "primary")
		if got != "secondary" {
			t.Fatalf("leader: got %s", got)
		}
		if c.Node("primary").View().Leading {
			t.Error("the old leader goes on without a claim")
		}
		b.Claims.SetUnreachable("primary", false)
		c.Heal("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
	})
}

func TestPairClaimBothOutOfReachNobodyLeads(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		for _, id := range []string{"primary", "secondary"} {
			b.Claims.SetUnreachable(id, true)
		}
		c.Isolate("primary")
		synctest.Sleep(time.Minute)
		for _, id := range []string{"primary", "secondary"} {
			if c.Node(id).View().Leading {
				t.Errorf("%s leads without a claim", id)
			}
		}
		for _, id := range []string{"primary", "secondary"} {
			b.Claims.SetUnreachable(id, false)
		}
		c.AwaitLeader(10 * time.Second)
		c.Heal("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
	})
}

// The machine that has made the claim may be gone for good.
func TestPairClaimOperatorsForceGoesPastAClaimThatIsNeverUsed(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Claims.LoseResponses("primary", true)
		b.Claims.SetUnreachable("secondary", true)
		c.Crash("secondary")
		synctest.Sleep(5 * time.Second) // the claim is the primary's, which does not know it
		c.Crash("primary")
		c.Start("secondary")
		b.Claims.SetUnreachable("secondary", false)
		synctest.Sleep(30 * time.Second)
		if c.Node("secondary").View().Leading {
			t.Fatal("it leads by itself although the claim is another's")
		}
		ctx := withTimeout(t, time.Minute)
		if err := c.TakeOver(ctx, "secondary", "alice", false); !errors.Is(err, cluster.ErrForceRequired) {
			t.Errorf("takeover without force: got %v, want ErrWarned", err)
		}
		requireNoError(t, c.TakeOver(ctx, "secondary", "alice", true))
		b.Claims.LoseResponses("primary", false)
		c.AllowOverlap(true)
		c.Start("primary")
		c.AwaitVoters(2, time.Minute)
		c.AllowOverlap(false)
		c.AwaitSameState(time.Second)
	})
}

// The old leader, which reaches the claims again, finds the one of the node that was taken over by hand.
func TestPairClaimOperatorsTakeoverMakesTheClaim(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		// So that it claims nothing by itself. The takeover ends it.
		mustPropose(t, c.Node("primary"), state.SetMaintenance{Node: "secondary", On: true, At: time.Now()})
		c.AwaitSameState(time.Second)
		b.Claims.SetUnreachable("primary", true)
		c.Isolate("primary")
		synctest.Sleep(5 * time.Second)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", false))
		b.Claims.SetUnreachable("primary", false)
		leadsNot(t, c, "primary", "while the one that has taken over leads")
		c.Heal("primary")
		c.AwaitVoters(2, 20*time.Second)
		c.AwaitSameState(10 * time.Second)
	})
}

func TestPairClaimSoleVoterThatCannotReadTheClaimsAtItsStartDoesNotLead(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("secondary")
		synctest.Sleep(5 * time.Second)
		mustSet(t, c.Node("primary"), "alone")
		c.Crash("primary")
		b.Claims.SetUnreachable("primary", true)
		c.Start("primary")
		leadsNot(t, c, "primary", "although it cannot know whether the other one has claimed to")
		if got := c.Node("primary").View().WaitingFor; !strings.Contains(got, "claims") {
			t.Errorf("it waits for %q", got)
		}
		b.Claims.SetUnreachable("primary", false)
		c.AwaitLeader(10 * time.Second)
	})
}

// byThemselves are the modes in which a node takes over without being asked to.
var byThemselves = []string{"claim", "availability"}

// stays: the node begins no epoch in ten minutes.
func stays(t *testing.T, c *clustertest.Cluster, id string) {
	t.Helper()
	before := c.Node(id).View().Token.Epoch
	time.Sleep(10 * time.Minute)
	if v := c.Node(id).View(); v.Leading || v.Token.Epoch != before {
		t.Errorf("%s: leading %v, in epoch %+v, and was in %+v", id, v.Leading, v.Token.Epoch, before)
	}
}

// The leader went on without it: it lacks what was done since.
func TestPairClaimNodeThatHasHeardOfItsDemotionDoesNotTakeOver(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		leftBehind := func() {
			c.Isolate("secondary")
			c.Eventually(10*time.Second, "it is left behind", func() bool { return voters(c, "primary") == 1 })
			time.Sleep(500 * time.Millisecond)
			c.Heal("secondary")
		}
		leftBehind()
		c.AwaitVoters(2, 10*time.Second)
		leftBehind() // this time it has to wait for its vote
		c.Eventually(10*time.Second, "it hears of that", func() bool { return member(t, c, "secondary", "secondary").Suffrage == "nonvoter" })
		synctest.Sleep(500 * time.Millisecond)
		if got := member(t, c, "secondary", "secondary").Suffrage; got != "nonvoter" {
			t.Fatalf("it is a %s: this tests nothing", got)
		}
		c.Crash("primary")
		stays(t, c, "secondary")
	})
}
