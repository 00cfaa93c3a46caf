package daemon

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/operator"
)

// A secret that cannot be read on this machine is a lack: the node could not log on. Which one is said, and never its content.
func TestASecretThatCannotBeReadIsALack(t *testing.T) {
	f := newFakeCluster(t, 2, "secondary", "primary")
	text := strings.Replace(settingsText(`"AuthTokenRequired": true, "AuthTokenCode": "env:SC_TEST_NO_TOKEN",`), "plain:p", "env:SC_TEST_NO_PASSWORD", 1)
	f.withSettings(text)
	a := nodeOf(f, nil).failover.Prober.ProbeReadiness(t.Context())
	wantText(t, "what it lacks", a.Problems(), "secondary could not log on to SCOM", "SC_TEST_NO_PASSWORD is not set",
		"could not post to destination default", "SC_TEST_NO_TOKEN is not set")
	if a.CanDeliverAny() || a.CanDeliverTo("alerts/default") {
		t.Errorf("it says that it can work: %+v", a)
	}
}

// One secret of several is none: with the others it could do the work.
func TestASecretOfASpareIsNoLack(t *testing.T) {
	answers := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer answers.Close()
	f := newFakeCluster(t, 2, "secondary", "primary")
	f.withSettings(`{"ScomServers": [
		{"ScomAddressHost": "scom2", "Url": "http://scom2:80/OperationsManager", "Domain": "D", "UserId": "u2", "Password": "env:SC_TEST_NO_PASSWORD"},
		{"ScomAddressHost": "scom", "Url": "http://scom:80/OperationsManager", "Domain": "D", "UserId": "u", "Password": "plain:p"}],
		"MoogServers": [{"MoogUrl": "http://lam2:80/events", "Username": "u", "Password": "env:SC_TEST_NO_PASSWORD"},
			{"MoogUrl": "http://lam:80/events"}], "ConnectorName": "test"}`)
	a := nodeOf(f, func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, answers.Listener.Addr().String())
	}).failover.Prober.ProbeReadiness(t.Context())
	if a.Problems() != "" || !a.CanDeliverAny() {
		t.Errorf("it lacks %q", a.Problems())
	}
}

// Who stands by says on its page that it could not log on: once it leads, that is too late.
func TestANodeThatStandsByTellsOfASecretItCannotRead(t *testing.T) {
	for self, want := range map[string]v1.Level{"secondary": v1.Degraded, "witness": v1.OK} {
		f := newFakeCluster(t, 3, self, "primary")
		f.withSettings(strings.Replace(settingsText(""), "plain:p", "env:SC_TEST_NO_PASSWORD", 1))
		f.lead("primary", cluster.CauseReelected)
		v := nodeOf(f, nil).status().Verdict
		if v.Level != want || strings.Contains(v.Text, "SC_TEST_NO_PASSWORD is not set for this process.") != (want == v1.Degraded) {
			t.Errorf("%s: got %s %q, want %s", self, v.Level, v.Text, want)
		}
	}
}

// Several who ask at a time are answered by one look, and the answer is old after ten seconds.
func TestWhatANodeCanDoIsLookedAtOnceInTenSeconds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var dials atomic.Int64
		f := newFakeCluster(t, 2, "secondary", "primary").seeded("")
		n := nodeOf(f, func(context.Context, string, string) (net.Conn, error) {
			dials.Add(1)
			time.Sleep(time.Second)
			return nil, errors.New("connection refused")
		})
		request := []byte(`{"ask":"work"}`)
		for range 5 {
			go n.serveRequest(context.Background(), "primary", request) //nolint:errcheck // only that it looks counts
		}
		synctest.Sleep(5 * time.Second)
		if got := dials.Load(); got != 2 {
			t.Errorf("five questions at a time led to %d connections, want one to SCOM and one to the LAM", got)
		}
		synctest.Sleep(10 * time.Second)
		if a := n.failover.Prober.ProbeReadiness(t.Context()); !strings.Contains(a.Problems(), "cannot reach SCOM") || dials.Load() != 4 {
			t.Errorf("later: %+v after %d connections, want that it looks again", a, dials.Load())
		}
	})
}

// A network that swallows everything delays the answer by no more than the asking node waits.
func TestAProbeIsBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeCluster(t, 2, "secondary", "primary").seeded("")
		n := nodeOf(f, func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		begun := time.Now()
		a := n.failover.Prober.ProbeReadiness(t.Context())
		wantText(t, "what it lacks", a.Problems(), "cannot reach SCOM", "cannot reach destination default")
		if took := time.Since(begun); took > rpc.Timeout-500*time.Millisecond {
			t.Errorf("it took %v, and who asks waits for %v", took, rpc.Timeout)
		}
	})
}

// Where polling is switched off there is nothing that a node could lack.
func TestWithoutPollingNothingIsLacking(t *testing.T) {
	n := nodeOf(newFakeCluster(t, 2, "secondary", "primary").seeded(`"IsActiveAlertPolling": false,`), nil)
	if a := n.failover.Prober.ProbeReadiness(t.Context()); a.Problems() != "" || !a.CanDeliverTo("alerts/default") {
		t.Errorf("got %+v", a)
	}
}

// Whoever takes over by itself must be able to work and must not hear from the other one by any way, whatever that says.
func TestWhoMayTakeOverByItself(t *testing.T) {
	scom := httptest.NewServer(http.NotFoundHandler()) // it is only connected to, as a LAM
	defer scom.Close()
	console := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusUnauthorized) }))
	defer console.Close()
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) }))
	defer page.Close()
	secure := httptest.NewTLSServer(http.NotFoundHandler())
	defer secure.Close()
	reach := func(servers map[string]*httptest.Server) func(context.Context, string, string) (net.Conn, error) {
		return func(ctx context.Context, network, addr string) (net.Conn, error) {
			host, _, _ := net.SplitHostPort(addr)
			if s := cmp.Or(servers[addr], servers[host]); s != nil {
				return (&net.Dialer{}).DialContext(ctx, network, s.Listener.Addr().String())
			}
			return nil, errors.New("connection refused")
		}
	}
	all := map[string]*httptest.Server{"scom": console, "lam": scom}
	with := func(host string, s *httptest.Server) map[string]*httptest.Server {
		return map[string]*httptest.Server{"scom": console, "lam": scom, host: s}
	}
	for name, c := range map[string]struct {
		reaches map[string]*httptest.Server
		want    string
	}{
		"all well":                        {all, ""},
		"no settings":                     {all, "has no settings"},
		"no SCOM":                         {map[string]*httptest.Server{"lam": scom}, "cannot reach SCOM"},
		"no LAM":                          {map[string]*httptest.Server{"scom": console}, "cannot reach destination default"},
		"the other one answers, with 500": {with("primary", page), "primary responds at http://primary:8085"},
		"only its cluster port answers":   {with("primary:8086", secure), "primary responds at primary:8086"},
		"the other one answers in TLS":    {with("primary", secure), "primary responds at http://primary:8085"},
	} {
		stored := newFakeCluster(t, 2, "secondary", "primary")
		if name != "no settings" {
			stored.seeded("")
		}
		restarted := newFakeCluster(t, 2, "secondary", "primary") // it has applied nothing yet
		err := nodeOf(restarted, reach(c.reaches)).mayTakeOver(t.Context(), stored.View().State.Config())
		if c.want == "" && err != nil || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// A takeover by an operator is refused while the other node's page says that it leads.
func TestTakeoverIsRefusedWhileTheOtherPageSaysItLeads(t *testing.T) {
	for _, code := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/leader" {
				t.Errorf("asked for %s", r.URL.Path)
			}
			w.WriteHeader(code)
		}))
		f := newFakeCluster(t, 2, "secondary", "")
		o := nodeOf(f, func(ctx context.Context, network, _ string) (net.Conn, error) {
			return (&net.Dialer{}).DialContext(ctx, network, page.Listener.Addr().String())
		}).leadership
		_, err := carryOut(t.Context(), o, nil, true)
		if alive := code == http.StatusOK; (err != nil) != alive || alive && !strings.Contains(err.Error(), "primary reports") {
			t.Errorf("its page answers %d: got %v", code, err)
		}
		page.Close()
	}
}

// Settings are refused for what any member in contact finds wrong, by its name; who is away is named and keeps nobody.
func TestEveryMemberInContactChecksTheSettings(t *testing.T) {
	bad := operator.SettingsCheck{Faults: []string{"SCOMConnectorConfig.json:3: Password: no such file", "SCOMConnectorConfig.json:4: other"}}
	for name, c := range map[string]struct {
		text      string
		secondary any
		away      bool
		unchecked []string
		want      []string // in the error; none: it is taken
	}{
		"all agree":        {settingsText(""), operator.SettingsCheck{}, false, nil, nil},
		"one is away":      {settingsText(""), bad, true, []string{"secondary"}, nil},
		"one fails":        {settingsText(""), errors.New("connection reset"), false, []string{"secondary"}, nil},
		"one finds faults": {settingsText(""), bad, false, nil, []string{"\non secondary: SCOMConnectorConfig.json:3: Password: no such file", "\non secondary: SCOMConnectorConfig.json:4"}},
		"wrong for all":    {settingsText(`"Filtr": 1,`), operator.SettingsCheck{}, false, nil, []string{"\nSCOMConnectorConfig.json:2: Filtr"}},
	} {
		f := newFakeCluster(t, 3, "primary", "primary")
		f.answer("secondary", c.secondary)
		f.answer("witness", operator.SettingsCheck{})
		if c.away {
			f.change("secondary", func(m *cluster.MemberView) { m.Fault = "timeout" })
		}
		n := nodeOf(f, nil)
		applied, err := operator.Settings{Cluster: n.cluster, Log: n.log}.Apply(t.Context(), api.SettingsChange{Text: []byte(c.text)})
		unchecked := applied.Unchecked
		if (err != nil) != (len(c.want) > 0) || !slices.Equal(unchecked, c.unchecked) {
			t.Errorf("%s: got %q, %v; want %q", name, unchecked, err, c.unchecked)
		}
		for _, w := range c.want {
			if err != nil && !strings.Contains(err.Error(), w) {
				t.Errorf("%s: got %v, want %q in it", name, err, w)
			}
		}
		if len(c.want) == 0 && !c.away && !slices.Contains(f.asked, "witness settings") {
			t.Errorf("%s: asked %q, not the witness", name, f.asked)
		}
	}
}

// A witness reads the settings, but has none of the secrets that they name.
func TestAWitnessChecksTheTextAlone(t *testing.T) {
	text := []byte(strings.Replace(settingsText(""), "plain:p", "env:SC_TEST_NO_PASSWORD", 1))
	for id, faults := range map[string]int{"secondary": 1, "witness": 0} {
		if o := operator.CheckSettings(nodeOf(newFakeCluster(t, 3, id, "primary"), nil).opts.Node, text, nil); len(o.Faults) != faults {
			t.Errorf("%s finds %q, want %d faults", id, o.Faults, faults)
		}
	}
}

// deadlined is a cluster that wants a deadline with each transfer.
type deadlined struct {
	*fakeCluster
	ordered int
}

func (c *deadlined) Transfer(ctx context.Context, to string, why cluster.Reason) error {
	c.ordered++
	if end, ok := ctx.Deadline(); !ok || time.Until(end) > 10*time.Second {
		c.t.Errorf("the handover to %s (%s) has no deadline of 10 s", to, why.Cause)
	}
	return c.fakeCluster.Transfer(ctx, to, why)
}

// While an order has no end a node decides nothing else: no fail-back, no end of maintenance.
func TestAHandoverForLackOfWorkHasADeadline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := &deadlined{fakeCluster: newFakeCluster(t, 2, "primary", "primary").seeded("")}
		f.answer("secondary", fit(1))
		n := nodeIn(f, f.View(), nil)
		defer troubled(t, n, "SCOM is away")()
		defer inBackground(n.failover.Run)()
		pass(6 * time.Minute)
		if f.ordered != 1 {
			t.Errorf("%d handovers were ordered, want one", f.ordered)
		}
	})
}

func TestALeaderWithoutItsSecretHandsOverOnceTheStandbyIsReady(t *testing.T) {
	for _, text := range []string{
		strings.Replace(settingsText(""), "plain:p", "env:SC_TEST_NO_PASSWORD", 1),
		settingsText(`"AuthTokenRequired": true, "AuthTokenCode": "env:SC_TEST_NO_TOKEN",`),
		settingsText(`"KeyOfANewerRelease": 1,`),
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeCluster(t, 2, "primary", "primary")
			f.Propose(t.Context(), state.SetConfig{Text: []byte(text), At: time.Now()})
			f.answer("secondary", cut(1))
			n := nodeOf(f, nil)
			defer troubled(t, n, "unused")()
			defer inBackground(n.failover.Run)()
			pass(3 * time.Second)
			early := f.handedOver()
			f.answer("secondary", fit(1))
			pass(2 * time.Second)
			if got := f.handedOver(); len(early) != 0 || len(got) != 1 {
				t.Errorf("got %q before the standby was ready, and %q afterwards, with %s", early, got, text)
			}
		})
	}
}
