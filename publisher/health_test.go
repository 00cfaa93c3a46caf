package publisher

import (
	"testing"
	"time"
)

func TestFailedConnectionTestsShowNoOutageWhereRequestsWork(t *testing.T) {
	var h health
	hour := func(n int) time.Time { return time.Date(2026, 1, 1, n, 0, 0, 0, time.UTC) }
	h.tested(hour(1), "reset", outcome{})
	h.took(hour(2), 0)
	h.tested(hour(3), "reset", outcome{})
	if got := h.unreachableSince(hour(4)); !got.IsZero() {
		t.Errorf("got an outage since %v, want none", got)
	}
	h.tested(hour(5), "", outcome{})
	h.tested(hour(6), "reset", outcome{})
	if got, want := h.unreachableSince(hour(7)), hour(6); !got.Equal(want) {
		t.Errorf("after a test has succeeded: got an outage since %v, want %v", got, want)
	}
}
