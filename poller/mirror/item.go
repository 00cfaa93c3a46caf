package mirror

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
)

// Item is what a Feed yields: one of the types in this file. Items are shared, and must not be changed.
type Item interface{ isItem() }

// Query describes the query that has returned some rows.
type Query struct {
	Origin    Origin
	StartedAt time.Time
	Date      alert.Millis // the same time by SCOM's clock; zero if that was unknown
	Feeds     int          // how many feeds get the rows

	// Only for a poll.
	Plan   window.Plan
	Window *window.Window // as it was when the poll began
}

// Origin says where rows come from.
type Origin uint8

// The origins of rows.
const (
	FromPoll    Origin = iota // a regular poll, which follows an earlier one of the same feeds
	FromHistory               // any other poll: a first read, a catch-up, or the first poll for a feed
	FromPass
	FromStore // the Query is that of the feed's last poll, but InMaintenance may be much older
)

// IsSweep reports whether the rows belong to a sweep.
func (q *Query) IsSweep() bool { return q.Origin == FromPass || q.Origin == FromStore }

// Rows are some rows of one query. A poll's rows are followed by Polled, by PollFailed, or by the rows
// of another poll if it was cancelled.
type Rows struct {
	*Query
	Rows  []*Row
	bytes int
}

// Polled says that SCOM has responded to a poll, and that the Feed has yielded all its rows.
type Polled struct {
	*Query
	Response alert.Response
	// Ahead is how far SCOM's clock is ahead of this node's, if the Response has a date.
	Ahead time.Duration
	// SetBackTo is not zero if the cursor was ahead of SCOM's clock, and has been lowered to this time.
	SetBackTo alert.Millis
	// NeedsSweep is set if open alerts may have changed in a way that no poll returns.
	NeedsSweep bool
	// EndsOutage is set if the query has read alerts, and not only SCOM's clock.
	EndsOutage bool
	// IsComplete is set if the poll counts. Otherwise it was a test, or it is repeated.
	IsComplete bool
	Newest     alert.Millis  // greatest LastModified of the rows
	Interval   time.Duration // usual time from one poll to the next
	Pause      time.Duration // until the next poll

	after *window.Window
}

// PollFailed says that a poll has failed.
type PollFailed struct {
	Fault     *alert.Fault
	StartedAt time.Time
	Narrowed  bool // a smaller query is left to try
}

// Unread says that the alerts of a time range were skipped, because its queries keep failing.
type Unread struct {
	Span     window.Span
	Fault    *alert.Fault
	FromPoll bool // a sweep must look for the open alerts among them
}

// SweepBegun precedes a sweep, which is the rows of all open alerts and then SweepEnded. Items of
// polls come in between. If another SweepBegun comes first, the sweep was abandoned.
type SweepBegun struct{}

// PassFailed says that a query of the running pass has failed, and is repeated or skipped.
type PassFailed struct{ Fault *alert.Fault }

// SweepEnded ends a sweep.
type SweepEnded struct {
	Abandoned    *alert.Fault // nil unless all queries of the pass seem to fail
	Incomplete   bool         // some alerts are Unread
	GroupMissing bool         // SCOM has not found one of the groups
}

func (*Rows) isItem()       {}
func (*Polled) isItem()     {}
func (*PollFailed) isItem() {}
func (*Unread) isItem()     {}
func (*SweepBegun) isItem() {}
func (*PassFailed) isItem() {}
func (*SweepEnded) isItem() {}
