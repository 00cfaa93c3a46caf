package redact_test

import (
	"encoding/json"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom"
	"scomconnector/publisher"
	"scomconnector/publisher/apex"
	"scomconnector/publisher/azure"
	"scomconnector/publisher/moogsoft"
)

const secret = "Tr0ub4dor&3-horse"

// client sends the secret to a server that answers with said, and returns the texts that an operator sees.
type client struct {
	password bool
	shown    func(t *testing.T, said string) []string
}

var clients = map[string]client{
	"SCOM": {true, poll},
	"LAM, token": {false, func(t *testing.T, said string) []string {
		return publish(t, publisher.Config{Kind: moogsoft.Kind{AuthToken: secret}}, refusing(t, said))
	}},
	"LAM, password": {true, func(t *testing.T, said string) []string {
		at := refusing(t, said)
		at.Username, at.Password = "svc", secret
		return publish(t, publisher.Config{Kind: moogsoft.Kind{}}, at)
	}},
	"webhook, header": {false, func(t *testing.T, said string) []string {
		kind := publisher.Webhook{Headers: map[string]string{"Authorization": "Bearer " + secret}}
		return publish(t, publisher.Config{Kind: kind}, refusing(t, said))
	}},
	"webhook, query": {false, func(t *testing.T, said string) []string {
		at := refusing(t, said)
		at.URL += "?key=" + url.QueryEscape(secret)
		return publish(t, publisher.Config{Kind: publisher.Webhook{}}, at)
	}},
	"APEX": {false, func(t *testing.T, said string) []string {
		return publish(t, publisher.Config{Kind: apex.Kind{Key: secret}}, refusing(t, said))
	}},
	"Azure, log-on": {false, func(t *testing.T, said string) []string {
		return toAzure(t, func(w http.ResponseWriter, _ *http.Request) {
			answer(w, http.StatusUnauthorized, map[string]string{"error": "invalid_client", "error_description": said})
		})
	}},
	"Azure, error code": {false, func(t *testing.T, said string) []string {
		return toAzure(t, func(w http.ResponseWriter, r *http.Request) {
			switch base := "https://" + r.Host + "/tenant.example"; {
			case strings.HasSuffix(r.URL.Path, "openid-configuration"):
				answer(w, http.StatusOK, map[string]string{"token_endpoint": base + "/token", "authorization_endpoint": base + "/auth", "issuer": base + "/v2.0"})
			case strings.HasSuffix(r.URL.Path, "token"):
				answer(w, http.StatusOK, map[string]any{"access_token": "an-access-token", "expires_in": 3600})
			default:
				answer(w, http.StatusBadRequest, map[string]any{"error": map[string]string{"code": said}})
			}
		})
	}},
}

func TestNoClientShowsASecretThatItsServerRepeats(t *testing.T) {
	for who, c := range clients {
		for name, form := range forms {
			t.Run(who+"/"+name, func(t *testing.T) {
				for _, text := range c.shown(t, explanation(form(secret))) {
					wantHidden(t, text, c.password)
				}
			})
		}
	}
}

func answer(w http.ResponseWriter, status int, body any) {
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(body)
}

func poll(t *testing.T, said string) []string {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/authenticate") {
			answer(w, http.StatusOK, "Network")
			return
		}
		answer(w, http.StatusInternalServerError, map[string]string{"errorMessage": said})
	}))
	defer server.Close()
	cfg := scom.Defaults()
	cfg.Consoles = []scom.Console{{Name: "c1", URL: server.URL, Domain: "CONTOSO", User: "svc", Password: secret}}
	c, err := scom.New(cfg, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	_, err = c.Poll(t.Context(), alert.Query{}, func(alert.Row) error { return nil })
	return []string{fmt.Sprint(err), c.Status()[0].LastError}
}

func refusing(t *testing.T, said string) publisher.EndpointConfig {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain")
		w.WriteHeader(http.StatusUnauthorized)
		io.WriteString(w, said)
	}))
	t.Cleanup(server.Close)
	return publisher.EndpointConfig{URL: server.URL}
}

func toAzure(t *testing.T, serve http.HandlerFunc) []string {
	server := httptest.NewUnstartedServer(serve)
	server.Config.ErrorLog = log.New(io.Discard, "", 0) // closing a destination cuts a spare connection's handshake
	server.StartTLS()
	defer server.Close()
	ca := filepath.Join(t.TempDir(), "ca.pem")
	if err := os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}), 0o600); err != nil {
		t.Fatal(err)
	}
	kind := azure.Config{
		RuleID: "dcr-" + strings.Repeat("0", 32), Stream: "Custom-Alerts", TenantID: "tenant.example", ClientID: "app", ClientSecret: secret, Authority: server.URL,
	}
	return publish(t, publisher.Config{Kind: kind}, publisher.EndpointConfig{URL: server.URL, PublicKeyFile: ca})
}

func publish(t *testing.T, cfg publisher.Config, at publisher.EndpointConfig) []string {
	cfg.Name, cfg.ProbeInterval, cfg.Endpoints = "default", time.Hour, []publisher.EndpointConfig{at}
	d, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry(), cfg.Name))
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	got := d.Publish(t.Context(), []alert.Event{{Body: []byte(`{"severity":4}`)}}, alert.PublishOptions{})
	if got.Err == nil || got.Results[0] != alert.EventPending {
		t.Fatalf("got %+v, want the event to wait", got)
	}
	shown := []string{got.Err.Error(), got.Err.ResponseText, d.Status()[0].LastError}
	if strings.Contains(got.Err.Summary, "the key") {
		shown = append(shown, got.Err.Summary)
	}
	return shown
}
