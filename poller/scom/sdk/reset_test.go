package sdk_test

import (
	"fmt"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/poller/scom/sdk/sdktest"
)

// unhealthy raises the alert of a monitor on an object of its own.
func (w *world) unhealthy(n int) (id alert.ID, object string) {
	object = fmt.Sprintf("11111111-0000-0000-0000-%012d", n)
	return w.raise(scomtest.Alert{Name: "monitor", IsMonitorAlert: true, Unhealthy: true, ObjectID: object, RuleID: "22222222-0000-0000-0000-000000000002"}), object
}

func (w *world) startReset(id alert.ID) {
	w.t.Helper()
	if written, err := w.client.ResetMonitor(w.t.Context(), id); err != nil || len(written.Rejections) > 0 {
		w.t.Fatalf("reset: %+v, %v", written, err)
	}
}

// resetFailure waits until a reset has ended.
func (w *world) resetFailure(id alert.ID) (failure string) {
	w.t.Helper()
	w.eventually("the reset has ended", func() bool {
		ended, why, err := w.client.ResetResult(w.t.Context(), id)
		failure = why
		return err == nil && ended
	})
	return failure
}

// A monitor is reset by the alert's own object and monitor, and by nothing else.
func TestAMonitorIsReset(t *testing.T) {
	w := newWorld(t, options{})
	sick, object := w.unhealthy(1)
	other, _ := w.unhealthy(2)
	rule := w.raise(scomtest.Alert{Name: "rule", ObjectID: object, RuleID: "33333333-0000-0000-0000-000000000003"})
	w.startReset(sick)
	if failure := w.resetFailure(sick); failure != "" || w.get(sick).Unhealthy || !w.get(other).Unhealthy {
		t.Errorf("reset: %q; unhealthy: %v, the other one: %v", failure, w.get(sick).Unhealthy, w.get(other).Unhealthy)
	}
	if _, err := w.client.ResetMonitor(t.Context(), rule); err == nil || !strings.Contains(err.Error(), "nothing to reset") {
		t.Errorf("a rule's alert: %v", err)
	}
	if written, err := w.client.ResetMonitor(t.Context(), alert.ID{1: 7}); err != nil || written.Rejections[alert.ID{1: 7}].Kind != alert.RejectionNoAlert {
		t.Errorf("no such alert: %+v, %v", written, err)
	}
}

func TestAResetIsRefusedWhereTheAgentIsUnavailable(t *testing.T) {
	w := newWorld(t, options{})
	id, object := w.unhealthy(1)
	w.service.SetUnavailable(object)
	_, err := w.client.ResetMonitor(t.Context(), id)
	if f, ok := alert.FaultOf(err); !ok || f.Class != alert.FaultCriteria || f.InDoubt || !strings.Contains(err.Error(), "the agent does not answer") {
		t.Errorf("got %v", err)
	}
	if n := w.service.RequestCount("reset"); n != 0 {
		t.Errorf("SCOM got %d resets", n)
	}
}

func TestAResetThatHangsHoldsUpNothingAndIsNoSuccess(t *testing.T) {
	w := newWorld(t, options{})
	slow, _ := w.unhealthy(1)
	quick, _ := w.unhealthy(2)
	w.service.SetFaults(sdktest.Faults{Request: "task", Count: 1, Hang: true})
	w.startReset(slow)
	w.eventually("the task runs", func() bool { return w.service.RequestCount("task") == 1 })
	w.startReset(slow) // as the next leader would
	w.startReset(quick)
	if failure := w.resetFailure(quick); failure != "" {
		t.Errorf("another reset: %s", failure)
	}
	if _, err := w.client.SetState(t.Context(), []alert.ID{quick}, 255, ""); err != nil || w.get(quick).ResolutionState != 255 {
		t.Errorf("another close: %v", err)
	}
	if ended, _, err := w.client.ResetResult(t.Context(), slow); ended || err != nil {
		t.Errorf("while it hangs: ended %v, %v", ended, err)
	}
	w.service.SetFaults(sdktest.Faults{}) // the SDK gives up, and returns null
	if failure := w.resetFailure(slow); !strings.Contains(failure, "within 5 minutes") {
		t.Errorf("got %q", failure)
	}
	if resets, logOns := w.service.RequestCount("reset"), w.service.RequestCount("connect"); resets != 2 || logOns != 2 {
		t.Errorf("SCOM got %d resets and %d log-ons, want 2 of each", resets, logOns)
	}
}

func TestAResetThatFailsSaysWhy(t *testing.T) {
	w := newWorld(t, options{})
	id, _ := w.unhealthy(1)
	w.service.SetFaults(sdktest.Faults{Request: "task", Exceptions: []string{"Exception", "The module was unloaded."}})
	w.startReset(id)
	if got, want := w.resetFailure(id), "the task ended as Failed. The module was unloaded."; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestMonitorsAreGuardedSinceSCOM2019(t *testing.T) {
	for version, want := range map[string]bool{"7.0.8560.0": false, "7.3.13261.0": false, "0.0.0.0": false, "10.19.10050.0": true} {
		w := newWorld(t, options{})
		w.service.SetVersion(version)
		if got, err := w.client.GuardsMonitors(t.Context()); got != want || err != nil {
			t.Errorf("%s: got %v, %v; want %v", version, got, err, want)
		}
	}
}
