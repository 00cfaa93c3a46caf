package bench

import (
	"testing"
	"time"

	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// BenchmarkEtcdLeaderKilled is how long nobody polls when the leader is killed and the lease is 5 s.
func BenchmarkEtcdLeaderKilled(b *testing.B) {
	const kills = 20
	for range b.N {
		p := rig.NewTestbed(b, rig.EtcdPair(etcdrig.Installed.Start(b, 1), 5))
		leader := p.StartWithFlow()
		w := watchPolls(p)
		var polled []time.Duration
		for range kills {
			p.AwaitDeliveriesBy(leader)
			killed := time.Now()
			leader.Kill()
			next := p.AwaitNewLeader(leader)
			polled = append(polled, w.firstAfter(b, killed.Add(100*time.Millisecond)))
			leader.Start()
			p.AwaitFollower(leader, next)
			leader = next
		}
		spread(b, "polled", "s", time.Second, polled)
		p.StopFlowAndVerify(kills * rig.BatchSize)
	}
}

// BenchmarkEtcdThroughput is BenchmarkThroughput with an etcd of one member on the same machine.
func BenchmarkEtcdThroughput(b *testing.B) {
	benchDrains(b, func() drained {
		o := rig.EtcdPair(etcdrig.Installed.Start(b, 1), 5) // a new etcd, since a cluster refuses the keys of the run before
		return drain(b, backlog{nodes: o.Nodes, node: o.NodeSettings, alerts: backlogOf, destinations: 1})
	})
}
