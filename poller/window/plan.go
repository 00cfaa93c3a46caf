package window

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
)

// Kind is the purpose of a query.
type Kind uint8

// The kinds of queries.
const (
	KindDate          Kind = iota // reads only the server's clock
	KindProbe                     // tests whether SCOM's web console responds at all
	KindFirstRead                 // reads all open alerts, and the changes within Config.InitialLookback
	KindFirstReadPart             // reads a part of the open alerts, after KindFirstRead was too large
	KindSlice                     // reads a bounded part of the past, to catch up
	KindLastSlice                 // reads from the end of the previous slice to the present
	KindFull                      // polls all changes since Config.Overlap before the cursor
	KindFast                      // polls only the newest changes
)

// IsRegular reports whether the query is a poll for the latest changes.
func (k Kind) IsRegular() bool { return k == KindFull || k == KindFast }

// CatchingUp reports whether the query reads changes that were missed.
func (k Kind) CatchingUp() bool { return k == KindSlice || k == KindLastSlice }

// Plan is the next query with its purpose.
type Plan struct {
	Kind       Kind
	Query      alert.Query
	SlicesLeft int // estimated slices or first-read parts still to come, this one included
	// SettledUpTo is the time up to which rows count as settled: no row that is older than a
	// settled row can still appear late in SCOM. See Response.NewestSettled.
	SettledUpTo alert.Millis
	// Narrow marks a fast poll that leaves out the rows of the last large response. See
	// NarrowUntil.
	Narrow bool
	// QuietSpan is set only for a leap, which is one query across a long quiet time (leap.go). It
	// is the span in which hardly any rows are expected.
	QuietSpan Span
}

// fullReadFrom returns where a read must begin to return all changes since the cursor.
func (w *Window) fullReadFrom() alert.Millis {
	from := w.EarliestRead()
	if w.newestSeenSettled && w.cursor == w.newestSeen && w.cursor <= w.consoleDate {
		from = w.cursor // otherwise the last minute of a storm would be read again all night
	}
	if skippedUpTo := w.limit.skippedUpTo; skippedUpTo <= w.consoleDate {
		from = max(from, skippedUpTo)
	}
	return from
}

// EarliestRead is how far back any later read may begin, unless SCOM's clock is set back.
func (w *Window) EarliestRead() alert.Millis { return max(w.cursor.Add(-w.cfg.Overlap), 1) }

// Next returns the query to send now. serverNow is the estimate of SCOM's clock, or zero if it is
// unknown.
func (w *Window) Next(now time.Time, serverNow alert.Millis) Plan {
	w.firstQueryAt = cmp.Or(w.firstQueryAt, now)
	p := w.choosePlan(now, serverNow)
	p.SettledUpTo = w.completeAt.Add(-w.cfg.Overlap - w.cfg.SettleDelay)
	if now.Before(w.clockStep.until) && (!w.catchingUp || w.clockStep.settledUpTo < p.SettledUpTo) {
		p.SettledUpTo = w.clockStep.settledUpTo
	}
	return p
}

// choosePlan returns the next query, without its SettledUpTo.
func (w *Window) choosePlan(now time.Time, serverNow alert.Millis) Plan {
	switch {
	case w.limit.needsProbe:
		return Plan{Kind: KindProbe, Query: probeQuery}
	case !w.started && w.cfg.FromNow:
		return DatePlan
	case !w.started && w.cfg.Events && serverNow != 0:
		// SCOM's events have no open state, so they need no first read. The catch-up reads them
		// all.
		w.startAt(cmp.Or(min(w.cfg.EventsSince, serverNow), serverNow.Add(-w.cfg.InitialLookback)))
	case !w.started:
		return w.firstReadPlan(serverNow)
	case serverNow == 0 && w.cfg.DateFirst:
		return DatePlan
	}

	from := w.fullReadFrom()
	reach := max(w.readUpTo, from)
	isNarrow := now.Before(w.narrowUntil)
	isFullReadDue := !isNarrow && now.Sub(w.lastFullReadAt) >= FullReadInterval
	full := w.newestPlausible == 0 || w.lastFullReadAt.IsZero() || w.fullReadRequested || isFullReadDue
	if w.catchingUp {
		from = w.readUpTo
	} else if full && w.limit.isExceededBy(w.readRows) {
		reach = from
	}

	switch {
	case w.leap == leapDue:
		return w.leapPlan(from, serverNow)
	case serverNow == 0 || serverNow.Sub(reach) > w.sliceWidth:
		p := Plan{
			Kind:       KindSlice,
			Query:      alert.Query{From: from, To: wholeSecond(reach.Add(w.sliceWidth), from), Slow: true},
			SlicesLeft: 1,
		}
		if serverNow != 0 {
			p.SlicesLeft = int((serverNow.Sub(reach) + w.sliceWidth - 1) / w.sliceWidth)
		}
		return p
	case w.catchingUp:
		return Plan{Kind: KindLastSlice, Query: alert.Query{From: from, Slow: true}, SlicesLeft: 1}
	case full:
		return Plan{Kind: KindFull, Query: alert.Query{From: from}}
	case isNarrow:
		return Plan{Kind: KindFast, Query: alert.Query{From: max(from, w.fastPollFrom(), w.narrowFrom)}, Narrow: true}
	}
	return Plan{Kind: KindFast, Query: alert.Query{From: max(from, alert.Oldest(w.fastPollFrom(), w.skippedFrom))}}
}

// NarrowUntil makes polls narrow until t: they leave out the rows of the last large response, that
// is, the last one with many rows (see NarrowPastNewest). Narrow polls are cheap, so they can run
// during the pause between two ordinary polls.
func (w *Window) NarrowUntil(t time.Time) { w.narrowUntil = t }

// NarrowEnd returns when polls stop being narrow, and whether a row is known at which a narrow poll
// can begin.
func (w *Window) NarrowEnd() (t time.Time, canNarrow bool) {
	return w.narrowUntil, w.newestPlausible != 0
}

// NarrowPastNewest makes narrow polls begin after the newest row so far.
func (w *Window) NarrowPastNewest() { w.narrowFrom = wholeSecond(w.newestPlausible, w.newestPlausible) }

// fastPollFrom returns where a fast poll begins. A fast poll looks for rows that appear in SCOM up
// to fastPollLookback late. While no newer row appears, the start moves forward with time until it
// has passed the newest row. Otherwise every poll would read the end of an alert storm again, and
// each large response delays the next query. The start moves no further, and does not depend on
// SCOM's clock, so that it cannot pass a row that is still to come.
func (w *Window) fastPollFrom() alert.Millis {
	quiet := max(w.lastReadAt.Sub(w.newestPlausibleAt), 0)
	return w.newestPlausible.Add(min(quiet-fastPollLookback, Resolution))
}

// probeQuery selects an ID that no alert has, so its response is empty. Only the response's date
// matters, or that there is a response at all.
var probeQuery = alert.Query{IDs: []alert.ID{{}}}

// DatePlan reads only the console's clock.
var DatePlan = Plan{Kind: KindDate, Query: probeQuery}

// wholeSecond rounds m down to a whole second, but returns at least the first whole second after
// from. SCOM compares whole seconds, so with any other bound the smallest slice would be two
// seconds wide.
func wholeSecond(m, from alert.Millis) alert.Millis {
	const second = 1000
	m -= m % second
	if m <= from {
		m = from - from%second + second
	}
	return m
}

// firstReadPlan returns the next query of a pipeline that has no cursor yet. SCOM's clock is read
// first, and then the open alerts.
func (w *Window) firstReadPlan(serverNow alert.Millis) Plan {
	if serverNow == 0 {
		return DatePlan
	}
	w.firstLookbackFrom = cmp.Or(w.firstLookbackFrom, serverNow.Add(-w.cfg.InitialLookback))
	if len(w.firstReadParts) > 0 {
		return Plan{Kind: KindFirstReadPart, Query: w.firstReadParts[0].Query(), SlicesLeft: len(w.firstReadParts)}
	}
	q := alert.Query{Open: true, Slow: true}
	if w.cfg.InitialLookback > 0 {
		q.OpenOrChanged = true
		q.From = w.firstLookbackFrom
	}
	return Plan{Kind: KindFirstRead, Query: q}
}
