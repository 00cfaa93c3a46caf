package pipeline

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// fakeOrders end as those of the replicated state do: with a commit that records the alert as sent or parked.
type fakeOrders struct {
	state *fakeState

	mu      sync.Mutex       // guards what follows
	all     map[alert.ID]int // how many commits there were before
	changed chan struct{}
}

func newOrders(s *fakeState) *fakeOrders {
	return &fakeOrders{state: s, all: map[alert.ID]int{}, changed: make(chan struct{})}
}

func (o *fakeOrders) order(id alert.ID) {
	commits := 0
	o.state.get(func(s *fakeState) { commits = len(s.commits) })
	o.mu.Lock()
	defer o.mu.Unlock()
	o.all[id] = commits
	close(o.changed)
	o.changed = make(chan struct{})
}

func (o *fakeOrders) Changed() <-chan struct{} {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.changed
}

func (o *fakeOrders) List() (ids []alert.ID) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.state.get(func(s *fakeState) {
		for id, before := range o.all {
			ended := slices.ContainsFunc(s.commits[before:], func(c Commit) bool {
				return slices.ContainsFunc(c.Sent, func(v ledger.Last) bool { return v.ID == id }) ||
					slices.ContainsFunc(c.Parked, func(p ParkedEntry) bool { return p.Version.ID == id })
			})
			if !ended {
				ids = append(ids, id)
			}
		}
	})
	return ids
}

func (o *fakeOrders) Cancel(_ context.Context, ids []alert.ID) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, id := range ids {
		delete(o.all, id)
	}
	return nil
}

// An order for an alert of which no event can be made ends, also if the alert is parked for that already. Otherwise
// SCOM would be asked for it for ever.
func TestAnOrderForAParkedAlertEnds(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		orders := newOrders(r.state)
		r.orders = orders
		r.enc.refuse = func(a *alert.Alert) bool { return a.ID == id(1) }
		r.begin()
		r.pass(10 * time.Second)
		r.scom.set(1, 0, 0)
		r.pass(time.Minute)
		if len(r.state.parked) != 1 {
			t.Fatalf("%d are parked, want 1", len(r.state.parked))
		}
		orders.order(id(1))
		r.pass(time.Minute)
		r.end()
		if left := orders.List(); len(left) != 0 || len(r.state.parked) != 1 {
			t.Errorf("%d orders are left, and %d entries are parked; want none and 1", len(left), len(r.state.parked))
		}
	})
}

// Two people who have an alert sent each need not wait for each other.
func TestTheNextOrderIsCarriedOutAtOnce(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		orders := newOrders(r.state)
		r.orders = orders
		r.enc.wants = func(*alert.Alert) bool { return false }
		r.scom.set(1, 0, 0)
		r.scom.set(2, 0, 0)
		r.begin()
		r.pass(time.Minute)
		for n := range 2 {
			orders.order(id(n + 1))
			r.pass(2 * time.Second)
			if got := len(r.lam.taken()); got != n+1 {
				t.Errorf("%d delivered 2 s after order %d", got, n+1)
			}
		}
		r.end()
	})
}

// An order says nothing about the alerts for which there is no room.
func TestAnOrderDoesNotHideThatTheMapIsFull(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval, c.ReservedForErrors = 0, 20 })
		orders := newOrders(r.state)
		r.orders = orders
		r.state.room = 50
		r.scom.perPoll = 100 * time.Millisecond
		r.begin()
		r.pass(10 * time.Second)
		for n := range 40 {
			r.scom.set(n, 0, 0)
		}
		r.pass(time.Minute)
		sent := r.lam.taken()[0].v.ID                                                  // one that is not would be sent, and need no room any more
		r.scom.put(alert.Alert{ID: sent, LastModified: r.scom.now(), Owner: "ann"}, 0) // what SCOM shows as new has no other in it
		r.pass(time.Minute)
		for range 10 {
			orders.order(sent)
			r.pass(3 * time.Second)
		}
		r.end()
		r.wantOwn("full 5")
	})
}
