package raftnode_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

// Only the Primary and the witness have the newest settings and the mute when the Secondary is made to continue alone.
func TestAWitnessRejoinsWithoutItsSettingsAndMutes(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		mustPropose(t, c.Node("primary"), state.SetConfig{Text: []byte("one"), At: time.Now()})
		c.AwaitSameState(time.Second)
		c.Isolate("secondary")
		mustPropose(t, c.Node("primary"), state.SetConfig{ExpectedVersion: 1, Text: []byte("two"), Author: "the night shift", At: time.Now()})
		mustPropose(t, c.Node("witness"), state.Commit{Pipeline: "a", Parked: []state.Parked{{Key: [16]byte{7}, At: time.Now(), Reason: "refused"}}})
		mustPropose(t, c.Node("primary"), state.SetMute{Mute: muteFor("a", time.Hour)})
		c.Eventually(time.Minute, "the witness has the mute", func() bool { return len(c.Node("witness").View().State.Mutes()) == 1 })
		c.Crash("primary")
		c.Eventually(time.Minute, "the Secondary takes over", func() bool { return c.TakeOver(t.Context(), "secondary", "operator", true) == nil })
		c.Heal("secondary")
		c.Eventually(time.Minute, "the witness rejoins", func() bool { return c.Node("witness").View().State.Leader() == "secondary" })

		st := c.Node("secondary").View().State
		if versions := st.ConfigHistory(); len(versions) != 1 || !st.HasParked("a", [16]byte{7}) {
			t.Errorf("got the settings %+v, want only the first, and the witness's parked entry", versions)
		}
		if !slices.ContainsFunc(st.Notes(), func(n state.Note) bool { return strings.Contains(n.Text, "the night shift, were not taken over") }) {
			t.Errorf("no note names the settings: %+v", st.Notes())
		}
		if got := st.Mutes(); len(got) > 0 {
			t.Errorf("got %+v from the witness, want no mute", got)
		}
		c.Start("primary")
		c.Eventually(time.Minute, "the Primary brings them", func() bool { return string(st.Config().Text) == "two" && len(st.Mutes()) == 1 })
	})
}
