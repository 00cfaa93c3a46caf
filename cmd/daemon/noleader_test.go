package daemon

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/alarm"
	"scomconnector/cmd/daemon/health"
	"scomconnector/poller/kit/wording"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
	"scomconnector/test/testmain"
)

// defaultPatience is the default of OutageAlertAfter.
const defaultPatience = 5 * time.Minute

// stableTerm is how long a term must last to end an outage.
const stableTerm = 10 * time.Second

func alarmsAt(l *publishertest.Receiver) (severities []int, ids []string) {
	for _, e := range l.Received() {
		severities = append(severities, e.Severity)
		if !slices.Contains(ids, e.ExternalID) {
			ids = append(ids, e.ExternalID)
		}
	}
	return severities, ids
}

// wantAlarms compares the severities that the LAM has got, which must be those of one alarm.
func wantAlarms(t *testing.T, lam *publishertest.Receiver, when string, severities ...int) {
	t.Helper()
	if got, ids := alarmsAt(lam); !slices.Equal(got, severities) || len(ids) > 1 {
		t.Fatalf("%s: the LAM has got %v of %q, want %v of one alarm", when, got, ids, severities)
	}
}

type dialer = func(ctx context.Context, network, addr string) (net.Conn, error)

func listenAt(t *testing.T, wire *pipenet.Net, addr string) net.Listener {
	t.Helper()
	ln, err := wire.Listen(addr)
	must(t, err)
	return ln
}

// serveReceiver starts a receiver that ends with the test.
func serveReceiver(t *testing.T, wire *pipenet.Net, addr string) *publishertest.Receiver {
	receiver := publishertest.New(publishertest.Options{})
	receiver.Serve(listenAt(t, wire, addr))
	t.Cleanup(receiver.Close)
	return receiver
}

// serveHandler starts a server that ends with the test.
func serveHandler(t *testing.T, wire *pipenet.Net, addr string, handler http.HandlerFunc) {
	server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
	go server.Serve(listenAt(t, wire, addr))
	t.Cleanup(func() { server.Close() })
}

// serveLAM starts the LAM of settingsText, on a network of its own.
func serveLAM(t *testing.T) (dialer, *publishertest.Receiver) {
	wire := pipenet.New()
	return wire.Dialer("node"), serveReceiver(t, wire, "lam:80")
}

// inBackground starts run. stop cancels it, and returns once it has ended.
func inBackground(run func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// A node that was restarted while its alarm was out clears it when there is a leader, under the name that it was told by, though the
// connector was renamed meanwhile; and a LAM that is away gets it once it is back.
func TestTheNoLeaderAlarmOutlivesTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		dir := t.TempDir()
		f := newFakeCluster(t, 3, "secondary", "primary").seeded("")
		f.lead("", "")
		life := func() (end func()) {
			n := nodeOf(f, dial)
			n.opts.Node.DataDir = dir
			return inBackground(n.alarms.Run)
		}
		end := life()
		lam.SetFaults(publishertest.Faults{Status: 503})
		pass(defaultPatience + time.Minute)
		wantAlarms(t, lam, "while the LAM is away")
		lam.SetFaults(publishertest.Faults{})
		pass(40 * time.Second)
		wantAlarms(t, lam, "once it is back", 5)
		end()
		pass(time.Minute)
		end = life()
		pass(30 * time.Second)
		wantAlarms(t, lam, "after a restart", 5)
		pass(defaultPatience)
		wantAlarms(t, lam, "OutageAlertAfter after a restart, within a quarter of an hour", 5)
		end()
		f.lead("primary", cluster.CauseReelected)
		f.seeded(`"ConnectorDescription": "x",`)
		text := strings.Replace(settingsText(""), `"test"`, `"renamed"`, 1)
		f.withSettings(text)
		end = life()
		pass(stableTerm + 2*time.Second)
		wantAlarms(t, lam, "once there is a leader", 5, 0)
		end()
		end = life()
		pass(time.Hour)
		wantAlarms(t, lam, "once it was cleared", 5, 0)
		if _, ids := alarmsAt(lam); ids[0] != "scomconnector::test::noleader" {
			t.Errorf("the alarm is %s, want the name that it was raised under", ids[0])
		}
		end()
	})
}

// Without a leader, a restarted node has the state of its last snapshot, or none.
func TestARestartedNodeSendsTheNoLeaderAlarmWithTheLastSettings_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, snapshot := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			dial, lam := serveLAM(t)
			dir := t.TempDir()
			live := func(f *fakeCluster, d time.Duration) *node {
				n := nodeOf(f, dial)
				n.opts.Node.DataDir = dir
				n.settingsFile = newSettingsFile(n.opts)
				n.status()
				ctx, cancel := context.WithTimeout(t.Context(), d)
				defer cancel()
				go n.persistActiveCopy(ctx)
				n.alarms.Run(ctx)
				return n
			}
			before := newFakeCluster(t, 3, "secondary", "primary").seeded("")
			unnamed := strings.Replace(settingsText(""), `"ConnectorName": "test"`, `"OutageAlertAfter": 900`, 1)
			before.apply(state.SetConfig{ExpectedVersion: 1, Text: []byte(unnamed), At: time.Now()})
			before.apply(state.SetManagementGroup{Name: "LEARNED"})
			live(before, time.Second)

			after := newFakeCluster(t, 3, "secondary", "primary")
			if snapshot {
				after.seeded("")
			}
			after.lead("", "")
			live(after, time.Second)
			live(after, 14*time.Minute)
			if got, _ := alarmsAt(lam); len(got) > 0 {
				t.Errorf("snapshot %v: got %v before the last OutageAlertAfter was over", snapshot, got)
			}
			live(after, 16*time.Minute)
			if got, ids := alarmsAt(lam); !slices.Equal(ids, []string{"scomconnector::LEARNED::noleader"}) {
				t.Errorf("snapshot %v: got %v of %q, want an alarm with the management group's name", snapshot, got, ids)
			}

			restored := live(newFakeCluster(t, 3, "secondary", "primary").seeded(""), time.Second)
			if saved, err := restored.opts.Node.ReadActiveCopy(); saved.Version != 1 {
				t.Errorf("under a leader with older settings: got the copy of version %d (%v), want 1", saved.Version, err)
			}
		})
	}
}

func TestTheAlarmsThatRelease070LeftOpenAreCleared(t *testing.T) {
	for name, c := range map[string]struct {
		live func(context.Context, *node)
		want []string
	}{
		"a member": {
			live: func(ctx context.Context, n *node) { n.alarms.Run(ctx) },
			want: []string{"prod::noleader", "prod::stopped-secondary", "test::stopped-primary"},
		},
		"a retired machine": {
			live: func(ctx context.Context, n *node) { alarm.WithdrawAll(ctx, n.alarmSenderConfig(), n.settingsOnDisk()) },
			want: []string{"prod::noleader", "prod::scom-outage", "test::stopped-primary"},
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			dial, lam := serveLAM(t)
			dir := t.TempDir()
			must(t, os.CopyFS(dir, os.DirFS("alarm/testdata/files/v0.7.0")))
			for range 2 { // the second start repeats no clear
				n := nodeOf(newFakeCluster(t, 3, "primary", "primary").seeded(""), dial)
				n.opts.Node.DataDir = dir
				n.opts.ClusterText = []byte(settingsText(""))
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				c.live(ctx, n)
				cancel()
			}
			severities, ids := alarmsAt(lam)
			for i := range ids {
				ids[i] = strings.TrimPrefix(ids[i], "scomconnector::")
			}
			slices.Sort(ids)
			if !slices.Equal(ids, c.want) || !slices.Equal(severities, []int{0, 0, 0}) {
				t.Errorf("%s: got %v of %q, want one clear of each of %q", name, severities, ids, c.want)
			}
		})
	}
}

func TestTheNoLeaderAlarmWaitsForOutageAlertAfterAndAtLeastAMinute(t *testing.T) {
	for more, want := range map[string]time.Duration{
		``:                          defaultPatience,
		`"OutageAlertAfter": 10,`:   time.Minute,
		`"OutageAlertAfter": 7200,`: 2 * time.Hour,
		`"AmountOfTimeouts": 1,`:    defaultPatience,
	} {
		synctest.Test(t, func(t *testing.T) {
			dial, lam := serveLAM(t)
			f := newFakeCluster(t, 3, "secondary", "primary").seeded(more)
			f.lead("", "")
			defer inBackground(nodeOf(f, dial).alarms.Run)()
			pass(want - time.Second)
			wantAlarms(t, lam, fmt.Sprintf("with %q, before %v", more, want))
			pass(3 * time.Second)
			wantAlarms(t, lam, fmt.Sprintf("with %q, after %v", more, want), 5)
		})
	}
}

// A node that stops, or a leader that is lost for less than OutageAlertAfter, is no alarm.
func TestAShortLackOfALeaderIsNotTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dial, lam := serveLAM(t)
		f := newFakeCluster(t, 3, "secondary", "primary").seeded("")
		n := nodeOf(f, dial)
		defer inBackground(n.alarms.Run)()
		for range 5 {
			f.lead("", "")
			pass(defaultPatience - 10*time.Second)
			f.lead("primary", cluster.CauseReelected)
			pass(stableTerm + 2*time.Second)
		}
		n.stopping.Store(true)
		f.lead("", "")
		pass(2 * defaultPatience)
		wantAlarms(t, lam, "after short outages and a stop")
	})
}

// What a node without a leader says is so, and what it advises is possible.
func TestWhatALeaderlessNodeSays(t *testing.T) {
	at := time.Now().Add(time.Hour)
	maintenance := func(id string) func(*fakeCluster) {
		return func(c *fakeCluster) { c.apply(state.SetMaintenance{Node: id, On: true}) }
	}
	away := func(c *fakeCluster, ids ...string) {
		for _, id := range ids {
			c.change(id, func(m *cluster.MemberView) { m.Fault = "timeout" })
		}
	}
	gone := func(nodes ...string) string {
		return wording.NodesDown.Fill(wording.Facts{Node: strings.Join(nodes, " and "), Count: len(nodes)})
	}
	barred := func(node string) string {
		return wording.NodesInMaintenance.Fill(wording.Facts{Node: node, Count: 1}) + ", and "
	}
	explained := func(kind cluster.Impasse, leader string) string {
		return kind.Cause().Wording().Explanation.Fill(wording.Facts{Leader: leader})
	}
	advice := func(kind cluster.Impasse, away ...string) string {
		self := cluster.Member{NodeID: "secondary", Url: "http://secondary:8085"}
		a := cluster.Advice{Impasse: kind, DownNodes: away, ActOn: self, TakeoverAt: at}
		if kind == cluster.ImpasseMaintenance {
			a.MaintenanceNode = "primary"
		}
		return a.String()
	}
	passing, startPrimary, noElection := cluster.ImpasseTransient, advice(cluster.ImpasseNodesDown, "primary"), cluster.ImpasseNoElection
	for name, c := range map[string]struct {
		members  int
		is       func(*fakeCluster)
		leader   string
		what, do string
		works    bool
	}{
		"a leader":                     {3, nil, "primary", "", "", true},
		"a witness leads for a moment": {3, func(c *fakeCluster) { away(c, "primary") }, "witness", explained(passing, "witness"), advice(passing), false},
		"one in maintenance leads": {3, func(c *fakeCluster) { maintenance("primary")(c); away(c, "witness") }, "primary",
			barred("primary") + gone("witness"), advice(cluster.ImpasseMaintenance), false},
		"this node is in maintenance": {2, func(c *fakeCluster) { maintenance("secondary")(c); away(c, "primary") }, "",
			barred("secondary") + gone("primary"), startPrimary, false},
		"the one that is away is in maintenance": {3, func(c *fakeCluster) { maintenance("primary")(c); away(c, "primary", "witness") }, "",
			gone("primary", "witness"), advice(cluster.ImpasseNodesDown, "primary", "witness"), false},
		"a pair, patient": {2, func(c *fakeCluster) {
			away(c, "primary")
			c.view.TakeoverPreview = cluster.TakeoverPreview{Possible: true, AutomaticAt: at}
		}, "",
			gone("primary"), advice(cluster.ImpasseTakeoverDue), false},
		"a pair, not by itself": {2, func(c *fakeCluster) {
			away(c, "primary")
			c.view.TakeoverPreview = cluster.TakeoverPreview{Possible: true}
		}, "",
			gone("primary"), advice(cluster.ImpasseLeaderLost, "primary"), false},
		"electing": {3, func(c *fakeCluster) {
			away(c, "primary")
			c.view.TakeoverPreview = cluster.TakeoverPreview{Possible: true, LastLeaderContact: time.Now()}
		}, "",
			explained(passing, ""), cluster.Advice{Impasse: passing, Detail: "this takes a second or two"}.String(), false},
		"electing for long": {3, func(c *fakeCluster) {
			away(c, "primary")
			c.view.TakeoverPreview = cluster.TakeoverPreview{Possible: true, LastLeaderContact: time.Now().Add(-time.Minute)}
		}, "",
			explained(noElection, ""), advice(noElection), false},
		"most nodes are there, but not most voters": {3, func(c *fakeCluster) {
			away(c, "primary")
			c.change("witness", func(m *cluster.MemberView) { m.Suffrage = "nonvoter" })
		}, "", gone("primary"), startPrimary, false},
		"all are there": {3, nil, "", explained(noElection, ""), advice(noElection), false},
		"an alarm": {2, func(c *fakeCluster) { away(c, "primary"); c.view.Alarm = "a full disk" }, "",
			wording.AlsoAlarm.Fill(wording.Facts{Subject: gone("primary"), Detail: "a full disk"}), startPrimary, false},
		"waiting": {3, func(c *fakeCluster) { away(c, "primary", "witness"); c.view.WaitingFor = "waiting for primary" }, "",
			"waiting for", advice(cluster.ImpasseNodesDown, "primary", "witness"), false},
		"an etcd that is full": {2, func(c *fakeCluster) {
			c.view.Stall = cluster.Stall{Text: "etcd is full", Remedy: "free it"}
		}, "primary", "etcd is full", "free it", false},
		"waiting for an etcd": {2, func(c *fakeCluster) {
			c.view.WaitingFor, c.view.Remedy = "etcd does not answer", "mend it"
		}, "", "etcd does not answer", "mend it", false},
	} {
		f := newFakeCluster(t, c.members, "secondary", "primary")
		if c.is != nil {
			c.is(f)
		}
		f.lead(c.leader, cluster.CauseReelected)
		v := f.View()
		if got := health.HasWorkingLeader(v); got != c.works {
			t.Errorf("%s: works %v, want %v", name, got, c.works)
		}
		if c.works {
			continue
		}
		what, do := health.ExplainNoLeader(v)
		wantText(t, name, what, c.what)
		wantText(t, name, do, c.do)
	}
}
