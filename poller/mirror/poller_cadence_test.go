package mirror

import (
	"testing"
	"time"
)

func TestPause(t *testing.T) {
	cfg := Config{MinCycle: time.Second, Cycle: 45 * time.Second}
	for _, c := range []struct {
		what       string
		catchingUp bool
		took, want time.Duration
	}{
		{"a quick poll: the shortest interval", false, 50 * time.Millisecond, 950 * time.Millisecond},
		{"load decides", false, time.Second, 9 * time.Second},
		{"never longer than the cycle", false, 10 * time.Second, 35 * time.Second},
		{"at least as long as the poll", false, 30 * time.Second, 30 * time.Second},
		{"catching up: as much rest as work", true, 3 * time.Second, 3 * time.Second},
	} {
		if got := cfg.pauseAfterQuery(c.catchingUp, c.took, load{}); got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
	}
}

func TestTheCostOfAQueryAmongOthers(t *testing.T) {
	for _, c := range []struct {
		what       string
		others     load
		took, want time.Duration
	}{
		{"alone", load{}, time.Second, time.Second},
		{"among equals", load{queries: 3, took: 3 * time.Second}, time.Second, 4 * time.Second},
		{"a cheap one does not pay for a long one", load{queries: 1, took: time.Minute}, time.Second, 2 * time.Second},
		{"a long one does not pay for the number of cheap ones", load{queries: 9, took: time.Second}, 5 * time.Second, 6 * time.Second},
	} {
		if got := c.others.cost(c.took); got != c.want {
			t.Errorf("%s: got %v, want %v", c.what, got, c.want)
		}
	}
}
