package pipeline

import (
	"encoding/json"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lockout"
	"scomconnector/poller/kit/retry"
	"scomconnector/publisher"
	"scomconnector/test/pipenet"
)

const (
	usualLatency = 200 * time.Millisecond
	slowLatency  = 20 * time.Second
)

// timedHook is a webhook that takes one event in each request, and notes when each arrives.
type timedHook struct {
	// respond returns the status for a request, whose number counts from 1. It may take its time.
	respond func(e ticket, number int) int

	mu       sync.Mutex
	arrivals []arrival
}

type arrival struct {
	ticket
	at time.Time
}

func (h *timedHook) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var e ticket
	json.NewDecoder(r.Body).Decode(&e)
	h.mu.Lock()
	h.arrivals = append(h.arrivals, arrival{ticket: e, at: time.Now()})
	number := len(h.arrivals)
	h.mu.Unlock()
	w.WriteHeader(h.respond(e, number))
}

func respondAfter(latency time.Duration, status int) int {
	<-time.After(latency)
	return status
}

// slowFor accepts all events, but those of these alerts only after slowLatency.
func slowFor(alerts ...int) func(ticket, int) int {
	return func(e ticket, _ int) int {
		if slices.ContainsFunc(alerts, func(n int) bool { return e.Key == id(n).String() }) {
			return respondAfter(slowLatency, http.StatusOK)
		}
		return respondAfter(usualLatency, http.StatusOK)
	}
}

func (h *timedHook) all() []arrival {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.arrivals)
}

// of returns the requests for an alert.
func (h *timedHook) of(n int) []arrival {
	return slices.DeleteFunc(h.all(), func(a arrival) bool { return a.Key != id(n).String() })
}

// rounds returns how many requests have arrived at each instant.
func (h *timedHook) rounds() (sizes []int) {
	var last time.Time
	for _, a := range h.all() {
		if !a.at.Equal(last) {
			sizes = append(sizes, 0)
		}
		last = a.at
		sizes[len(sizes)-1]++
	}
	return sizes
}

// wantPrompt fails unless a change of the alert arrives within 5 s. That allows for a poll, and for
// a logon's wait for the result of another.
func (h *timedHook) wantPrompt(r *rig, n int, state uint8) {
	r.t.Helper()
	before := len(h.of(n))
	r.scom.set(n, state, 0)
	r.pass(5 * time.Second)
	if len(h.of(n)) == before {
		r.t.Errorf("the state %d of alert %d has not arrived after 5 s", state, n)
	}
}

// beginWithHook begins a term that posts to the hook through the real publisher. configure may be nil.
func beginWithHook(t *testing.T, h *timedHook, configure func(*publisher.Config)) *rig {
	network := pipenet.New()
	listener, _ := network.Listen("hook:80")
	server := &http.Server{Handler: h}
	go server.Serve(listener)
	cfg := publisher.Config{
		Kind:      publisher.Webhook{Body: publisher.BodyObject},
		Endpoints: []publisher.EndpointConfig{{Name: "hook", URL: "http://hook"}},
		Dial:      network.Dialer("node"),
	}
	if configure != nil {
		configure(&cfg)
	}
	dest, err := publisher.New(cfg, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry()))
	if err != nil {
		t.Fatal(err)
	}

	r := newRig(t, func(c *Config) { c.LifeCycle.NoTestEvents, c.ReconcileInterval = true, 0 })
	r.sink, r.real, r.pace, r.inFlightLimit = dest, &ticketEncoder{}, dest.Pace(), dest.InFlightLimit
	r.begin()
	t.Cleanup(func() {
		server.Close()
		r.pass(2 * time.Minute) // lets the handlers return
		dest.Close()
	})
	r.pass(5 * time.Second)
	return r
}

func usePassword(cfg *publisher.Config) {
	cfg.Lockout = &lockout.Guard{}
	cfg.Endpoints[0].Username, cfg.Endpoints[0].Password = "connector", "old password"
}

func useRateLimit(cfg *publisher.Config) {
	cfg.MaxRequestsPerMinute, cfg.Paces = 120, &retry.RateLimiters{}
}

func TestTheRequestsInFlightFollowTheReceiver(t *testing.T) {
	for name, c := range map[string]struct {
		latency   time.Duration
		configure func(*publisher.Config)
		most      int
	}{
		"quick responses": {latency: 100 * time.Millisecond, most: 256},
		"slow responses":  {latency: 4 * time.Second, most: 16},
		"a password":      {latency: 100 * time.Millisecond, configure: usePassword, most: 1},
		"a rate limit":    {latency: 2900 * time.Millisecond, configure: useRateLimit, most: 6},
	} {
		runInBubble(t, name, func(t *testing.T) {
			h := &timedHook{respond: func(ticket, int) int { return respondAfter(c.latency, http.StatusOK) }}
			r := beginWithHook(t, h, c.configure)
			r.setRange(0, 600, 0)
			r.pass(6 * time.Minute)

			all, most := h.all(), 0
			for i, first := 0, 0; i < len(all); i++ {
				for all[i].at.Sub(all[first].at) >= c.latency {
					first++
				}
				most = max(most, i-first+1)
			}
			if len(all) != 600 || most != c.most || h.rounds()[0] != 1 {
				t.Errorf("got %d requests, at most %d at a time; want 600, at most %d, and the first alone", len(all), most, c.most)
			}
		})
	}
}

func TestASlowRequestDelaysNoOtherAlert(t *testing.T) {
	for name, configure := range map[string]func(*publisher.Config){
		"no limit": nil, "a rate limit": useRateLimit, "a password": usePassword,
	} {
		runInBubble(t, name, func(t *testing.T) {
			h := &timedHook{respond: slowFor(0, 1, 2)}
			r := beginWithHook(t, h, configure)
			r.scom.set(0, 0, 0) // the first request of all
			r.pass(3 * time.Second)
			h.wantPrompt(r, 10, 0)
			r.pass(time.Minute)
			h.wantPrompt(r, 10, alert.StateClosed)

			r.scom.set(1, 0, 0) // no other request shows that this one is an exception
			r.pass(time.Minute)
			r.scom.set(2, 0, 0)
			r.scom.set(11, 0, 0)
			r.pass(6 * time.Second)
			h.wantPrompt(r, 11, alert.StateClosed)
		})
	}
}

func TestAFailureDoesNotWaitForASlowRequest(t *testing.T) {
	for _, slowStatus := range []int{http.StatusOK, http.StatusServiceUnavailable} {
		runInBubble(t, "the slow one ends with "+http.StatusText(slowStatus), func(t *testing.T) {
			h := &timedHook{respond: func(_ ticket, number int) int {
				switch number {
				case 2:
					return respondAfter(slowLatency, slowStatus)
				case 3:
					return respondAfter(usualLatency, http.StatusTooManyRequests)
				}
				return respondAfter(usualLatency, http.StatusOK)
			}}
			r := beginWithHook(t, h, nil)
			for n := range 4 {
				h.wantPrompt(r, n, 0)
			}
			r.pass(time.Minute)
			if got, s := len(h.of(2)), r.p.Status(); got != 2 || s.Undelivered > 0 {
				t.Errorf("got %d requests for the failed alert and %d undelivered events, want 2 and none", got, s.Undelivered)
			}
		})
	}
}

func TestASlowRetryDelaysNoOtherAlert(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := &timedHook{respond: func(e ticket, _ int) int {
			if e.Key == id(0).String() {
				return respondAfter(slowLatency, http.StatusBadRequest)
			}
			return respondAfter(usualLatency, http.StatusOK)
		}}
		r := beginWithHook(t, h, nil)
		r.scom.set(0, 0, 0)
		r.pass(3 * time.Second)
		for n := range 20 {
			h.wantPrompt(r, 10+n, 0)
		}
		if got := len(h.of(0)); got < 2 {
			t.Errorf("the rejected alert got %d requests, want a retry", got)
		}
	})
}

func TestAnIncidentWaitsForItsSlowRequest(t *testing.T) {
	bubble(t, func(t *testing.T) {
		h := &timedHook{respond: slowFor(0)}
		r := beginWithHook(t, h, nil)
		r.scom.set(0, 0, 0)
		r.pass(3 * time.Second)
		r.scom.set(0, alert.StateClosed, 0)
		r.pass(time.Minute)
		if got := h.of(0); len(got) != 2 || !got[1].Close || got[1].at.Sub(got[0].at) != slowLatency {
			t.Errorf("got %v, want the close when the alert's first request has its response", got)
		}
	})
}

func TestAStopDuringASlowRequest(t *testing.T) {
	for name, c := range map[string]struct {
		stop     func(*rig)
		requests int // for the slow alert
	}{
		"a crash repeats only that request": {stop: func(*rig) {}, requests: 2},
		"a drain repeats nothing": {requests: 1, stop: func(r *rig) {
			r.p.Drain()
			r.pass(3 * slowLatency)
		}},
	} {
		runInBubble(t, name, func(t *testing.T) {
			h := &timedHook{respond: func(e ticket, _ int) int {
				if e.Key == id(0).String() {
					return respondAfter(3*slowLatency, http.StatusOK)
				}
				return respondAfter(usualLatency, http.StatusOK)
			}}
			r := beginWithHook(t, h, func(cfg *publisher.Config) { cfg.ResponseTimeout = 2 * time.Minute })
			changedAt := alert.MillisOf(r.scom.now())
			r.setRange(0, 50, 0)
			r.pass(50 * time.Second)
			if cursor := r.p.ledger.Position().Cursor; cursor >= changedAt {
				t.Errorf("the cursor is at %s, which is past the undelivered change of %s", cursor, changedAt)
			}
			c.stop(r)
			r.restart()
			r.pass(2 * time.Minute)
			if slow, all := len(h.of(0)), len(h.all()); slow != c.requests || all-slow != 49 {
				t.Errorf("got %d requests for the slow alert and %d others, want %d and 49", slow, all-slow, c.requests)
			}
		})
	}
}

func TestAFailureEndsTheOverlapAndLetsAnUrgentAlertPass(t *testing.T) {
	for _, status := range []int{http.StatusTooManyRequests, http.StatusServiceUnavailable} {
		runInBubble(t, http.StatusText(status), func(t *testing.T) {
			const firstFailed, lastFailed = 18, 17 + 240 // the third round
			h := &timedHook{respond: func(_ ticket, number int) int {
				if number >= firstFailed && number <= lastFailed {
					return respondAfter(usualLatency, status)
				}
				return respondAfter(usualLatency, http.StatusOK)
			}}
			r := beginWithHook(t, h, nil)
			r.raiseNamed(0, 1000, "disk", alert.Warning)
			r.pass(2 * time.Second)
			r.raiseNamed(2000, 2001, "database", alert.Error)
			r.pass(1500 * time.Millisecond)
			if len(h.of(2000)) == 0 {
				t.Error("the urgent alert waits behind the failed ones")
			}

			r.pass(time.Minute)
			rounds := h.rounds()
			if !slices.Equal(rounds[:4], []int{1, 16, 240, 1}) || slices.Max(rounds[4:]) != 16 {
				t.Errorf("got rounds of %v requests, want 1, 16, 240, 1, and then up to 16", rounds)
			}
			if got, s := len(h.all()), r.p.Status(); got != 1001+240 || s.Undelivered > 0 {
				t.Errorf("got %d requests and %d undelivered events, want one repeat of each failed request", got, s.Undelivered)
			}
		})
	}
}

func TestTheEventsOfAnOutageAreRetriedTogether(t *testing.T) {
	bubble(t, func(t *testing.T) {
		recoversAt := time.Now().Add(time.Minute)
		h := &timedHook{respond: func(ticket, int) int {
			if time.Now().Before(recoversAt) {
				return respondAfter(usualLatency, http.StatusServiceUnavailable)
			}
			return respondAfter(usualLatency, http.StatusOK)
		}}
		r := beginWithHook(t, h, nil)
		r.setRange(0, 500, 0)
		r.pass(80 * time.Second)
		if s := r.p.Status(); s.Undelivered > 0 || len(h.of(499)) == 0 {
			t.Errorf("%d events are undelivered 25 s after the outage", s.Undelivered)
		}
	})
}

func TestAChangedPasswordCostsNoMoreLogonsInAStorm(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const accepted = 3
		h := &timedHook{respond: func(_ ticket, number int) int {
			if number > accepted {
				return respondAfter(2*time.Second, http.StatusUnauthorized) // so slow that a second request begins
			}
			return respondAfter(usualLatency, http.StatusOK)
		}}
		r := beginWithHook(t, h, usePassword)
		r.setRange(0, 40, 0)
		r.pass(30 * time.Minute)
		if got := len(h.all()) - accepted; got != 4 {
			t.Errorf("got %d failed logons in half an hour, want 4", got)
		}
	})
}

func TestAReceiverThatWorksOnOneRequestAtATimeGetsNoneThatTimesOut(t *testing.T) {
	for _, latency := range []time.Duration{time.Second, 8 * time.Second, 14 * time.Second} {
		runInBubble(t, latency.String(), func(t *testing.T) {
			worker := make(chan struct{}, 1)
			h := &timedHook{respond: func(ticket, int) int {
				worker <- struct{}{}
				defer func() { <-worker }()
				return respondAfter(latency, http.StatusOK)
			}}
			r := beginWithHook(t, h, nil)
			r.setRange(0, 50, 0)
			r.pass(51*latency + 5*time.Second)
			if got, s := len(h.all()), r.p.Status(); got != 50 || s.Undelivered > 0 {
				t.Errorf("got %d requests and %d undelivered events, want 50 and none", got, s.Undelivered)
			}
		})
	}
}
