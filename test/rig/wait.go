package rig

import (
	"context"
	"flag"
	"testing"
	"time"
)

// Timed is the flag -timed. How long real processes take depends on what else the machine does, so
// by default only tests in simulated time assert durations.
var Timed = flag.Bool("timed", false, "fail if real processes exceed their time limits; needs an idle machine")

// CheckDuration logs a measured duration. With -timed, the test fails if it exceeds limit.
func CheckDuration(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	report := t.Logf
	if *Timed && took > limit {
		report = t.Errorf
	}
	report("%s: %v, want at most %v on an idle machine", what, took.Round(time.Millisecond), limit)
}

// WaitLimit returns the timeout for something that an idle machine does within limit. Without
// -timed it adds a minute, so that the timeout only ends a test that hangs.
func WaitLimit(limit time.Duration) time.Duration {
	if *Timed {
		return limit
	}
	return limit + time.Minute
}

// Await polls cond in real time until it is true. The test fails after WaitLimit(limit).
func Await(t testing.TB, what string, limit time.Duration, cond func() bool) {
	t.Helper()
	limit = WaitLimit(limit)
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for !cond() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			t.Fatalf("not within %v: %s", limit, what)
		}
	}
}
