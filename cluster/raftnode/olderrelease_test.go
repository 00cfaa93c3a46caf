package raftnode_test

import (
	"testing"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

func TestTheMiddleOfAnUpgrade(t *testing.T) {
	for name, c := range map[string]struct {
		shape    clustertest.Shape
		takeover string
	}{
		"pair":    {shape: clustertest.Pair},
		"claim":   {shape: clustertest.Pair, takeover: "claim"},
		"witness": {shape: clustertest.Three},
	} {
		t.Run(name, func(t *testing.T) {
			clustertest.RunUpgrade(t, c.shape, func(*testing.T) (clustertest.Backend, *clustertest.OlderNodes) {
				b := clustertest.NewMemory(c.shape)
				b.PairTakeover = c.takeover
				return b, &b.Older
			})
		})
	}
}

// The older node is stopped for a while, and returns when the upgraded leader is down.
func TestAnOlderNodeThatHasTakenOverRejoinsTheUpgradedOne(t *testing.T) {
	bubble(t, clustertest.Pair, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Older.Set("primary", true)
		c.Start()
		c.AwaitVoters(2, time.Minute)
		requireNoError(t, c.Stop("primary"))
		c.Eventually(time.Minute, "the secondary continues alone", func() bool { return voters(c, "secondary") == 1 })
		c.Crash("secondary")

		c.Start("primary")
		c.AwaitLeader(10 * time.Minute)
		mute := state.SetMute{Mute: state.Mute{ID: "a", From: time.Now(), Until: time.Now().Add(time.Hour), Object: "Sales"}}
		if res, err := c.Node("primary").Propose(t.Context(), mute); err != nil || res.Err != nil {
			t.Fatal(err, res.Err)
		}

		c.AllowOverlap(true)
		c.Start("secondary")
		c.Eventually(time.Minute, "the older node follows", func() bool { return c.Node("primary").View().Leader == "secondary" })
		if _, known := c.Node("secondary").View().State.Mute("a"); !known {
			t.Error("the older node's mute is lost")
		}
	})
}

// An upgraded node in maintenance must keep the older node as its successor.
func TestAnUpgradedNodeInMaintenanceDemotesNoOlderMember(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.Older.Set("primary", true)
		c.Start()
		c.AwaitVoters(3, time.Minute)
		op := state.SetMaintenance{Node: "secondary", On: true, Sticky: true, At: time.Now()}
		if res, err := c.Node("primary").Propose(t.Context(), op); err != nil || res.Err != nil {
			t.Fatal(err, res.Err)
		}

		c.Crash("primary")
		c.Eventually(time.Minute, "another node is elected", func() bool {
			return c.Node("secondary").View().State.Leader() != "primary"
		})
		if _, err := c.Node("secondary").Propose(t.Context(), state.SetMute{}); err == nil {
			t.Error("a command that stops the older member is committed")
		}

		c.Start("primary")
		if leader := c.AwaitLeader(time.Minute); leader != "primary" {
			t.Errorf("%s leads", leader)
		}
	})
}
