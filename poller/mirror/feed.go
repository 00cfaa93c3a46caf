package mirror

import (
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

const (
	// A query waits while even its fastest feed has minQueuedBytes of rows to take. That is about 1,000
	// rows, and takes as much memory as a pipeline's batches.
	minQueuedBytes = 1 << 20
	// A feed that has maxQueuedBytes to take is left behind, and later reads these rows again.
	maxQueuedBytes = 16 << 20
)

// Feed is one pipeline's view of a Mirror. Only one goroutine may call its methods, unless they say
// otherwise.
type Feed struct {
	mirror *Mirror
	ready  chan struct{} // capacity 1; signals that Next may have an item

	// What Next has yielded.
	bookmark  Bookmark
	lastPoll  *Query       // nil until a poll has reached the present since the feed last began to read
	firstFrom alert.Millis // see window.Progress.FirstLookbackFrom

	// Mirror.mu guards the fields below.
	resume *window.Window // where a poller must begin for this feed; nil unless it waits for one
	poller *poller        // nil while the feed waits for a poller, or has been left behind
	polls  queue          // the items of polls, and SweepBegun
	sweep  *sweep         // nil unless a sweep has begun, and Next has not yielded its end
	// wantsSweep is set from a request until Next yields SweepBegun.
	wantsSweep bool
	// scomDownFor lets the feed's first poller retry just before the outage raises its alarm.
	scomDownFor time.Duration
}

// Bookmark is a position of a Feed, to which it can return.
type Bookmark struct {
	window.Position // a poller that serves several feeds may be further back
	window          *window.Window
}

// queue holds the items that a feed has not yielded yet.
type queue struct {
	items []Item
	bytes int // of the rows
}

func (q *queue) push(item Item) {
	q.items = append(q.items, item)
	if rows, ok := item.(*Rows); ok {
		q.bytes += rows.bytes
	}
}

// pop removes and returns the oldest item, or nil.
func (q *queue) pop() Item {
	if len(q.items) == 0 {
		return nil
	}
	item := q.items[0]
	q.items[0] = nil
	q.items = q.items[1:]
	if rows, ok := item.(*Rows); ok {
		q.bytes -= rows.bytes
	}
	return item
}

// BookmarkOf returns the position at which w stands.
func BookmarkOf(w *window.Window) Bookmark { return Bookmark{Position: w.Position(), window: w} }

// Follow returns a Feed that begins at the bookmark. scomDownFor is how long an outage of SCOM has lasted
// under the previous pipeline. The caller must call Leave.
func (m *Mirror) Follow(b Bookmark, scomDownFor time.Duration) *Feed {
	f := &Feed{mirror: m, ready: make(chan struct{}, 1), scomDownFor: scomDownFor}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.feeds = append(m.feeds, f)
	f.returnTo(b)
	return f
}

// Leave ends the feed, unless it has ended already.
func (f *Feed) Leave() {
	m := f.mirror
	m.mu.Lock()
	defer m.mu.Unlock()
	f.detach()
	f.resume = nil
	m.feeds = slices.DeleteFunc(m.feeds, func(other *Feed) bool { return other == f })
}

// Bookmark returns the position after the last poll that Next has yielded.
func (f *Feed) Bookmark() Bookmark { return f.bookmark }

// ReturnTo makes the feed yield all changes since the bookmark again. A running sweep begins anew.
func (f *Feed) ReturnTo(b Bookmark) {
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	f.returnTo(b)
}

// returnTo is ReturnTo for a caller that holds Mirror.mu.
func (f *Feed) returnTo(b Bookmark) {
	f.detach()
	f.bookmark = b
	f.lastPoll = nil
	f.resume = b.window
}

// detach drops the feed's items, and takes it from its poller. The caller holds Mirror.mu.
func (f *Feed) detach() {
	m := f.mirror
	f.abandonSweep()
	f.polls = queue{}
	if p := f.poller; p != nil {
		f.poller = nil
		p.remove(f)
	}
	retry.Wake(m.arrived)
	retry.Wake(f.ready)
}

// push adds an item of a poll. The caller holds Mirror.mu.
func (f *Feed) push(item Item) {
	f.polls.push(item)
	if f.polls.bytes > maxQueuedBytes {
		f.detach()
	}
	retry.Wake(f.ready)
}

// Ready returns a channel that signals when Next may have an item again.
func (f *Feed) Ready() <-chan struct{} { return f.ready }

// Next returns the next item, or nil if there is none now. Polls go before sweeps, so that no new
// alert waits for a sweep, and no row of a sweep is older than one before it.
func (f *Feed) Next() Item {
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	if item := f.nextOfPolls(); item != nil {
		return item
	}
	return f.nextOfSweep()
}

// nextOfPolls returns the next item of f.polls, or nil. The caller holds Mirror.mu.
func (f *Feed) nextOfPolls() Item {
	if f.poller == nil {
		if f.resume == nil { // it was left behind
			f.returnTo(f.bookmark)
		}
		return nil
	}

	switch item := f.polls.pop().(type) {
	case *SweepBegun:
		if f.sweep != nil { // otherwise the pass has left the feed behind already
			f.sweep.wasRequested = f.sweep.wasRequested || f.wantsSweep
			f.wantsSweep = false
		}
		return item
	case *Rows:
		retry.Wake(f.poller.drained)
		return f.takeRows(item)
	case *Polled:
		f.advance(item)
		return item
	default:
		return item
	}
}

// takeRows returns the rows of a poll that concern this feed. A poll for several feeds may return older
// rows. The pipeline may no longer remember that it has delivered them, and would send them again.
func (f *Feed) takeRows(item *Rows) *Rows {
	if !f.bookmark.Started {
		f.firstFrom = item.Window.Progress().FirstLookbackFrom
	} else if earliest := f.EarliestRead(); item.Plan.Query.From < earliest {
		item = item.without(func(r *Row) bool {
			return !r.isUndecodable() && r.LastModified < earliest.Add(-window.Resolution)
		})
	}
	f.noteOvertaking(item.Rows)
	return item
}

// without returns a copy that lacks the rows for which omits is true.
func (r *Rows) without(omits func(*Row) bool) *Rows {
	return &Rows{Query: r.Query, Rows: slices.DeleteFunc(slices.Clone(r.Rows), omits)}
}

// advance moves the feed past a poll.
func (f *Feed) advance(poll *Polled) {
	b := &f.bookmark
	b.window = poll.after
	if b.Started {
		b.Cursor = max(b.Cursor, poll.after.Position().Cursor)
	} else {
		b.Position = poll.after.Position()
		f.firstFrom = poll.after.Progress().FirstLookbackFrom
	}
	if poll.SetBackTo != 0 {
		b.Cursor = min(b.Cursor, poll.SetBackTo)
		b.Floor = min(b.Floor, poll.SetBackTo)
	}
	if poll.IsComplete && poll.EndsOutage && poll.after.Progress().UpToDate {
		f.lastPoll = poll.Query
	}
}

// Progress returns how far the polls that Next has yielded have covered SCOM's changes.
func (f *Feed) Progress() window.Progress {
	progress := f.bookmark.window.Progress()
	progress.UpToDate = progress.UpToDate && f.lastPoll != nil
	progress.FirstLookbackFrom = f.firstFrom
	return progress
}

// EarliestRead is how far back the rows of later polls may date, unless SCOM's clock is set back.
func (f *Feed) EarliestRead() alert.Millis {
	return max(f.bookmark.Cursor.Add(-f.mirror.cfg.Window.Overlap), 1)
}

// Activity describes what is being read for a feed.
type Activity struct {
	Plan       window.Plan // the running or the last poll, not counting tests
	IsIdle     bool        // polls are up to date, and none is running
	IsFirst    bool        // the Plan belongs to a first read
	NextTry    time.Time   // end of the pause after a failed poll; zero if there is none
	IsSweeping bool
}

// Activity may be called from any goroutine.
func (f *Feed) Activity() Activity {
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	activity := Activity{IsIdle: true}
	if f.poller != nil {
		activity = f.poller.activity
	}
	activity.IsSweeping = f.sweep != nil
	return activity
}

// TryNow ends the pause after a failed poll, and reports whether there was one. It may be called from
// any goroutine.
func (f *Feed) TryNow() bool {
	f.mirror.mu.Lock()
	defer f.mirror.mu.Unlock()
	return f.poller != nil && retry.Wake(f.poller.tryNow)
}
