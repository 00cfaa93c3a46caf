package writeback

import (
	"context"
	"slices"
	"strconv"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

type fakeParked struct {
	mu        sync.Mutex // guards all fields
	all       []ParkedRequest
	delivered []alert.ID
}

func (p *fakeParked) park(q Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	q.ID = strconv.Itoa(len(p.all))
	p.all = append(p.all, ParkedRequest{Request: q, RejectedAt: time.Now()})
}

func (p *fakeParked) List() []ParkedRequest {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.all)
}

func (p *fakeParked) Discard(_ context.Context, ids []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.all = slices.DeleteFunc(p.all, func(q ParkedRequest) bool { return slices.Contains(ids, q.ID) })
	return nil
}

func (p *fakeParked) OpenAlerts(most int) []alert.ID {
	return slices.Clone(p.delivered[:min(most, len(p.delivered))])
}

func (r *rig) wantParked(after time.Duration, want int) {
	r.t.Helper()
	if r.pass(after); len(r.parked.List()) != want {
		r.t.Errorf("after %v more: got %d parked requests, want %d", after, len(r.parked.List()), want)
	}
}

func TestAParkedRequestEndsOnceItIsNeedless(t *testing.T) {
	const acknowledged, closed = 249, alert.StateClosed
	ticket := []alert.Field{{Name: "TicketId", Value: "INC1"}}
	for name, c := range map[string]struct {
		asked         Request
		before, after uint8 // the alert's state at the rejection, and half a minute later
		want          int
	}{
		"still open":                   {Request{State: closed}, 0, acknowledged, 1},
		"closed":                       {Request{State: closed}, 0, closed, 0},
		"closed at once":               {Request{State: closed}, closed, closed, 0},
		"in the requested state":       {Request{State: acknowledged}, 0, acknowledged, 0},
		"closed instead":               {Request{State: acknowledged}, 0, closed, 0},
		"closed later, without fields": {Request{State: closed, Fields: ticket}, 0, closed, 0},
		"only the fields were refused": {Request{State: closed, Fields: ticket}, closed, closed, 1},
		"a refused reopening":          {Request{State: alert.StateNew}, closed, closed, 1},
		"a refused comment":            {Request{KeepState: true, Comment: "seen"}, 0, 0, 1},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t)
			r.scom.set(1, c.before)
			c.asked.Alert = id(1)
			r.parked.park(c.asked)
			r.begin()
			defer r.end()
			if r.pass(30 * time.Second); c.after != c.before {
				r.scom.set(1, c.after)
			}
			r.wantParked(time.Minute, c.want)
		})
	}
}

func TestAParkedRequestEndsOnlyIfItsAlertIsGoneForGood(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.scom.set(2, 0)
		r.parked.delivered = []alert.ID{id(1), id(2)}
		r.parked.park(Request{Alert: id(1), State: alert.StateClosed})
		r.scom.blind = true
		r.begin()
		defer r.end()
		r.wantParked(time.Hour, 1)
		r.scom.change(func(s *fakeSCOM) { s.blind = false })
		r.wantParked(absenceTimeout-2*recheckInterval, 1)
		r.wantParked(3*recheckInterval, 0)
		for n := range 20 {
			r.parked.park(Request{Alert: id(10 + n), State: alert.StateClosed})
		}
		r.wantParked(absenceTimeout+2*recheckInterval, 0)
	})
}

func TestWithoutParkedRequestsSCOMIsNotAsked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.begin()
		r.pass(time.Hour)
		if r.end(); r.scom.asked != 0 {
			t.Errorf("got %d queries, want none", r.scom.asked)
		}
	})
}
