package pipeline

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// shelve parks version v of an alert, as a LAM's refusal does.
func (r *rig) shelve(v alert.Version, change func(*ParkedEntry)) alert.ID {
	p := ParkedEntry{
		Key:          versionKey(v),
		Version:      v,
		Reason:       "the LAM refuses it, but takes others",
		Endpoint:     "lam1",
		Status:       400,
		ResponseText: "no",
		Payload:      []byte(body(v)),
	}
	if change != nil {
		change(&p)
	}
	r.state.get(func(s *fakeState) {
		s.parked[p.Key] = p
		s.sent[v.ID] = asSent(v)
	})
	return p.Key
}

func (r *rig) taken(v alert.Version) (n int) {
	for _, x := range r.lam.taken() {
		if x.v == v {
			n++
		}
	}
	return n
}

func TestAParkedEventIsSentAgain(t *testing.T) {
	cut := func(p *ParkedEntry) { p.Payload, p.ResponseText = p.Payload[:5], "old" }
	groom := func(r *rig, _ alert.Version) { r.scom.groom(1) }
	for name, c := range map[string]struct {
		shelf   func(*ParkedEntry)
		before  func(r *rig, v alert.Version) // what has happened meanwhile
		outcome ResendOutcome
		err     error
		sent    int
		stays   string // the answer that the entry has then; empty: it is gone
	}{
		"accepted":     {outcome: ResendDelivered, sent: 1},
		"refused":      {before: func(r *rig, _ alert.Version) { r.lam.refuse = func(alert.Event) bool { return true } }, outcome: ResendRejected, stays: "no"},
		"overtaken":    {before: func(r *rig, v alert.Version) { r.scom.setAt(1, 255, r.scom.now(), 0); r.pass(10 * time.Second) }, err: ErrNotParked},
		"a row":        {shelf: func(p *ParkedEntry) { p.Endpoint, p.ResponseText, p.Version.LastModified = "", "old", 0 }, err: ErrNoEvent, stays: "old"},
		"cut":          {shelf: cut, outcome: ResendDelivered, sent: 1},
		"cut, groomed": {shelf: cut, before: groom, err: ErrNoEvent, stays: "old"},
		"groomed":      {before: groom, outcome: ResendDelivered, sent: 1},
		"closed long ago, groomed": {outcome: ResendSuperseded, before: func(r *rig, v alert.Version) {
			groom(r, v)
			r.state.get(func(s *fakeState) { delete(s.sent, v.ID) })
		}},
		"from before the clock was set back": {outcome: ResendDelivered, sent: 1, shelf: func(p *ParkedEntry) {
			p.Version.LastModified, p.At = p.Version.LastModified.Add(time.Hour), time.Now()
		}},
		"closed just now": {before: func(r *rig, _ alert.Version) { r.scom.setAt(1, 255, r.scom.now(), 0) }, outcome: ResendDelivered},
		"LAM away": {shelf: func(p *ParkedEntry) { p.ResponseText = "old" }, before: func(r *rig, _ alert.Version) {
			r.lam.set(func(l *fakeLAM) { l.away = true })
		}, err: ErrDestinationDown, stays: "old"},
		"a slow disk":  {before: func(r *rig, _ alert.Version) { r.state.get(func(s *fakeState) { s.faults = 3 }) }, outcome: ResendDelivered, sent: 1},
		"a full shelf": {before: func(r *rig, _ alert.Version) { r.state.get(func(s *fakeState) { s.maxPark = 1 }) }, outcome: ResendDelivered, sent: 1},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
			v := r.scom.set(1, 0, 0)
			r.begin()
			r.pass(time.Minute)
			key := r.shelve(v, c.shelf)
			before := r.taken(v) // the fake LAM does not know that it has refused it
			if c.before != nil {
				c.before(r, v)
			}
			got, err := r.p.Resend(t.Context(), key)
			if !errors.Is(err, c.err) || got.Outcome != c.outcome {
				t.Fatalf("got %+v, %v; want outcome %d, %v", got, err, c.outcome, c.err)
			}
			if n := r.taken(v) - before; n != c.sent {
				t.Errorf("sent %d times, want %d", n, c.sent)
			}
			e, parked := r.state.ledgerOf().ParkedEntry(key)
			if parked != (c.stays != "") || e.ResponseText != c.stays {
				t.Errorf("parked %v with %q, want %q", parked, e.ResponseText, c.stays)
			}
			if _, err := r.p.Resend(t.Context(), id(77)); !errors.Is(err, ErrNotParked) && !errors.Is(c.err, ErrDestinationDown) {
				t.Errorf("of a key that is not there: %v", err)
			}
			r.end()
		})
	}
}

// While the LAM is away nobody waits for it; and a pipeline that has ended says so.
func TestAResendDoesNotWaitForALAMThatIsAway(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		v := r.scom.set(1, 0, 0)
		r.begin()
		r.pass(time.Minute)
		key := r.shelve(v, nil)
		r.lam.set(func(l *fakeLAM) { l.away = true })
		r.scom.set(2, 0, 0)
		r.pass(time.Minute)
		start := time.Now()
		if _, err := r.p.Resend(t.Context(), key); !errors.Is(err, ErrDestinationDown) || !strings.Contains(err.Error(), "502 bad gateway") || time.Since(start) > 0 {
			t.Errorf("after %v: %v, want at once that the LAM is away", time.Since(start), err)
		}
		r.lam.set(func(l *fakeLAM) { l.away, l.slow = false, 20*time.Second })
		r.pass(6 * time.Minute)
		r.scom.set(3, 0, 0)
		r.pass(5 * time.Second) // its post is under way
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		if _, err := r.p.Resend(ctx, key); !errors.Is(err, ErrDestinationDown) {
			t.Errorf("behind a slow batch: %v, want that it was not sent", err)
		}
		r.end()
		if _, err := r.p.Resend(t.Context(), key); !errors.Is(err, ErrTermOver) {
			t.Errorf("after the end: %v, want ErrTermOver", err)
		}
	})
}

// A term that ends while the LAM answers leaves the entry parked: the next leader is asked again.
func TestAResendOutlivesItsTermAsAnEntryThatIsStillParked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		v := r.scom.set(1, 0, 0)
		r.begin()
		r.pass(time.Minute)
		key := r.shelve(v, nil)
		before := r.taken(v)
		r.lam.onTaken = func([]alert.Event) { r.state.ledger() } // another node leads by the time the answer has come
		if got, err := r.p.Resend(t.Context(), key); !errors.Is(err, ErrTermOver) {
			t.Fatalf("got %+v, %v; want the term's end", got, err)
		}
		if err := r.stop(); !errors.Is(err, ErrTermOver) {
			t.Errorf("Run: %v, want ErrTermOver", err)
		}
		r.lam.onTaken = nil
		if _, parked := r.state.parked[key]; !parked {
			t.Fatal("it has left the shelf, although its end was not recorded")
		}
		r.begin()
		if got, err := r.p.Resend(t.Context(), key); err != nil || got.Outcome != ResendDelivered {
			t.Errorf("by the next leader: %+v, %v", got, err)
		}
		if n := r.taken(v) - before; n != 2 {
			t.Errorf("sent %d times, want twice: once by each leader", n)
		}
		r.end()
	})
}

func TestTheRetryOfAParkedAlertPagesNobodyOnceItsEndIsRead(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.Changes, c.LifeCycle, c.ReconcileInterval = decide.ChangesState, pager, 0 })
		v := r.scom.set(0, alert.StateNew, 0)
		r.begin()
		r.pass(time.Minute)
		key := r.shelve(v, nil)
		r.lam.set(func(l *fakeLAM) { l.slow = 20 * time.Second })
		for n := range 3 { // the end waits behind these
			r.scom.set(1+n, alert.StateNew, 0)
		}
		r.pass(5 * time.Second)
		time.AfterFunc(time.Second, func() { r.scom.set(0, alert.StateClosed, 0) }) // the retry has read the alert, and waits for the sender
		if resent, err := r.p.Resend(t.Context(), key); resent.Outcome == ResendDelivered {
			t.Errorf("got %+v, %v; want no delivery", resent, err)
		}
		r.pass(2 * time.Minute)
		r.end()
		r.wantStates(0, 0, 255)
	})
}
