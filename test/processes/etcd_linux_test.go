package test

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
	"scomconnector/test/etcdrig"
)

// onEachEtcd runs a test of real time for each version of etcd.
func onEachEtcd(t *testing.T, test func(*testing.T, etcdrig.Version)) {
	t.Helper()
	t.Parallel()
	etcdrig.Each(t, func(t *testing.T, v etcdrig.Version) {
		realTime.enter(t)
		test(t, v)
	})
}

// etcdPair is two nodes that an etcd coordinates.
func etcdPair(e *etcdrig.Etcd, ttl int) plantOptions {
	return plantOptions{nodes: 2, more: haste, node: fmt.Sprintf(
		`"Coordination": "etcd", "Etcd": {"Endpoints": ["%s"], "TTLSeconds": %d},`, strings.Join(e.URLs(), `", "`), ttl)}
}

// Whole nodes under a steady flow: the leader is killed, the etcd's members are killed and restarted one by one, all of them are
// paused for longer than the lease, and the leader is stopped in good order.
func TestEtcdPairLosesNothing(t *testing.T) { onEachEtcd(t, etcdPairLosesNothing) }

func etcdPairLosesNothing(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	p := newPlant(t, etcdPair(e, 5))
	leader := p.works()

	killed := time.Now()
	leader.kill()
	next := p.newLeader(leader)
	t.Logf("another node leads %v after the kill", time.Since(killed).Round(time.Millisecond))
	p.flowsBy(next)
	leader.start()
	p.follows(leader, next)

	for _, m := range e.Members { // a majority is always there, and its leader changes
		m.Kill()
		p.flows()
		m.Start()
		e.Ready()
	}
	p.flows()

	paused := time.Now()
	for _, m := range e.Members {
		m.Pause()
	}
	await(t, "nobody leads without an etcd", 30*time.Second, func() bool { return !p.procs[0].leads() && !p.procs[1].leads() })
	checkDuration(t, "until the leader stops, with a lease of 5 s", time.Since(paused), 5*time.Second)
	await(t, "the page speaks of the etcd", 30*time.Second, func() bool {
		s, err := p.procs[0].status()
		return err == nil && strings.Contains(s.Verdict.Text, "etcd")
	})
	for _, m := range e.Members {
		m.Go()
	}
	p.flows()

	leader = p.newLeader(nil)
	awaitVoters(t, leader, 2)
	old := p.newLeader(nil)
	p.flowsBy(old) // what the change before has sent again is there
	before := p.lam.Counts().Duplicates
	if err := old.stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	p.flowsBy(p.newLeader(old))
	if d := p.lam.Counts().Duplicates - before; d > 0 {
		t.Errorf("%d events came twice by a planned stop", d)
	}
	p.settled(6 * batch)
}

// The member that leads the etcd dies for good, and it is the one that both nodes talk to. Closes that were accepted before and after
// that are carried out.
func TestEtcdPairOutlivesTheLeadingMember(t *testing.T) {
	onEachEtcd(t, etcdPairOutlivesTheLeadingMember)
}

func etcdPairOutlivesTheLeadingMember(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	i := slices.Index(e.Members, e.Leader())
	e.Members[0], e.Members[i] = e.Members[i], e.Members[0] // a node stays with its first endpoint while that works
	o := etcdPair(e, 5)
	o.more += `"SendOwnChanges": true,`
	p := newPlant(t, o)
	p.works()
	closes := p.closesWait(10)
	e.Leader().Kill()
	e.Ready()
	p.flows()
	p.closesDone(append(closes, p.closesWait(10)...))
	p.settled(2 * batch)
}

// Both nodes are killed while closes wait, and the etcd is restored from an earlier snapshot. The closes are lost, and the operator is told.
func TestEtcdPairReportsARestore(t *testing.T) { onEachEtcd(t, etcdPairReportsARestore) }

func etcdPairReportsARestore(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 1)
	p := newPlant(t, etcdPair(e, 3))
	p.works()
	snapshot := filepath.Join(t.TempDir(), "snapshot")
	e.Ctl("snapshot", "save", snapshot)
	var saved int
	await(t, "the etcd tells its revision", time.Minute, func() bool { saved = e.Revision(); return saved > 0 })
	p.closesWait(2)
	for _, pr := range p.procs {
		await(t, pr.id+" has written down how far the etcd has come", time.Minute, func() bool {
			var id struct{ Progress struct{ Revision int } }
			return json.Unmarshal(p.read(filepath.Join(pr.dir, "data", "etcd.json")), &id) == nil && id.Progress.Revision > saved
		})
	}
	for _, pr := range p.procs {
		pr.kill()
	}
	m := e.Members[0]
	m.Kill()
	m.Restore(snapshot)
	m.Start()
	e.Ready()
	const words = "etcd was restored to an older state"
	first := p.procs[0]
	first.start() // alone, since its commits can hide the restore from a node that starts later
	await(t, "it logs the restore", time.Minute, func() bool { return strings.Contains(string(p.read(filepath.Join(first.dir, "log"))), words) })
	p.procs[1].start()
	await(t, "its status reports the restore", time.Minute, func() bool {
		s, err := first.status()
		return err == nil && s.Verdict.Level == v1.Degraded && strings.Contains(s.Verdict.Text, words)
	})
	p.settled(math.MaxInt) // all that was sent since the snapshot comes twice
}

// Nodes of a released program and of this one work on the same keys: each follows the other one's leader, and takes over from it. Closes
// that wait for SCOM during a change are carried out after it.
func TestAnEtcdPairIsUpgradedNodeByNode(t *testing.T) {
	etcdrig.Need(t)
	forEachRelease(t, upgradeEtcdPair)
}

func upgradeEtcdPair(t *testing.T, old string) {
	o := etcdPair(etcdrig.Installed.Start(t, 1), 3) // the last release keeps no term on 3.7
	o.more += `"SendOwnChanges": true,`
	p := newPlant(t, o)
	for _, pr := range p.procs {
		pr.runs = old
	}
	first := p.works()
	second := p.procs[0]
	if second == first {
		second = p.procs[1]
	}
	for _, step := range []struct {
		pr      *process // restarted, and what it runs then
		program string
		leads   *process
	}{{second, "", first}, {first, old, second}, {second, "", first}, {first, "", second}} {
		closes := p.closesWait(10)
		p.replace(step.pr.id, step.program)
		p.follows(step.pr, step.leads)
		p.flowsBy(step.leads)
		p.closesDone(closes)
	}
	p.settled(0)
}

// The leader's process is suspended, as when a virtual machine is moved: just over a lease of 3 seconds, and long beyond it. Another
// one leads; the old leader, when it goes on, posts no more than what was in flight, and follows.
func TestEtcdPairLeaderPaused(t *testing.T) {
	t.Parallel()
	for _, still := range []time.Duration{5 * time.Second, 12 * time.Second} {
		t.Run(still.String(), func(t *testing.T) {
			onEachEtcd(t, func(t *testing.T, v etcdrig.Version) {
				p := newPlant(t, etcdPair(v.Start(t, 1), 3))
				leader := p.works()
				paused := time.Now()
				leader.freeze()
				next := p.newLeader(leader)
				t.Logf("another node leads %v after the pause began", time.Since(paused).Round(time.Millisecond))
				await(t, "the pause is long enough", time.Minute, func() bool { return time.Since(paused) > still && len(p.deliveries(paused, next)) >= 3 })
				woken := time.Now()
				leader.thaw()
				p.follows(leader, next)
				p.flowsBy(next)
				if own := p.deliveries(woken, leader); len(own) > 1 {
					t.Errorf("the old leader delivered %d times after its pause; only what was in flight may be", len(own))
				}
				p.settled(batch)
			})
		})
	}
}

// A node on an etcd exports what rules and dashboard ask of it, and shows there that an endpoint fails.
func TestSeriesOfAnEtcd(t *testing.T) { onEachEtcd(t, seriesOfAnEtcd) }

func seriesOfAnEtcd(t *testing.T, v etcdrig.Version) {
	e := v.Start(t, 3)
	p := newPlant(t, etcdPair(e, 3))
	node := p.works()
	up := func(u string) string { return fmt.Sprintf("etcd_endpoint_up{endpoint=%q}", u) }
	await(t, "all endpoints were asked", 30*time.Second, func() bool {
		s := node.scrape()
		return s.values[up(e.URLs()[0])] == 1 && s.values[up(e.URLs()[1])] == 1 && s.values[up(e.URLs()[2])] == 1
	})
	s := node.scrape()
	s.check(t, fromTheStartOfAPair())
	s.check(t, map[string]labels{"etcd_endpoint_up": {"endpoint": e.URLs()}, "etcd_database_bytes": {"endpoint": e.URLs()}})
	s.known(t)
	if left := s.values["lease_left_seconds"]; left <= 0 || left > 3 {
		t.Errorf("the leader's lease has %v s left of 3", left)
	}
	if size := s.values[fmt.Sprintf("etcd_database_bytes{endpoint=%q}", e.URLs()[0])]; size < 1000 {
		t.Errorf("the database has %v bytes", size)
	}
	e.Members[2].Kill()
	await(t, "the dead endpoint shows", 30*time.Second, func() bool { v, there := node.scrape().values[up(e.URLs()[2])]; return there && v == 0 })
}

// fromTheStartOfAPair is fromTheStart without a third member.
func fromTheStartOfAPair() map[string]labels {
	pair := maps.Clone(fromTheStart)
	pair["peer_last_contact_seconds"] = labels{"peer": nil}
	return pair
}

// flows waits until new alerts arrive, from any node.
func (p *plant) flows() {
	p.t.Helper()
	sent := p.lam.Counts().Events
	await(p.t, "alerts flow", 60*time.Second, func() bool { return p.lam.Counts().Events >= sent+20 })
}

// BenchmarkEtcdLeaderKilled is how long nobody polls when the leader is killed and the lease is 5 s.
func BenchmarkEtcdLeaderKilled(b *testing.B) {
	const kills = 20
	for range b.N {
		p := newPlant(b, etcdPair(etcdrig.Installed.Start(b, 1), 5))
		leader := p.works()
		w := watchPolls(p)
		var polled []time.Duration
		for range kills {
			p.flowsBy(leader)
			killed := time.Now()
			leader.kill()
			next := p.newLeader(leader)
			polled = append(polled, w.firstAfter(b, killed.Add(100*time.Millisecond)))
			leader.start()
			p.follows(leader, next)
			leader = next
		}
		spread(b, "polled", "s", time.Second, polled)
		p.settled(kills * batch)
	}
}

// BenchmarkEtcdHandover is BenchmarkHandover where an etcd of three decides.
func BenchmarkEtcdHandover(b *testing.B) {
	etcdrig.Need(b)
	handOver(b, func() *plant { return newPlant(b, etcdPair(etcdrig.Installed.Start(b, 3), 5)) })
}

// BenchmarkEtcdThroughput is BenchmarkThroughput with an etcd of one member on the same machine.
func BenchmarkEtcdThroughput(b *testing.B) {
	o := etcdPair(etcdrig.Installed.Start(b, 1), 5)
	benchThroughputOf(b, o.nodes, o.node, 200_000, 0)
}
