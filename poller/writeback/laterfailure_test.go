package writeback

import (
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestACloseThatHasWaitedSparesALaterFailure(t *testing.T) {
	posted := func(state uint8) func(*rig, *Request) {
		return func(_ *rig, q *Request) { q.Conditional, q.State = false, state }
	}
	closes := posted(alert.StateClosed)
	for what, c := range map[string]struct {
		story   string
		prepare func(*rig, *Request)
		skipped bool
	}{
		"a later failure":       {"raise 1m resolve 15s repeat", closes, true},
		"Resolved":              {"raise 1m resolve 15s repeat", posted(alert.StateResolved), true},
		"Acknowledged":          {"raise 1m resolve 15s repeat", posted(alert.StateAcknowledged), false},
		"a prompt close":        {"raise 1m resolve 5s repeat 4s", closes, false},
		"an earlier failure":    {"raise 1m repeat resolve 1h", closes, false},
		"the same second":       {"raise 1m resolve 900ms repeat 1h", closes, false},
		"an edit":               {"raise 1m repeat resolve 15s assign", closes, false},
		"a clock that is ahead": {"+1h raise 1m repeat resolve 1m", closes, false},
		"a clock behind":        {"-1h raise 1m resolve 15s repeat", closes, true},
		"a monitor":             {"raise monitor 1m resolve 15s repeat", closes, false},
		"a prompt SyncBack":     {"raise 1m resolve 15s repeat 30s", func(*rig, *Request) {}, false},
		"a late SyncBack":       {"raise 1m resolve 15s repeat 1m", func(*rig, *Request) {}, true},
		"a ticket that is written first": {
			"raise 1m resolve 15s repeat 1m", func(r *rig, _ *Request) { r.out.ask(ticket(1)) }, true,
		},
	} {
		runInBubble(t, what, func(t *testing.T) {
			r := newRig(t)
			q := r.tell(c.story)
			c.prepare(r, &q)
			request := r.out.ask(q)
			r.begin()
			r.pass(time.Minute)
			r.end()
			if c.skipped {
				r.want(request, RequestSkipped, alert.SkippedFailedAgain)
			} else {
				r.want(request, RequestDone)
			}
			if isResent := slices.Contains(r.sentAgain, id(1)); isResent != c.skipped {
				t.Errorf("the alert is sent again: %t, want %t", isResent, c.skipped)
			}
		})
	}
}

func TestAFailureThatSomebodyHasClosedTooIsNotSentAgain(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newRig(t)
		first := r.out.ask(r.tell("raise 1m resolve 15s repeat 1m"))
		second := r.out.close(1)
		r.begin()
		r.pass(time.Minute)
		r.end()
		r.want(first, RequestSkipped)
		r.want(second, RequestDone)
		if len(r.sentAgain) > 0 {
			t.Error("the alert is sent again")
		}
	})
}
