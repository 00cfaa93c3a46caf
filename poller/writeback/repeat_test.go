package writeback

import (
	"errors"
	"slices"
	"strconv"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestARepeatIsTriedOnceAndSettledOnlyIfDone(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.cfg.ResetMonitors, r.scom.object[id(1)], r.scom.perWrite = true, inGerman, time.Second
		r.begin()
		q := r.tell("raise 1m resolve")
		q.ID = "sb1"
		r.w.Repeat(q)
		r.w.Repeat(q)
		r.pass(time.Hour)
		r.want(q.ID, 0)
		r.scom.get(func() {
			if r.scom.writes != 1 || len(r.scom.resets) > 0 {
				t.Errorf("got %d writes and the resets %v, want one write", r.scom.writes, r.scom.resets)
			}
			clear(r.scom.object)
		})
		r.w.Repeat(q)
		r.pass(time.Minute)
		r.want(q.ID, RequestDone)
		r.wantStates(1, int(alert.StateClosed))
	})
}

func TestARepeatHasTheConditionsOfARequest(t *testing.T) {
	for story, withdrawn := range map[string]bool{"raise 1m resolve": true, "raise 1m resolve 1m reopen": false, "raise 1m resolve 1m repeat 25h": false} {
		withRig(t, func(t *testing.T, r *rig) {
			r.origin.withdrawn.Store(withdrawn)
			r.begin()
			r.w.Repeat(r.tell(story))
			r.pass(time.Minute)
			r.wantStates(1)
		})
	}
}

func TestARepeatGivesWayToARequestForItsAlert(t *testing.T) {
	withRig(t, func(t *testing.T, r *rig) {
		r.scom.perWrite = time.Second
		r.begin()
		q := r.tell("raise 1m resolve")
		r.out.ask(Request{Alert: id(1), State: alert.StateAcknowledged})
		r.w.Repeat(q)
		r.pass(time.Minute)
		r.wantStates(1, int(alert.StateAcknowledged))
	})
}

func TestManyFailingRepeatsDelayNoRequestAndShowNoFault(t *testing.T) {
	bubble(t, func(t *testing.T) {
		const many = 2000
		r := newRig(t)
		r.scom.perWrite, r.scom.hangs = 300*time.Millisecond, 10*time.Second
		r.scom.fate = func(ids []alert.ID, _ uint8) fate {
			if slices.Contains(ids, id(many)) {
				return goesWell
			}
			return requestLost
		}
		for n := range many + 1 {
			r.raise(n)
		}
		r.begin()
		r.pass(time.Minute)
		for n := range many {
			q := resolved(n)
			q.ID = "sb" + strconv.Itoa(n)
			r.w.Repeat(q)
		}
		r.pass(time.Second)
		request := r.out.close(many)
		r.pass(r.scom.perWrite)
		r.want(request, RequestDone)
		r.pass(2 * overdueAge)
		if got := r.w.Status(); got != (Status{}) {
			t.Errorf("got the status %+v, want none", got)
		}
		r.w.Drain()
		if err := <-r.done; err != nil {
			t.Errorf("Run: got %v, want nil after Drain", err)
		}
	})
}

func TestARepeatThatMeetsTheEndOfTheTermEndsTheWriter(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t)
		r.out.fail = func([]RequestResult) error { return ErrTermOver }
		r.begin()
		r.w.Repeat(r.tell("raise 1m resolve"))
		if err := <-r.done; !errors.Is(err, ErrTermOver) {
			t.Errorf("Run: got %v, want %v", err, ErrTermOver)
		}
	})
}
