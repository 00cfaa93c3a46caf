package clustertest

import (
	"errors"
	"slices"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

func testMutesReachAll(t *testing.T, s Suite, c *Cluster) {
	now := time.Now().UTC().Truncate(time.Second)
	propose := func(m cluster.Member, op state.SetMute, want error) {
		t.Helper()
		if res, err := c.Node(m.NodeID).Propose(t.Context(), op); err != nil || !errors.Is(res.Err, want) {
			t.Fatalf("%+v through %s: got %v, %v, want %v", op, m.NodeID, res.Err, err, want)
		}
	}
	awaitMutes := func(description string, want ...state.Mute) {
		t.Helper()
		for _, m := range c.shape {
			c.Eventually(s.Timeout, m.NodeID+" has "+description, func() bool {
				return slices.Equal(c.Node(m.NodeID).View().State.Mutes(), want)
			})
		}
	}

	first := c.shape[0]
	last := c.shape[len(c.shape)-1]
	mute := state.Mute{ID: "a", From: now, Until: now.Add(time.Hour), Host: "web01"}
	propose(first, state.SetMute{Mute: mute}, nil)
	if last.Role == cluster.Witness {
		all := state.Mute{ID: "b", From: now, Until: now.Add(24 * time.Hour), All: true}
		propose(last, state.SetMute{Mute: all}, cluster.ErrWitnessSettings)
		all.ID = mute.ID
		propose(last, state.SetMute{Mute: all, ForgetBefore: now.Add(2 * time.Hour)}, nil)
	}
	awaitMutes("the mute", mute)

	stale := mute
	mute.Until = now.Add(2 * time.Hour)
	mute.Revision++
	propose(first, state.SetMute{Mute: mute}, nil)
	propose(last, state.SetMute{Mute: stale}, nil)
	awaitMutes("its later end", mute)

	mute.Until = now
	propose(last, state.SetMute{Mute: mute}, nil)
	awaitMutes("its earlier end", mute)
	propose(last, state.SetMute{ForgetBefore: now.Add(time.Second)}, nil)
	awaitMutes("no mute")
}
