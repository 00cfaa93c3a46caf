package graze

import (
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"scomconnector/publisher"
	"scomconnector/publisher/moogsoft"
	"scomconnector/publisher/publishertest"
)

// moogsoftWith has so many open alerts of SCOM, a closed one, and one of another tool.
func moogsoftWith(open int) *publishertest.Moogsoft {
	m := publishertest.NewMoogsoft(publishertest.New(publishertest.Options{}), nil)
	m.CloseAlert(m.Store(publishertest.Fields{"signature": "closed", "agent": "SCOM", "severity": 4}))
	m.Store(publishertest.Fields{"signature": "other", "agent": "Nagios", "severity": 4})
	for i := range open {
		m.Store(publishertest.Fields{"signature": fmt.Sprint("s", i), "agent": "SCOM", "severity": 4, "custom_info": map[string]any{"a": map[string]any{"b": 1e7}}})
	}
	return m
}

func clientOf(t *testing.T, address string, cfg Config, lam publisher.EndpointConfig) *Client {
	t.Helper()
	var err error
	if cfg.URL, err = ParseURL(address); err != nil {
		t.Fatal(err)
	}
	if cfg.User == "" {
		cfg.User, cfg.Password = publishertest.GrazeUser, publishertest.GrazePassword
	}
	c, err := New(cfg, publisher.Config{Kind: moogsoft.Kind{}, SecretKeys: []string{"the-lams-t0ken"}, Endpoints: []publisher.EndpointConfig{lam}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestASampleIsKnownAsOne(t *testing.T) {
	server := httptest.NewServer(moogsoftWith(3))
	defer server.Close()
	c := clientOf(t, server.URL, Config{}, publisher.EndpointConfig{})
	for limit, want := range map[int]string{2: "2 true", 3: "3 false", 4: "3 false"} {
		alerts, more, err := c.Alerts(t.Context(), OpenSCOMAlertsFilter, limit)
		if got := fmt.Sprint(len(alerts), more); err != nil || got != want {
			t.Fatalf("limit %d: got %s, %v, want %s", limit, got, err, want)
		}
		if a := alerts[0]; a.ID != 3 || !a.Active() || a.Fields["signature"] != "s0" || a.Fields["custom_info.a.b"] != "10000000" {
			t.Errorf("got %+v", a)
		}
	}
	if alerts, err := c.SearchAlerts(t.Context(), `x" or agent = "SCOM`); err != nil || len(alerts) > 0 {
		t.Errorf("a word has changed the filter: %v, %v", alerts, err)
	}
}

func TestARefusedFilterIsReplacedByASimplerOne(t *testing.T) {
	for _, status := range []int{http.StatusBadRequest, http.StatusInternalServerError} {
		moogsoft := moogsoftWith(2)
		moogsoft.CloseAlert(moogsoft.Store(publishertest.Fields{"signature": "newest", "agent": "SCOM", "description": "a word"}))
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if filter := r.FormValue("query"); strings.Contains(filter, "state") || strings.Contains(filter, " or ") {
				w.WriteHeader(status)
				return
			}
			moogsoft.ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		c := clientOf(t, server.URL, Config{}, publisher.EndpointConfig{})
		for limit, want := range map[int]string{1: "[s1] true", 3: "[s1 s0] false"} {
			alerts, more, err := c.Alerts(t.Context(), OpenSCOMAlertsFilter, limit)
			var signatures []string
			for _, a := range alerts {
				signatures = append(signatures, a.Fields["signature"])
			}
			if got := fmt.Sprint(signatures, more); err != nil || got != want {
				t.Errorf("HTTP %d, limit %d: got %s, %v, want %s", status, limit, got, err, want)
			}
		}
		if alerts, err := c.SearchAlerts(t.Context(), "word"); err != nil || len(alerts) != 1 {
			t.Errorf("HTTP %d: got %v, %v, want the alert with the word", status, alerts, err)
		}
		if _, _, err := c.Alerts(t.Context(), `agent = "Nagios" and state != 9`, 1); err == nil {
			t.Errorf("HTTP %d: the user's own filter was replaced", status)
		}
	}
}

func TestAFailedLogonIsNotRepeatedWithAnotherFilter(t *testing.T) {
	var requests atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests.Add(1)
		w.WriteHeader(http.StatusUnauthorized)
	}))
	defer server.Close()
	if _, _, err := clientOf(t, server.URL, Config{}, publisher.EndpointConfig{}).Alerts(t.Context(), OpenSCOMAlertsFilter, 1); err == nil ||
		requests.Load() != 1 {
		t.Errorf("got %v after %d requests, want an error after one", err, requests.Load())
	}
}

func TestEachFaultIsNamed(t *testing.T) {
	answer := func(status int, body string) http.HandlerFunc {
		return func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			io.WriteString(w, strings.ReplaceAll(body, "HEADER", r.Header.Get("Authorization")))
		}
	}
	for _, c := range []struct {
		name   string
		server http.Handler
		cfg    Config
		path   string
		filter string
		want   string
	}{
		{name: "wrong password", cfg: Config{User: "graze", Password: "n0t-it"}, want: "authentication of graze at Graze failed"},
		{name: "no role", cfg: Config{User: publishertest.OperatorUser, Password: publishertest.GrazePassword}, want: "role Grazer"},
		{name: "wrong path", path: "/events/scom", want: "is not Moogsoft's Graze API"},
		{name: "wrong filter", filter: "agent is SCOM", want: "--moogsoft-filter"},
		{name: "a LAM", server: publishertest.New(publishertest.Options{}), want: "not of a LAM"},
		{name: "login page", server: answer(200, "<html>Login.php</html>"), want: "login page"},
		{name: "other JSON", server: answer(200, `{"success":true}`), want: "no total_alerts"},
		{name: "no details", server: answer(200, `{"total_alerts":1,"alert_ids":[7]}`), want: "alert 7 has no signature"},
		{name: "redirect", server: answer(302, ""), want: "HTTP 302"},
		{name: "too large", server: answer(200, strings.Repeat(" ", 2*maxResponseBytes)), want: "larger than"},
		{name: "echoed password", server: answer(500, "no "+publishertest.GrazePassword), want: "HTTP 500: no ***"},
		{name: "echoed header", server: answer(500, "HEADER"), want: "contains a secret"},
		{name: "echoed token", server: answer(500, "no the-lams-t0ken"), want: "HTTP 500: no ***"},
	} {
		t.Run(c.name, func(t *testing.T) {
			if c.server == nil {
				c.server = moogsoftWith(1)
			}
			if c.filter == "" {
				c.filter = OpenSCOMAlertsFilter
			}
			server := httptest.NewServer(c.server)
			defer server.Close()
			_, _, err := clientOf(t, server.URL+c.path, c.cfg, publisher.EndpointConfig{}).Alerts(t.Context(), c.filter, 5)
			if fault, is := errors.AsType[*Error](err); !is || !strings.Contains(fault.Summary+fault.Remedy, c.want) {
				t.Errorf("got %#v, want %q", err, c.want)
			}
		})
	}
}

func TestGrazeIsReachedLikeTheLAM(t *testing.T) {
	server := httptest.NewUnstartedServer(moogsoftWith(1))
	server.Config.ErrorLog = log.New(io.Discard, "", 0)
	server.StartTLS()
	defer server.Close()
	pin := filepath.Join(t.TempDir(), "server.crt")
	if err := os.WriteFile(pin, server.Certificate().Raw, 0o600); err != nil {
		t.Fatal(err)
	}
	proxy, err := publishertest.ListenProxy("127.0.0.1:0", "proxy", "pr0xy-pw")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	for _, c := range []struct {
		name  string
		cfg   Config
		lam   publisher.EndpointConfig
		works bool
	}{
		{name: "not trusted"},
		{name: "pinned by flag", cfg: Config{CAFile: pin}, works: true},
		{name: "pinned by the LAM", lam: publisher.EndpointConfig{URL: server.URL + "/events/scom", PublicKeyFile: pin}, works: true},
		{name: "pin of another address", lam: publisher.EndpointConfig{URL: "https://127.0.0.1:1/", PublicKeyFile: pin}},
		{
			name:  "proxy",
			cfg:   Config{CAFile: pin},
			lam:   publisher.EndpointConfig{ProxyURL: proxy.Addr(), ProxyUsername: "proxy", ProxyPassword: "pr0xy-pw"},
			works: true,
		},
	} {
		alerts, _, err := clientOf(t, server.URL+"/graze/v1/", c.cfg, c.lam).Alerts(t.Context(), OpenSCOMAlertsFilter, 5)
		if (len(alerts) == 1) != c.works || !c.works && !strings.Contains(fmt.Sprint(err), "certificate") {
			t.Errorf("%s: got %v, %v", c.name, alerts, err)
		}
	}
	if len(proxy.Requests()) == 0 {
		t.Error("the proxy was not used")
	}
}

func TestAddressesWithSecretsAreRefusedUnseen(t *testing.T) {
	for _, text := range []string{"moog", "ftp://moog", "https://graze:s3cret@moog", "https://moog/?auth_token=s3cret", "https://graze:s3cret@moog:x"} {
		if u, err := ParseURL(text); err == nil || strings.Contains(err.Error(), "s3cret") {
			t.Errorf("%s: got %v, %v", text, u, err)
		}
	}
}

func TestAKeyInTheAddressOfALAMIsHidden(t *testing.T) {
	c := clientOf(t, "https://127.0.0.1", Config{}, publisher.EndpointConfig{URL: "https://127.0.0.1/events?key=k3y-in-the-query"})
	if got, want := c.Redact("posted with k3y-in-the-query"), "posted with ***"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnUnreadableAlertIsLeftOutUnlessAllAre(t *testing.T) {
	for open, want := range map[int]string{3: "2 true false", 1: "0 false true"} {
		moogsoft := moogsoftWith(open)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.FormValue("alert_id") == "3" {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			moogsoft.ServeHTTP(w, r)
		}))
		t.Cleanup(server.Close)
		alerts, more, err := clientOf(t, server.URL, Config{}, publisher.EndpointConfig{}).Alerts(t.Context(), OpenSCOMAlertsFilter, 10)
		if got := fmt.Sprint(len(alerts), more, err != nil); got != want {
			t.Errorf("%d open alerts: got %s (%v), want %s", open, got, err, want)
		}
	}
}
