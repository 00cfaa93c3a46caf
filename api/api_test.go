package api

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/api/page"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/test/logbuf"
)

// node is a handler whose facts a test may change.
type node struct {
	status    v1.Status
	read      func() v1.Status // nil: status
	ready     []string
	unfit     []string
	leads     bool
	operators string // token
	callers   string // token
	muters    string // token
	addresses func() ([]net.Addr, error)
	settings  fakeSettings
	parked    fakeParked
	office    fakeOffice
	closes    fakeCloses
	previews  atomic.Int32 // calls of PreviewMute
	levels    fakeLevels
	cursors   fakeCursors
	try       fakeTry
	past      v1.History
	people    fakePeople
	leader    fakeLeader
	listed    []netip.Prefix // Config.NoTokenFrom; if nil, see handler
	log       logbuf.Buffer
}

// secret is a token that stays; empty: there is none.
func secret(content string) TokenFunc {
	if content == "" {
		return nil
	}
	return func() string { return content }
}

func (n *node) handler(token string) Handlers {
	reg := prometheus.NewRegistry()
	c := prometheus.NewCounter(prometheus.CounterOpts{Name: "scomconnector_test_total", Help: "a series"})
	reg.MustRegister(c)
	c.Add(3)
	n.office.status = n.current
	// Most tests are not about access, so a node without these tokens admits every client.
	listed := n.listed
	if listed == nil && token == "" && n.callers == "" {
		listed = []netip.Prefix{netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0")}
	}
	return New(Config{NoTokenFrom: listed, ReadToken: secret(token), OperatorToken: secret(n.operators), CallbackToken: secret(n.callers),
		MuteToken:         secret(n.muters),
		OperatorTokenFile: "/etc/scomconnector/operator-token", Location: time.FixedZone("CET", 3600), Addresses: n.addresses}, Deps{
		Status: n.current, ReadinessProblems: func() []string { return n.ready }, LivenessProblems: func() []string { return n.unfit },
		IsLeader: func() bool { return n.leads }, Gatherer: reg,
		Settings: &n.settings, Parked: &n.parked, Leadership: &n.office, Closes: &n.closes, LogLevels: &n.levels,
		Cursors: &n.cursors, Log: hclog.New(&hclog.LoggerOptions{Output: &n.log}),
		Records: n, Actions: n, Senders: n, Alerts: n, People: &n.people, Leader: &n.leader,
		HostNames: func() []string { return []string{"scomc1.contoso.com", "vip.contoso.com"} },
	})
}

func (*node) RecordRejected(string, v1.CloseRefusal, []alert.ID) {}
func (*node) RecordAccepted(string, alert.ID)                    {}

func (n *node) ConfirmVanished(context.Context) (v1.Vanished, error) {
	if !n.leads {
		return v1.Vanished{}, fmt.Errorf("%w; primary leads", ErrNotLeader)
	}
	return v1.Vanished{Vanished: 7}, nil
}

func (n *node) Try(ctx context.Context, o v1.TryOrder) (v1.Tried, error) { return n.try.Try(ctx, o) }

func (*node) TestSettings(context.Context, []byte, bool) ([]v1.ServerTest, error) {
	return nil, fmt.Errorf("%w: no leader is known", ErrTestNotRun)
}

func (*node) Simulate(context.Context, []byte, v1.SimulateQuery) (v1.Simulation, error) {
	return v1.Simulation{}, fmt.Errorf("%w: SCOM does not answer", ErrSimulationNotRun)
}

func (*node) ResolveDestination(name string) (string, error) {
	if name == "nowhere" {
		return "", fmt.Errorf("%w: there is no destination", ErrUnknownDestination)
	}
	return name, nil
}

func (*node) Send(_ context.Context, o v1.SendOrder, by string) (v1.Sent, error) {
	return v1.Sent{SendOrder: o, Status: v1.SentDelivered, Text: "sent for " + by}, nil
}

func (*node) SendOpen(_ context.Context, o v1.OpenOrder) (v1.OpenSent, error) {
	return v1.OpenSent{OpenOrder: o, Open: 5}, nil
}

func (n *node) History() v1.History { return n.past }

func (*node) ListJournal(_ context.Context, q v1.JournalQuery) (v1.Journal, error) {
	return v1.Journal{Missing: []v1.JournalGap{}, Entries: []v1.JournalEntry{{Kind: v1.KindPage, Name: q.Text}}}, nil
}

func (n *node) JournalResend(destination, by, text string) {
	fmt.Fprintf(&n.log, "journal: %s, by %s: %s\n", destination, by, text)
}

func (*node) Report(context.Context, v1.JournalQuery) (v1.Report, error) {
	dba := v1.TeamReport{Destination: "dba", Kind: v1.KindPage, Pages: 3, PagesByDay: []int{1, 2}}
	dba.TopAlerts = []v1.PageCount{{Name: "Disk is full", Pages: 3}}
	dba.TopServers = []v1.PageCount{{Name: "sql07", Pages: 3}}
	return v1.Report{Missing: []v1.JournalGap{}, Days: []string{"2026-01-02", "2026-01-03"}, Total: dba, ByTeam: []v1.TeamReport{dba}}, nil
}

// List has one row, which is named after the filter's text.
func (*node) List(q v1.AlertQuery) v1.AlertList {
	row := v1.AlertRow{Alert: "5d0c6c2e", Name: "open " + q.Text, Count: 1, Standing: v1.StandingPaged}
	return v1.AlertList{Rows: []v1.AlertRow{row}, Page: 1, Pages: 1}
}

func (*node) Detail(_ context.Context, id alert.ID) (v1.AlertDetail, error) {
	return v1.AlertDetail{Alert: id.String(), Name: "Disk full", Count: 1, Mute: &v1.MuteSelection{Host: "web01"}}, nil
}

func (*node) Held(alert.ID) []alert.ID            { return nil }
func (*node) Refresh(context.Context, []alert.ID) {}

func (*node) Minutes(each func(v1.HistoryMinute) error) error {
	slot := v1.HistorySlot{From: before(time.Minute), Level: v1.Stopped, Delivered: 5}
	return each(v1.HistoryMinute{HistorySlot: slot, Leaders: []string{"scomc1"}, Why: "=1+1"})
}

func ask(h http.Handler, method, target string, change ...func(*http.Request)) *httptest.ResponseRecorder {
	r := httptest.NewRequest(method, target, nil)
	for _, f := range change {
		f(r)
	}
	w := httptest.NewRecorder()
	h.ServeHTTP(w, r)
	return w
}

func TestProbes(t *testing.T) {
	n := &node{status: healthy()}
	h := n.handler("")
	for _, c := range []struct {
		path  string
		ready []string
		leads bool
		code  int
		body  string
	}{
		{"/healthz", []string{"no leader is known"}, false, 200, "alive\n"}, // which is not this node's own fault
		{"/readyz", nil, false, 200, "ready\n"},
		{"/readyz", []string{"no leader is known", "the store\nhas failed"}, false, 503, "no leader is known\nthe store has failed\n"},
		{"/leader", nil, true, 200, "leader\n"},
		{"/leader", nil, false, 503, "not the leader\n"},
	} {
		n.ready, n.leads = c.ready, c.leads
		w := ask(h, "GET", c.path)
		if w.Code != c.code || w.Body.String() != c.body {
			t.Errorf("%s with %q, %v: got %d %q, want %d %q", c.path, c.ready, c.leads, w.Code, w.Body, c.code, c.body)
		}
	}
}

// A process that cannot do its part says why, with the read token set only to those who may read.
func TestHealthzSaysWhyNot(t *testing.T) {
	n := &node{status: healthy(), unfit: []string{"this node is stopping", "the store has failed: disk full"}}
	if w := ask(n.handler(""), "GET", "/healthz"); w.Code != 503 || w.Body.String() != "this node is stopping\nthe store has failed: disk full\n" {
		t.Errorf("got %d %q", w.Code, w.Body)
	}
	h := n.handler("s3cret")
	if w := ask(h, "GET", "/healthz"); w.Code != 503 || w.Body.String() != "not alive\n" {
		t.Errorf("a stranger: got %d %q", w.Code, w.Body)
	}
	if w := ask(h, "GET", "/healthz", func(r *http.Request) { r.Header.Set("Authorization", "Bearer s3cret") }); w.Code != 503 || !strings.Contains(w.Body.String(), "disk full") {
		t.Errorf("who may read: got %d %q", w.Code, w.Body)
	}
}

func TestStatusIsWhatTheNodeSaysWithListsForNulls(t *testing.T) {
	n := &node{status: broken()}
	w := ask(n.handler(""), "GET", "/api/v1/status")
	var got v1.Status
	if err := json.Unmarshal(w.Body.Bytes(), &got); err != nil || w.Code != 200 {
		t.Fatalf("%d %v: %s", w.Code, err, w.Body)
	}
	if got.Parked.Newest[0] != n.status.Parked.Newest[0] || got.Verdict != n.status.Verdict ||
		!reflect.DeepEqual(got.Pipelines[0], n.status.Pipelines[0]) {
		t.Errorf("got %+v, want %+v", got, n.status)
	}
	n.status = v1.Status{}
	if body := ask(n.handler(""), "GET", "/api/v1/status").Body.String(); strings.Contains(body, "null") {
		t.Errorf("an empty status has a null in it: %s", body)
	}
}

func TestMetrics(t *testing.T) {
	w := ask((&node{}).handler(""), "GET", "/metrics")
	if w.Code != 200 || !strings.Contains(w.Body.String(), "\nscomconnector_test_total 3\n") {
		t.Errorf("got %d %s", w.Code, w.Body)
	}
}

func TestRefusalsHaveErrorAndHint(t *testing.T) {
	h := (&node{}).handler("secret")
	for _, c := range []struct {
		method, path string
		code         int
	}{
		{"GET", "/api/v1/nonsense", 404}, {"GET", "/api/", 404}, {"GET", "/favicon.ico", 404}, {"GET", "/api/v1/transfer", 405}, {"PUT", "/maintenance", 405}, {"GET", "/api/v1/members/witness", 405}, {"GET", "/api/v1/parked-requests/1", 405}, {"POST", "/api/v1/outbox", 405},
		{"POST", "/api/v1/status", 405}, {"POST", "/api/v1/config", 405}, {"PUT", "/api/v1/parked", 405}, {"GET", "/api/v1/parked/k", 404}, {"DELETE", "/", 405}, {"GET", "/api/v1/status", 401}, {"GET", "/", 401}, {"GET", "/metrics", 401},
	} {
		w := ask(h, c.method, c.path)
		var body v1.Error
		if err := json.Unmarshal(w.Body.Bytes(), &body); err != nil || w.Code != c.code || body.Error == "" || body.Hint == "" {
			t.Errorf("%s %s: got %d %s, want %d with error and hint", c.method, c.path, w.Code, w.Body, c.code)
		}
		if c.code == 405 && w.Header().Get("Allow") == "" {
			t.Errorf("%s %s: no Allow", c.method, c.path)
		}
	}
	big := ask(h, "GET", "/healthz", func(r *http.Request) { r.ContentLength = 1 << 20 })
	if big.Code != 413 {
		t.Errorf("a body of 1 MiB: got %d, want 413", big.Code)
	}
}

func TestReadTokenGuardsReadingButNotProbes(t *testing.T) {
	n := &node{status: healthy(), ready: []string{"the disk of scomc1 is full"}}
	h := n.handler("s3cret")
	for _, c := range []struct {
		name   string
		header string
		want   int
	}{
		{"none", "", 401}, {"wrong", "Bearer s3cre", 401}, {"longer", "Bearer s3crets", 401}, {"empty", "Bearer ", 401}, {"right", "Bearer s3cret", 200},
		{"any case of the scheme", "bearer s3cret", 200}, {"another scheme", "Digest s3cret", 401},
		{"a browser's", "Basic YW55Ym9keTpzM2NyZXQ=", 200}, {"a browser's wrong one", "Basic YW55Ym9keTpub3Bl", 401},
	} {
		for _, path := range []string{
			"/", "/metrics", "/api/v1/status", "/api/v1/config", "/api/v1/config/versions", "/api/v1/config/public-keys", "/api/v1/parked",
			"/api/v1/parked/alerts/default/k", "/api/v1/members", "/api/v1/maintenance", "/maintenance", "/api/v1/outbox", "/api/v1/parked-requests",
		} {
			w := ask(h, "GET", path, func(r *http.Request) { r.Header.Set("Authorization", c.header) })
			if w.Code != c.want {
				t.Errorf("%s token, %s: got %d, want %d", c.name, path, w.Code, c.want)
			}
			if challenged := w.Header().Get("WWW-Authenticate") != ""; challenged != (c.want == 401) {
				t.Errorf("%s token, %s: challenge is %v", c.name, path, challenged)
			}
		}
	}
	if w := ask(h, "GET", "/healthz"); w.Code != 200 {
		t.Errorf("/healthz: got %d, want 200 without a token", w.Code)
	}
	if w := ask(h, "GET", "/readyz"); w.Code != 503 || strings.Contains(w.Body.String(), "disk") {
		t.Errorf("/readyz: got %d %q, want 503 that tells strangers nothing", w.Code, w.Body)
	}
}

func TestEveryAnswerCarriesTheGuards(t *testing.T) {
	h := (&node{status: healthy()}).handler("")
	policies := map[string]string{"/": page.LivePolicy, "/settings": page.LivePolicy, "/act/transfer": page.FormPolicy, "/maintenance": page.FormPolicy}
	for _, path := range []string{"/", "/healthz", "/metrics", "/api/v1/status", "/nothing", "/page.js", "/settings", "/act/transfer", "/act/nothing", "/maintenance"} {
		head := ask(h, "GET", path).Header()
		for name, want := range map[string]string{
			"X-Content-Type-Options": "nosniff", "X-Frame-Options": "DENY", "Cache-Control": "no-store",
			"Content-Security-Policy": cmp.Or(policies[path], page.StaticPolicy),
		} {
			if got := head.Get(name); got != want {
				t.Errorf("%s: %s is %q, want %q", path, name, got, want)
			}
		}
		// With no-referrer a browser gives no origin with a form.
		if got, form := head.Get("Referrer-Policy"), policies[path] == page.FormPolicy; got != map[bool]string{true: "same-origin", false: "same-origin"}[form] {
			t.Errorf("%s: Referrer-Policy is %q", path, got)
		}
		if head.Get("Content-Type") == "" {
			t.Errorf("%s: no Content-Type", path)
		}
	}
	for _, p := range []string{page.StaticPolicy, page.LivePolicy, page.FormPolicy} {
		for _, part := range []string{"default-src 'none'", "frame-ancestors 'none'", "base-uri 'none'"} {
			if !strings.Contains(p, part) || strings.Contains(p, "unsafe") || strings.Contains(p, "script-src") != (p == page.LivePolicy) {
				t.Errorf("policy is %q, want %q and nothing unsafe", p, part)
			}
		}
	}
}

func TestDoubledSlashesNeverRedirect(t *testing.T) {
	h := (&node{status: healthy()}).handler("")
	for _, path := range []string{"//healthz", "/api/v1//status", "/api/v1/status/", "/a/../healthz"} {
		if w := ask(h, "GET", path); slices.Contains([]int{301, 302, 307, 308}, w.Code) {
			t.Errorf("%s: redirected with %d to %s", path, w.Code, w.Header().Get("Location"))
		}
	}
}

func TestServerHasLimits(t *testing.T) {
	s := NewServer(http.NotFoundHandler())
	if s.ReadHeaderTimeout <= 0 || s.ReadTimeout <= 0 || s.WriteTimeout <= 30*time.Second || s.IdleTimeout <= 0 || s.MaxHeaderBytes <= 0 {
		t.Errorf("a limit is missing: %+v", s)
	}
}

func (n *node) current() v1.Status {
	if n.read != nil {
		return n.read()
	}
	return n.status
}
