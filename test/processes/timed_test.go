package test

import (
	"flag"
	"testing"
	"time"
)

// How long real processes take depends on what else the machine does, so by default only tests in simulated time assert durations.
var timed = flag.Bool("timed", false, "fail if real processes exceed their time limits; needs an idle machine")

// checkDuration logs a duration of real time. With -timed it must be within the limit.
func checkDuration(t testing.TB, what string, took, limit time.Duration) {
	t.Helper()
	report := t.Logf
	if *timed && took > limit {
		report = t.Errorf
	}
	report("%s: %v, want at most %v on an idle machine", what, took.Round(time.Millisecond), limit)
}

// waitLimit is how long to wait for something that an idle machine does within limit. Without -timed it only ends a test that hangs.
func waitLimit(limit time.Duration) time.Duration {
	if *timed {
		return limit
	}
	return limit + time.Minute
}
