package mirror

import (
	"cmp"
	"sync"
	"time"

	"scomconnector/poller/alert"
)

// Clock estimates SCOM's time between responses: the last Date header from a SCOM web console, plus
// the time since then by our monotonic clock. The estimate is used to plan queries, to compute ages
// and due times, and for metrics. It never advances the cursor (the time up to which alerts have
// been read), because a wrong estimate could then skip an alert.
//
// It is safe for concurrent use.
type Clock struct {
	mu          sync.Mutex
	date        alert.Millis // last date from a console; zero before the first response
	dateValidAt time.Time    // local time at which SCOM's clock showed date
	maxLead     time.Duration
}

// set stores the date of a response that has just ended, or this node's time if it has none. Dates
// are truncated to whole seconds, so a date that is less than two seconds behind the current
// estimate is ignored.
func (c *Clock) set(resp alert.Response) {
	local := time.Now().Add(-resp.Duration)
	date := cmp.Or(resp.ServerDate, alert.MillisOf(local))
	c.mu.Lock()
	defer c.mu.Unlock()
	c.maxLead = resp.Duration
	if c.date != 0 {
		behind := c.date.Add(local.Sub(c.dateValidAt)).Sub(date)
		if behind >= 0 && behind < 2*time.Second {
			return
		}
	}
	c.date = date
	c.dateValidAt = local
}

// Now returns the estimate of SCOM's current time, or zero until a console has responded.
func (c *Clock) Now() alert.Millis {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.date == 0 {
		return 0
	}
	return c.date.Add(time.Since(c.dateValidAt))
}

// MaxLead returns how far Now can be ahead of the true time. Now assumes that SCOM's web console set
// the Date header when the last poll began. In fact it may have done so as late as the poll's end.
func (c *Clock) MaxLead() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.maxLead
}

// At converts a time on this node's clock to SCOM's clock. If the clocks differ by less than the
// precision of a Date header, it treats them as equal. Otherwise it adds both the difference and
// that precision, so that the result is late rather than early.
func (c *Clock) At(local time.Time) alert.Millis {
	const precision = 2 * time.Second
	now := c.Now()
	offset := now.Sub(alert.MillisOf(time.Now()))
	if now == 0 || offset.Abs() < precision {
		return alert.MillisOf(local)
	}
	return alert.MillisOf(local).Add(offset + precision)
}
