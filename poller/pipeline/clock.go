package pipeline

import (
	"sync"
	"time"

	"scomconnector/poller/alert"
)

// clock estimates SCOM's time between responses: the last Date header from a SCOM web console, plus
// the time since then by our monotonic clock. The estimate is used to plan queries, to compute ages
// and due times, and for metrics. It never advances the cursor (the time up to which alerts have
// been read), because a wrong estimate could then skip an alert.
//
// It is safe for concurrent use.
type clock struct {
	mu          sync.Mutex
	date        alert.Millis // last date from a console; zero before the first response
	dateValidAt time.Time    // local time at which SCOM's clock showed date
}

// set stores a console's date, and the local time at which it was valid. Dates are truncated to
// whole seconds, so a date that is less than two seconds behind the current estimate is ignored.
func (c *clock) set(date alert.Millis, local time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.date != 0 {
		behind := c.date.Add(local.Sub(c.dateValidAt)).Sub(date)
		if behind >= 0 && behind < 2*time.Second {
			return
		}
	}
	c.date = date
	c.dateValidAt = local
}

// now returns the estimate of SCOM's current time, or zero until a console has responded.
func (c *clock) now() alert.Millis {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.date == 0 {
		return 0
	}
	return c.date.Add(time.Since(c.dateValidAt))
}

// at converts a time on this node's clock to SCOM's clock. If the clocks differ by less than the
// precision of a Date header, it treats them as equal. Otherwise it adds both the difference and
// that precision, so that the result is late rather than early.
func (c *clock) at(local time.Time) alert.Millis {
	const precision = 2 * time.Second
	now := c.now()
	offset := now.Sub(alert.MillisOf(time.Now()))
	if now == 0 || offset.Abs() < precision {
		return alert.MillisOf(local)
	}
	return alert.MillisOf(local).Add(offset + precision)
}

// setBacks tells the sender that the reader has moved the cursor back, because the cursor was ahead
// of SCOM's clock. The sender thus gets the new cursor at once, and not after the batches that wait
// in the queue. setBacks is safe for concurrent use.
type setBacks struct {
	mu     sync.Mutex
	cursor alert.Millis // oldest cursor that the sender has not popped yet; zero if there is none
	count  int          // how often the cursor was set back
}

// add records that the cursor was set back to the given time.
func (b *setBacks) add(cursor alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cursor = alert.Oldest(b.cursor, cursor)
	b.count++
}

// total returns how often the cursor was set back.
func (b *setBacks) total() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.count
}

// pop returns and clears the cursor to go back to. It returns zero if there is none.
func (b *setBacks) pop() (cursor alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	cursor = b.cursor
	b.cursor = 0
	return cursor
}
