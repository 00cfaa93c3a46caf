package writeback

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

func TestAResetIsSentOnceAndHoldsUpNoOtherClose(t *testing.T) {
	timesOut := func(ctx context.Context) error {
		retry.Sleep(ctx, 10*time.Second)
		return &alert.Fault{Class: alert.FaultTimeout, InDoubt: true, AllConsolesFailed: true, Err: errors.New("no answer within 10 s")}
	}
	runs := func() (bool, string) { return false, "" }
	for name, c := range map[string]struct {
		fate    func(context.Context) error
		result  func() (bool, string)
		healthy bool // after four minutes
		want    Outcome
		says    string
	}{
		"no answer":          {fate: timesOut, want: RequestRejected, says: "has had no effect: no answer within 10 s"},
		"no answer but done": {fate: timesOut, healthy: true, want: RequestDone},
		"never ends":         {result: runs, want: RequestRejected, says: "no effect within 6 minutes"},
		"slow agent":         {result: runs, healthy: true, want: RequestDone},
		"fails":              {result: func() (bool, string) { return true, "the task ended as Failed" }, want: RequestRejected, says: "ended as Failed"},
		"refused": {fate: func(context.Context) error {
			return &alert.Fault{Class: alert.FaultCriteria, Err: errors.New("the agent does not answer")}
		}, want: RequestRejected, says: "cannot be reset: the agent does not answer"},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newRig(t)
			r.cfg.ResetMonitors = true
			r.scom.resetFate, r.scom.resetResult = c.fate, c.result
			r.scom.set(1, 0)
			r.scom.set(2, 0)
			r.scom.object[id(1)] = []alert.WriteRejection{unhealthy}
			r.begin()
			q := r.out.close(1)
			r.pass(time.Second)
			other := r.out.close(2)
			r.pass(100 * time.Millisecond)
			r.want(other, RequestDone)
			r.pass(4 * time.Minute)
			if c.healthy {
				if s := r.w.Explain(r.out.Waiting(1)); len(s) != 1 || !strings.Contains(s[0], "being reset") {
					t.Errorf("while it waits: %q", s)
				}
				r.scom.get(func() { delete(r.scom.object, id(1)) })
			}
			r.pass(3 * time.Minute)
			r.want(q, c.want, c.says)
			r.end()
			if n := r.scom.resets[id(1)]; n != 1 {
				t.Errorf("got %d resets, want 1", n)
			}
		})
	}
}
