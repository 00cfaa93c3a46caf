package scom

import (
	"cmp"
	"fmt"
	"time"

	"scomconnector/poller/alert"
)

// A console that has passed the check that its times are UTC (timecheck.go) may begin to misread
// dates, for example when summer time starts. Its polls then return old rows, or none, which looks
// like a quiet night. So the check is repeated after any of these signs: a row far outside the
// requested range, a change that the polls missed and only the periodic query for all open alerts
// finds, a time in the future, or ten minutes without a row. Each sign also has harmless causes, so
// only the check decides.

// outsideRange reports whether an alert lies outside q's time range by more than rounding explains.
// Such a row must not count as a change, or an old close that was already delivered would be sent
// again. But if the row is further off than any time zone explains, the alert itself has a wrong
// date. The result is then false, so that the alert is delivered.
func outsideRange(q alert.Query, a *alert.Alert) bool {
	if a == nil || len(q.IDs) > 0 {
		return false
	}
	if q.OpenOrChanged && !a.Closed() {
		return false
	}
	const rounding = 5 * time.Second // query criteria have only whole seconds
	at := alert.MillisOf(a.LastModified)
	far := func(d time.Duration) bool { return d > rounding && d <= maxZoneOffset }
	tooEarly := q.From != 0 && far(q.From.Sub(at))
	tooLate := q.To != 0 && far(at.Sub(q.To))
	return tooEarly || tooLate
}

// recheckAfterOutOfRange schedules a time check before the next query, at most once a minute. It
// reports whether it did.
func (s *session) recheckAfterOutOfRange() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Since(s.outOfRangeCheckAt) < timeCheckRetryInterval {
		return false
	}
	s.outOfRangeCheckAt = time.Now()
	s.timeCheck.dueAt = time.Time{}
	return true
}

// seenTimes summarises the alert times in a console's past responses. Guarded by console.mu.
type seenTimes struct {
	// newestPolled is the latest modification time that the polls have returned. If the query for
	// all open alerts finds a later change from before polledAt, the polls have missed that change.
	// newestPolled then advances to it, so that it triggers only one time check.
	newestPolled alert.Millis
	polledAt     alert.Millis // the console's clock at the last poll without an upper bound; zero if none

	futureAlert  sample    // an alert that is dated in the future
	futureSeenAt time.Time // when such an alert was last returned
}

// responseTimes collects the alert times of one response.
type responseTimes struct {
	polledAt alert.Millis // copy of seenTimes.polledAt from before this response
	// future is the earliest row that is dated in the future, and newest is the latest of the other
	// rows.
	newest, future sample
	missed         sample // the newest row from before polledAt, which a poll should have returned
}

func (c *console) newResponseTimes() *responseTimes {
	c.mu.Lock()
	defer c.mu.Unlock()
	return &responseTimes{polledAt: c.seenTimes.polledAt}
}

// recordRow adds one row. date is the console's clock at the response, or zero.
func (t *responseTimes) recordRow(row sample, date alert.Millis) {
	switch {
	case date != 0 && row.modifiedAt.Sub(date) > maxClockAhead:
		if t.future.modifiedAt == 0 || row.modifiedAt < t.future.modifiedAt {
			// The nearest future time is the likeliest to reveal a time zone offset.
			t.future = row
		}
		return
	case row.modifiedAt > t.newest.modifiedAt:
		t.newest = row
	}
	if row.modifiedAt > t.missed.modifiedAt && row.modifiedAt < t.polledAt {
		t.missed = row
	}
}

// recordTimes records the times of the complete response to q. It returns an alert on which the
// time check should be repeated, or zero.
func (c *console) recordTimes(t *responseTimes, q alert.Query, date alert.Millis) (suspect alert.ID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	seen := &c.seenTimes
	if t.future.modifiedAt != 0 {
		if time.Since(seen.futureSeenAt) >= noAlertsInterval {
			suspect = t.future.id
		}
		seen.futureAlert = t.future
		seen.futureSeenAt = time.Now()
	}
	switch {
	case len(q.IDs) > 0, q.Closed:
	case !q.Open || q.OpenOrChanged:
		date = cmp.Or(date, alert.MillisOf(time.Now()))
		// Cap the time near the console's clock. If that clock was set back, newestPolled would
		// otherwise stay in the future.
		seen.newestPolled = min(max(seen.newestPolled, t.newest.modifiedAt), date.Add(maxClockAhead))
		if q.To == 0 {
			seen.polledAt = date
		}
	case t.missed.modifiedAt > seen.newestPolled:
		seen.newestPolled = t.missed.modifiedAt
		suspect = t.missed.id
	}
	return suspect
}

// warning describes an alert that was recently returned with a date in the future, or returns "".
func (s *seenTimes) warning() string {
	if time.Since(s.futureSeenAt) >= noAlertsInterval {
		return ""
	}
	return fmt.Sprintf("alert %s is dated %s, which is in the future by the console's clock. Such alerts are delivered. Check the clocks of SCOM's servers",
		s.futureAlert.id, s.futureAlert.modifiedAt.Time().Format("2006-01-02 15:04 UTC"))
}
