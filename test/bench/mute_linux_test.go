package bench

import (
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/api/client"
	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/mute"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// BenchmarkPageAfterAMute is the time from a mute's end to the page of its open alert, when the leader is killed just before the end.
// The nodes have the timing and the poll cycle of a new cluster, and etcd's lease is 5 s.
func BenchmarkPageAfterAMute(b *testing.B) {
	b.Run("raft", func(b *testing.B) { pagesAfterMutes(b, rig.ThreeNodesRelaxed) })
	b.Run("etcd", func(b *testing.B) { pagesAfterMutes(b, rig.EtcdPair(etcdrig.Installed.Start(b, 1), 5)) })
}

func pagesAfterMutes(b *testing.B, o rig.TestbedOptions) {
	const (
		kills       = 5
		muteSeconds = 10
		killBefore  = 200 * time.Millisecond
	)
	pager := rig.NewPager(b)
	o.ClusterSettings = `"Failback": "manual", "Destinations": [` + pager.EntryWithoutSummaries() + "],"
	p := rig.NewTestbed(b, o)
	defer p.Close()
	leader := p.StartWithFlow()
	var took []time.Duration
	for range kills * b.N {
		m, err := client.New(leader.URL, "").Mute(b.Context(), v1.MuteOrder{MuteSelection: v1.MuteSelection{Alert: "muted"}, Seconds: muteSeconds})
		if err != nil {
			b.Fatal(err)
		}
		id := strings.ToLower(p.Group.Raise(rig.NewAlert("muted")))
		<-time.After(time.Until(m.Until) - killBefore)
		leader.Kill()
		rig.Await(b, "the alert pages", time.Minute, func() bool { return len(pager.Triggers()[id]) > 0 })
		wait := pager.Triggers()[id][0].Sub(m.Until)
		rig.CheckDuration(b, "the page after the mute's end", wait, 10*time.Second)
		took = append(took, wait)
		next := p.AwaitNewLeader(leader)
		leader.Start()
		p.AwaitFollower(leader, next)
		leader = next
	}
	if slices.Min(took) < 0 {
		b.Errorf("an alert paged during its mute: %v", took)
	}
	spread(b, "page", "s", time.Second, took)
}

// BenchmarkMutes delivers a backlog without mutes and with the most that may be active, in turn, so that both meet the same machine.
// It reports the medians, and the speed with mutes as a share of that without. The aim is at least 0.9.
func BenchmarkMutes(b *testing.B) {
	var without, with []drained
	for range *rounds * b.N {
		o := backlog{nodes: 1, node: rig.DefaultTiming, alerts: backlogOf, destinations: 1}
		without = append(without, drain(b, o))
		o.mutes = mute.MaxActive
		with = append(with, drain(b, o))
	}
	for unit, speed := range map[string]func(drained) float64{"alerts/s": perSecond, "alerts/cpu-s": perCPU} {
		none, muted := median(each(without, speed)), median(each(with, speed))
		b.ReportMetric(none, "without-"+unit)
		b.ReportMetric(muted, "with-"+unit)
		b.ReportMetric(muted/none, "share-of-"+unit)
	}
	b.ReportMetric(0, "ns/op")
}
