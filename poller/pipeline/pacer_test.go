package pipeline

import (
	"net/http"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/publisher"
	"scomconnector/test/pipenet"
)

// withPace runs f with a begun term and the real publisher, and checks that the webhook gets no more requests in any minute than the limit.
func withPace(t *testing.T, perMinute int, body publisher.BodyFormat, f func(r *rig, h *tickets)) {
	bubble(t, func(t *testing.T) {
		h, network := &tickets{open: map[string]bool{}, bad: map[string]int{}}, pipenet.New()
		var arrived []time.Time
		l, _ := network.Listen("hook:80")
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
			h.with(func() { arrived = append(arrived, time.Now()) })
			time.Sleep(200 * time.Millisecond) // in a bubble
			h.ServeHTTP(w, req)
		})}
		go server.Serve(l)
		defer server.Close()
		h.dest, _ = publisher.New(publisher.Config{
			Kind: publisher.Webhook{Body: body}, Endpoints: []publisher.EndpointConfig{{Name: "hook", URL: "http://hook"}}, Dial: network.Dialer("node"),
			MaxRequestsPerMinute: perMinute, Paces: &retry.RateLimiters{},
		}, hclog.NewNullLogger(), publisher.NewMetrics(prometheus.NewRegistry()))
		defer h.dest.Close()
		r := newRig(t, func(c *Config) { c.LifeCycle.NoTestEvents, c.ReconcileInterval = true, 0 })
		if h.dest.OneEventPerRequest() {
			r.inFlightLimit = h.dest.InFlightLimit
		}
		r.sink, r.real, r.pace = h.dest, &ticketEncoder{}, h.dest.Pace()
		r.begin()
		r.pass(5 * time.Second)
		f(r, h)
		r.end()
		r.pass(time.Second)
		for i := perMinute; i < len(arrived); i++ {
			if d := arrived[i].Sub(arrived[i-perMinute]); d <= time.Minute {
				t.Fatalf("%d requests within %s, want at most %d a minute", perMinute+1, d, perMinute)
			}
		}
	})
}

func TestAlertsThatWaitForThePaceGoOutTogether(t *testing.T) {
	withPace(t, 5, publisher.BodyList, func(r *rig, h *tickets) {
		for n := range 30 { // each poll also closes an alert that still waits
			r.setRange(10*n, 10*n+10, 0)
			r.pass(1500 * time.Millisecond)
			r.scom.set(10*n, alert.StateClosed, 0)
		}
		if s := r.p.Status(); s.Phase != PhaseRateLimited || !s.Paced || s.Undelivered < 30 || s.RetriesPosts() {
			t.Errorf("got %+v, want it rate-limited with its backlog", s)
		}
		r.pass(17 * time.Second)
		h.settled(r, 270, 0)
		if len(h.order) != 330 {
			t.Errorf("got %d events, want 330", len(h.order))
		}
	})
}

func TestADrainDoesNotWaitForThePaceAndLosesNothing(t *testing.T) {
	withPace(t, 2, publisher.BodyObject, func(r *rig, h *tickets) {
		r.setRange(0, 10, 0)
		r.pass(10 * time.Second)
		for n := range 10 {
			r.scom.set(10+n, 0, 0)
			r.pass(20 * time.Second)
		}
		r.p.Drain()
		if r.pass(time.Second); r.p.Status().Phase != PhaseStopped {
			t.Error("the drain waits")
		}
		r.restart()
		r.pass(10 * time.Minute)
		if h.settled(r, 20, 0); len(h.order) != 20 {
			t.Errorf("got %d events, want each of 20 once", len(h.order))
		}
	})
}

func TestThePaceHidesNoOutageAndNoRefusedAlert(t *testing.T) {
	for _, body := range []publisher.BodyFormat{publisher.BodyList, publisher.BodyObject} {
		withPace(t, 10, body, func(r *rig, h *tickets) {
			h.with(func() { h.status, h.bad[id(3).String()] = http.StatusServiceUnavailable, http.StatusBadRequest })
			r.setRange(0, 8, 0)
			if r.pass(time.Minute); r.p.Status().Phase != PhaseDestinationDown {
				t.Errorf("got the phase %q in an outage", r.p.Status().Phase)
			}
			h.with(func() { h.status = 0 })
			for n := range 5 {
				r.scom.set(10+n, 0, 0)
				r.pass(time.Minute)
			}
			h.settled(r, 12, 1)
		})
	}
}

// The commit of a spared close would otherwise replace the mark which says that the destination may have the reopened alert.
func TestAPacedBatchHasOneVersionOfAnAlert(t *testing.T) {
	spared, reopened := alert.Version{ID: id(0), LastModified: 1, State: alert.StateClosed}, alert.Version{ID: id(0), LastModified: 2}
	c := &pacer{pipeline: &Pipeline{cfg: Defaults()}, inBatch: map[alert.ID]bool{}, waiting: []pacerItem{
		{recordOnly: new(asSent(spared))},
		{event: &alert.Event{Version: reopened}, rank: rank{lastTurn: new(0)}},
	}}
	for _, want := range [][2]int{{1, 0}, {0, 1}} {
		if b := c.fillBatch(&batch{}, true).batch; [2]int{len(b.recordOnly), len(b.events)} != want {
			t.Errorf("got %d versions to record and %d events, want %v", len(b.recordOnly), len(b.events), want)
		}
	}
}

func TestAStormThatEndsDuringAPagersOutageLeavesRoomForNewAlerts(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const storm = maxPacerItems * 6 / 10 // there is room for its triggers or its ends, but not for both
		r := newPager(t, func(r *rig) { r.cfg.MinCycle, r.cfg.MaxBatchEvents = 5*time.Second, 1 })
		r.lam.set(func(l *fakeLAM) { l.away = true })
		r.setRaised(0, 0, r.scom.now()) // the sender keeps trying this one
		r.pass(10 * time.Second)
		added := r.scom.now()
		for _, state := range []uint8{alert.StateNew, alert.StateClosed} {
			r.raiseRange(storm, 2*storm, state, added)
			r.pass(30 * time.Second)
		}
		r.raiseRange(1, 10, 0, r.scom.now()) // more than the batches hold
		r.pass(10 * time.Second)
		r.scom.setFault(faultAll(alert.FaultResponse)) // only what was read by now can page
		r.lam.set(func(l *fakeLAM) { l.away = false })
		r.pass(time.Minute)
		r.end()
		if len(r.lam.taken()) != 10 {
			t.Errorf("got %d requests, want those for the 10 open alerts", len(r.lam.taken()))
		}
	})
}

func TestPacedRetriesThatSucceedLeaveTheStatusAtOnce(t *testing.T) {
	withPace(t, 60, publisher.BodyObject, func(r *rig, h *tickets) {
		r.scom.set(100, 0, 0)
		r.pass(10 * time.Second)
		h.with(func() {
			for n := range 10 {
				h.bad[id(n).String()] = http.StatusBadRequest
			}
		})
		r.setRange(0, 10, 0)
		r.pass(30 * time.Second)
		h.with(func() { clear(h.bad) })
		r.scom.set(101, 0, 0)
		for range 120 {
			r.pass(time.Second)
			if s := r.p.Status(); s.Retrying > s.Undelivered {
				t.Errorf("got %d retrying among %d undelivered", s.Retrying, s.Undelivered)
			}
		}
		h.settled(r, 12, 0)
	})
}
