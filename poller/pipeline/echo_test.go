package pipeline

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/writeback"
)

const ourAccount = `CONTOSO\svc-moogsoft`

// writable is a fakeSCOM whose alerts can be closed.
type writable struct {
	*fakeSCOM
	writeback.Target // nil: the other calls are not made
}

func (s writable) Poll(ctx context.Context, q alert.Query, row func(alert.Row) error) (alert.Response, error) {
	return s.fakeSCOM.Poll(ctx, q, row)
}

func (s writable) Account() string { return ourAccount }

func (s writable) SetState(_ context.Context, ids []alert.ID, state uint8, _ string) (alert.WriteResult, error) {
	for _, id := range ids {
		s.mu.Lock()
		a := s.alerts[id][len(s.alerts[id])-1].a
		s.mu.Unlock()
		a.ResolutionState, a.LastModifiedBy, a.LastModified = state, ourAccount, s.now()
		s.put(a, 0)
	}
	return alert.WriteResult{}, nil
}

// closes is an outbox.
type closes struct {
	mu      sync.Mutex
	waiting []writeback.Request
	changed chan struct{}
}

func (o *closes) Waiting(int) []writeback.Request {
	o.mu.Lock()
	defer o.mu.Unlock()
	return slices.Clone(o.waiting)
}

func (o *closes) Begin(context.Context, []writeback.BegunRequest) error { return nil }

func (o *closes) Complete(_ context.Context, settled []writeback.RequestResult) error {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, s := range settled {
		o.waiting = slices.DeleteFunc(o.waiting, func(q writeback.Request) bool { return q.ID == s.ID })
	}
	return nil
}

func (o *closes) Changed() <-chan struct{} { return o.changed }

func (o *closes) ask(n int) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.waiting = append(o.waiting, writeback.Request{ID: fmt.Sprint(n), Alert: id(n), State: alert.StateClosed})
	select {
	case o.changed <- struct{}{}:
	default:
	}
}

// echoRig runs a pipeline and a writeback.Writer on the same SCOM. ask has an alert closed.
func echoRig(t *testing.T) (r *rig, ask func(n int)) {
	r = newRig(t, nil)
	out := &closes{changed: make(chan struct{}, 1)}
	w := writeback.New(writeback.Config{}, writeback.Deps{Target: writable{fakeSCOM: r.scom}, Outbox: out})
	r.echo = w.IsEcho
	ctx, cancel := context.WithCancel(t.Context())
	t.Cleanup(cancel)
	go func() { _ = w.Run(ctx) }()
	return r, out.ask
}

func TestTheEchoOfOurOwnCloseIsNotSentAndAPersonsChangeRightAfterIs(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r, ask := echoRig(t)
		r.scom.set(1, 0, 0)
		r.scom.set(2, 0, 0)
		r.begin()
		r.pass(10 * time.Second)
		ask(1)
		ask(2)
		r.pass(50 * time.Millisecond)
		r.scom.put(alert.Alert{ID: id(2), LastModified: r.scom.now(), ResolutionState: 0, Name: "disk full", LastModifiedBy: `CONTOSO\jensen`}, 0)
		r.pass(time.Minute)
		r.end()
		var closed, reopened int
		for _, x := range r.lam.taken() {
			if x.v.State == 255 {
				closed++
			} else if x.v.ID == id(2) {
				reopened++
			}
		}
		if closed != 0 {
			t.Errorf("%d closes of our own were sent, want none", closed)
		}
		if reopened != 2 {
			t.Errorf("alert 2 was sent %d times as open, want twice: raised, and reopened by a person", reopened)
		}
		if v := r.state.sent[id(1)]; v.State != 255 {
			t.Errorf("the echo is not recorded: %v", show(v.Version))
		}
	})
}

func TestWhatAPersonChangedJustBeforeOurWriteIsSentWithIt(t *testing.T) {
	for what, unseen := range map[string]bool{"not polled yet": true, "polled": false} {
		runInBubble(t, what, func(t *testing.T) {
			r, ask := echoRig(t)
			r.scom.set(1, 0, 0)
			r.begin()
			r.pass(10 * time.Second)
			r.scom.put(alert.Alert{ID: id(1), LastModified: r.scom.now(), Owner: "jensen", Name: "disk full", LastModifiedBy: `CONTOSO\jensen`}, 0)
			if !unseen {
				r.pass(20 * time.Second)
			}
			ask(1)
			r.pass(time.Minute)
			r.end()
			sent := r.lam.taken()
			if got := sent[len(sent)-1].v.State == 255; got != unseen {
				t.Errorf("the close was sent: %v, want %v", got, unseen)
			}
		})
	}
}
