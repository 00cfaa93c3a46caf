package raftnode

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"time"
)

var stuckAfter = flag.Duration("stuck-after", 10*time.Minute, "real time after which a test on simulated time counts as stuck")

// reportStuck ends the process. A goroutine that runs, or waits for a mutex, keeps the time of its bubble from going on. Those come last,
// with the name of the test, since the end of a long log is what gets read.
func reportStuck(test string, bubble []byte) {
	var resting, busy [][]byte
	for _, g := range goroutinesOf(bubble) {
		if head, _, _ := bytes.Cut(g, []byte("\n")); bytes.Contains(head, []byte("(durable)")) {
			resting = append(resting, g)
		} else {
			busy = append(busy, g)
		}
	}
	fmt.Fprintf(os.Stderr, "%s\n\nthese keep time from going on:\n\n%s\n\n%s has not ended after %v\n",
		bytes.Join(resting, []byte("\n\n")), bytes.Join(busy, []byte("\n\n")), test, *stuckAfter)
	os.Exit(1)
}
