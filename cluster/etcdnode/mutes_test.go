package etcdnode

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/test/etcdrig"
)

// Together these mutes exceed both the bytes and the operations that etcd allows in one request.
func TestManyLongMutesFitIntoEtcd(t *testing.T) {
	const mutes = 500
	etcdrig.RunAnyVersion(t, func(t *testing.T, v etcdrig.Version) {
		c := clustertest.NewWithBackend(t, clustertest.Pair, newRealRig(t, clustertest.Pair, v.Start(t, 1), "/mutes/"))
		c.Start()
		c.AwaitLeader(time.Minute)
		allHave := func(n int) {
			t.Helper()
			for _, id := range []string{"primary", "secondary"} {
				c.Eventually(time.Minute, fmt.Sprint(id, " has ", n, " mutes"), func() bool { return len(c.Node(id).View().State.Mutes()) == n })
			}
		}
		now := time.Now()
		for i := range mutes {
			must(t, c.Node("primary"), state.SetMute{Mute: state.Mute{ID: fmt.Sprint(i), Until: now, Comment: strings.Repeat("x", 4000)}})
		}
		c.Crash("secondary")
		c.Start("secondary")
		allHave(mutes)
		must(t, c.Node("primary"), state.SetMute{ForgetBefore: now.Add(time.Second)})
		allHave(0)
	})
}

// The leader hears of the first transaction by its answer, and of the last one by the watch.
func TestTheLeadersCopyHasAllStepsOfALongWrite(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		n, now := c.Node("primary"), time.Now()
		for i := range maxTxnOps + 50 {
			must(t, n, state.SetMute{Mute: state.Mute{ID: fmt.Sprint(i), Until: now}})
		}
		synctest.Wait()
		const callTakes = 100 * time.Millisecond
		r.etcd.change(func() {
			r.etcd.slow = callTakes
			r.etcd.blind = map[string]bool{"primary": true}
		})
		time.AfterFunc(callTakes*3/2, func() {
			r.etcd.change(func() {
				r.etcd.blind = nil
				r.etcd.lose = 1
			})
		})
		must(t, n, state.SetMute{ForgetBefore: now.Add(time.Second)})
		<-time.After(time.Second)
		if left := len(n.View().State.Mutes()); left > 0 {
			t.Errorf("the leader's copy keeps %d mutes that etcd has deleted", left)
		}
	})
}
