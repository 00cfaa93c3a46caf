package processes

import (
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
)

// onAnEtcd runs a test of real time with a real etcd.
func onAnEtcd(t *testing.T, test func(*testing.T, etcdrig.Version)) {
	t.Helper()
	t.Parallel()
	etcdrig.RunAnyVersion(t, func(t *testing.T, v etcdrig.Version) {
		rig.Parallel(t)
		test(t, v)
	})
}

// Whole nodes under a steady flow: the leader is killed, the etcd's members are killed and restarted one by one, all of them are
// paused for longer than the lease, and the leader is stopped in good order.
func TestEtcdPairLosesNothing(t *testing.T) {
	t.Parallel()
	etcdrig.RunEachVersion(t, etcdPairLosesNothing)
}

func etcdPairLosesNothing(t *testing.T, v etcdrig.Version) {
	rig.Parallel(t)
	e := v.Start(t, 3)
	p := rig.NewTestbed(t, rig.EtcdPair(e, 5))
	leader := p.StartWithFlow()

	killed := time.Now()
	leader.Kill()
	next := p.AwaitNewLeader(leader)
	t.Logf("another node leads %v after the kill", time.Since(killed).Round(time.Millisecond))
	p.AwaitDeliveriesBy(next)
	leader.Start()
	p.AwaitFollower(leader, next)

	for _, m := range e.Members { // a majority is always there, and its leader changes
		m.Kill()
		flows(p)
		m.Start()
		e.AwaitReady()
	}
	flows(p)

	paused := time.Now()
	for _, m := range e.Members {
		m.Pause()
	}
	rig.Await(t, "nobody leads without an etcd", 30*time.Second, func() bool { return !p.Procs[0].IsLeader() && !p.Procs[1].IsLeader() })
	rig.CheckDuration(t, "until the leader stops, with a lease of 5 s", time.Since(paused), 5*time.Second)
	rig.Await(t, "the page shows that the etcd is unusable", 30*time.Second, func() bool {
		s, err := p.Procs[0].Status()
		return err == nil && s.Verdict.Impasse == string(cluster.ImpasseEtcdUnusable)
	})
	for _, m := range e.Members {
		m.Resume()
	}
	flows(p)

	leader = p.AwaitNewLeader(nil)
	rig.AwaitVoters(t, leader, 2)
	old := p.AwaitNewLeader(nil)
	p.AwaitDeliveriesBy(old) // what the change before has sent again is there
	before := p.Receiver.Counts().Duplicates
	if err := old.Stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	p.AwaitDeliveriesBy(p.AwaitNewLeader(old))
	if d := p.Receiver.Counts().Duplicates - before; d > 0 {
		t.Errorf("%d events came twice by a planned stop", d)
	}
	p.StopFlowAndVerify(6 * rig.BatchSize)
}

// The member that leads the etcd dies for good, and it is the one that both nodes talk to. Closes that were accepted before and after
// that are carried out.
func TestEtcdPairOutlivesTheLeadingMember_Slow(t *testing.T) {
	onAnEtcd(t, etcdPairOutlivesTheLeadingMember)
}

func etcdPairOutlivesTheLeadingMember(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	i := slices.Index(e.Members, e.AwaitLeader())
	e.Members[0], e.Members[i] = e.Members[i], e.Members[0] // a node stays with its first endpoint while that works
	o := rig.EtcdPair(e, 5)
	o.ClusterSettings += `"SendOwnChanges": true,`
	p := rig.NewTestbed(t, o)
	p.StartWithFlow()
	closes := closesWait(p, 10)
	e.AwaitLeader().Kill()
	e.AwaitReady()
	flows(p)
	closesDone(p, append(closes, closesWait(p, 10)...))
	p.StopFlowAndVerify(2 * rig.BatchSize)
}

// Both nodes are killed while closes wait, and the etcd is restored from an earlier snapshot. The closes are lost, and the operator is told.
func TestEtcdPairReportsARestore_Slow(t *testing.T) { onAnEtcd(t, etcdPairReportsARestore) }

func etcdPairReportsARestore(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 1)
	p := rig.NewTestbed(t, rig.EtcdPair(e, 3))
	p.StartWithFlow()
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	e.Ctl("snapshot", "save", snapshot)
	var saved int
	rig.Await(t, "the etcd tells its revision", time.Minute, func() bool { saved = e.Revision(); return saved > 0 })
	closesWait(p, 2)
	for _, pr := range p.Procs {
		rig.Await(t, pr.ID+" has written down how far the etcd has come", time.Minute, func() bool {
			var id struct{ Progress struct{ Revision int } }
			return json.Unmarshal(p.ReadFile(filepath.Join(pr.Dir, "data", "etcd.json")), &id) == nil && id.Progress.Revision > saved
		})
	}
	for _, pr := range p.Procs {
		pr.Kill()
	}
	m := e.Members[0]
	m.Kill()
	m.Restore(snapshot)
	m.Start()
	e.AwaitReady()
	const words = "etcd was restored to an older state"
	first := p.Procs[0]
	first.Start() // alone, since its commits can hide the restore from a node that starts later
	rig.Await(t, "it logs the restore", time.Minute, func() bool { return strings.Contains(string(p.ReadFile(filepath.Join(first.Dir, "log"))), words) })
	p.Procs[1].Start()
	rig.Await(t, "its status reports the restore", time.Minute, func() bool {
		s, err := first.Status()
		return err == nil && s.Verdict.Level == v1.Degraded && strings.Contains(s.Verdict.Text, words)
	})
	p.StopFlowAndVerify(math.MaxInt) // all that was sent since the snapshot comes twice
}

// The leader's process is suspended, as when a virtual machine is moved: just over a lease of 3 seconds, and long beyond it. Another
// one leads; the old leader, when it goes on, posts no more than what was in flight, and follows.
func TestEtcdPairLeaderPaused_Slow(t *testing.T) {
	t.Parallel()
	for _, still := range []time.Duration{5 * time.Second, 12 * time.Second} {
		t.Run(still.String(), func(t *testing.T) {
			onAnEtcd(t, func(t *testing.T, v etcdrig.Version) {
				p := rig.NewTestbed(t, rig.EtcdPair(v.Start(t, 1), 3))
				leader := p.StartWithFlow()
				paused := time.Now()
				freeze(leader)
				next := p.AwaitNewLeader(leader)
				t.Logf("another node leads %v after the pause began", time.Since(paused).Round(time.Millisecond))
				rig.Await(t, "the pause is long enough", time.Minute, func() bool { return time.Since(paused) > still && len(p.Deliveries(paused, next)) >= 3 })
				woken := time.Now()
				thaw(leader)
				p.AwaitFollower(leader, next)
				p.AwaitDeliveriesBy(next)
				if own := p.Deliveries(woken, leader); len(own) > 1 {
					t.Errorf("the old leader delivered %d times after its pause; only what was in flight may be", len(own))
				}
				p.StopFlowAndVerify(rig.BatchSize)
			})
		})
	}
}

// A node on an etcd exports what rules and dashboard ask of it, and shows there that an endpoint fails.
func TestSeriesOfAnEtcd_Slow(t *testing.T) { onAnEtcd(t, seriesOfAnEtcd) }

func seriesOfAnEtcd(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	p := rig.NewTestbed(t, rig.EtcdPair(e, 3))
	node := p.StartWithFlow()
	up := func(u string) string { return fmt.Sprintf("etcd_endpoint_up{endpoint=%q}", u) }
	rig.Await(t, "all endpoints were asked", 30*time.Second, func() bool {
		s := node.Scrape()
		return s.Values[up(e.URLs()[0])] == 1 && s.Values[up(e.URLs()[1])] == 1 && s.Values[up(e.URLs()[2])] == 1
	})
	s := node.Scrape()
	s.Check(t, fromTheStartOfAPair())
	s.Check(t, map[string]rig.Labels{"etcd_endpoint_up": {"endpoint": e.URLs()}, "etcd_database_bytes": {"endpoint": e.URLs()}})
	rig.Await(t, "the lease has a part of its 3 s left", 30*time.Second, func() bool { // a busy machine can let it run out
		left := node.Scrape().Values["lease_left_seconds"]
		return left > 0 && left <= 3
	})
	if size := s.Values[fmt.Sprintf("etcd_database_bytes{endpoint=%q}", e.URLs()[0])]; size < 1000 {
		t.Errorf("the database has %v bytes", size)
	}
	e.Members[2].Kill()
	rig.Await(t, "the dead endpoint shows", 30*time.Second, func() bool { v, there := node.Scrape().Values[up(e.URLs()[2])]; return there && v == 0 })
}

// fromTheStartOfAPair is rig.InitialSeries without a third member.
func fromTheStartOfAPair() map[string]rig.Labels {
	pair := maps.Clone(rig.InitialSeries)
	pair["peer_last_contact_seconds"] = rig.Labels{"peer": nil}
	pair["maintenance"] = rig.Labels{"member": {"n1", "n2"}, "self": {"true", "false"}}
	return pair
}

// flows waits until new alerts arrive, from any node.
func flows(p *rig.Testbed) {
	p.T.Helper()
	sent := p.Receiver.Counts().Events
	rig.Await(p.T, "alerts flow", 60*time.Second, func() bool { return p.Receiver.Counts().Events >= sent+20 })
}
