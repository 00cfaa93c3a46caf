package retry

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

func TestEveryKeepsItsPaceUntilTheContextEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
		defer cancel()
		start := time.Now()
		var got []time.Duration
		for now := range Every(ctx, time.Second) {
			got = append(got, now.Sub(start))
			Sleep(ctx, 100*time.Millisecond)
		}
		if want := []time.Duration{time.Second, 2 * time.Second, 3 * time.Second}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

func TestWakeNeverBlocks(t *testing.T) {
	slot := make(chan struct{}, 1)
	if got, want := []bool{Wake(slot), Wake(slot), Wake(make(chan struct{}))}, []bool{true, false, false}; !slices.Equal(got, want) {
		t.Errorf("an empty slot, a full one, no receiver: got %v, want %v", got, want)
	}
}
