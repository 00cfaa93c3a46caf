package azure_test

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/publishertest"
)

const (
	tenant = "contoso.onmicrosoft.com"
	app    = "11111111-2222-3333-4444-555555555555"
	secret = "a~very&secret Text"
)

// workspace starts a simulated Azure Monitor, and says how to reach it.
func workspace(t *testing.T, o publishertest.AzureOptions) (*publishertest.AzureWorkspace, publisher.Config) {
	t.Helper()
	ca, err := publishertest.NewCA("Azure")
	if err != nil {
		t.Fatal(err)
	}
	cert, err := ca.Issue(publishertest.LeafOptions{})
	if err != nil {
		t.Fatal(err)
	}
	o.TLS = &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
	o.TenantID, o.ClientID = tenant, app
	if o.Key == nil {
		o.Secret = secret
	}
	a, err := publishertest.ListenAzure("127.0.0.1:0", o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(a.Close)
	file := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(file, ca.PEM(), 0o600); err != nil {
		t.Fatal(err)
	}
	return a, publisher.Config{
		Name: "azure", ProbeInterval: time.Hour, Endpoints: []publisher.EndpointConfig{{Name: "azure", URL: a.URL(), PublicKeyFile: file}},
		Kind: settings(a),
	}
}

func settings(a *publishertest.AzureWorkspace) azure.Config {
	return azure.Config{
		RuleID: "dcr-" + strings.Repeat("0", 32), Stream: "Custom-ScomAlerts",
		TenantID: tenant, ClientID: app, ClientSecret: secret, Authority: strings.TrimSuffix(a.URL(), "/"),
	}
}

func open(t *testing.T, cfg publisher.Config) *publisher.Destination {
	t.Helper()
	d, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry(), cfg.Name))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	return d
}

// rows are alerts as rows of about size bytes each.
func rows(n, size int) []alert.Event {
	batch := make([]alert.Event, n)
	for i := range batch {
		var id alert.ID
		id[0], id[14], id[15] = 0xd3, byte(i>>8), byte(i)
		at := alert.Millis(time.Now().UnixMilli() + int64(i))
		body, err := json.Marshal(map[string]any{"AlertId": id.String(), "LastModified": at.String(), "ResolutionState": 0, "Description": strings.Repeat("x", size)})
		if err != nil {
			panic(err)
		}
		batch[i] = alert.Event{Version: alert.Version{ID: id, LastModified: at}, Body: body}
	}
	return batch
}

func wantAll(t *testing.T, d alert.Delivery, want alert.EventResult) {
	t.Helper()
	for i, v := range d.Results {
		if v != want {
			t.Fatalf("row %d: verdict %d, want %d (%v, %v)", i, v, want, d.Err, d.Rejections)
		}
	}
}

func TestRowsArriveInCallsThatAzureTakes(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	d := open(t, cfg)
	wantAll(t, d.Publish(t.Context(), rows(500, 5000), alert.PublishOptions{}), alert.EventAccepted)
	c := a.Counts()
	if c.Events != 500 || c.Requests != 3 || c.ByStatus[http.StatusNoContent] != 3 {
		t.Errorf("got %+v, want 500 rows in three calls", c)
	}
	if n := a.LogOns(); n != 1 {
		t.Errorf("%d log-ons, want one for all calls", n)
	}
	if got := d.Status()[0]; got.State != "ok" || strings.Contains(got.URL, "dcr-") {
		t.Errorf("got %+v", got)
	}
}

func TestTheLogOnTakesACertificate(t *testing.T) {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: app}, NotAfter: time.Now().Add(time.Hour)}
	der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	if err != nil {
		t.Fatal(err)
	}
	pkcs8, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "app.pem")
	text := append(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: pkcs8})...)
	if err := os.WriteFile(file, text, 0o600); err != nil {
		t.Fatal(err)
	}
	a, cfg := workspace(t, publishertest.AzureOptions{Key: &key.PublicKey})
	s := settings(a)
	s.ClientSecret, s.ClientCertFile = "", file
	cfg.Kind = s
	wantAll(t, open(t, cfg).Publish(t.Context(), rows(2, 10), alert.PublishOptions{}), alert.EventAccepted)

	a.RevokeTokens()
	a.SetAzureFaults(publishertest.AzureFaults{ClockAhead: 20 * time.Minute})
	got := open(t, cfg).Publish(t.Context(), rows(1, 10), alert.PublishOptions{})
	if got.Err == nil || !strings.Contains(got.Err.Summary, "clock is off by 20m") {
		t.Errorf("with clocks that differ: %v", got.Err)
	}
}

func TestAManagedIdentityIsAskedWithinTheProcess(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	s := settings(a)
	s.TenantID, s.ClientSecret, s.ManagedIdentity = "", "", true
	asked := 0
	s.IdentityTransport = transport(func(r *http.Request) (*http.Response, error) {
		asked++
		return a.IdentityTransport().RoundTrip(r)
	})
	cfg.Kind = s
	d := open(t, cfg)
	if asked != 0 {
		t.Error("it was asked before there was anything to send")
	}
	wantAll(t, d.Publish(t.Context(), rows(2, 10), alert.PublishOptions{}), alert.EventAccepted)
	if asked != 1 {
		t.Errorf("asked %d times, want once", asked)
	}
	a.SetAzureFaults(publishertest.AzureFaults{NoIdentity: true})
	got := open(t, cfg).Publish(t.Context(), rows(1, 10), alert.PublishOptions{})
	if got.Err == nil || !strings.Contains(got.Err.Summary, "managed identity") || got.Err.Cause != azure.CauseManagedIdentity {
		t.Errorf("without an identity: %v", got.Err)
	}
}

type transport func(*http.Request) (*http.Response, error)

func (f transport) RoundTrip(r *http.Request) (*http.Response, error) { return f(r) }

// What is wrong with Azure holds everything back: nothing is blamed on a row, and nothing is lost.
func TestWhatIsWrongWithAzureIsSaid(t *testing.T) {
	cases := map[string]struct {
		fault  publishertest.AzureFaults
		change func(*azure.Config)
		status int
		what   string
		cause  alert.Cause
		said   string
	}{
		"no role yet": {fault: publishertest.AzureFaults{NoRole: true}, status: 403, what: "role is missing, or has not taken effect",
			cause: azure.CauseRole, said: "OperationFailed"},
		"wrong rule": {change: func(c *azure.Config) { c.RuleID = "dcr-" + strings.Repeat("1", 32) }, status: 404,
			what: "no such data collection rule", cause: azure.CauseRule},
		"wrong stream": {change: func(c *azure.Config) { c.Stream = "Custom-Other" }, status: 400, what: "InvalidRequest",
			cause: azure.CauseRows, said: "Custom-Other"},
		"wrong secret": {change: func(c *azure.Config) { c.ClientSecret = "x%41y&zzzzzzz" }, what: "cannot log on",
			cause: azure.CauseLogOn, said: "AADSTS7000215: Invalid client secret"},
		"wrong tenant": {change: func(c *azure.Config) { c.TenantID = "fabrikam.com" }, what: "cannot log on",
			cause: azure.CauseLogOn, said: "'fabrikam.com' not found"},
		"wrong application": {change: func(c *azure.Config) { c.ClientID = "other" }, what: "cannot log on",
			cause: azure.CauseLogOn, said: "AADSTS700016"},
		"log-on away": {fault: publishertest.AzureFaults{LogOnStatus: 503}, what: "is unavailable (HTTP 503)"},
		"log-on unreachable": {change: func(c *azure.Config) { c.Authority = "https://127.0.0.1:1" },
			what: "the token endpoint refuses connections"},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			a, cfg := workspace(t, publishertest.AzureOptions{})
			a.SetAzureFaults(c.fault)
			if c.change != nil {
				s := settings(a)
				c.change(&s)
				cfg.Kind = s
			}
			got := open(t, cfg).Publish(t.Context(), rows(3, 10), alert.PublishOptions{})
			wantAll(t, got, alert.EventPending)
			if got.Err.Status != c.status || !strings.Contains(got.Err.Summary, c.what) ||
				c.cause != "" && got.Err.Cause != c.cause || !strings.Contains(got.Err.ResponseText, c.said) {
				t.Errorf("status %d\nwhat %s\ndo   %s\nsaid %s", got.Err.Status, got.Err.Summary, got.Err.Cause, got.Err.ResponseText)
			}
			if found, err := publisher.Test(t.Context(), cfg); !strings.Contains(fmt.Sprint(found.Outage, found.RateLimit), c.what) {
				t.Errorf("Test: %+v, %v", found, err)
			}
			if n := a.Counts().Events; n != 0 {
				t.Errorf("%d rows in the table", n)
			}
		})
	}
}

func TestRowsFollowOnceTheRoleIsInForce(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	a.SetAzureFaults(publishertest.AzureFaults{NoRole: true})
	d := open(t, cfg)
	for range 5 {
		wantAll(t, d.Publish(t.Context(), rows(20, 10), alert.PublishOptions{}), alert.EventPending)
	}
	if c, logOns := a.Counts(), a.LogOns(); c.Requests > 8 || logOns != 1 {
		t.Errorf("%d requests and %d log-ons for five tries", c.Requests, logOns)
	}
	a.SetAzureFaults(publishertest.AzureFaults{})
	wantAll(t, d.Publish(t.Context(), rows(20, 10), alert.PublishOptions{}), alert.EventAccepted)
}

func TestATokenIsRenewed(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{TokenLife: 2 * time.Minute}) // less than what is left at a renewal
	d := open(t, cfg)
	for range 3 {
		wantAll(t, d.Publish(t.Context(), rows(1, 10), alert.PublishOptions{}), alert.EventAccepted)
	}
	if n := a.LogOns(); n != 3 {
		t.Errorf("%d log-ons, want one for each call", n)
	}
	// A log-on server that is away holds up nothing while the token lasts.
	a.SetAzureFaults(publishertest.AzureFaults{LogOnStatus: 500})
	wantAll(t, d.Publish(t.Context(), rows(1, 10), alert.PublishOptions{}), alert.EventAccepted)
	a.RevokeTokens()
	wantAll(t, d.Publish(t.Context(), rows(1, 10), alert.PublishOptions{}), alert.EventPending)
	a.SetAzureFaults(publishertest.AzureFaults{})
	wantAll(t, d.Publish(t.Context(), rows(1, 10), alert.PublishOptions{}), alert.EventAccepted)
}

func TestOneRefusedRowStopsNoOther(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	a.SetFaults(publishertest.Faults{RejectIf: func(row []byte) bool { return strings.Contains(string(row), `"ResolutionState":7`) }})
	batch := rows(100, 10)
	batch[41].Body = []byte(strings.Replace(string(batch[41].Body), `"ResolutionState":0`, `"ResolutionState":7`, 1))
	d := open(t, cfg)
	got := d.Publish(t.Context(), batch, alert.PublishOptions{})
	if len(got.Rejections) != 1 || got.Rejections[0].Index != 41 || !d.IsRejectionProven(got.Rejections[0]) {
		t.Fatalf("got %+v, %v", got.Rejections, got.Err)
	}
	if r := got.Rejections[0]; !strings.Contains(r.Summary, "destination azure rejects it") || !strings.Contains(r.ResponseText, "InvalidRequest") {
		t.Errorf("got %+v", r)
	}
	if n := a.Counts().Events; n != 99 {
		t.Errorf("%d rows, want 99", n)
	}
}

// A wrong table and a daily cap are answered like success. Only the log of the rule tells.
func TestATestLeavesNoRow(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	found, err := publisher.Test(t.Context(), cfg)
	if err != nil || !found.Verified {
		t.Errorf("got %+v, %v", found, err)
	}
	if c := a.Counts(); c.Requests != 1 || c.Events != 0 {
		t.Errorf("got %+v, want one request and no row", c)
	}
	// The test of a destination that was away is none either.
	wantAll(t, open(t, cfg).Publish(t.Context(), []alert.Event{{Kind: "test", Body: []byte("{}")}}, alert.PublishOptions{}), alert.EventAccepted)
	if c := a.Counts(); c.Requests != 2 || c.Events != 0 {
		t.Errorf("got %+v, want two requests and no row", c)
	}
}

func TestSettingsThatCannotWorkAreRefused(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	for want, change := range map[string]func(*azure.Config){
		"immutable id": func(c *azure.Config) { c.RuleID = "/subscriptions/x/dataCollectionRules/scom" },
		"Custom-":      func(c *azure.Config) { c.Stream = "ScomAlerts_CL" },
		"exactly one":  func(c *azure.Config) { c.ManagedIdentity = true },
		"TenantId":     func(c *azure.Config) { c.TenantID = "a/b" },
		"ClientId":     func(c *azure.Config) { c.ClientID = "" },
		"in Authority": func(c *azure.Config) { c.Authority = "http://127.0.0.1" },
	} {
		s := settings(a)
		change(&s)
		cfg.Kind = s
		if _, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry())); err == nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %v", want, err)
		}
	}
}

// Log-on and rows take the same proxy.
func TestEverythingPassesTheProxy(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	proxy, err := publishertest.ListenProxy("127.0.0.1:0", "scott", "tiger")
	if err != nil {
		t.Fatal(err)
	}
	defer proxy.Close()
	cfg.Endpoints[0].ProxyURL, cfg.Endpoints[0].ProxyUsername, cfg.Endpoints[0].ProxyPassword = proxy.Addr(), "scott", "tiger"
	wantAll(t, open(t, cfg).Publish(t.Context(), rows(1, 10), alert.PublishOptions{}), alert.EventAccepted)
	if n, all := len(proxy.Requests()), a.Counts().Connections; n != 2 || all != n {
		t.Errorf("%d of %d connections came through the proxy, want two", n, all)
	}
	cfg.Endpoints[0].ProxyPassword = "wrong"
	got := open(t, cfg).Publish(t.Context(), rows(1, 10), alert.PublishOptions{})
	if got.Err == nil || !strings.Contains(got.Err.Summary, "proxy that rejects the user name") || got.Err.Cause != alert.CauseEndpointProxy.ForNonLAM() {
		t.Errorf("with a wrong password: %v", got.Err)
	}
}

func TestAzureMayAskForAPause(t *testing.T) {
	a, cfg := workspace(t, publishertest.AzureOptions{})
	a.SetFaults(publishertest.Faults{Status: http.StatusTooManyRequests, RetryAfter: "42"})
	got := open(t, cfg).Publish(t.Context(), rows(5, 10), alert.PublishOptions{})
	wantAll(t, got, alert.EventPending)
	if got.Err.RetryAfter != 42*time.Second || a.Counts().Requests != 1 {
		t.Errorf("got a pause of %v after %d requests", got.Err.RetryAfter, a.Counts().Requests)
	}
}

// Some front ends cut the connection of a call that is too large, where Azure answers 413.
func TestALowerLimitIsFound(t *testing.T) {
	for name, f := range map[string]publishertest.Faults{"413": {MaxBodyBytes: 200_000}, "a reset": {ResetOverBytes: 200_000}} {
		a, cfg := workspace(t, publishertest.AzureOptions{})
		a.SetFaults(f)
		d := open(t, cfg)
		wantAll(t, d.Publish(t.Context(), rows(200, 4000), alert.PublishOptions{}), alert.EventAccepted)
		if c := a.Counts(); c.Events != 200 || c.Duplicates != 0 {
			t.Errorf("%s: got %+v", name, c)
		}
	}
}

func TestARowLargerThanACallIsRefusedAlone(t *testing.T) {
	_, cfg := workspace(t, publishertest.AzureOptions{})
	cfg.MaxPayloadBytes = 5 << 20
	got := open(t, cfg).Publish(t.Context(), append(rows(3, 10), rows(4, 1_000_000)[3]), alert.PublishOptions{})
	if len(got.Rejections) != 1 || got.Rejections[0].Index != 3 || !strings.Contains(got.Rejections[0].Summary, "1000000 bytes") {
		t.Errorf("got %+v, %v", got.Rejections, got.Err)
	}
}
