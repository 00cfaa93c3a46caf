package delivery

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/health"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alarms"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/logbuf"
	"scomconnector/test/pipenet"
)

// solo is a cluster of one node, whose proposals take effect at once.
type solo struct {
	cluster.Coordinator
	cluster.Peers
	state *state.State

	mu   sync.Mutex // guards term
	term uint64
}

func (c *solo) View() cluster.View {
	return cluster.View{NodeID: "primary", Leader: "primary", Leading: true, State: c.state}
}

func (c *solo) Propose(_ context.Context, op state.Op) (state.Result, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, is := op.(state.TermStart); is {
		c.term++
	}
	command, err := state.Encode(state.Command{Token: state.Token{Epoch: state.Epoch{Number: 1, Node: "primary"}, Term: c.term}, Op: op})
	if err != nil {
		return state.Result{}, err
	}
	res, _, err := c.state.Apply(c.term, 0, command)
	return res, err
}

func (c *solo) must(t *testing.T, op state.Op) {
	t.Helper()
	if res, err := c.Propose(t.Context(), op); err != nil || res.Err != nil {
		t.Fatal(err, res.Err)
	}
}

func newSolo(t *testing.T) *solo {
	c := &solo{state: state.New()}
	c.must(t, state.TermStart{Node: "primary", ClusterID: "c", Cause: string(cluster.CauseFormed), At: time.Now()})
	return c
}

// siteSettings returns the settings of a site, with the additional keys in more.
func siteSettings(more string) []byte {
	return []byte(`{"ScomServers": [{"ScomAddressHost": "scom", "Url": "http://scom:80/OperationsManager", "Domain": "CONTOSO", "UserId": "svc-moogsoft",
		"Password": "plain:` + scomtest.DefaultAccount.Password + `"}], "MoogServers": [{"MoogUrl": "http://lam:80/events"}], ` + more + ` "ConnectorName": "test"}`)
}

// site is a Runner between a simulated console, a LAM and a webhook that accepts one event per
// request. It runs in a synctest bubble.
type site struct {
	*Runner
	t       *testing.T
	cluster *solo
	group   *scomtest.Group
	lam     *publishertest.Receiver
	hook    *publishertest.Receiver
	console *scomtest.Console
	wire    *pipenet.Net
	changes logbuf.Buffer
}

func newSite(t *testing.T, more string) *site {
	group := scomtest.New(scomtest.Options{Groups: map[string][]string{"Contoso.SQL": {"11111111-0000-0000-0000-000000000001"}}})
	s := &site{t: t, cluster: newSolo(t), group: group, lam: publishertest.New(publishertest.Options{})}
	wire, console := pipenet.New(), s.group.Console(scomtest.ConsoleOptions{})
	s.console, s.hook = console, publishertest.NewWebhook(publishertest.Webhook{Body: "object"})
	s.wire = wire
	s.serve("scom:80", console.Serve)
	s.serve("lam:80", s.lam.Serve)
	s.serve("hook:80", s.hook.Serve)
	s.configure(more)
	node := &settings.Node{NodeID: "primary", Role: cluster.Primary, AdvertiseUrl: "http://primary:8085"}
	log, reg := hclog.NewNullLogger(), prometheus.NewRegistry()
	s.Runner = New(Config{
		DataLostAt: func() time.Time { return time.Time{} },
		Node:       node, Cluster: s.cluster, Settings: settings.NewCurrent(s.cluster.state, "", func(*settings.Cluster) {}),
		Recorder: trace.New(trace.Config{Node: node, Cluster: s.cluster, Peers: rpc.New(s.cluster, "primary", "test"), Log: log}),
		Health:   health.New(time.Now()), Alarms: func([]string) []alarms.Alarm { return nil }, Dial: wire.Dialer("primary"),
		Log: log, ChangeLog: hclog.New(&hclog.LoggerOptions{Output: &s.changes}), Registry: reg, PublisherMetrics: publisher.NewMetrics(reg),
	})
	t.Cleanup(func() { s.Close(); console.Close(); s.lam.Close(); s.hook.Close() })
	return s
}

func (s *site) serve(addr string, serve func(net.Listener)) {
	ln, err := s.wire.Listen(addr)
	if err != nil {
		s.t.Fatal(err)
	}
	serve(ln)
}

func (s *site) configure(more string) {
	s.cluster.must(s.t, state.SetConfig{ExpectedVersion: s.cluster.state.ConfigVersionNumber(), Text: siteSettings(more), At: time.Now()})
}

// edit replaces texts in the settings, given in pairs.
func (s *site) edit(pairs ...string) {
	s.t.Helper()
	old := s.cluster.state.Config()
	text := strings.NewReplacer(pairs...).Replace(string(old.Text))
	if _, faults := settings.ParseCluster("f", []byte(text), settings.Options{}); faults.Err() != nil || text == string(old.Text) {
		s.t.Fatalf("the edit %q changes nothing, or is refused: %v", pairs, faults.Err())
	}
	s.cluster.must(s.t, state.SetConfig{ExpectedVersion: old.Version, Text: []byte(text), At: time.Now()})
}

// lead begins a term. handOver ends it in good order, and returns when Lead has.
func (s *site) lead() (handOver func()) {
	s.cluster.must(s.t, state.TermStart{Node: "primary", ClusterID: "c", Cause: string(cluster.CauseTransfer), At: time.Now()})
	finish, done := make(chan struct{}), make(chan error, 1)
	term := cluster.Term{Token: s.cluster.state.Token(), Propose: s.cluster.Propose, Finish: finish}
	go func() { done <- s.Lead(s.t.Context(), term) }()
	return func() {
		close(finish)
		if err := <-done; err != nil {
			s.t.Error(err)
		}
	}
}

// pass lets simulated time go by.
func (s *site) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (s *site) await(what string, cond func() bool) {
	s.t.Helper()
	for began := time.Now(); !cond(); s.pass(50 * time.Millisecond) {
		if time.Since(began) > 10*time.Minute {
			s.t.Fatalf("not within ten minutes: %s", what)
		}
	}
}
