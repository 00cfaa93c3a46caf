package pipeline

import (
	"reflect"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// A map allocates each value of more than 128 bytes separately. For inFlightEntry, that slows a backlog by several percent.
func TestAnAlertInFlightAllocatesNothing(t *testing.T) {
	f := newInFlight()
	versions := []ledger.Last{asSent(alert.Version{ID: id(1), LastModified: 1})}
	if n := testing.AllocsPerRun(100, func() { f.add(versions[0], 1); f.removeCommitted(versions) }); n != 0 {
		t.Errorf("got %v allocations, want none", n)
	}
}

// A map allocates each larger value separately.
func TestAnAlertInFlightFitsIntoItsMap(t *testing.T) {
	if size := reflect.TypeFor[inFlightEntry]().Size(); size > 128 {
		t.Errorf("got %d bytes, want at most 128", size)
	}
}
