package publisher_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
)

// A key in the body is part of each request, and of no event.
func TestWebhookFieldsAreInTheBody(t *testing.T) {
	for _, c := range []struct {
		w           publisher.Webhook
		event, want string
	}{
		{publisher.Webhook{Body: publisher.BodyObject}, `{"id":"a"}`, `{"routing_key":"k\"1","id":"a"}`},
		{publisher.Webhook{Body: publisher.BodyObject}, `{}`, `{"routing_key":"k\"1"}`}, // each field of its Mapping is nil
		{publisher.Webhook{Body: publisher.BodyWrapped, ListName: "alerts"}, `{"id":"a"}`, `{"routing_key":"k\"1","alerts":[{"id":"a"}]}`},
		{publisher.Webhook{Body: publisher.BodyWrapped, ListName: "alerts"}, `{}`, `{"routing_key":"k\"1","alerts":[{}]}`},
	} {
		got := make(chan string, 1)
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			body, _ := io.ReadAll(r.Body)
			got <- string(body)
		}))
		defer server.Close()
		c.w.Fields = map[string]string{"routing_key": `k"1`}
		d, err := publisher.New(publisher.Config{
			Name:          "hook",
			Kind:          c.w,
			ProbeInterval: time.Hour,
			Endpoints:     []publisher.EndpointConfig{{URL: server.URL}},
		},
			hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry(), "hook"))
		if err != nil {
			t.Fatal(err)
		}
		defer d.Close()
		batch := []alert.Event{{Version: alert.Version{ID: alert.ID{1}}, Body: []byte(c.event)}}
		if out := d.Publish(t.Context(), batch, noOptions); out.Results[0] != alert.EventAccepted {
			t.Fatalf("%+v", out)
		}
		if body := <-got; body != c.want {
			t.Errorf("got  %s\nwant %s", body, c.want)
		}
	}
	if _, err := publisher.New(publisher.Config{
		Kind:      publisher.Webhook{Fields: map[string]string{"a": "b"}},
		Endpoints: []publisher.EndpointConfig{{URL: "http://h/"}},
	},
		hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry())); err == nil {
		t.Error("a list with fields was taken")
	}
}
