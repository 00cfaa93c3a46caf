package daemon

import (
	"context"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

func TestANodeThatRestartsWithoutALeaderKnowsThatTheAlarmsAreMuted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		dir := t.TempDir()
		live := func(f *fakeCluster, lasts time.Duration) {
			n := nodeOf(f, dial)
			n.opts.Node.DataDir = dir
			ctx, cancel := context.WithTimeout(context.Background(), lasts)
			defer cancel()
			n.alarms.Run(ctx)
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
		wantAlarms(t, lam, "during the mute")
		live(behind, 10*time.Minute)
		wantAlarms(t, lam, "after the mute", 5)

		live(led, time.Minute)
		wantAlarms(t, lam, "with a leader", 5, 0)
		if files, err := os.ReadDir(dir); err != nil || len(files) > 0 {
			t.Errorf("got %v, %v; want no file once the mute and the alarm have ended", files, err)
		}
	})
}
