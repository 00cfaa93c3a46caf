package poller

import (
	"testing"

	"scomconnector/poller/alert"
)

// A map allocates each value of more than 128 bytes separately. For pending, that slows a backlog by several percent.
func TestAnAlertInFlightAllocatesNothing(t *testing.T) {
	f := newInFlight()
	versions := []alert.Version{{ID: id(1), LastModified: 1}}
	if n := testing.AllocsPerRun(100, func() { f.add(versions[0], 1); f.landed(versions) }); n != 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}
