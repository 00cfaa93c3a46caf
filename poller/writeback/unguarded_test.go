package writeback

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// newOldRig has a SCOM that refuses no close, with a monitor's alert (1) and a rule's (2).
func newOldRig(t *testing.T) *rig {
	r := newRig(t)
	r.cfg.ResetMonitors = true
	r.scom.before2019 = true
	r.scom.put(alert.Alert{ID: id(1), LastModified: r.scom.now(), IsMonitorAlert: true})
	r.scom.set(2, 0)
	return r
}

func (r *rig) wantResets(n, want int) {
	r.t.Helper()
	r.scom.get(func() {
		if got := r.scom.resets[id(n)]; got != want {
			r.t.Errorf("alert %d: got %d resets, want %d", n, got, want)
		}
	})
}

func TestBefore2019ACloseWaitsForItsResetAndHoldsUpNoOther(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newOldRig(t)
		ends := time.Now().Add(3 * time.Minute)
		r.scom.resetResult = func() (bool, string) { return time.Now().After(ends), "" }
		r.begin()
		monitor, rule := r.out.close(1), r.out.close(2)
		r.pass(100 * time.Millisecond)
		r.want(rule, RequestDone)
		r.pass(2 * time.Minute)
		r.wantStates(1)
		if s := r.w.Explain(r.out.Waiting(1)); len(s) != 1 || !strings.Contains(s[0], "being reset") {
			t.Errorf("while it waits: %q", s)
		}
		r.pass(2 * time.Minute)
		r.wantStates(1, 255)
		r.wantResets(1, 1)
		r.wantResets(2, 0)
		r.want(monitor, RequestDone)
		r.end()
	})
}

func TestBefore2019AFailedResetParksTheClose(t *testing.T) {
	fails := func(f alert.Fault) func(context.Context) error {
		f.Err = errors.New("switched off")
		return func(context.Context) error { return &f }
	}
	runs := func() (bool, string) { return false, "" }
	for name, c := range map[string]struct {
		fate   func(context.Context) error
		result func() (bool, string)
		within time.Duration
		says   string
	}{
		"fails":       {result: func() (bool, string) { return true, "the task ended as Failed" }, within: 2 * time.Second, says: "ended as Failed"},
		"refused":     {fate: fails(alert.Fault{Class: alert.FaultCriteria}), within: time.Second, says: "cannot be reset: switched off"},
		"never ends":  {result: runs, within: 7 * time.Minute, says: "no effect within 6 minutes"},
		"no answer":   {fate: fails(alert.Fault{Class: alert.FaultTimeout, InDoubt: true}), result: runs, within: 7 * time.Minute, says: "no effect"},
		"never taken": {fate: fails(alert.Fault{Class: alert.FaultTransport, Rejected: true}), within: 2 * time.Hour, says: "switched off"},
	} {
		runInBubble(t, name, func(t *testing.T) {
			r := newOldRig(t)
			r.scom.resetFate = c.fate
			r.scom.resetResult = c.result
			r.begin()
			q := r.out.close(1)
			r.pass(c.within)
			r.want(q, RequestRejected, alert.SkippedUnhealthy, c.says)
			r.wantStates(1)
			r.end()
		})
	}
}

func TestBefore2019AResetThatSCOMDoesNotTakeAtOnceIsRepeated(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newOldRig(t)
		busyUntil := time.Now().Add(time.Second)
		r.scom.resetFate = func(context.Context) error {
			if time.Now().Before(busyUntil) {
				return &alert.Fault{Class: alert.FaultTransport, Err: errors.New("busy")}
			}
			return nil
		}
		r.begin()
		q := r.out.close(1)
		r.pass(time.Minute)
		r.wantResets(1, 2)
		if got := r.out.outcome(q); got.Outcome != RequestDone || got.Reason != "" {
			t.Errorf("got %+v", got)
		}
		r.end()
	})
}

// Most monitors close their alerts when they turn healthy.
func TestBefore2019AnAlertThatItsResetClosesIsNotWritten(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newOldRig(t)
		r.scom.resetFate = func(context.Context) error {
			r.scom.set(1, alert.StateClosed)
			return nil
		}
		r.begin()
		q := r.out.close(1)
		r.pass(time.Minute)
		r.want(q, RequestDone)
		r.wantStates(1)
		r.end()
	})
}

func TestBefore2019OnlyTheCloseOfAMonitorsAlertIsParked(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newOldRig(t)
		r.cfg.ResetMonitors = false
		monitor, rule := r.out.close(1), r.out.close(2)
		resolve := r.out.ask(Request{Alert: id(1), State: alert.StateResolved})
		r.begin()
		r.pass(time.Second)
		r.want(monitor, RequestRejected, alert.SkippedUnhealthy, "CloseUnhealthyMonitor")
		r.want(rule, RequestDone)
		r.want(resolve, RequestDone)
		r.wantStates(1, 254)
		r.wantResets(1, 0)
		r.end()
	})
}

func TestSince2019AHealthyMonitorIsNotReset(t *testing.T) {
	bubble(t, func(t *testing.T) {
		r := newOldRig(t)
		r.scom.before2019 = false
		r.begin()
		q := r.out.close(1)
		r.pass(100 * time.Millisecond)
		r.want(q, RequestDone)
		r.wantResets(1, 0)
		r.end()
	})
}

func TestBefore2019OnlyARecentResolveResetsAMonitor(t *testing.T) {
	for story, resets := range map[string]int{"raise 1m resolve": 1, "raise 1m resolve 25h": 0} {
		bubble(t, func(t *testing.T) {
			r := newRig(t)
			r.cfg.ResetMonitors = true
			r.scom.before2019 = true
			r.begin()
			q := r.tell(story)
			r.scom.change(func(s *fakeSCOM) { s.alerts[id(1)][0].IsMonitorAlert = true })
			request := r.out.ask(q)
			r.pass(time.Minute)
			r.end()
			r.want(request, map[int]Outcome{0: RequestSkipped, 1: RequestDone}[resets])
			r.wantResets(1, resets)
		})
	}
}
