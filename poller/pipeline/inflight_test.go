package pipeline

import (
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

func TestAnAlertInFlightAllocatesNothing(t *testing.T) {
	f := newInFlight()
	versions := []ledger.Last{asSent(alert.Version{ID: id(1), LastModified: 1})}
	if n := testing.AllocsPerRun(100, func() { f.add(versions[0], 1); f.removeCommitted(versions) }); n != 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}
