// Package window chooses the next query to SCOM, and moves the cursor according to the
// responses. The cursor is the time up to which all changes have been read. The package has no
// clock, lock or I/O. Package mirror uses it. Read window.go first.
//
// The caller sends the query that Next returns (plan.go), and reports the result to OnResponse
// (response.go) or OnFailure. A query that fails is made smaller (limit.go, span.go). If no alert
// changed for a long time before this node became leader, that time is read in one query, called a
// leap (leap.go). One window can take over the work of another (merge.go).
package window

import (
	"time"

	"scomconnector/poller/alert"
)

const (
	// FullReadInterval is how often a poll is a full read, which begins Config.Overlap before the
	// cursor. The fast polls in between read only new changes. They cover a few seconds, which
	// SCOM's database finds by an index.
	FullReadInterval = 15 * time.Second
	// fastPollLookback is how far before the newest known change a fast poll initially begins.
	fastPollLookback = 5 * time.Second
	// Resolution is the shortest time that a query covers: SCOM compares whole seconds.
	Resolution = time.Second
	// maxSliceWidth is the longest time that a slice (one query of a catch-up) covers, so that
	// progress stays visible.
	maxSliceWidth = 24 * time.Hour
	// After a slice with fewer than sparseSliceRows rows, slices may grow beyond the configured
	// width. A quiet weekend then takes ten queries instead of three hundred.
	sparseSliceRows = 1000
	// maxLeadWithoutDate is how far the cursor may be ahead of this node's clock if SCOM's web
	// console sends no Date header. It guards against single rows from the far future.
	maxLeadWithoutDate = 24 * time.Hour
	// clockMarginWithoutDate is subtracted from this node's clock to estimate SCOM's time at the
	// first start, if the console sends no date.
	clockMarginWithoutDate = 10 * time.Minute
)

// Config is the part of a pipeline's settings that decides the queries.
type Config struct {
	// Overlap is how far before the cursor a full read begins, to find rows that appear late.
	// The cursor stays SettleDelay behind SCOM's clock. SliceWidth is the usual time that one
	// catch-up query (a slice) covers. InitialLookback is how far back a new cursor begins.
	Overlap, SettleDelay, SliceWidth, InitialLookback time.Duration

	Events bool // the rows are SCOM's events instead of alerts, so no row is open
	// EventsSince is where a new cursor of events begins. Zero means InitialLookback before the
	// first response.
	EventsSince alert.Millis
	// FromNow starts a new cursor at the time of the first query, and stores that time as
	// Position.Floor. With ReadsBeforeFloor, the cursor starts InitialLookback earlier.
	FromNow, ReadsBeforeFloor bool
	// DateFirst reads SCOM's clock before any row, because the difference between the clocks
	// decides which closes are sent.
	DateFirst bool
}

// Position is how far a pipeline has read.
type Position struct {
	Started bool         // the first read of all open alerts is complete, or not needed
	Cursor  alert.Millis // all changes up to this time were read
	Floor   alert.Millis // time of the first start with Config.FromNow; otherwise zero
}

// Window tracks a reading position during one term of leadership. It is not safe for concurrent use,
// but a copy is independent of it.
type Window struct {
	cfg Config

	started      bool         // see Position.Started
	floor        alert.Millis // see Position.Floor
	served       alert.Millis // latest cursor or floor of the windows that this one serves
	firstQueryAt time.Time    // when Next was first called
	// cursor becomes the committed cursor once all rows that were read are delivered.
	cursor alert.Millis
	// readUpTo is SCOM's time up to which responses were read completely. It is zero at the start
	// of a term. Unlike the cursor, it may advance by the clock alone. That is safe because it
	// decides only how large a query is, and never causes changes to be skipped.
	readUpTo             alert.Millis
	readUpToBeforeShrink alert.Millis // readUpTo before the current query was made smaller
	newestSeen           alert.Millis // newest LastModified in complete responses, except fast polls
	newestSeenAt         time.Time    // when newestSeen was returned
	newestSeenSettled    bool         // so much time has passed that no row up to newestSeen can still appear late
	newestPlausible      alert.Millis // newest LastModified that is not in the future; fast polls begin there
	newestPlausibleAt    time.Time    // when newestPlausible was first returned
	consoleDate          alert.Millis // SCOM's clock in the last response; zero if the web console sends none
	// When the last query that returned a date began and ended; zero if there was none.
	queriedAt, respondedAt time.Time
	previousDate           alert.Millis  // the last date that a query returned
	sliceWidth             time.Duration // time that the next slice covers
	catchingUp             bool          // some slices were read, and more are to come
	lastFullReadAt         time.Time     // start of the last read of all changes since the cursor
	// lastReadAt is the start of the last read that reached the present, and lastReadFrom is the
	// lower bound of its query.
	lastReadAt        time.Time
	lastReadFrom      alert.Millis
	fullReadRequested bool // see Serve

	// Until narrowUntil, polls are narrow: they begin no earlier than narrowFrom, so that they do
	// not return the rows of a large response again. The next ordinary fast poll begins at
	// skippedFrom, to read the time that they left out.
	narrowUntil             time.Time
	narrowFrom, skippedFrom alert.Millis

	// State of the current read: the queries that together return all changes since the cursor.
	readStart time.Time // when the first of them began
	readRows  int       // rows in all their responses
	// completeAt is SCOM's clock at the last response up to which no row can have been missed. See
	// isComplete.
	completeAt alert.Millis

	firstLookbackFrom alert.Millis // the first read includes changes since this time; zero until a date is known
	firstReadParts    []Span       // spans of open alerts still to be read, after the first read was split

	clockStep clockStep // the last jump forward of SCOM's clock
	limit     rowLimit  // how many rows the console can return at once
	leap      leapState // whether the next query is a leap
}

// New returns a Window that starts at the committed position.
func New(cfg Config, pos Position) *Window {
	w := &Window{cfg: cfg, started: pos.Started, floor: pos.Floor, cursor: pos.Cursor, sliceWidth: cfg.SliceWidth}
	if pos.Started && !cfg.Events {
		w.leap = leapUndecided
	}
	return w
}

// Position returns the position that may be committed once all rows that were read are delivered.
func (w *Window) Position() Position {
	return Position{Started: w.started, Cursor: w.cursor, Floor: w.floor}
}

// Progress describes how far the responses so far have covered SCOM's changes.
type Progress struct {
	UpToDate bool         // the responses have reached the present
	ReadUpTo alert.Millis // SCOM's time up to which changes were read; zero before any read
	Newest   alert.Millis // time of the newest row, not counting fast polls
	// NewestPlausible is the time of the newest row that is not in the future.
	NewestPlausible alert.Millis
	// FirstLookbackFrom is the time from which a new destination's first read includes all changes.
	// It is zero if that is unknown, or if there was no first read.
	FirstLookbackFrom alert.Millis
	// LastFull is the start of the last read of all changes since the cursor. It is zero if such a
	// read is needed.
	LastFull time.Time
	// IsMidCatchUp is set if a catch-up has begun, and some of its queries (slices) are still to come.
	IsMidCatchUp bool
}

// Progress returns the current progress. It changes only with Next, OnResponse, OnFailure and
// FollowClock.
func (w *Window) Progress() Progress {
	return Progress{
		UpToDate:          w.started && !w.catchingUp && w.readUpTo != 0,
		ReadUpTo:          w.readUpTo,
		Newest:            w.newestSeen,
		NewestPlausible:   w.newestPlausible,
		FirstLookbackFrom: w.firstLookbackFrom,
		LastFull:          w.lastFullReadAt,
		IsMidCatchUp:      w.catchingUp,
	}
}
