package scomtest_test

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
)

// plainClient is a net/http client that relies only on Microsoft's documentation.
type plainClient struct {
	t      testing.TB
	base   string
	http   *http.Client
	cookie []*http.Cookie
	token  string
}

// serve starts a console on the loopback interface, and returns a client for it.
func serve(t testing.TB, c *scomtest.Console) *plainClient {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	c.Serve(l)
	tr := &http.Transport{}
	t.Cleanup(func() {
		tr.CloseIdleConnections()
		c.Close()
	})
	return &plainClient{t: t, base: "http://" + l.Addr().String() + "/OperationsManager/", http: &http.Client{
		Transport:     tr,
		Timeout:       10 * time.Second,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
}

// do sends a request; a nil body is a GET. It returns the status, the body and the header.
func (p *plainClient) do(path string, body any) (int, string, http.Header) {
	p.t.Helper()
	status, b, h, err := p.try(path, body)
	if err != nil {
		p.t.Fatalf("%s: %v", path, err)
	}
	return status, b, h
}

func (p *plainClient) try(path string, body any) (int, string, http.Header, error) {
	method, reader := http.MethodGet, io.Reader(nil)
	if body != nil {
		b, ok := body.([]byte)
		if !ok {
			b, _ = json.Marshal(body)
		}
		method, reader = http.MethodPost, bytes.NewReader(b)
	}
	req, err := http.NewRequest(method, p.base+path, reader)
	if err != nil {
		return 0, "", nil, err
	}
	req.Header.Set("Content-Type", "application/json; charset=utf-8")
	for _, c := range p.cookie {
		req.AddCookie(c)
	}
	if p.token != "" {
		req.Header.Set("SCOM-CSRF-TOKEN", p.token)
	}
	resp, err := p.http.Do(req)
	if err != nil {
		return 0, "", nil, err
	}
	defer resp.Body.Close()
	b, err := io.ReadAll(resp.Body)
	if path == "authenticate" && resp.StatusCode == http.StatusOK {
		p.cookie, p.token = resp.Cookies(), ""
		for _, c := range p.cookie {
			if c.Name == "SCOM-CSRF-TOKEN" {
				p.token, _ = url.PathUnescape(c.Value)
			}
		}
	}
	return resp.StatusCode, string(b), resp.Header, err
}

func (p *plainClient) logOn(text string) int {
	p.t.Helper()
	status, _, _ := p.do("authenticate", base64.StdEncoding.EncodeToString([]byte(text)))
	return status
}

const goodLogOn = `(Network):CONTOSO\svc-moogsoft:simulated`

// loggedOn starts a console, and returns a client with a session.
func loggedOn(t testing.TB, c *scomtest.Console) *plainClient {
	t.Helper()
	p := serve(t, c)
	p.logOn(goodLogOn)
	return p
}

// table is a response of data/alert.
type table struct {
	TableColumns []struct {
		Field  string `json:"field"`
		Hidden bool   `json:"hidden"`
	} `json:"tableColumns"`
	Rows []map[string]any `json:"rows"`
}

func (p *plainClient) alerts(criteria string, columns ...string) table {
	p.t.Helper()
	status, body, _ := p.do("data/alert", map[string]any{"classId": nil, "objectIds": map[string]int{}, "criteria": criteria, "displayColumns": columns})
	var tab table
	if err := json.Unmarshal([]byte(body), &tab); err != nil || status != 200 {
		p.t.Fatalf("data/alert: %d %v %.300s", status, err, body)
	}
	return tab
}

func (t table) ids() []string {
	var ids []string
	for _, r := range t.Rows {
		id, _ := r["id"].(string)
		ids = append(ids, id)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

func withoutDuplicates(o scomtest.Options) scomtest.Options {
	o.DuplicateEvery = -1
	return o
}

func TestLogOnAcceptsAllForms(t *testing.T) {
	cases := []struct {
		text string
		want int
	}{
		{goodLogOn, 200},
		{`Network:CONTOSO\svc-moogsoft:simulated`, 200},
		{`AuthenticationMode:contoso\SVC-moogsoft:simulated`, 200},
		{`whatever:CONTOSO\svc-moogsoft:simulated`, 200},
		{`(Network):CONTOSO\colons:a:b:c`, 200},
		{`(Network):CONTOSO\svc-moogsoft:wrong`, 401},
		{`(Network):CONTOSO\svc-moogsoft:Simulated`, 401},
		{`(Network):CONTOSO\nobody:simulated`, 401},
		{`Windows`, 401}, // no proxy has authenticated the account
		{`simulated`, 401},
	}
	g := scomtest.New(scomtest.Options{Accounts: []scomtest.Account{scomtest.DefaultAccount, {User: `CONTOSO\colons`, Password: "a:b:c"}}})
	c := g.Console(scomtest.ConsoleOptions{})
	p := serve(t, c)
	for _, tc := range cases {
		if got := p.logOn(tc.text); got != tc.want {
			t.Errorf("%s: got %d, want %d", tc.text, got, tc.want)
		}
	}
	n := c.Counters()
	if n.Logons != 5 || n.BadLogons != 5 || g.BadLogons(`contoso\SVC-MOOGSOFT`) != 2 {
		t.Errorf("got %d good and %d bad log-ons, %d of the account", n.Logons, n.BadLogons, g.BadLogons(`contoso\SVC-MOOGSOFT`))
	}
	for _, body := range []string{`"not base 64"`, `V2luZG93cw==`, `["V2luZG93cw=="]`, ``} {
		if status, answer, _ := p.do("authenticate", []byte(body)); status != 400 || !strings.Contains(answer, `"errorMessage"`) {
			t.Errorf("body %q: got %d %s, want 400 with an errorMessage", body, status, answer)
		}
	}
}

func TestLogOnRespondsAsDocumented(t *testing.T) {
	p := serve(t, scomtest.New(scomtest.Options{}).Console(scomtest.ConsoleOptions{}))
	status, body, _ := p.do("authenticate", base64.StdEncoding.EncodeToString([]byte(goodLogOn)))
	var got struct {
		Name, ExpiryTime, Role string
	}
	if err := json.Unmarshal([]byte(body), &got); err != nil || status != 200 {
		t.Fatalf("%d %s", status, body)
	}
	expiry, err := time.Parse(time.RFC3339, got.ExpiryTime)
	if got.Name != `contoso\svc-moogsoft` || got.Role != "Operator" || err != nil || time.Until(expiry) < 23*time.Hour {
		t.Errorf("got %s", body)
	}
	if status, body, _ := p.do("authenticationMode", nil); status != 200 || body != `"Network"` {
		t.Errorf("authenticationMode: %d %s", status, body)
	}
}

func TestLoginFormCanBeRequired(t *testing.T) {
	p := serve(t, scomtest.New(scomtest.Options{}).Console(scomtest.ConsoleOptions{LoginForm: "AuthenticationMode"}))
	if got := p.logOn(goodLogOn); got != 401 {
		t.Errorf("got %d, want 401", got)
	}
	if got := p.logOn(`AuthenticationMode:CONTOSO\svc-moogsoft:simulated`); got != 200 {
		t.Errorf("got %d, want 200", got)
	}
}

func TestAccountLocks(t *testing.T) {
	g := scomtest.New(scomtest.Options{LockAfter: 3})
	a, b := serve(t, g.Console(scomtest.ConsoleOptions{})), serve(t, g.Console(scomtest.ConsoleOptions{BadLogonStatus: 403}))
	bad := `(Network):CONTOSO\svc-moogsoft:x`
	if got := []int{a.logOn(bad), b.logOn(bad), a.logOn(goodLogOn), a.logOn(bad), a.logOn(bad), b.logOn(bad), a.logOn(goodLogOn)}; !slices.Equal(got, []int{401, 403, 200, 401, 401, 403, 401}) {
		t.Errorf("got %v: a good log-on resets the count, and three bad ones at any console lock", got)
	}
}

func TestSessions(t *testing.T) {
	now := time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	g := scomtest.New(scomtest.Options{Now: func() time.Time { return now }, SessionLifetime: time.Hour})
	c := g.Console(scomtest.ConsoleOptions{})
	p, other := serve(t, c), serve(t, g.Console(scomtest.ConsoleOptions{}))
	read := func(p *plainClient) int {
		status, _, _ := p.do("resources/alertSeverity", nil)
		return status
	}
	if got := read(p); got != 401 {
		t.Errorf("without a session: got %d, want 401", got)
	}
	p.logOn(goodLogOn)
	if got := read(p); got != 200 {
		t.Errorf("with a session: got %d, want 200", got)
	}
	other.cookie, other.token = p.cookie, p.token
	if got := read(other); got != 440 {
		t.Errorf("another console's session: got %d, want 440", got)
	}
	token := p.token
	p.token = strings.ReplaceAll(token, ":", "%3a") // still escaped, as in the cookie
	if got := read(p); got != 403 || token == p.token {
		t.Errorf("a token that is still escaped: got %d, want 403", got)
	}
	p.token = ""
	if got := read(p); got != 403 {
		t.Errorf("without a token: got %d, want 403", got)
	}
	p.token = token
	c.SetFaults(scomtest.Faults{SessionGone: true})
	if got := []int{read(p), read(p)}; !slices.Equal(got, []int{440, 440}) {
		t.Errorf("session gone: got %v", got)
	}
	p.logOn(goodLogOn)
	if got := read(p); got != 200 {
		t.Errorf("logged on again: got %d, want 200", got)
	}
	now = now.Add(time.Hour)
	if got := read(p); got != 440 {
		t.Errorf("expired: got %d, want 440", got)
	}
	p.logOn(goodLogOn)
	if status, _, _ := p.do("signout", nil); status != 200 || read(p) != 440 {
		t.Errorf("signed out: got %d, then a session that still works", status)
	}
	p.logOn(goodLogOn)
	c.DropSessions()
	if got := read(p); got != 440 {
		t.Errorf("sessions dropped: got %d, want 440", got)
	}
}

func TestGzip(t *testing.T) {
	g := scomtest.New(scomtest.Options{})
	g.Populate(100, time.Hour)
	p := serve(t, g.Console(scomtest.ConsoleOptions{Gzip: true}))
	p.http.Transport.(*http.Transport).DisableCompression = true
	p.logOn(goodLogOn)
	req, _ := http.NewRequest(http.MethodPost, p.base+"data/alert", strings.NewReader(`{"displayColumns":["id"]}`))
	for _, c := range p.cookie {
		req.AddCookie(c)
	}
	req.Header.Set("SCOM-CSRF-TOKEN", p.token)
	req.Header.Set("Accept-Encoding", "gzip")
	resp, err := p.http.Do(req)
	if err != nil || resp.Header.Get("Content-Encoding") != "gzip" {
		t.Fatalf("%v %v", resp, err)
	}
	defer resp.Body.Close()
	z, err := gzip.NewReader(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	var tab table
	if err := json.NewDecoder(z).Decode(&tab); err != nil || len(tab.ids()) != 100 {
		t.Errorf("got %d alerts, %v", len(tab.ids()), err)
	}
	if tab := p.alerts("", "id"); len(tab.ids()) != 100 {
		t.Errorf("not asked to compress: got %d alerts", len(tab.ids()))
	}
}
