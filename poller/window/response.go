package window

import (
	"cmp"
	"math"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// Response summarises a response from SCOM that was read completely.
type Response struct {
	Date            alert.Millis // the clock of SCOM's web console; zero if it sent no date
	LocalTime       alert.Millis // this node's clock, used only where there is no date
	FinishedAt      time.Time    // when the last row arrived
	Rows            int
	Newest          alert.Millis // greatest LastModified of the rows
	NewestPlausible alert.Millis // like Newest, but without rows that are far ahead of SCOM's clock
	// NewestSettled is the greatest LastModified among the rows up to Plan.SettledUpTo. No earlier
	// row can still appear late.
	NewestSettled alert.Millis
	OtherConsole  bool // the response is not from the console that failed last
}

// OnResponse updates the window after the response to p was read completely. startedAt is when the
// query began.
func (w *Window) OnResponse(p Plan, resp Response, startedAt time.Time) {
	w.consoleDate = resp.Date
	if p.Kind == KindProbe {
		if resp.OtherConsole { // another console's failure says nothing about this console
			w.limit.onProbeFailure()
		}
		if w.limit.onProbeSuccess() { // the console was down, so the failed query was not too large
			w.sliceWidth = w.cfg.SliceWidth
			if !w.catchingUp {
				w.readUpTo = max(w.readUpTo, w.readUpToBeforeShrink)
			}
		}
		return
	}

	w.limit.onResponse(resp.Rows, cmp.Or(resp.Date, resp.LocalTime))
	switch p.Kind {
	case KindDate:
		// The floor is the time of the first start, and older alerts are skipped. It is stored only
		// once SCOM responds. So if SCOM is down at the first start, a restart, a failover or a
		// rename of the destination moves the floor forward, and alerts raised in the meantime are
		// skipped too.
		if !w.started && w.cfg.FromNow {
			// Go back to the time of the first query, because SCOM may have been down since then.
			w.startAt(cmp.Or(resp.Date, resp.LocalTime.Add(-clockMarginWithoutDate)).Add(-startedAt.Sub(w.firstQueryAt)))
			w.floor = w.cursor
			if w.cfg.ReadsBeforeFloor {
				w.cursor = w.floor.Add(-w.cfg.InitialLookback) // see decide.Policy.Lookback
			}
		}
		return
	case KindFirstRead:
		w.startAt(w.firstLookbackFrom)
	case KindFirstReadPart:
		w.finishFirstReadPart()
		return
	}

	if p.isLeap() {
		w.leap = noLeap
	}
	if !w.catchingUp {
		w.readStart = startedAt
		w.readRows = 0
	}
	w.readRows += resp.Rows
	complete := w.isComplete(p, resp)
	if p.Kind != KindFast {
		// A fast poll may begin after rows that appear late. If it moved the cursor, those rows
		// would never be read.
		w.advanceCursor(resp, complete, startedAt)
	}
	w.updateProgress(p, resp, startedAt)
}

// startAt sets the initial cursor, which ends the first read.
func (w *Window) startAt(cursor alert.Millis) {
	w.started = true
	w.cursor = cursor
}

// finishFirstReadPart drops the current part of a split first read, and starts the cursor after the
// last part.
func (w *Window) finishFirstReadPart() {
	w.firstReadParts = w.firstReadParts[1:]
	if len(w.firstReadParts) == 0 {
		w.startAt(w.firstLookbackFrom)
	}
}

// advanceCursor moves the cursor up to the returned rows. The cursor never enters the time in which
// late rows may still appear, and never advances by the clock alone. It stays in place unless
// complete is set (see isComplete).
func (w *Window) advanceCursor(resp Response, complete bool, startedAt time.Time) {
	if resp.Newest > w.newestSeen {
		w.newestSeen = resp.Newest
		w.newestSeenAt = resp.FinishedAt
		w.newestSeenSettled = false
	}
	if !complete {
		return
	}

	w.completeAt = resp.Date
	to := w.newestSeen // even if this response was empty: earlier rows may be old enough now
	// After SCOM's clock has jumped forward, the cursor stays back for a while. Such a jump is
	// assumed whenever this node becomes leader, so a new leader's first full reads also read up to
	// maxClockSetback of the backlog again.
	if startedAt.Before(w.clockStep.until) {
		// The jump may have undone an earlier jump back, so stay maxClockSetback further behind.
		to = min(resp.NewestSettled, w.clockStep.settledUpTo).Add(-maxClockSetback)
	}
	settled := resp.LocalTime.Add(maxLeadWithoutDate)
	if resp.Date != 0 {
		settled = resp.Date.Add(-w.cfg.SettleDelay)
	}
	w.cursor = max(w.cursor, min(to, settled))
}

// isComplete reports whether the catch-up queries (slices) up to this response have returned all
// changes since the cursor. A row may appear in SCOM late, after its slice was read. That is
// possible even if the slice seemed to lie far in the past, because SCOM's clock may have jumped
// forward. The only proof that no row was missed is a later row that was already settled (see
// Plan.SettledUpTo) when the slice was read.
func (w *Window) isComplete(p Plan, resp Response) bool {
	return !w.catchingUp || p.Query.From <= w.EarliestRead() ||
		resp.Date == 0 || w.completeAt == 0 || resp.NewestSettled != 0
}

// updateProgress continues or ends the catch-up after a response, and adapts the width of slices.
func (w *Window) updateProgress(p Plan, resp Response, startedAt time.Time) {
	serverNow := cmp.Or(resp.Date, resp.LocalTime)
	if p.Narrow {
		w.skippedFrom = alert.Oldest(w.skippedFrom, w.fastPollFrom())
	} else {
		w.skippedFrom = 0
	}
	if resp.NewestPlausible > w.newestPlausible {
		w.newestPlausible = resp.NewestPlausible
		w.newestPlausibleAt = resp.FinishedAt
	}
	// After SCOM's clock was set back, new rows have earlier times than the rows from before.
	if resp.Date != 0 {
		w.newestPlausible = min(w.newestPlausible, resp.Date.Add(decide.MaxClockError))
	}

	end := serverNow
	if p.Query.To != 0 {
		end = min(end, p.Query.To)
	}
	width := end.Sub(p.Query.From)
	if p.Query.To != 0 && p.Query.To < serverNow {
		w.readUpTo = p.Query.To
		w.catchingUp = true
		w.widenSlices(resp.Rows, width)
		return
	}

	if p.Kind != KindFast {
		w.lastFullReadAt = w.readStart
		w.fullReadRequested = false
		w.newestSeenSettled = w.newestSeenSettled || w.readStart.Sub(w.newestSeenAt) >= w.cfg.Overlap+w.cfg.SettleDelay
	}
	w.readUpTo = serverNow
	w.catchingUp = false
	w.lastReadAt = startedAt
	w.lastReadFrom = p.Query.From
	w.widenSlices(resp.Rows, width)
	w.sliceWidth = min(w.sliceWidth, w.cfg.SliceWidth)
}

// UnpolledFor returns how long a version with this LastModified may have existed before any query
// covered it.
func (w *Window) UnpolledFor(modified alert.Millis, now time.Time) time.Duration {
	if now.Before(w.clockStep.until) && modified < w.clockStep.firstDateAfter {
		return math.MaxInt64 // the version's age may include a step of SCOM's clock
	}
	last := w.lastFullReadAt
	if modified >= w.lastReadFrom && w.lastReadAt.After(last) {
		last = w.lastReadAt
	}
	return now.Sub(last)
}

// widenSlices lets the next catch-up queries cover more time, if the last response was small
// enough. That response had the given number of rows, and covered the duration width.
func (w *Window) widenSlices(rows int, width time.Duration) {
	wider := 2 * w.sliceWidth
	switch {
	case w.limit.isExceededBy(int(float64(rows) * wider.Seconds() / max(width, Resolution).Seconds())):
	case rows < sparseSliceRows:
		w.sliceWidth = min(wider, maxSliceWidth)
	case w.sliceWidth < w.cfg.SliceWidth:
		w.sliceWidth = min(wider, w.cfg.SliceWidth)
	}
}
