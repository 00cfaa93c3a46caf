package retry

import (
	"testing"
	"time"
)

func TestBackoff(t *testing.T) {
	const lower, upper = 10 * time.Second, 360 * time.Second
	for _, c := range []struct {
		n      int
		random float64
		asked  time.Duration
		want   time.Duration
	}{
		{0, 0.99, 0, 10 * time.Second},
		{1, 0, 0, 10 * time.Second},
		{1, 0.5, 0, 15 * time.Second},
		{3, 1, 0, 80 * time.Second},
		{1000, 1, 0, upper},
		{1 << 40, 0, 0, lower},
		{0, 0, 5 * time.Minute, 5 * time.Minute},
		{0, 0, time.Hour, upper},
		{1000, 1, time.Hour, upper},
	} {
		if got := Backoff(lower, upper, c.n, c.random, c.asked); got != c.want {
			t.Errorf("Backoff(%d, %v, %v) = %v, want %v", c.n, c.random, c.asked, got, c.want)
		}
	}
	if got := Backoff(20*time.Second, 10*time.Second, 3, 1, 0); got != 20*time.Second {
		t.Errorf("with the bounds crossed: got %v", got)
	}
	if got := Backoff(20*time.Second, 10*time.Second, 0, 0, time.Hour); got != 20*time.Second {
		t.Errorf("with the bounds crossed and an hour asked for: got %v", got)
	}
}
