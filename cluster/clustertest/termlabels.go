package clustertest

import (
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

// leaderLineCounter counts the log lines about changes of leadership.
type leaderLineCounter struct {
	mu            sync.Mutex // guards the fields below
	total, marked int        // all such lines, and those with a milestone label
}

// observe is an hclog Exclude function that counts the line, and excludes nothing.
func (c *leaderLineCounter) observe(_ hclog.Level, msg string, args ...any) bool {
	if msg != "this node is the leader" && msg != "no longer leader" {
		return false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.total++
	for _, a := range args {
		if _, ok := a.(interface{ Milestone() }); ok {
			c.marked++
		}
	}
	return false
}

// RequireTermLabels runs a cluster through a handover. It requires that each log line about a
// change of leadership has a cluster.TermLabel, which exempts it from the suppression of repeated
// lines.
func RequireTermLabels(t *testing.T, shape Shape, backend func(t *testing.T, log hclog.Logger) Backend) {
	synctest.Test(t, func(t *testing.T) {
		lines := &leaderLineCounter{}
		c := NewWithBackend(t, shape, backend(t, hclog.New(&hclog.LoggerOptions{Output: io.Discard, Exclude: lines.observe})))
		c.Start()
		first := c.AwaitLeader(time.Minute)
		c.AwaitVoters(len(shape), time.Minute)
		if err := c.Stop(first); err != nil {
			t.Error(err)
		}
		c.AwaitLeader(time.Minute, first)

		lines.mu.Lock()
		defer lines.mu.Unlock()
		if lines.total < 3 || lines.marked != lines.total {
			t.Errorf("%d of %d lines are marked, want all of three or more", lines.marked, lines.total)
		}
	})
}
