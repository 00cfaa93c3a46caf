package window

import (
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

// IsNear reports whether w should serve other, if both are about to begin. Otherwise other would either
// miss changes, or wait while w catches up.
func (w *Window) IsNear(other *Window) bool {
	if !w.started || !other.started {
		return !w.started && !other.started && w.cfg == other.cfg && w.firstQueryAt.Equal(other.firstQueryAt)
	}
	return !w.catchingUp && w.CanServe(other) && other.cursor.Sub(w.cursor) <= w.cfg.SliceWidth
}

// CanServe reports whether w can read all changes that other has yet to read.
func (w *Window) CanServe(other *Window) bool {
	widest := *w
	widest.newestSeenSettled = false
	return other.started && widest.fullReadFrom() <= other.unreadFrom() && w.sharesClock(other)
}

// sharesClock reports whether other's times fit the clock that w knows. Otherwise that clock may have
// been set back, and other must find out by a query of its own.
func (w *Window) sharesClock(other *Window) bool {
	if w.respondedAt.IsZero() {
		return other.respondedAt.IsZero()
	}
	if other.latestPosition() > w.previousDate {
		return false
	}
	// A console takes its date at any moment of a query.
	leastElapsed := w.queriedAt.Sub(other.respondedAt)
	return other.respondedAt.IsZero() || w.previousDate.Sub(other.previousDate) >= leastElapsed-decide.MaxClockError
}

// unreadFrom returns the earliest time that a change can have if no response has returned it yet.
func (w *Window) unreadFrom() alert.Millis {
	// Until a requested full read is done, the windows that w serves have not read as far as w.
	if !w.Progress().UpToDate || w.completeAt == 0 || w.fullReadRequested {
		return w.fullReadFrom()
	}
	return max(w.fullReadFrom(), w.completeAt.Add(-w.cfg.SettleDelay-w.cfg.Overlap))
}

// Serve makes w's next poll return all changes that other has yet to read. It requires IsNear or CanServe.
func (w *Window) Serve(other *Window) {
	w.served = max(w.served, other.latestPosition())
	w.cfg.DateFirst = w.cfg.DateFirst || other.cfg.DateFirst
	w.newestSeenSettled = w.newestSeenSettled && w.fullReadFrom() <= other.unreadFrom()
	w.narrowUntil = time.Time{}
	w.fullReadRequested = true
}

// latestPosition returns the latest time that is ahead of SCOM's clock only if that was set back.
func (w *Window) latestPosition() alert.Millis { return max(w.cursor, w.floor, w.served) }
