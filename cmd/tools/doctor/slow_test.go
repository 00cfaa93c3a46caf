package doctor

import (
	"context"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestASlowTestOfTheConsoleIsNoDifferenceOfClocks(t *testing.T) {
	testmain.SkipUnlessReal(t)
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 4 * time.Second, Count: 3})
	w.must(w.examine(), "scom scom1 clock", ResultOK, "in sync")
}

func TestARunThatHasNoTimeLeftBlamesNoConsole(t *testing.T) {
	if got := evaluateOpenAlerts(alertStats{}, alertStats{}, context.DeadlineExceeded); got.result != ResultWarning {
		t.Errorf("at the end of the run's time: got %+v, want a warning", got)
	}
	if got := evaluateLaterQueryError(&alert.Fault{Class: alert.FaultTimeout, Err: context.DeadlineExceeded}); got.result != ResultFail {
		t.Errorf("after the console's own timeout: got %+v, want a failure", got)
	}
}
