package processes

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
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/test/etcdrig"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// farPlant is a plant whose nodes are a round trip apart, and whose first name server is silent.
type farPlant struct {
	*rig.Testbed
	lan  *lan
	wan  *wan
	zone *zone
}

func newFarPlant(t *testing.T, o rig.TestbedOptions, roundTrip time.Duration) farPlant {
	l := newLAN(t, o.Nodes)
	p := newPlantOn(l, o)
	return farPlant{p, l, newWAN(l, roundTrip), newZone(l, p)}
}

// withEchoes lets the LAM see the closes that a test has asked for.
var withEchoes = rig.FastSettings + `"SendOwnChanges": true,`

func withTiming(nodes int, timing string) rig.TestbedOptions {
	return rig.TestbedOptions{Nodes: nodes, NodeSettings: fmt.Sprintf(`"Timing": %q,`, timing), ClusterSettings: withEchoes}
}

// closesBy asks the node for a close, again after a 503 as a moobot does, and waits until SCOM shows it.
func closesBy(p *rig.Testbed, pr *rig.Process) {
	p.T.Helper()
	id := p.Group.Raise(rig.NewAlert("to be closed"))
	rig.Await(p.T, "it is delivered", 30*time.Second, func() bool { _, known := p.Receiver.Latest(strings.ToLower(id)); return known })
	asked := time.Now()
	rig.Await(p.T, pr.ID+" accepts a close", 30*time.Second, func() bool {
		code, _ := pr.Post("/event_post/", map[string]string{"id": id, "detail": "Closed"})
		return code == http.StatusOK
	})
	rig.CheckDuration(p.T, "until "+pr.ID+" has accepted a close", time.Since(asked), 3*time.Second)
	rig.Await(p.T, "SCOM shows it closed", 30*time.Second, func() bool { a, _ := p.Group.Get(id); return a.ResolutionState == scomtest.Closed })
}

// Whether votes and terms last at such distances is asserted in simulated time, in cluster/raftnode: a busy machine ends some here.
func TestADistantClusterWorksWhileTheFirstNameServerIsSilent_Slow(t *testing.T) {
	t.Parallel()
	near := "relaxed"
	if *rig.Timed { // 100 ms take most of this lease, so it needs an idle machine
		near = "lan"
	}
	for roundTrip, timing := range map[time.Duration]string{100 * time.Millisecond: near, 300 * time.Millisecond: "relaxed"} {
		for nodes := 2; nodes <= 3; nodes++ {
			if !testmain.IsFullSize() && (nodes == 2) != (roundTrip == 300*time.Millisecond) {
				continue // each distance and each shape once
			}
			t.Run(fmt.Sprint(timing, "/", roundTrip, "/", nodes), func(t *testing.T) {
				rig.ParallelLong(t)
				newFarPlant(t, withTiming(nodes, timing), roundTrip).formsAndForwards()
			})
		}
	}
	t.Run("etcd", func(t *testing.T) {
		rig.ParallelLong(t)
		e := etcdrig.Installed.Start(t, 1)
		o := rig.TestbedOptions{
			Nodes:           2,
			ClusterSettings: withEchoes,
			NodeSettings:    `"Coordination": "etcd", "Etcd": {"Endpoints": ["http://` + hubName + `:2379"]},`,
		}
		p := newFarPlant(t, o, 300*time.Millisecond)
		p.lan.offer(hubAddr+":2379", strings.TrimPrefix(e.URLs()[0], "http://"))
		p.formsAndForwards()
	})
}

func (p farPlant) formsAndForwards() {
	t := p.T
	p.StopFlow = rig.StartFlow(p.Group)
	t.Cleanup(p.StopFlow)
	var leader, standby *rig.Process
	for range 2 { // the second time with data, and with no address in memory
		for _, pr := range p.Procs {
			pr.Kill()
		}
		for _, pr := range p.Procs {
			pr.Start()
		}
		started := time.Now()
		if leader, standby = p.AwaitAssembled(), p.Procs[0]; standby == leader {
			standby = p.Procs[1]
		}
		rig.CheckDuration(t, "until all vote", time.Since(started), 20*time.Second)
		closesBy(p.Testbed, standby)
	}
	rig.Await(t, leader.ID+" enters maintenance", time.Minute, func() bool {
		code, out := runCommand(leader, "maintenance", "enter")
		t.Logf("maintenance enter: exit code %d\n%s", code, out)
		return code == 0
	})
	p.AwaitDeliveriesBy(standby)
	closesBy(p.Testbed, leader)
	p.StopFlow()
	p.AwaitAllDelivered(time.Minute)
}

// certify gives the nodes certificates of a new authority, and returns what replaces one by a certificate that was issued at some time.
func certify(p *rig.Testbed) (issue func(pr *rig.Process, at time.Time)) {
	ca, err := pki.NewAuthority(time.Now().AddDate(-3, 0, 0))
	if err != nil {
		p.T.Fatal(err)
	}
	issue = func(pr *rig.Process, at time.Time) {
		cert, err := ca.Issue(pr.ID, "", at)
		if err != nil {
			p.T.Fatal(err)
		}
		dir := p.T.TempDir()
		must(p.T, pki.Write(dir, cert.Files))
		for _, f := range cert.Files {
			must(p.T, os.Rename(filepath.Join(dir, f.Name), filepath.Join(pr.Dir, f.Name)))
		}
	}
	for _, pr := range p.Procs {
		issue(pr, time.Now())
	}
	return issue
}

// says waits until the first line of the node's page has the level, a field of a cause's row, and the detail.
func says(pr *rig.Process, level v1.Level, field wording.Text, detail string) {
	t := pr.Testbed.T
	t.Helper()
	var s v1.Status
	defer func() { t.Helper(); t.Logf("%s: %s To do: %s", pr.ID, s.Verdict.Text, s.Verdict.Do) }()
	rig.Await(t, fmt.Sprintf("%s is %s and shows %q with %q", pr.ID, level, field.Template().Name(), detail), 45*time.Second, func() bool {
		s, _ = pr.Status()
		return s.Verdict.Level == level && wordingtest.Has(s.Verdict.Sentence(), field) && strings.Contains(s.Verdict.Text, detail)
	})
}

// isCutOff sees the cause wherever somebody would look for it.
func isCutOff(pr *rig.Process, detail string) {
	t := pr.Testbed.T
	t.Helper()
	rig.Await(t, "/readyz says "+detail, 45*time.Second, func() bool {
		code, body, _ := pr.Get("/readyz")
		return code == http.StatusServiceUnavailable && strings.Contains(body, detail)
	})
	says(pr, v1.Degraded, alert.CauseLeaderUnreachable.Wording().Explanation, detail)
	if _, metrics, _ := pr.Get("/metrics"); !strings.Contains(metrics, `scomconnector_verdict{level="degraded"} 1`) {
		t.Error("the metric of ScomconnectorDegraded is not set")
	}
	code, answer := pr.Post("/event_post/", map[string]string{"id": "d3144ac9-4316-45ce-94b9-f50936219e24", "detail": "Closed"})
	t.Logf("a close: %d %s", code, answer)
	if code != http.StatusServiceUnavailable || !strings.Contains(answer, detail) {
		t.Errorf("a close: got %d %s, want 503 and %q", code, answer, detail)
	}
}

func recovers(pr *rig.Process) {
	pr.Testbed.T.Helper()
	rig.Await(pr.Testbed.T, pr.ID+" is ready", 45*time.Second, func() bool { code, _, _ := pr.Get("/readyz"); return code == http.StatusOK })
	says(pr, v1.OK, alert.CauseStandby.Wording().Explanation, "")
	closesBy(pr.Testbed, pr)
}

// In each case the connections that are open go on, so that the follower still hears its leader.
func TestAFollowerThatCannotConnectToItsLeaderSaysWhy_Slow(t *testing.T) {
	t.Parallel()
	t.Run("firewall", func(t *testing.T) {
		rig.ParallelLong(t)
		p := newFarPlant(t, withTiming(2, "relaxed"), 0)
		leader, follower := p.StartWithFlow(), p.Procs[1]
		p.wan.closedFrom.Store(2)
		isCutOff(follower, "n1.site.test:8086 does not respond")
		if code, out := runCommand(leader, "transfer"); code == 0 || !strings.Contains(out, "n1.site.test:8086 does not respond") {
			t.Errorf("a transfer to it: exit code %d\n%s\nwant a refusal with the cause", code, out)
		}
		p.wan.closedFrom.Store(0)
		recovers(follower)
	})
	t.Run("name", func(t *testing.T) {
		rig.ParallelLong(t)
		p := newFarPlant(t, withTiming(2, "relaxed"), 0)
		leader, follower := p.StartWithFlow(), p.Procs[1]
		p.zone.remove(hostName(leader))
		isCutOff(follower, "n1.site.test does not resolve")
		p.zone.set(hostName(leader), hubAddr) // where no node listens
		says(follower, v1.Degraded, alert.CauseLeaderUnreachable.Wording().Explanation, "refuses connections")
		p.lan.machines[0].IP(t, "addr add 10.77.0.21/24 dev eth0")
		p.lan.machines[0].IP(t, "route del "+p.lan.machines[1].addr)
		p.lan.machines[1].IP(t, "route del "+p.lan.machines[0].addr)
		p.zone.set(hostName(leader), "10.77.0.21")
		recovers(follower)
	})
	t.Run("certificate", func(t *testing.T) {
		rig.ParallelLong(t)
		p := newFarPlant(t, withTiming(2, "relaxed"), 0)
		issue := certify(p.Testbed)
		leader, follower := p.StartWithFlow(), p.Procs[1]
		issue(follower, time.Now().AddDate(-2, 0, -1))
		isCutOff(follower, "certificate of this node expired")
		follower.Kill() // and with it the open connections
		follower.Start()
		says(leader, v1.Degraded, alert.CauseClusterAlarm.Wording().Action, "certificate of n2 expired")
		says(follower, v1.Degraded, alert.CauseLeaderElsewhere.Wording().Explanation, "certificate of this node expired")
		issue(follower, time.Now())
		recovers(follower)
	})
}
