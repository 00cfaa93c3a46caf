package poller

import (
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// maxGuess bounds how far before the console's clock a cursor is set that was ahead of it when its term began.
const maxGuess = 24 * time.Hour

// setBacks takes a cursor that the reader has set back to the sender, past the work that waits for it.
type setBacks struct {
	mu    sync.Mutex
	to    alert.Millis // zero: the sender has taken it
	count int
}

func (b *setBacks) add(to alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.to = oldestOf(b.to, to)
	b.count++
}

func (b *setBacks) counted() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.count
}

func (b *setBacks) take() (to alert.Millis) {
	b.mu.Lock()
	defer b.mu.Unlock()
	to, b.to = b.to, 0
	return to
}

// needsDate reports whether the next query only reads the date. A hold is judged by the estimate of SCOM's clock, which may have made a
// step while the reader was held up.
func (r *reader) needsDate() bool {
	old := !r.w.asked.IsZero() && min(time.Since(r.w.asked), time.Since(r.dated)) > fullEvery
	return r.p.cfg.Hold > 0 && !r.inStep && !r.w.limit.doubt && old
}

// followClock sets the cursor and the floor back if changes since the last answer may have earlier times, and returns where to; else
// zero. The answer with this date was under way from began to end. guessed: there was no answer before, so nobody knows since when the
// clock is behind.
func (w *window) followClock(date alert.Millis, began, end time.Time) (to alert.Millis, guessed bool) {
	if date == 0 {
		return 0, false
	}
	position := max(w.cursor, w.floor)
	to = date.Add(-began.Sub(w.answered)) // the present clock's time at the last answer
	if guessed = w.answered.IsZero(); guessed {
		to = date.Add(-min(max(position.Sub(date), 0), maxGuess))
	}
	lasted := w.answered.Sub(w.asked)
	w.asked, w.answered = began, end
	if position <= to.Add(decide.ClockError) || guessed && position <= date.Add(decide.ClockError) {
		return 0, false
	}
	to = to.Add(-lasted) // the step may have come while the last answer was being read
	w.cursor, w.floor = min(w.cursor, to), min(w.floor, to)
	w.date, w.seen, w.through, w.whole, w.newest, w.edge, w.skipped = date, min(w.seen, to), 0, 0, 0, 0, 0
	w.calm, w.catching, w.lastFull, w.limit.passed = false, false, time.Time{}, 0
	return to, guessed
}
