package window

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

const (
	// maxCursorCorrection limits how far before SCOM's clock the cursor is set, if a new leader
	// finds the cursor ahead of that clock.
	maxCursorCorrection = 24 * time.Hour
	// maxClockSetback is how far a row's time may be behind an earlier row's time after SCOM's
	// clock was set back. Beyond this limit, the connector rejects SCOM's web console when it logs
	// on.
	maxClockSetback = 20 * time.Minute
)

// clockStep is a jump forward that SCOM's clock has made, or may have made. Rows with times from
// before the jump can still appear late. If the cursor moved to a row from after the jump, polls
// would not look back far enough to find them. So the cursor stays before the jump for a while.
type clockStep struct {
	firstDateAfter alert.Millis // SCOM's first date after the step
	until          time.Time    // when the cursor stops waiting, by this node's clock
	settledUpTo    alert.Millis // while the cursor waits, only rows up to this time move it
}

// detectStep checks whether SCOM's clock has jumped forward before the response that ended at now.
// A jump just before this node became leader would look like a time without changes. It cannot be
// detected, so a jump is always assumed at the first response.
func (w *Window) detectStep(date alert.Millis, now time.Time) {
	late := w.cfg.Overlap + w.cfg.SettleDelay
	switch {
	case w.respondedAt.IsZero() && w.started:
		w.clockStep = clockStep{firstDateAfter: date, until: now.Add(late), settledUpTo: date.Add(-late)}
	case !w.respondedAt.IsZero() && date.Sub(w.previousDate) > now.Sub(w.queriedAt)+decide.MaxClockError:
		w.clockStep = clockStep{
			firstDateAfter: date,
			until:          now.Add(late),
			settledUpTo:    w.previousDate.Add(-w.cfg.SettleDelay),
		}
	}
	w.previousDate = date
}

// FollowClock handles a clock in SCOM that was set back. New changes may then have times before the
// cursor, or before the floor (the time of the first start). In that case, FollowClock returns the
// earliest time that those changes can have, and lowers the cursor and the floor to it. Otherwise
// it returns zero. The parameter date is SCOM's clock in a response, and began and end are the
// local times of its query. guessed is set if there was no earlier response, so it is unknown since
// when the clock has been behind.
func (w *Window) FollowClock(date alert.Millis, began, end time.Time) (to alert.Millis, guessed bool) {
	if date == 0 {
		return 0, false
	}
	w.detectStep(date, end)

	position := w.latestPosition()
	to = date.Add(-began.Sub(w.respondedAt)) // time of the last response, by SCOM's current clock
	guessed = w.respondedAt.IsZero()
	if guessed {
		to = date.Add(-min(max(position.Sub(date), 0), maxCursorCorrection))
	}
	lasted := w.respondedAt.Sub(w.queriedAt)
	w.queriedAt = began
	w.respondedAt = end
	if position <= to.Add(decide.MaxClockError) || guessed && position <= date.Add(decide.MaxClockError) {
		return 0, false
	}

	to = to.Add(-lasted) // the clock may have been set back while the last response was being read
	w.cursor = min(w.cursor, to)
	w.floor = min(w.floor, to)
	w.served = min(w.served, to)
	w.consoleDate = date
	w.newestSeen = min(w.newestSeen, to)
	w.readUpTo = 0
	w.readUpToBeforeShrink = 0
	w.newestPlausible = 0
	w.narrowFrom = 0
	w.skippedFrom = 0
	w.CancelLeap()
	w.newestSeenSettled = false
	w.catchingUp = false
	w.lastFullReadAt = time.Time{}
	w.limit.skippedUpTo = 0
	return to, guessed
}
