package simulated

import (
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings/compat"
)

// A standby applies a change a moment after the leader. If it decided by its own state what to
// drop, it would keep a mute that has just ended, and still report success.
func TestCompactThroughTheStandbyDropsAMuteThatHasJustEnded(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick}, func(w *world) {
		w.formed()
		mute := w.orderedMute("secondary", v1.MuteSelection{Object: "Sales"})
		// The first compact drops everything else, so the second has no other commit to wait for.
		if _, err := w.operator("secondary").Compact(w.t.Context()); err != nil {
			w.t.Fatal(err)
		}
		if _, err := w.operator("primary").EndMute(w.t.Context(), mute.ID); err != nil {
			w.t.Fatal(err)
		}
		w.pass(time.Millisecond)

		stored, err := w.operator("secondary").Compact(w.t.Context())
		if err != nil {
			w.t.Fatal(err)
		}

		release, _ := compat.Find("0.6.0")
		if stored.Snapshot > release.Snapshot {
			w.t.Errorf("the state has format %d, want at most %d", stored.Snapshot, release.Snapshot)
		}
		for _, member := range stored.Members {
			if member.Fault != "" || member.Command > release.Command || member.Snapshot > release.Snapshot {
				w.t.Errorf("got %+v, want files that %s can read", member, release.Name)
			}
		}
	})
}
