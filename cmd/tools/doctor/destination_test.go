package doctor

import (
	"encoding/base64"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
)

const proxyPassword = "Tr0ub4dor-horse"

// sixOf sets the destinations d0 to d5, which have these keys.
func (w *ward) sixOf(format string, args ...any) {
	w.more = `"Destinations": [`
	for i := range 6 {
		w.more += fmt.Sprintf(`{"Name": "d%d", %s},`, i, fmt.Sprintf(format, args...))
	}
	w.more += "],"
}

// behindProxy has a console, a LAM and six webhooks that share the proxy's account.
func behindProxy(t *testing.T, proxy, password string) *ward {
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	key := fmt.Sprintf(`"ProxyUrl": "plain:http://svc:%s@%s"`, password, proxy)
	w.scom[0] = "{" + key + "," + w.scom[0][1:]
	host, port, _ := strings.Cut(proxy, ":")
	w.moog[0] = fmt.Sprintf(`{"IsProxyRequired": true, "MoogProxyIP": %q, "MoogProxyPort": %s, "ProxyUsername": "svc", "ProxyPassword": "plain:%s", %s`,
		host, port, password, w.moog[0][1:])
	w.sixOf(`"Type": "webhook", "Url": %q, "CaFile": "ca.crt", %s`, w.lam.URL(), key)
	return w
}

func (w *ward) withoutTLS() {
	plain := strings.NewReplacer("https://", "http://").Replace
	w.scom[0], w.moog[0], w.more = plain(w.scom[0]), plain(w.moog[0]), plain(w.more)
}

func TestAProxysAccountFailsOnce(t *testing.T) {
	proxy, err := publishertest.ListenProxy("127.0.0.1:0", "svc", proxyPassword)
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	w := behindProxy(t, proxy.Addr(), proxyPassword)
	w.must(w.examine(), "destination d5 tls", ResultOK, "signed by Contoso CA")

	w = behindProxy(t, proxy.Addr(), "outdated")
	w.opt.ProbeEvent = true
	for run, hops := range [][]string{
		{"scom scom1 proxy", "lam lam1 proxy", "destination d5 proxy"},
		{"scom scom1 log-on", "lam lam1 path"},
	} {
		r := w.examine()
		for _, where := range hops {
			w.must(r, where, ResultFail, "rejects the user name and password")
		}
		if got := proxy.RejectedCount(); got != run+1 {
			t.Errorf("%d failed logons in %d runs, want one in each", got, run+1)
		}
		w.withoutTLS()
	}
}

func TestOnlyOneDestinationOfARejectedAccountGetsARequestAndNoWebhook(t *testing.T) {
	for typ, want := range map[string]int32{"alertmanager": 1, "webhook": 0} {
		var requests atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			requests.Add(1)
			w.WriteHeader(http.StatusUnauthorized)
		}))
		t.Cleanup(server.Close)
		w := newWard(t, scomtest.Options{}, publishertest.Options{})
		w.sixOf(`"Type": %q, "Url": %q, "Username": "svc", "Password": "plain:outdated"`, typ, server.URL)
		if r := w.examine(); requests.Load() != want || r.OK != (want == 0) {
			t.Errorf("%s: got %d requests, want %d: %+v", typ, requests.Load(), want, r)
		}
	}
}

func TestASecretThatAServerRepeatsIsHidden(t *testing.T) {
	const routingKey = "simulatedRoutingKey0123456789abc"
	basic := base64.StdEncoding.EncodeToString([]byte("svc:" + proxyPassword))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Proxy-Authorization") != "":
			conn, _, _ := http.NewResponseController(w).Hijack()
			fmt.Fprintf(conn, "HTTP/1.1 %s\r\n\r\n", basic)
			conn.Close()
		case r.Method == http.MethodPost:
			w.WriteHeader(http.StatusAccepted)
			fmt.Fprint(w, `{"status":"success"}`)
		default:
			http.Error(w, "no access to "+routingKey, http.StatusBadRequest)
		}
	}))
	defer server.Close()
	w := behindProxy(t, server.Listener.Addr().String(), proxyPassword)
	tunnelled := w.examine()
	w.must(tunnelled, "destination d0 proxy", ResultFail, "does not respond like a proxy")
	w.withoutTLS()
	w.sixOf(`"Type": "pagerduty", "Url": %q, "RoutingKey": "plain:%s", "ApiKey": "plain:k3y", "SyncBack": ["close"]`, server.URL, routingKey)
	plain := w.examine()
	w.must(plain, "destination d0 syncback", ResultFail, "no access to ***")
	if text := fmt.Sprint(tunnelled, plain); strings.Contains(text, basic) {
		t.Errorf("the proxy's password is in %s", text)
	}
}

func TestASecretIsHiddenAlsoIfItsRequestDidNotCarryIt(t *testing.T) {
	const secret = "k3y-of-another-request"
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			http.Redirect(w, r, "/login/"+secret, http.StatusFound)
			return
		}
		http.Error(w, "no access for "+secret, http.StatusInternalServerError)
	}))
	defer server.Close()
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.moog[0] = fmt.Sprintf(`{"MoogUrl": %q, "Username": "svc", "Password": "plain:%s"}`, server.URL, secret)
	w.sixOf(`"Type": "pagerduty", "Url": %q, "RoutingKey": "plain:%032d", "ApiKey": "plain:%s", "SyncBack": ["close"]`, server.URL, 1, secret)
	got := fmt.Sprint(w.examine())
	for text, want := range map[string]bool{secret: false, "/login/***": true, "no access for ***": true} {
		if strings.Contains(got, text) != want {
			t.Errorf("%q is shown: got %t, want %t in %s", text, !want, want, got)
		}
	}
}

func TestASiteWithoutMoogsoftReadsNothingOfIt(t *testing.T) {
	moogsoft := regexp.MustCompile(`(?i).*(moog|moobot|\blams?\b).*`)
	for _, status := range []int{200, 302, 400, 401, 403, 404, 503} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status) }))
		t.Cleanup(server.Close)
		w := newWard(t, scomtest.Options{}, publishertest.Options{})
		opt := w.written()
		opt.ProbeEvent = status != http.StatusOK
		entries := fmt.Sprintf(`{"Name": "a", "Type": "webhook", "Url": %q}, {"Name": "b", "Type": "teams", "Url": %[1]q, "UrlSecret": "plain:/flow"},
			{"Name": "c", "Type": "teams", "Url": %[1]q, "UrlSecret": "file:missing"}, {"Name": "d", "Type": "webhook", "Url": %[2]q},
			{"Name": "e", "Type": "webhook", "Url": %[2]q, "ProxyUrl": %[1]q}`, server.URL, w.lam.URL())
		for _, text := range []string{"{", `{"ScomServers": [` + w.scom[0] + `], "Destinations": [` + entries + "]}"} {
			w.put("SCOMConnectorConfig.json", text)
			var out strings.Builder
			r := Run(t.Context(), opt)
			r.Print(&out)
			for _, line := range moogsoft.FindAllString(strings.NewReplacer(w.dir, "", "svc-moogsoft", "").Replace(out.String()), -1) {
				t.Errorf("HTTP %d: %s", status, line)
			}
		}
	}
}

// destination add names --probe-event for these types, whose own test proves nothing.
func TestTheProbeEventShowsWhetherAnUnprovenDestinationWorks(t *testing.T) {
	for typ, c := range map[string]struct {
		path     string
		keys     string
		receiver *publishertest.Receiver
	}{
		"webhook":    {receiver: publishertest.NewWebhook(publishertest.Webhook{})},
		"apex-aiops": {path: "/v1/integrations/events", keys: `"ApiKey": "plain:apex-key",`, receiver: publishertest.NewApex(publishertest.Apex{Key: "apex-key"})},
		"teams":      {keys: `"UrlSecret": "plain:` + publishertest.TeamsPath + publishertest.TeamsQuery + `",`, receiver: publishertest.NewTeams().Receiver},
	} {
		t.Run(typ, func(t *testing.T) {
			w := newWard(t, scomtest.Options{}, publishertest.Options{})
			ln := w.listen()
			c.receiver.Serve(ln)
			defer c.receiver.Close()
			w.more = fmt.Sprintf(`"Destinations": [{"Name": "new", "Type": %q, %s "Url": "http://%s%s"}],`, typ, c.keys, ln.Addr(), c.path)
			w.opt.ProbeEvent = true
			w.must(w.examine(), "destination new event", ResultOK, "")
			if got := c.receiver.Counts().Events; got != 1 {
				t.Errorf("got %d events, want 1", got)
			}
			c.receiver.SetFaults(publishertest.Faults{Status: http.StatusBadRequest})
			w.must(w.examine(), "destination new event", ResultFail, "")
		})
	}
}

func TestATestOfAWebhookSaysWhatTheReceiverGets(t *testing.T) {
	requests := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- r.URL.Path
		if strings.HasPrefix(r.URL.Path, "/strict/") {
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()

	for _, c := range []struct {
		closeURL string
		result   Result
		says     string
		path     string // the start of the only request's path; empty: there is no request
	}{
		{result: ResultOK, says: "can only create makes a new alert", path: "/new"},
		{closeURL: "none", result: ResultNotTried, says: "--page"},
		{closeURL: server.URL + "/close/{key}", result: ResultOK, says: "--page` tests Url", path: "/close/scomconnector::"},
		{closeURL: server.URL + "/strict/{key}", result: ResultNotTried, says: "HTTP 404", path: "/strict/scomconnector::"},
		{closeURL: server.URL + "/close/{ticket}", result: ResultNotTried, says: "its field ticket"},
	} {
		w := newWard(t, scomtest.Options{}, publishertest.Options{})
		w.opt.ProbeEvent = true
		w.more = fmt.Sprintf(`"Destinations": [{"Name": "hook", "Type": "webhook", "Url": "%s/new", "CloseUrl": %q,
			"Body": "object", "Mapping": {"key": "event.signature", "ticket": "ticketId"}}],`, server.URL, c.closeURL)

		w.must(w.examine(), "destination hook event", c.result, c.says)

		if got, want := len(requests), min(len(c.path), 1); got != want {
			t.Fatalf("CloseUrl %q: got %d requests, want %d", c.closeURL, got, want)
		}
		if c.path != "" {
			if got := <-requests; !strings.HasPrefix(got, c.path) {
				t.Errorf("CloseUrl %q: got a request to %s, want %s", c.closeURL, got, c.path)
			}
		}
	}
}
