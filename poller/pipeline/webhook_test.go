package pipeline

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alarms"
	"scomconnector/poller/alert"
	"scomconnector/poller/rejections"
	"scomconnector/publisher"
	"scomconnector/test/pipenet"
	"scomconnector/test/testmain"
)

type ticket struct {
	Key   string
	Close bool
}

type ticketEncoder struct{ fakeEncoder }

func (*ticketEncoder) Append(dst []byte, a *alert.Alert) ([]byte, error) {
	return fmt.Appendf(dst, `{"Key":%q,"Close":%t}`, a.ID, a.Closed()), nil
}

func (*ticketEncoder) AppendSelfEvent(dst []byte, o alert.SelfEvent) ([]byte, error) {
	return fmt.Appendf(dst, `{"Key":%q,"Close":%t}`, o.Kind, o.Severity == 0), nil
}

// tickets is a webhook that answers 404 to a request with the close of a ticket that is not open.
type tickets struct {
	dest *publisher.Destination

	mu       sync.Mutex
	open     map[string]bool
	status   int            // of every answer, with a web page; 0: it works
	bad      map[string]int // the status for a request with this key
	gap      time.Duration  // between two requests, or the answer is 429
	cut      bool           // the next accepted request gets no answer
	relapse  int            // after so many more accepted requests, status becomes 404
	last     time.Time
	requests int
	tests    int
	order    []string
}

func (h *tickets) with(f func()) {
	h.mu.Lock()
	defer h.mu.Unlock()
	f()
}

func (h *tickets) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	var all []ticket
	json.Unmarshal([]byte("["+strings.Trim(string(body), "[]")+"]"), &all)
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests++
	h.tests += strings.Count(string(body), alarms.KindTest)
	status := h.status
	for _, e := range all {
		if status == 0 && e.Close && !h.open[e.Key] {
			status = http.StatusNotFound
		} else if status == 0 {
			status = h.bad[e.Key]
		}
	}
	if time.Since(h.last) < h.gap {
		status = http.StatusTooManyRequests
	} else {
		h.last = time.Now()
	}
	if status != 0 {
		http.Error(w, "<html>no</html>", status)
		return
	}
	for _, e := range all {
		h.order = append(h.order, e.Key)
		if h.open[e.Key] = true; e.Close {
			delete(h.open, e.Key)
		}
	}
	if h.relapse--; h.relapse == 0 {
		h.status = http.StatusNotFound
	}
	if h.cut {
		h.cut = false
		panic(http.ErrAbortHandler)
	}
}

// withTickets runs f for both forms of a request, with the real publisher. f begins the term.
func withTickets(t *testing.T, name string, f func(r *rig, h *tickets)) {
	for body, batch := range map[publisher.BodyFormat]int{publisher.BodyObject: 10, publisher.BodyList: 500} {
		runInBubble(t, name+" "+string(body), func(t *testing.T) {
			h, network := &tickets{open: map[string]bool{}, bad: map[string]int{}}, pipenet.New()
			l, _ := network.Listen("hook:80")
			server := &http.Server{Handler: h}
			go server.Serve(l)
			defer server.Close()
			h.dest, _ = publisher.New(publisher.Config{
				Kind: publisher.Webhook{Body: body}, Endpoints: []publisher.EndpointConfig{{Name: "hook", URL: "http://hook"}}, Dial: network.Dialer("node"),
			}, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry()))
			defer h.dest.Close()
			r := newRig(t, func(c *Config) { c.LifeCycle.NoTestEvents, c.MaxBatchEvents, c.ReconcileInterval = true, batch, 0 })
			r.sink, r.real = h.dest, &ticketEncoder{}
			f(r, h)
			r.end()
			if h.tests > 0 && r.cfg.LifeCycle.NoTestEvents {
				t.Errorf("got %d test events, want none", h.tests)
			}
		})
	}
}

func (r *rig) setRange(from, to int, state uint8) {
	for n := from; n < to; n++ {
		r.scom.set(n, state, 0)
	}
}

// settled checks that nothing waits or fails.
func (h *tickets) settled(r *rig, open, parked int) {
	r.t.Helper()
	s, gotOpen, gotParked := r.p.Status(), 0, 0
	h.with(func() { gotOpen = len(h.open) })
	r.state.get(func(s *fakeState) { gotParked = len(s.parked) })
	if state := h.dest.Status()[0].State; gotOpen != open || gotParked != parked || s.Undelivered > 0 || s.LastError != "" || state != "ok" {
		r.t.Errorf("got %d open, %d parked, %d undelivered, %s, error %q; want %d open, %d parked", gotOpen, gotParked, s.Undelivered, state, s.LastError, open, parked)
	}
}

func TestClosesOfUnknownTicketsStopNoOtherAlert(t *testing.T) {
	for _, mapped := range []bool{true, false} {
		withTickets(t, fmt.Sprint("mapped ", mapped), func(r *rig, h *tickets) {
			r.cfg.LifeCycle.NoTestEvents = mapped
			r.setRange(0, 60, 0)
			r.begin()
			r.pass(time.Minute)
			h.with(func() { clear(h.open) })
			r.setRange(0, 60, alert.StateClosed)
			r.pass(2 * time.Minute)
			if s := r.p.Status(); s.Retrying != 60 || s.RetriesPosts() {
				r.t.Errorf("got %d set aside and error %q, want 60 and no outage", s.Retrying, s.LastError)
			}
			r.setRange(60, 80, 0)
			r.pass(5 * time.Second)
			h.settled(r, 20, 60)
		})
	}
}

func TestRefusedAlertsAreParkedWithoutATestEvent(t *testing.T) {
	for _, status := range []int{200, 400, 403, 404, 500} {
		for _, bad := range []int{1, 12} {
			withTickets(t, fmt.Sprint(bad, " with ", status), func(r *rig, h *tickets) {
				for n := range bad {
					h.bad[id(n).String()] = status
				}
				r.setRange(0, bad, 0)
				r.begin()
				r.pass(time.Minute)
				for n := range 15 {
					r.scom.set(100+n, 0, 0)
					r.pass(20 * time.Second)
					h.with(func() {
						if len(h.open) != n+1 {
							r.t.Errorf("got %d of %d good alerts", len(h.open), n+1)
						}
					})
				}
				h.settled(r, 15, bad)
			})
		}
	}
}

func TestAWebhooksOutageParksNothing(t *testing.T) {
	for status, cause := range map[int]alert.Cause{
		200: alert.CauseNoReceipt, 400: alert.CauseEndpointPath, 401: alert.CauseEndpointAccess, 404: alert.CauseEndpointPath, 503: alert.CauseEndpointServerError,
	} {
		withTickets(t, fmt.Sprint(status), func(r *rig, h *tickets) {
			r.setRange(0, 5, 0)
			r.begin()
			r.pass(2 * time.Minute)
			h.with(func() { h.status = status })
			r.setRange(0, 5, alert.StateClosed)
			waiting := 30
			if status == http.StatusServiceUnavailable {
				waiting = rejections.MaxEvents + 100
			}
			r.setRange(5, 5+waiting, 0)
			r.pass(6 * time.Minute)
			if s := r.p.Status(); !s.RetriesPosts() || s.Faults.Post.Lasted < 5*time.Minute || s.Faults.Post.Cause != cause.ForNonLAM() ||
				s.Blocked != "" || s.DestinationTries > 80 {
				r.t.Errorf("got %+v, want one outage with the cause %q", s, cause)
			}
			h.with(func() { h.status = 0 })
			r.pass(30 * time.Second)
			h.settled(r, waiting, 0)
			h.with(func() {
				if slices.Contains(h.order, alarms.KindOutageReport) {
					r.t.Error("got a report of the finished outage")
				}
			})
		})
	}
}

func TestAnOutageThatComesBackParksNothing(t *testing.T) {
	withTickets(t, "", func(r *rig, h *tickets) {
		h.status = http.StatusNotFound
		r.setRange(0, 8, 0)
		r.begin()
		r.pass(2 * time.Minute) // each alert is refused alone
		h.with(func() { h.status, h.relapse = 0, 1 })
		r.pass(time.Minute)
		h.with(func() { h.status = 0 })
		r.pass(time.Minute)
		h.settled(r, 8, 0)
	})
}

func TestAnOutageThatComesBackLosesNoClose(t *testing.T) {
	withTickets(t, "", func(r *rig, h *tickets) {
		r.sink = doubtful{r.sink}
		r.scom.set(0, 0, 0)
		r.begin()
		r.pass(time.Minute)
		h.with(func() { h.status = http.StatusNotFound })
		r.scom.set(0, alert.StateClosed, 0)
		r.scom.set(1, 0, 0)
		r.pass(5 * time.Second)
		h.with(func() { h.status, h.relapse = 0, 1 })
		r.scom.set(2, 0, 0)
		r.pass(time.Minute)
		h.with(func() { h.status = 0 })
		r.pass(time.Minute)
		r.state.get(func(s *fakeState) {
			for _, p := range s.parked {
				if p.Version.ID == id(0) {
					return
				}
			}
			r.t.Error("the close is not parked")
		})
	})
}

// doubtful makes a possible repeat of every close, as a restart does.
type doubtful struct{ Sink }

func (d doubtful) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	for i := range batch {
		batch[i].MayNotBeOpen = batch[i].State == alert.StateClosed
	}
	return d.Sink.Publish(ctx, batch, o)
}

func TestAWebhooksOutageEndsWhenOnlyAnOwnEventHadFailed(t *testing.T) {
	withTickets(t, "", func(r *rig, h *tickets) {
		var over atomic.Bool
		r.alarms = func() []alarms.Alarm { return []alarms.Alarm{{Kind: "odd", Raised: !over.Load()}} }
		h.status = http.StatusServiceUnavailable
		r.begin()
		r.pass(time.Minute)
		if !r.p.Status().RetriesPosts() {
			r.t.Error("got no outage")
		}
		over.Store(true)
		h.with(func() { h.status = 0 })
		r.pass(20 * time.Second)
		h.settled(r, 0, 0)
	})
}

func TestARateLimitIsFlowControl(t *testing.T) {
	withTickets(t, "order and rate", func(r *rig, h *tickets) {
		r.cfg.LifeCycle.NoTestEvents, r.cfg.MaxBatchEvents, h.gap = false, 1, time.Second
		var read []string
		r.real.(*ticketEncoder).wants = func(a *alert.Alert) bool { h.with(func() { read = append(read, a.ID.String()) }); return true }
		r.setRange(0, 60, 0)
		r.begin()
		r.pass(30 * time.Second)
		if s := r.p.Status(); s.Phase != PhaseRateLimited || s.LastError != "" || s.Retrying > 0 || !s.MoreWaiting {
			r.t.Errorf("got %+v, want a rate limit and no fault", s)
		}
		r.pass(32 * time.Second)
		h.settled(r, 60, 0)
		h.with(func() {
			if !slices.Equal(h.order, read) || h.tests > 0 {
				r.t.Errorf("got %d test events and the order %v, want none and %v", h.tests, h.order, read)
			}
		})
	})
	withTickets(t, "with a bad alert", func(r *rig, h *tickets) {
		h.gap, h.bad[id(7).String()] = time.Second, http.StatusBadRequest
		r.setRange(0, 30, 0)
		r.begin()
		r.pass(time.Minute)
		r.scom.set(30, 0, 0)
		r.pass(10 * time.Second)
		h.settled(r, 30, 1)
	})
}

// cautious makes a precaution of every close.
type cautious struct{ Sink }

func (c cautious) Publish(ctx context.Context, batch []alert.Event, o alert.PublishOptions) alert.Delivery {
	for i := range batch {
		batch[i].Precaution = batch[i].State == alert.StateClosed
	}
	return c.Sink.Publish(ctx, batch, o)
}

func TestA404ToAPrecautionIsDone(t *testing.T) {
	withTickets(t, "hundreds", func(r *rig, h *tickets) {
		r.sink, h.open[id(7).String()] = cautious{r.sink}, true
		r.setRange(0, 300, alert.StateClosed)
		r.scom.set(300, 0, 0)
		r.begin()
		r.pass(5 * time.Second)
		h.settled(r, 1, 0)
		h.with(func() {
			if accepted := r.p.Status().Flow.Accepted; h.requests > 340 || accepted != 2 {
				r.t.Errorf("got %d requests and %d accepted, want about 300 and 2", h.requests, accepted)
			}
		})
	})
	for _, idle := range []time.Duration{5 * time.Second, time.Minute} { // over the same connection, and over a new one
		withTickets(t, fmt.Sprint("lost answer after ", idle), func(r *rig, h *tickets) {
			r.setRange(0, 3, 0)
			r.begin()
			r.pass(idle)
			h.with(func() { h.cut = true })
			r.setRange(0, 3, alert.StateClosed)
			r.pass(30 * time.Second)
			r.scom.set(3, 0, 0) // shows that the address is right
			r.pass(5 * time.Second)
			h.settled(r, 1, 0)
		})
	}
}

func TestMoreRefusedClosesThanCanBeSetAsideStopNoOtherAlert(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTickets(t, "storm", func(r *rig, h *tickets) {
		const storm = rejections.MaxEvents + 50
		r.setRange(0, storm, 0)
		r.begin()
		r.pass(10 * time.Second)
		h.with(func() { clear(h.open) })
		r.setRange(0, storm, alert.StateClosed)
		r.pass(10 * time.Second)
		r.setRange(storm, storm+3, 0)
		r.pass(10 * time.Second)
		h.with(func() {
			if len(h.open) != 3 {
				r.t.Errorf("got %d open tickets, want the 3 new ones", len(h.open))
			}
		})
	})
}

func TestARefusedOwnAlarmIsNoOutage(t *testing.T) {
	withTickets(t, "403", func(r *rig, h *tickets) {
		h.bad["disk"] = http.StatusForbidden
		r.alarms = func() []alarms.Alarm { return []alarms.Alarm{{Kind: "disk", Raised: true}} }
		r.begin()
		r.pass(time.Minute)
		r.scom.set(1, 0, 0)
		r.pass(5 * time.Minute)
		h.settled(r, 1, 0)
	})
}

func TestA404ToAnEventIsAnOutage(t *testing.T) {
	withTickets(t, "events", func(r *rig, h *tickets) {
		r.cfg.Stream, h.status = StreamEvents, http.StatusNotFound
		r.setRange(0, 5, alert.StateClosed)
		r.begin()
		r.pass(time.Minute)
		if s := r.p.Status(); !s.RetriesPosts() || s.Retrying > 0 || s.Undelivered != 5 {
			r.t.Errorf("got %d set aside, %d undelivered and error %q, want an outage in which 5 wait", s.Retrying, s.Undelivered, s.LastError)
		}
	})
}
