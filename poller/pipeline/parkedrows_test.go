package pipeline

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/rejections"
)

func TestABrokenRowIsParkedOnceAndTheOthersPass(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		age := 0
		r.scom.broken = []alert.Row{
			{ID: id(77), Raw: []byte(`{"id":"77","lastmodified":"soon"}`), Err: errors.New("lastmodified is not a time")},
			{Raw: []byte(`{"age":"1 day, 2 hours","ageinmilliseconds":1.5,"name":"no id"}`), Err: errors.New("id is missing")},
		}
		r.begin()
		for n := range 120 {
			r.scom.set(n, 0, 0)
			age++
			r.scom.mu.Lock()
			r.scom.broken[1].Raw = fmt.Appendf(nil, `{"age":"1 day, %d hours","ageinmilliseconds":%d.5,"name":"no id"}`, age, age)
			r.scom.mu.Unlock()
			r.pass(time.Second)
		}
		r.end()
		r.delivered()
		if len(r.state.parked) != 2 {
			t.Errorf("%d entries are parked, want the two broken rows, once each", len(r.state.parked))
		}
		for _, p := range r.state.parked {
			if len(p.Payload) == 0 || !strings.Contains(p.Reason, "cannot be decoded") {
				t.Errorf("parked without its row or reason: %+v", p)
			}
		}
	})
}

func TestARemovedBrokenRowDoesNotComeBack(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 10 * time.Minute })
		show := func(fault string) {
			r.scom.change(func(s *fakeSCOM) {
				s.broken = []alert.Row{{ID: id(77), Raw: []byte(`{"id":"77"}`), Err: errors.New(fault)}}
			})
		}
		wantParked := func(when string, now, ever int) {
			t.Helper()
			if n := strings.Count(r.log.String(), "parked"); len(r.state.parked) != now || n != ever {
				t.Errorf("%s: %d parked, %d times in the log; want %d and %d", when, len(r.state.parked), n, now, ever)
			}
		}
		show("lastmodified is not a time")
		r.begin()
		r.pass(time.Minute)
		wantParked("at first", 1, 1)
		r.state.get(func(s *fakeState) { clear(s.parked) }) // by a person
		r.pass(time.Hour)
		r.end()
		r.begin()
		r.pass(time.Hour)
		wantParked("after it was removed", 0, 1)
		show("severity is not a number")
		r.pass(time.Minute)
		r.end()
		wantParked("with another fault", 1, 2)
	})
}

func TestAnAlertThatCannotBeEncodedIsParkedAndItsNextVersionTried(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.enc.refuse = func(a *alert.Alert) bool { return a.ID == id(3) && a.ResolutionState == 0 }
		r.begin()
		for n := range 10 {
			r.scom.set(n, 0, 0)
		}
		r.pass(time.Minute)
		if len(r.state.parked) != 1 || len(r.lam.taken()) != 9 {
			t.Errorf("%d parked, %d delivered; want 1 and 9", len(r.state.parked), len(r.lam.taken()))
		}
		r.scom.set(3, 255, 0)
		r.pass(10 * time.Second)
		r.end()
		r.delivered()
	})
}

func TestARefusedEventIsParkedOnlyOnceTheLAMHasTakenAnother(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.begin()
		r.pass(10 * time.Second)
		bad := func(e alert.Event) bool { return e.ID == id(1) && e.State == 0 }
		r.lam.set(func(l *fakeLAM) { l.refuse = bad })
		v := r.scom.set(1, 0, 0)
		r.pass(20 * time.Minute)
		if len(r.state.parked) != 0 {
			t.Error("parked although the LAM has taken nothing else: the LAM may be what is broken")
		}
		if s := r.p.Status(); s.Retrying != 1 || len(s.Warnings) == 0 || s.Cursor >= v.LastModified {
			t.Errorf("the status says %+v, want one event set aside and the cursor before it", s)
		}
		closed := r.scom.set(1, 255, 0) // must wait behind
		r.pass(5 * time.Second)
		if n := len(r.lam.taken()); n != 0 {
			t.Error("a later version overtook the refused one")
		}
		r.scom.set(2, 0, 0)
		r.pass(5 * time.Second)
		var parked []ParkedEntry
		left := 0
		r.state.get(func(s *fakeState) {
			for _, c := range s.commits {
				parked = append(parked, c.Parked...)
			}
			left = len(s.parked)
		})
		if len(parked) != 1 || left != 0 {
			t.Fatalf("%d were parked and %d still are, want the refused one, until its close was taken", len(parked), left)
		}
		for _, p := range parked {
			if p.Version != v || p.Status != 400 || p.ResponseText != "no" || string(p.Payload) != body(v) {
				t.Errorf("parked %+v", p)
			}
		}
		r.pass(time.Minute)
		r.end()
		r.delivered()
		if s := r.p.Status(); s.Retrying != 0 || s.Undelivered != 0 || s.Cursor < closed.LastModified {
			t.Errorf("the status says %+v, want nothing set aside and the cursor moved on", s)
		}
	})
}

// Of an event that is too large for a LAM the cure is told from the first refusal on, and kept with it.
func TestTheCureOfAnEventThatIsTooLargeIsToldAndKept(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.begin()
		r.pass(10 * time.Second)
		const cure = "raise client_max_body_size"
		r.lam.set(func(l *fakeLAM) {
			l.refuse, l.refuseDo = func(e alert.Event) bool { return e.ID == id(1) }, cure
		})
		r.scom.set(1, 0, 0)
		r.pass(time.Minute)
		if s := r.p.Status(); s.Retrying != 1 || s.Rejected[0].Remedy != cure ||
			!strings.Contains(strings.Join(s.Warnings, "\n"), cure) || strings.Contains(strings.Join(s.Warnings, "\n"), "mapping") {
			t.Errorf("set aside %+v, warnings %q; want the cure in both", s.Rejected, s.Warnings)
		}
		r.scom.set(2, 0, 0)
		r.pass(time.Minute)
		for _, p := range r.state.parked {
			if !strings.Contains(p.Reason, "LAM lam1 refuses it") || !strings.Contains(p.Reason, cure) {
				t.Errorf("parked because %q, want who refuses it, and the cure", p.Reason)
			}
		}
		if s := r.p.Status(); len(r.state.parked) != 1 || len(s.Rejected) > 0 {
			t.Errorf("%d parked, set aside %+v; want 1 and none", len(r.state.parked), s.Rejected)
		}
		r.end()
	})
}

func TestALAMThatRefusesEverythingParksNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, nil)
		r.lam.refuse = func(e alert.Event) bool { return e.Kind == "" }
		for n := range 1600 {
			r.scom.set(n, 0, 0)
		}
		r.begin()
		r.pass(30 * time.Minute)
		if n := len(r.lam.posts()); n > 30*60/10+10 {
			t.Errorf("%d posts in half an hour", n)
		}
		s := r.p.Status()
		if s.Blocked == "" || s.Retrying > rejections.MaxEvents+r.cfg.MaxBatchEvents || len(r.state.parked) > 0 {
			t.Errorf("set aside %d, parked %d, blocked %q", s.Retrying, len(r.state.parked), s.Blocked)
		}
		r.lam.set(func(l *fakeLAM) { l.refuse = nil })
		r.pass(20 * time.Second)
		if n := len(r.lam.taken()); n < 1000 {
			t.Errorf("%d alerts 20 s after the LAM is repaired", n)
		}
		r.pass(5 * time.Minute)
		r.end()
		r.delivered()
		r.all()
		if s := r.p.Status(); s.Blocked != "" || s.Retrying != 0 {
			t.Errorf("afterwards: set aside %d, blocked %q", s.Retrying, s.Blocked)
		}
	})
}

// What there is no room for among the parked entries waits, and the cursor with it; everything else is delivered.
func TestWhatCannotBeParkedStopsNothing(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t, func(c *Config) { c.ReconcileInterval = 0 })
		r.state.maxPark = 0
		r.scom.broken = []alert.Row{{ID: id(77), Raw: []byte(`{}`), Err: errors.New("no time")}}
		r.begin()
		r.pass(time.Minute)
		got := strings.Join(r.p.Status().Warnings, "\n")
		if !strings.Contains(got, "`scomconnector parked list`") || !strings.Contains(got, "`scomconnector parked retry KEY`") {
			t.Errorf("got %q, want what the commands can do", got)
		}
		before := r.p.Status().Cursor
		for n := range 50 {
			r.scom.set(n, 0, 0)
			r.pass(10 * time.Second)
		}
		if s := r.p.Status(); s.Blocked != "" || s.Cursor != before || len(r.lam.taken()) != 50 {
			t.Errorf("blocked %q, cursor moved by %v, delivered %d of 50", s.Blocked, s.Cursor.Sub(before), len(r.lam.taken()))
		}
		r.state.get(func(s *fakeState) { s.maxPark = 10 })
		r.pass(time.Minute)
		if s := r.p.Status(); s.Cursor <= before || len(s.Warnings) > 0 {
			t.Errorf("with room: cursor moved by %v, warnings %q", s.Cursor.Sub(before), s.Warnings)
		}
		r.end()
		if n := len(r.state.parked); n != 1 {
			t.Errorf("%d parked, want 1", n)
		}
		r.delivered()
		r.all()
	})
}
