package daemon

import (
	"context"
	"net"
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
	"scomconnector/test/testmain"
)

// defaultPatience is the default of OutageAlertAfter.
const defaultPatience = 5 * time.Minute

// stableTerm is how long a term must last to end an outage.
const stableTerm = 10 * time.Second

// pipes is a listener in memory: in a bubble real sockets do not settle.
type pipes struct {
	queue chan net.Conn
	done  chan struct{}
}

func newPipes() *pipes { return &pipes{make(chan net.Conn), make(chan struct{})} }

func (p *pipes) Accept() (net.Conn, error) {
	select {
	case c := <-p.queue:
		return c, nil
	case <-p.done:
		return nil, net.ErrClosed
	}
}

func (p *pipes) Close() error   { close(p.done); return nil }
func (p *pipes) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 80} }

func (p *pipes) dial(ctx context.Context, _, _ string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case p.queue <- far:
		return near, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// told lists what the LAM has got of the alarm: severities and signatures.
func alarmsAt(l *publishertest.Receiver) (severities []int, ids []string) {
	for _, e := range l.Received() {
		severities = append(severities, e.Severity)
		if !slices.Contains(ids, e.ExternalID) {
			ids = append(ids, e.ExternalID)
		}
	}
	return severities, ids
}

// serveLAM starts a LAM that ends with the test.
func serveLAM(t *testing.T) (*pipes, *publishertest.Receiver) {
	wire, lam := newPipes(), publishertest.New(publishertest.Options{})
	lam.Serve(wire)
	t.Cleanup(lam.Close)
	return wire, lam
}

// runAlarms runs the node's alarms in the background. stop returns once they have ended.
func runAlarms(n *node) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { n.alarms.Run(ctx) })
	return func() {
		cancel()
		running.Wait()
	}
}

// A node that was restarted while its alarm was out clears it when there is a leader, under the name that it was told by, though the
// connector was renamed meanwhile; and a LAM that is away gets it once it is back.
func TestTheNoLeaderAlarmOutlivesTheProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		dir := t.TempDir()
		f := newFakeCluster(t, 3, "secondary", "primary").seeded("")
		f.lead("", "")
		life := func() (end func()) {
			n := nodeOf(f, wire.dial)
			n.opts.Node.DataDir = dir
			return runAlarms(n)
		}
		want := func(what string, severities ...int) {
			t.Helper()
			got, ids := alarmsAt(lam)
			if !slices.Equal(got, severities) || len(ids) > 1 || len(ids) == 1 && ids[0] != "scomconnector::test::noleader" {
				t.Fatalf("%s: the LAM has got %v of %q, want %v", what, got, ids, severities)
			}
		}
		end := life()
		lam.SetFaults(publishertest.Faults{Status: 503})
		pass(defaultPatience + time.Minute)
		want("while the LAM is away")
		lam.SetFaults(publishertest.Faults{})
		pass(40 * time.Second)
		want("once it is back", 5)
		end()
		pass(time.Minute)
		end = life()
		pass(30 * time.Second)
		want("after a restart", 5)
		pass(defaultPatience)
		want("OutageAlertAfter after a restart, within a quarter of an hour", 5)
		end()
		f.lead("primary", cluster.CauseReelected)
		f.seeded(`"ConnectorDescription": "x",`)
		f.mu.Lock()
		text := strings.Replace(settingsText(""), `"test"`, `"renamed"`, 1)
		f.apply(state.SetConfig{ExpectedVersion: 2, Text: []byte(text), At: time.Now()})
		f.mu.Unlock()
		end = life()
		pass(stableTerm + 2*time.Second)
		want("once there is a leader", 5, 0)
		end()
		end = life()
		pass(time.Hour)
		want("once it was cleared", 5, 0)
		end()
	})
}

// Without a leader, a restarted node has the state of its last snapshot, or none.
func TestARestartedNodeSendsTheNoLeaderAlarmWithTheLastSettings_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, snapshot := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			wire, lam := serveLAM(t)
			dir := t.TempDir()
			live := func(f *fakeCluster, d time.Duration) *node {
				n := nodeOf(f, wire.dial)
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
			wire, lam, dir := newPipes(), publishertest.New(publishertest.Options{}), t.TempDir()
			lam.Serve(wire)
			defer lam.Close()
			if err := os.CopyFS(dir, os.DirFS("alarm/testdata/files/v0.7.0")); err != nil {
				t.Fatal(err)
			}
			for range 2 { // the second start repeats no clear
				n := nodeOf(newFakeCluster(t, 3, "primary", "primary").seeded(""), wire.dial)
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
			wire, lam := serveLAM(t)
			f := newFakeCluster(t, 3, "secondary", "primary").seeded(more)
			f.lead("", "")
			defer runAlarms(nodeOf(f, wire.dial))()
			pass(want - time.Second)
			before, _ := alarmsAt(lam)
			pass(3 * time.Second)
			if after, _ := alarmsAt(lam); len(before) > 0 || !slices.Equal(after, []int{5}) {
				t.Errorf("with %q: got %v before %v and %v after it, want one alarm after it", more, before, want, after)
			}
		})
	}
}

// A node that stops, or a leader that is lost for less than OutageAlertAfter, is no alarm.
func TestAShortLackOfALeaderIsNotTold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wire, lam := serveLAM(t)
		f := newFakeCluster(t, 3, "secondary", "primary").seeded("")
		n := nodeOf(f, wire.dial)
		defer runAlarms(n)()
		for range 5 {
			f.lead("", "")
			pass(defaultPatience - 10*time.Second)
			f.lead("primary", cluster.CauseReelected)
			pass(stableTerm + 2*time.Second)
		}
		n.stopping.Store(true)
		f.lead("", "")
		pass(2 * defaultPatience)
		if got, _ := alarmsAt(lam); len(got) > 0 {
			t.Errorf("the LAM has got %v", got)
		}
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
