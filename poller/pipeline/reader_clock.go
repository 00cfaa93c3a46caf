package pipeline

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/window"
)

// needsClockQuery reports whether the next query should only read SCOM's clock. Config.Hold delays new
// alerts, and the end of that delay is computed from our estimate of SCOM's clock. The estimate
// must be refreshed, because that clock may have jumped while the reader was blocked.
func (r *reader) needsClockQuery() bool {
	return r.pipeline.cfg.Hold > 0 && !r.inStep &&
		r.window.DateIsOld(time.Now()) && time.Since(r.clockQueriedAt) > window.FullReadInterval
}

// syncClock updates the estimate of SCOM's time from the response's Date header. If the cursor (the
// time up to which alerts have been read) is ahead of that time, it sets the cursor back and
// returns true.
func (r *reader) syncClock(resp alert.Response) (setBack bool) {
	now := time.Now()
	start := now.Add(-resp.Duration)
	r.maxClockLead = resp.Duration
	live := &r.pipeline.live
	if resp.ServerDate != 0 {
		r.clock.set(resp.ServerDate, start)
		r.pipeline.shared.observeAhead(resp.ServerDate.Sub(alert.MillisOf(start)))
		r.pipeline.metrics.clockOffset.Set(alert.MillisOf(start).Sub(resp.ServerDate).Seconds())
		live.setWarning(warnNoDate, "")
	} else {
		r.clock.set(alert.MillisOf(start), start)
		if live.setWarning(warnNoDate,
			"console "+resp.Console+
				" sends no Date header; the cursor has no settling time, only the overlap protects against late rows") {
			r.log.Warn("the console sends no Date header", "console", resp.Console)
		}
	}

	oldCursor := r.window.Position().Cursor
	newCursor, guessed := r.window.FollowClock(resp.ServerDate, r.query.start, now)
	if newCursor != 0 {
		r.pipeline.setBacks.add(newCursor)
		r.lookups.evaluatedUpTo = min(r.lookups.evaluatedUpTo, newCursor)
		r.log.Warn("the cursor was ahead of the console's clock, and is set back",
			"console", resp.Console, "from", oldCursor.String(), "to", newCursor.String())
	}
	if guessed && r.pipeline.cfg.Stream == StreamAlerts {
		r.reconciler.requirePass()
	}
	return newCursor != 0
}
