package publisher_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/publisher"
)

// The secret part of an address reaches the receiver as it was copied, whether as the rest or as the whole address.
func TestTheSecretPartOfAnAddressIsSent(t *testing.T) {
	for _, c := range []struct{ url, secret, want string }{
		{"https://hooks.slack.com/services", "T0/B0/XXXX", "https://hooks.slack.com/services/T0/B0/XXXX"},
		{"https://hooks.slack.com/services/", "/T0/B0/XXXX", "https://hooks.slack.com/services/T0/B0/XXXX"},
		{"https://hooks.slack.com", "https://hooks.slack.com/services/T0/B0/XXXX", "https://hooks.slack.com/services/T0/B0/XXXX"},
		{"https://hooks.slack.com", "services/T0", "https://hooks.slack.com/services/T0"},
		{"https://hooks.slack.com", ".example.com/x", "https://hooks.slack.com/.example.com/x"},
		{"https://h/a", "?sig=a%2Fb&sp=%2Ftriggers", "https://h/a?sig=a%2Fb&sp=%2Ftriggers"},
		{"https://logic.azure.com/workflows", "https://logic.azure.com:443/workflows/0a/run?sig=x", "https://logic.azure.com:443/workflows/0a/run?sig=x"},
		{"https://h/x", " a%2Fb ", "https://h/x/a%2Fb"},
		{"https://h/x", "", "https://h/x"},
		{"https://h/x", "https://other/x/key1", ""},
		{"https://h/x", "http://h/x/key1", ""},
		{"https://h/x", "https://h.example.com/x/key1", ""},
		{"https://h/x", "https://h/xkey1", ""},
		{"https://h/x", "key1%zz", ""},
	} {
		got, err := publisher.EndpointConfig{URL: c.url, URLSecret: c.secret}.Target()
		if c.want == "" {
			if err == nil || strings.Contains(err.Error(), "key1") {
				t.Errorf("%s and %s: got %v, %v", c.url, c.secret, got, err)
			}
			continue
		}
		if err != nil || got.String() != c.want {
			t.Errorf("%s and %s: got %v, %v", c.url, c.secret, got, err)
		}
	}
}

// A receiver may repeat its address, or the key alone, as it is, escaped or unescaped.
func TestTheSecretPartOfAnAddressIsNotShown(t *testing.T) {
	const secret = "T0alpha/B0%2Fbravo/XXsecret?api=2016-06-01&sig=k%2Bey%2Fdelta"
	said := []string{secret, url.QueryEscape(secret), "XXsecret", "B0/bravo", "k+ey/delta", "k%2Bey%2Fdelta", "/hook/" + secret, `k\u002bey\/delta`}
	asked := make(chan string, 100)
	for _, status := range []int{400, 403, 404, 302, 500} {
		for _, text := range said {
			l := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				io.Copy(io.Discard, r.Body)
				asked <- r.RequestURI
				w.Header().Set("Location", r.RequestURI)
				w.WriteHeader(status)
				fmt.Fprintf(w, "cannot take %s now", text)
			}))
			log := new(strings.Builder)
			cfg := publisher.Config{Endpoints: []publisher.EndpointConfig{{URL: l.URL + "/hook", URLSecret: secret}}, Kind: publisher.Webhook{}}
			d := loud(t, cfg, log)
			got := d.Publish(t.Context(), events(1), noOptions)
			l.Close()
			away := d.Publish(t.Context(), events(1), noOptions)
			d.Close()
			if uri := <-asked; uri != "/hook/"+secret {
				t.Errorf("asked for %s", uri)
			}
			all := fmt.Sprintf("%+v %+v %v %v %+v %s", got, away, got.Err, away.Err, d.Status(), log)
			if got.Err != nil {
				all += got.Err.Summary + got.Err.ResponseText
			}
			for _, part := range []string{"T0alpha", "bravo", "XXsecret", "delta"} {
				if strings.Contains(all, part) {
					t.Errorf("HTTP %d with %s shows %s:\n%s", status, text, part, all)
				}
			}
		}
	}
}

// loud is a destination whose log says all.
func loud(t *testing.T, cfg publisher.Config, log io.Writer) *publisher.Destination {
	t.Helper()
	d, err := publisher.New(cfg, hclog.New(&hclog.LoggerOptions{Level: hclog.Trace, Output: log}), publisher.NewMetrics(prometheus.NewRegistry()))
	if err != nil {
		t.Fatal(err)
	}
	return d
}
