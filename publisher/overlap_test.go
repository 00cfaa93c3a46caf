package publisher_test

import (
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/retry"
	"scomconnector/publisher"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/pipenet"
)

const hookLatency = 200 * time.Millisecond

// slowHook is a webhook that takes one event in each request. It lives in a synctest bubble.
type slowHook struct {
	// respond gets the number of the request, counted from 1. If it is nil, each request is accepted
	// after hookLatency.
	respond func(w http.ResponseWriter, number int)

	mu       sync.Mutex
	arrivals []arrival
}

type arrival struct {
	id string
	at time.Time
}

func (h *slowHook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e struct {
		ID string `json:"external_id"`
	}
	json.NewDecoder(r.Body).Decode(&e)
	h.mu.Lock()
	h.arrivals = append(h.arrivals, arrival{id: e.ID, at: time.Now()})
	number := len(h.arrivals)
	h.mu.Unlock()
	if h.respond == nil {
		<-time.After(hookLatency)
		return
	}
	h.respond(w, number)
}

// rounds returns how many requests have arrived at each instant.
func (h *slowHook) rounds() (sizes []int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for i, a := range h.arrivals {
		if i == 0 || !a.at.Equal(h.arrivals[i-1].at) {
			sizes = append(sizes, 0)
		}
		sizes[len(sizes)-1]++
	}
	return sizes
}

func (h *slowHook) wantRounds(t *testing.T, want ...int) {
	t.Helper()
	if got := h.rounds(); !slices.Equal(got, want) {
		t.Errorf("got rounds of %v requests, want %v", got, want)
	}
}

// serveHook serves the handler, and returns the settings of a destination that posts to it.
func serveHook(t *testing.T, handler http.Handler) publisher.Config {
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

func wantAllAccepted(t *testing.T, d alert.Delivery) {
	t.Helper()
	if accepted, _, _ := count(d); accepted != len(d.Results) {
		t.Errorf("%d of %d events were accepted: %v", accepted, len(d.Results), d.Err)
	}
}

func TestSixteenRequestsAreInFlightOnceOneHasSucceeded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hook := &slowHook{}
		wantAllAccepted(t, destination(t, serveHook(t, hook)).Publish(t.Context(), events(40), noOptions))
		hook.wantRounds(t, 1, 16, 16, 7)
	})
}

func TestAnEventWaitsForTheResponseToAnEarlierOneOfItsIncident(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hook := &slowHook{}
		batch := events(10)
		batch[3].ID = batch[1].ID
		batch[4].Key, batch[7].Key = "shared", "shared"
		wantAllAccepted(t, destination(t, serveHook(t, hook)).Publish(t.Context(), batch, noOptions))
		hook.wantRounds(t, 1, 2, 4, 3)
	})
}

func TestAfterAFailureOneRequestIsSentUntilOneSucceeds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		retryAfter := map[int]string{5: "3", 9: "40", 12: "7", 18: "1"}
		hook := &slowHook{respond: func(w http.ResponseWriter, number int) {
			<-time.After(hookLatency)
			if seconds := retryAfter[number]; seconds != "" {
				w.Header().Set("Retry-After", seconds)
				w.WriteHeader(http.StatusTooManyRequests)
			}
		}}
		d := destination(t, serveHook(t, hook))
		first := d.Publish(t.Context(), events(40), noOptions)
		if accepted, _, _ := count(first); accepted != 14 || !first.Err.RateLimited || first.Err.RetryAfter != 40*time.Second {
			t.Fatalf("got %d accepted events and %+v, want 14 and the longest Retry-After", accepted, first.Err)
		}
		synctest.Sleep(first.Err.RetryAfter)
		synctest.Sleep(d.Publish(t.Context(), events(10), noOptions).Err.RetryAfter)
		wantAllAccepted(t, d.Publish(t.Context(), events(10), noOptions))
		hook.wantRounds(t, 1, 16, 1, 1, 9)
	})
}

func TestARejectionIsNotProvenByARequestThatOverlappedIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hook := &slowHook{respond: func(w http.ResponseWriter, number int) {
			<-time.After(hookLatency)
			if number == 2 {
				w.WriteHeader(http.StatusBadRequest)
				return
			}
			<-time.After(hookLatency)
		}}
		d := destination(t, serveHook(t, hook))
		delivery := d.Publish(t.Context(), events(10), noOptions)
		if len(delivery.Rejections) != 1 || d.IsRejectionProven(delivery.Rejections[0]) {
			t.Errorf("got the rejections %+v, want one without proof", delivery.Rejections)
		}
	})
}

func TestOverlappingRequestsKeepTheRateLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hook := &slowHook{respond: func(http.ResponseWriter, int) { <-time.After(4 * time.Second) }}
		cfg := serveHook(t, hook)
		cfg.MaxRequestsPerMinute, cfg.Paces = 120, &retry.RateLimiters{}
		options := alert.PublishOptions{Wait: func(ctx context.Context, o *alert.Outage) bool { return retry.Sleep(ctx, o.RetryAfter) }}
		began := time.Now()
		wantAllAccepted(t, destination(t, cfg).Publish(t.Context(), events(30), options))
		if took := time.Since(began); took > time.Minute {
			t.Errorf("30 requests took %v, want less than half of the two minutes that they take in a row", took)
		}
		for i, a := range hook.arrivals[1:] {
			if gap := a.at.Sub(hook.arrivals[i].at); gap < 500*time.Millisecond {
				t.Errorf("request %d came %v after the one before it", i+2, gap)
			}
		}
	})
}

func TestAChangedPasswordCostsNoMoreLogonsInAStorm(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hook := &slowHook{respond: func(w http.ResponseWriter, number int) {
			<-time.After(hookLatency)
			if number > 3 {
				w.WriteHeader(http.StatusUnauthorized)
			}
		}}
		cfg := serveHook(t, hook)
		cfg.Lockout = &lockout.Guard{}
		cfg.Endpoints[0].Username, cfg.Endpoints[0].Password = "connector", "old password"
		destination(t, cfg).Publish(t.Context(), events(40), noOptions)
		hook.wantRounds(t, 1, 1, 1, 1)
	})
}

func TestAReceiverThatWorksOnOneRequestAtATimeGetsNoneThatTimesOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		worker := make(chan struct{}, 1)
		hook := &slowHook{respond: func(http.ResponseWriter, int) {
			worker <- struct{}{}
			<-time.After(8 * time.Second)
			<-worker
		}}
		wantAllAccepted(t, destination(t, serveHook(t, hook)).Publish(t.Context(), events(7), noOptions))
		hook.wantRounds(t, 1, 2, 2, 2)
	})
}

func TestOverlappingRequestsReplaceARevokedTokenOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tokens := &publishertest.OAuth{Path: "/token", ClientID: "connector", Secret: clientSecret}
		guarded := tokens.Guard(&slowHook{})
		cfg := serveHook(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			<-time.After(hookLatency)
			guarded.ServeHTTP(w, r)
		}))
		cfg.Kind = publisher.OAuth2{Kind: cfg.Kind, TokenURL: "http://hook/token", ClientID: "connector", ClientSecret: clientSecret}
		d := destination(t, cfg)
		wantAllAccepted(t, d.Publish(t.Context(), events(1), noOptions))
		tokens.RevokeTokens()
		wantAllAccepted(t, d.Publish(t.Context(), events(16), noOptions))
		if got := tokens.IssuedCount(); got != 2 {
			t.Errorf("%d tokens were issued, want 2", got)
		}
	})
}
