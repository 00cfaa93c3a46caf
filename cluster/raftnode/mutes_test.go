package raftnode_test

import (
	"slices"
	"testing"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

func muteFor(id string, d time.Duration) state.Mute {
	now := time.Now().UTC()
	return state.Mute{ID: id, From: now, Until: now.Add(d), Host: "web-" + id}
}

// splitPair has both nodes lead while apart runs, and returns the mutes that they agree on afterwards.
func splitPair(t *testing.T, c *clustertest.Cluster, apart func()) []state.Mute {
	t.Helper()
	c.AwaitSameState(time.Second)
	c.AllowOverlap(true)
	c.Isolate("secondary")
	c.Eventually(5*time.Minute, "both lead", func() bool { return c.Node("primary").View().Leading && c.Node("secondary").View().Leading })
	apart()
	c.Heal("secondary")
	c.AwaitVoters(2, 5*time.Minute)
	c.AwaitSameState(time.Minute)
	return c.Node("primary").View().State.Mutes()
}

func TestASplitPairKeepsTheMutesAndRemovalsOfBothSides(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		var want []state.Mute
		sides := []string{"primary", "secondary"}
		for _, id := range sides {
			mustPropose(t, c.Node("primary"), state.SetMute{Mute: muteFor(id+" removes", time.Hour)})
		}
		got := splitPair(t, c, func() {
			for _, id := range sides {
				added := muteFor(id+" adds", time.Hour)
				removed, _ := c.Node(id).View().State.Mute(id + " removes")
				removed.Until = time.Now().UTC()
				mustPropose(t, c.Node(id), state.SetMute{Mute: added})
				mustPropose(t, c.Node(id), state.SetMute{Mute: removed})
				want = append(want, added, removed)
			}
		})
		if !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestAMuteThatWasRemovedAndForgottenDoesNotReturnWithANode(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		old := muteFor("a", time.Hour)
		old.From = old.From.Add(-state.MuteRetention - time.Hour)
		mustPropose(t, c.Node("primary"), state.SetMute{Mute: old})
		c.AwaitSameState(time.Second)
		c.Crash("primary")
		c.Eventually(5*time.Minute, "the Secondary leads", func() bool { return c.Node("secondary").View().Leading })
		old.Until = old.From
		mustPropose(t, c.Node("secondary"), state.SetMute{Mute: old})
		mustPropose(t, c.Node("secondary"), state.SetMute{ForgetBefore: time.Now().Add(-state.MuteRetention)})
		c.Start("primary")
		c.AwaitVoters(2, 5*time.Minute)
		c.AwaitSameState(time.Minute)
		if got := c.Node("primary").View().State.Mutes(); len(got) > 0 {
			t.Errorf("got %+v, want no mute", got)
		}
	})
}
