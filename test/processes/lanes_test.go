package test

import (
	"runtime"
	"testing"
)

// lane bounds how many tests of one kind run at a time. With -parallel as the only bound, tests that wait often have all places while
// the processors are idle, and the last of them run alone.
type lane chan struct{}

var (
	// simulated tests keep a processor busy each.
	simulated = make(lane, runtime.GOMAXPROCS(0)+1)
	// realTime tests mostly wait for processes.
	realTime = make(lane, 2*runtime.GOMAXPROCS(0)+1)
)

// allAtOnce is more than there are tests, so that only the lanes bound them.
const allAtOnce = 10_000

// enter is t.Parallel, and then waits for a place. A test whose subtests enter a lane calls t.Parallel instead.
func (l lane) enter(t *testing.T) {
	t.Parallel()
	l <- struct{}{}
	t.Cleanup(func() { <-l })
}
