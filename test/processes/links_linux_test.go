package test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/pki"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/etcdrig"
)

// farPlant is a plant whose nodes are a round trip apart, and whose first name server is silent.
type farPlant struct {
	*plant
	lan  *lan
	wan  *wan
	zone *zone
}

func newFarPlant(t *testing.T, o plantOptions, roundTrip time.Duration) farPlant {
	l := newLAN(t, o.nodes)
	p := newPlantOn(l, o)
	return farPlant{p, l, newWAN(l, roundTrip), newZone(l, p)}
}

// withEchoes lets the LAM see the closes that a test has asked for.
var withEchoes = haste + `"SendOwnChanges": true,`

func withTiming(nodes int, timing string) plantOptions {
	return plantOptions{nodes: nodes, node: fmt.Sprintf(`"Timing": %q,`, timing), more: withEchoes}
}

// closesBy asks the node for a close, again after a 503 as a moobot does, and waits until SCOM shows it.
func (p *plant) closesBy(pr *process) {
	p.t.Helper()
	id := p.group.Raise(alertOf("to be closed"))
	await(p.t, "it is delivered", 30*time.Second, func() bool { _, known := p.lam.Latest(strings.ToLower(id)); return known })
	asked := time.Now()
	await(p.t, pr.id+" accepts a close", 30*time.Second, func() bool {
		code, _ := pr.order("/event_post/", map[string]string{"id": id})
		return code == http.StatusOK
	})
	checkDuration(p.t, "until "+pr.id+" has accepted a close", time.Since(asked), 3*time.Second)
	await(p.t, "SCOM shows it closed", 30*time.Second, func() bool { a, _ := p.group.Get(id); return a.ResolutionState == scomtest.Closed })
}

// Whether votes and terms last at such distances is asserted in simulated time, in cluster/raftnode: a busy machine ends some here.
func TestADistantClusterWorksWhileTheFirstNameServerIsSilent(t *testing.T) {
	t.Parallel()
	near := "relaxed"
	if *timed { // 100 ms take most of this lease, so it needs an idle machine
		near = "lan"
	}
	for roundTrip, timing := range map[time.Duration]string{100 * time.Millisecond: near, 300 * time.Millisecond: "relaxed"} {
		for nodes := 2; nodes <= 3; nodes++ {
			t.Run(fmt.Sprint(timing, "/", roundTrip, "/", nodes), func(t *testing.T) {
				long(t)
				newFarPlant(t, withTiming(nodes, timing), roundTrip).formsAndForwards()
			})
		}
	}
	t.Run("etcd", func(t *testing.T) {
		long(t)
		e := etcdrig.Installed.Start(t, 1)
		o := plantOptions{nodes: 2, more: withEchoes, node: `"Coordination": "etcd", "Etcd": {"Endpoints": ["http://` + hubName + `:2379"]},`}
		p := newFarPlant(t, o, 300*time.Millisecond)
		p.lan.offer(hubAddr+":2379", strings.TrimPrefix(e.URLs()[0], "http://"))
		p.formsAndForwards()
	})
}

func (p farPlant) formsAndForwards() {
	t := p.t
	p.stopFlow = flow(p.group)
	t.Cleanup(p.stopFlow)
	var leader, standby *process
	for range 2 { // the second time with data, and with no address in memory
		for _, pr := range p.procs {
			pr.kill()
		}
		for _, pr := range p.procs {
			pr.start()
		}
		started := time.Now()
		if leader, standby = p.assembled(), p.procs[0]; standby == leader {
			standby = p.procs[1]
		}
		checkDuration(t, "until all vote", time.Since(started), 20*time.Second)
		p.closesBy(standby)
	}
	await(t, leader.id+" enters maintenance", time.Minute, func() bool {
		code, out := leader.tool("maintenance", "enter")
		t.Logf("maintenance enter: exit code %d\n%s", code, out)
		return code == 0
	})
	p.flowsBy(standby)
	p.closesBy(leader)
	p.stopFlow()
	p.awaitAll(time.Minute)
}

// certify gives the nodes certificates of a new authority, and returns what replaces one by a certificate that was issued at some time.
func (p *plant) certify() (issue func(pr *process, at time.Time)) {
	ca, err := pki.NewAuthority(time.Now().AddDate(-3, 0, 0))
	if err != nil {
		p.t.Fatal(err)
	}
	issue = func(pr *process, at time.Time) {
		cert, err := ca.Issue(pr.id, "", at)
		if err != nil {
			p.t.Fatal(err)
		}
		dir := p.t.TempDir()
		if err := pki.Write(dir, cert.Files); err != nil {
			p.t.Fatal(err)
		}
		for _, f := range cert.Files {
			if err := os.Rename(filepath.Join(dir, f.Name), filepath.Join(pr.dir, f.Name)); err != nil {
				p.t.Fatal(err)
			}
		}
	}
	for _, pr := range p.procs {
		issue(pr, time.Now())
	}
	return issue
}

// says waits until the first line of the node's page has the level and the words.
func (pr *process) says(level v1.Level, words string) {
	t := pr.plant.t
	t.Helper()
	var s v1.Status
	defer func() { t.Helper(); t.Logf("%s: %s To do: %s", pr.id, s.Verdict.Text, s.Verdict.Do) }()
	await(t, fmt.Sprintf("%s is %s and says %q", pr.id, level, words), 45*time.Second, func() bool {
		s, _ = pr.status()
		return s.Verdict.Level == level && strings.Contains(s.Verdict.Text, words)
	})
}

// isCutOff sees the cause wherever somebody would look for it.
func (pr *process) isCutOff(cause string) {
	t := pr.plant.t
	t.Helper()
	await(t, "/readyz says "+cause, 45*time.Second, func() bool {
		code, body, _ := pr.get("/readyz")
		return code == http.StatusServiceUnavailable && strings.Contains(body, cause)
	})
	pr.says(v1.Degraded, cause)
	if _, metrics, _ := pr.get("/metrics"); !strings.Contains(metrics, `scomconnector_verdict{level="degraded"} 1`) {
		t.Error("the metric of ScomconnectorDegraded is not set")
	}
	code, answer := pr.order("/event_post/", map[string]string{"id": "d3144ac9-4316-45ce-94b9-f50936219e24"})
	t.Logf("a close: %d %s", code, answer)
	if code != http.StatusServiceUnavailable || !strings.Contains(answer, cause) {
		t.Errorf("a close: got %d %s, want 503 and %q", code, answer, cause)
	}
}

func (pr *process) recovers() {
	pr.plant.t.Helper()
	await(pr.plant.t, pr.id+" is ready", 45*time.Second, func() bool { code, _, _ := pr.get("/readyz"); return code == http.StatusOK })
	pr.says(v1.OK, "")
	pr.plant.closesBy(pr)
}

// In each case the connections that are open go on, so that the follower still hears its leader.
func TestAFollowerThatCannotConnectToItsLeaderSaysWhy(t *testing.T) {
	t.Parallel()
	t.Run("firewall", func(t *testing.T) {
		long(t)
		p := newFarPlant(t, withTiming(2, "relaxed"), 0)
		leader, follower := p.works(), p.procs[1]
		p.wan.closedFrom.Store(2)
		follower.isCutOff("n1.site.test:8086 does not answer")
		if code, out := leader.tool("transfer"); code == 0 || !strings.Contains(out, "n1.site.test:8086 does not answer") {
			t.Errorf("a transfer to it: exit code %d\n%s\nwant a refusal with the cause", code, out)
		}
		p.wan.closedFrom.Store(0)
		follower.recovers()
	})
	t.Run("name", func(t *testing.T) {
		long(t)
		p := newFarPlant(t, withTiming(2, "relaxed"), 0)
		leader, follower := p.works(), p.procs[1]
		p.zone.remove(leader.hostName())
		follower.isCutOff("n1.site.test does not resolve")
		p.zone.set(leader.hostName(), hubAddr) // where no node listens
		follower.says(v1.Degraded, "refuses connections")
		p.lan.machines[0].ip(t, "addr add 10.77.0.21/24 dev eth0")
		p.lan.machines[0].ip(t, "route del "+p.lan.machines[1].addr)
		p.lan.machines[1].ip(t, "route del "+p.lan.machines[0].addr)
		p.zone.set(leader.hostName(), "10.77.0.21")
		follower.recovers()
	})
	t.Run("certificate", func(t *testing.T) {
		long(t)
		p := newFarPlant(t, withTiming(2, "relaxed"), 0)
		issue := p.certify()
		leader, follower := p.works(), p.procs[1]
		issue(follower, time.Now().AddDate(-2, 0, -1))
		follower.isCutOff("certificate of this node expired")
		follower.kill() // and with it the open connections
		follower.start()
		leader.says(v1.Degraded, "certificate of n2 expired")
		follower.says(v1.Degraded, "is no standby: the cluster certificate of this node expired")
		issue(follower, time.Now())
		follower.recovers()
	})
}
