package daemon

import (
	"context"
	"os"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

func TestANodeThatRestartsWithoutALeaderKnowsThatTheAlarmsAreMuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		dir := t.TempDir()
		live := func(f *fakeCluster, lasts time.Duration) {
			n := nodeOf(f, wire.dial)
			n.opts.Node.DataDir = dir
			ctx, cancel := context.WithTimeout(context.Background(), lasts)
			defer cancel()
			n.alarms.Run(ctx)
		}
		want := func(what string, severities ...int) {
			t.Helper()
			if got, _ := alarmsAt(lam); !slices.Equal(got, severities) {
				t.Fatalf("%s: the LAM has got %v, want %v", what, got, severities)
			}
		}
		led := newFakeCluster(t, 3, "secondary", "primary").seeded("")
		led.lead("primary", cluster.CauseReelected)
		led.mu.Lock()
		led.apply(state.SetMute{Mute: state.Mute{ID: "night", Alarms: true, From: time.Now(), Until: time.Now().Add(time.Hour)}})
		led.mu.Unlock()
		live(led, time.Minute)

		behind := newFakeCluster(t, 3, "secondary", "primary").seeded("")
		behind.lead("", "")
		live(behind, 50*time.Minute)
		want("during the mute")
		live(behind, 10*time.Minute)
		want("after the mute", 5)

		live(led, time.Minute)
		want("with a leader", 5, 0)
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("got %v, %v; want no file once the mute and the alarm have ended", files, err)
		}
	})
}
