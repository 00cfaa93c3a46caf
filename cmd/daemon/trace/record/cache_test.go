package record

import (
	"fmt"
	"testing"

	"scomconnector/poller/alert"
)

func TestAChangeIsNewOnceForEachPipeline(t *testing.T) {
	cache := NewCache()
	version := alert.Version{ID: alert.ID{1}, LastModified: 1000}
	for _, wantNew := range []bool{true, false} {
		for n := range 200 {
			pipeline := fmt.Sprint("alerts/team", n)
			if got := cache.MarkSeen(version, alert.OutcomeFiltered, pipeline, 1); got != wantNew {
				t.Fatalf("the change is new at %s: %t, want %t", pipeline, got, wantNew)
			}
		}
	}
}

func TestManyDestinationsDoNotCrowdChangesOutOfTheCache(t *testing.T) {
	const destinations = 32
	cache := NewCache()
	mark := func(change, destination int) bool {
		version := alert.Version{ID: alert.ID{1}, LastModified: alert.Millis(change)}
		return cache.MarkSeen(version, alert.OutcomeFiltered, string(rune('A'+destination)), 1)
	}
	for i := range maxSeen + 1 {
		mark(i/destinations, i%destinations)
	}
	if mark(0, 0) {
		t.Error("the first change is new again")
	}
}
