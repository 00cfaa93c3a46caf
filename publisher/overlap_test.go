package publisher_test

import (
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
)

// The tests of package pipeline show how many requests overlap.

const hookLatency = 200 * time.Millisecond

// serveHook serves the handler, and returns the settings of a destination that posts one event in each
// request to it.
func serveHook(t *testing.T, handler http.HandlerFunc) publisher.Config {
	network := pipenet.New()
	listener, err := network.Listen("hook:80")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler}
	go server.Serve(listener)
	t.Cleanup(func() { server.Close() })
	return publisher.Config{
		Kind:      publisher.Webhook{Body: publisher.BodyObject},
		Endpoints: []publisher.EndpointConfig{{URL: "http://hook"}},
		Dial:      network.Dialer("node"),
	}
}

// publishTogether publishes each of n events in a call of its own.
func publishTogether(t *testing.T, d *publisher.Destination, n int) []alert.Delivery {
	deliveries := make([]alert.Delivery, n)
	var calls sync.WaitGroup
	for i, e := range events(n) {
		calls.Go(func() { deliveries[i] = d.Publish(t.Context(), []alert.Event{e}, noOptions) })
	}
	calls.Wait()
	return deliveries
}

func TestARejectionIsNotProvenByARequestThatOverlappedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var requests atomic.Int32
		d := destination(t, serveHook(t, func(w http.ResponseWriter, r *http.Request) {
			io.Copy(io.Discard, r.Body)
			<-time.After(hookLatency)
			if requests.Add(1) == 2 {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			<-time.After(hookLatency)
		}))
		var rejections []alert.Rejection
		for _, delivery := range publishTogether(t, d, 10) {
			rejections = append(rejections, delivery.Rejections...)
		}
		if len(rejections) != 1 || d.IsRejectionProven(rejections[0]) {
			t.Errorf("got the rejections %+v, want one without proof", rejections)
		}
	})
}

func TestOverlappingRequestsReplaceARevokedTokenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens := &publishertest.OAuth{Path: "/token", ClientID: "connector", Secret: clientSecret}
		guarded := tokens.Guard(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { io.Copy(io.Discard, r.Body) }))
		cfg := serveHook(t, func(w http.ResponseWriter, r *http.Request) {
			<-time.After(hookLatency)
			guarded.ServeHTTP(w, r)
		})
		cfg.Kind = publisher.OAuth2{Kind: cfg.Kind, TokenURL: "http://hook/token", ClientID: "connector", ClientSecret: clientSecret}
		d := destination(t, cfg)
		check(t, d.Publish(t.Context(), events(1), noOptions), 1, 0, 0)
		tokens.RevokeTokens()
		for _, delivery := range publishTogether(t, d, publisher.MaxInFlight) {
			check(t, delivery, 1, 0, 0)
		}
		if got := tokens.IssuedCount(); got != 2 {
			t.Errorf("%d tokens were issued, want 2", got)
		}
	})
}
