package pipeline

import (
	"errors"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// newEventRig is a pipeline of events with a day's backlog.
func newEventRig(t *testing.T, backlog int, change func(*Config)) *rig {
	r := newRig(t, func(c *Config) {
		c.Stream = StreamEvents
		if change != nil {
			change(c)
		}
	})
	for i := range backlog {
		r.scom.setAt(i, alert.StateClosed, r.scom.now().Add(-time.Duration(i)*24*time.Hour/time.Duration(backlog)-time.Second), 0)
	}
	return r
}

// inSlices checks that a day was not asked for at once, and nothing for being open.
func (r *rig) inSlices() {
	r.t.Helper()
	for _, q := range r.scom.polls {
		to := q.To
		if to == 0 {
			to = alert.MillisOf(r.scom.now())
		}
		if len(q.IDs) == 0 && (q.Open || to.Sub(q.From) > 6*time.Hour) {
			r.t.Errorf("asked for %+v", q)
		}
	}
}

func (r *rig) remembered() (n int) {
	r.state.get(func(s *fakeState) { n = len(s.sent) })
	return n
}

func TestEventsAreReadInSlicesAndForgotten(t *testing.T) {
	for name, skew := range map[string]time.Duration{"in step": 0, "SCOM's clock is behind": -40 * time.Minute, "ahead": 40 * time.Minute} {
		runInBubble(t, name, func(t *testing.T) {
			r := newEventRig(t, 0, nil)
			r.scom.skew = skew
			for i := range 10_000 {
				r.scom.setAt(i, alert.StateClosed, r.scom.now().Add(-time.Duration(i)*8600*time.Millisecond), 0)
			}
			r.begin()
			for i := range 600 {
				r.scom.set(1_000_000+i, alert.StateClosed, time.Duration(i%3)*10*time.Second) // some are shown late
				r.pass(time.Second)
			}
			r.pass(time.Minute)
			r.delivered()
			r.all()
			r.inSlices()
			if n := r.repeated(); n > 0 {
				t.Errorf("%d events were sent twice", n)
			}
			if n := r.remembered(); n > 300 {
				t.Errorf("%d events are remembered", n)
			}
			r.end()
		})
	}
}

// A console that cannot answer for more than 500 events at a time: the slices become smaller.
func TestASliceOfTooManyEventsIsMadeSmaller(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newEventRig(t, 0, func(c *Config) { c.InitialLookback = 2 * time.Hour })
		for i := range 5_000 { // most of them within one quarter of an hour
			r.scom.setAt(i, alert.StateClosed, r.scom.now().Add(-time.Hour-time.Duration(i)*120*time.Millisecond), 0)
		}
		r.scom.setFault(func(q alert.Query) error {
			if len(q.IDs) == 0 && len(r.scom.answer(q)) > 200 {
				return &alert.Fault{Class: alert.FaultTimeout, Console: "scom1", AllConsolesFailed: true, Err: errors.New("no answer within 60 s")}
			}
			return nil
		})
		r.begin()
		r.pass(2 * time.Hour)
		r.delivered()
		r.all()
		r.end()
	})
}

// The leader is lost while it works off the backlog, and somebody rewinds: nothing is missing, and only what was
// in flight or was asked for comes twice.
func TestEventsOutliveTermsAndRewinds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newEventRig(t, 10_000, nil)
		r.scom.perRow = 5 * time.Millisecond
		r.begin()
		r.pass(10 * time.Second)
		for range 3 {
			r.end()
			r.begin()
			r.pass(5 * time.Second)
		}
		r.pass(10 * time.Minute)
		r.delivered()
		if n := r.repeated(); n > 3*r.cfg.MaxBatchEvents {
			t.Errorf("%d events were sent again after 3 changes of leader", n)
		}
		before := len(r.lam.taken())
		to, want := alert.MillisOf(r.scom.now().Add(-2*time.Hour)), 0
		r.state.rewind(to)
		r.scom.set(1_000_000, alert.StateClosed, 0)
		for _, v := range r.scom.last() {
			if v.LastModified >= to {
				want++
			}
		}
		r.pass(time.Minute)
		if err := r.stop(); !errors.Is(err, ErrRewound) {
			t.Errorf("after a rewind the pipeline ends with %v", err)
		}
		r.begin()
		r.pass(10 * time.Minute)
		if n := len(r.lam.taken()) - before; n < want || n > want+r.cfg.MaxBatchEvents {
			t.Errorf("%d events came after a rewind by two hours, want %d", n, want)
		}
		r.end()
	})
}

func TestAPositionOfEventsMayBeginNow(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newEventRig(t, 1000, func(c *Config) { c.FirstStart = FirstStartNow })
		r.begin()
		r.pass(10 * time.Second)
		r.scom.set(5000, alert.StateClosed, 0)
		r.pass(time.Minute)
		if got := r.lam.taken(); len(got) != 1 || got[0].v.ID != id(5000) {
			t.Errorf("%d events arrived, want the one that came later", len(got))
		}
		r.end()
	})
}

// A position that begins at a certain time begins there, however long SCOM is away at first.
func TestEventsBeginWhereTheyAreWantedFrom(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newEventRig(t, 24, func(c *Config) { c.EventsSince = alert.MillisOf(time.Now().Add(-150 * time.Minute)) })
		r.scom.setFault(faultAll(alert.FaultTransport))
		r.begin()
		r.pass(5 * time.Hour)
		r.scom.setFault(nil)
		r.pass(10 * time.Minute)
		r.end()
		if got := len(r.lam.taken()); got != 3 {
			t.Errorf("%d events, want the 3 of the last hours before the start", got)
		}
	})
}
