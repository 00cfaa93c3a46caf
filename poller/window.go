package poller

import (
	"cmp"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
)

const (
	// fullEvery is how often the whole overlap is read; polls in between read only what is new.
	fullEvery = 15 * time.Second
	// heldRest is how many times as long as a full read the next one waits, while there is no room for all of its rows.
	heldRest = 20
	// hintBack is how far before the newest known change a fast poll begins at first.
	hintBack = 5 * time.Second
	// leastSpan is the shortest time that a question covers: SCOM compares whole seconds.
	leastSpan = time.Second
	// maxSlice is the longest slice, so that progress stays visible.
	maxSlice = 24 * time.Hour
	// A slice of fewer rows than fewRows may grow beyond the configured width. A quiet weekend then
	// takes ten questions instead of three hundred.
	fewRows = 1000
	// farAhead is how far ahead of the console's clock a lastModified may be and still serve as a
	// hint.
	farAhead = 15 * time.Minute
	// unprovenAhead limits the cursor if no console sends its date, because of single rows from the
	// far future.
	unprovenAhead = 24 * time.Hour
	// unprovenBack is how far back "now" is if no console sends its date.
	unprovenBack = 10 * time.Minute
	// maxBlame is how often in a row the smallest question must fail, while the console answers
	// others, before it is skipped.
	maxBlame = 3
	// maxGaps is how many questions in a row may be skipped. If the next one fails too, the reason is
	// not a single alert that SCOM cannot show.
	maxGaps = 3
)

type readKind uint8

const (
	readDate      readKind = iota // reads only the server's clock
	readSign                      // tests whether the console answers at all
	readFirst                     // all open alerts and the look-back
	readFirstPart                 // a part of the open alerts, after readFirst was too much
	readSlice                     // a bounded part of the past
	readLast                      // from the last slice to now
	readFull                      // the overlap
	readFast                      // what is new
)

// showsAll: the answer shows everything that there was no room for in an earlier one.
func (k readKind) showsAll() bool { return k != readDate && k != readSign && k != readFast }

func (k readKind) catchingUp() bool { return k == readSlice || k == readLast }

// plan is the next question.
type plan struct {
	kind readKind
	q    alert.Query
	left int // slices still to come, this one included
	// narrow marks a fast poll that leaves out the rows of the last long answer; see cadence.
	narrow bool
}

// depth is how far back a poll reads.
type depth uint8

const (
	depthNarrow depth = iota
	depthFast
	depthFull
)

// window decides what to ask next. It is pure. It is the reading position: it lives for one term
// and begins at the committed cursor.
type window struct {
	cfg Config

	started bool
	floor   alert.Millis
	// cursor is what the committed cursor will be once everything that was read is delivered.
	cursor alert.Millis
	// through is the server time up to which answers were read to their end; zero at the beginning of
	// a term. Unlike the cursor it may follow the clock: it decides how much to ask for, never what to
	// skip.
	through         alert.Millis
	whole           alert.Millis // what through was before the present question was made smaller
	seen            alert.Millis // newest lastModified of answers read to their end, without fast polls
	seenAt          time.Time    // when it was shown
	calm            bool         // no row up to seen can still appear late
	newest          alert.Millis // the same without rows from the future; fast polls begin there
	newestAt        time.Time    // when that was first shown
	date            alert.Millis // the console's last date; zero: it sends none
	asked, answered time.Time    // when the last answer with a date began and ended; zero: there was none
	slice           time.Duration
	catching        bool
	lastFull        time.Time     // when the last read began that showed everything since the cursor
	rest            time.Duration // the least time until the next one
	// lastRead is when the last read began that reached the present, lastFrom the time from which it
	// read.
	lastRead time.Time
	lastFrom alert.Millis
	wantFull bool // another pipeline's full read is due, which this one shares

	// Until wideAt polls are narrow, and begin no earlier than edge. The next fast poll makes up for them, from skipped on.
	wideAt        time.Time
	edge, skipped alert.Millis

	// Of the slices that together show everything since the cursor:
	began time.Time // when the first was asked for
	rows  int       // in all of them
	// young is the console's date at the first slice that reached the time in which late rows may
	// still appear; zero: none has.
	young alert.Millis

	firstFrom alert.Millis // where the look-back begins; zero until a date is known
	parts     []span       // of the open alerts still to be read by a first read that was too much

	limit limit
}

func newWindow(cfg Config, pos Position) *window {
	return &window{cfg: cfg, started: pos.Started, floor: pos.Floor, cursor: pos.Cursor, slice: cfg.Slice}
}

// start is where a read begins that must show everything since the cursor.
func (w *window) start() alert.Millis {
	from := w.reach()
	if w.calm && w.cursor == w.seen && w.cursor <= w.date {
		from = w.cursor // otherwise the last minute of a storm would be read again all night
	}
	if passed := w.limit.passed; passed <= w.date {
		from = max(from, passed)
	}
	return from
}

// reach is how far back any later read may begin, unless SCOM's clock is set back.
func (w *window) reach() alert.Millis { return max(w.cursor.Add(-w.cfg.Overlap), 1) }

// next is the question to ask now. server is the estimate of the server's clock, zero if unknown.
func (w *window) next(now time.Time, server alert.Millis) plan {
	switch {
	case w.limit.doubt:
		return plan{kind: readSign, q: nothing}
	case !w.started && w.cfg.Stream == StreamEvents && server != 0:
		w.startAt(cmp.Or(min(w.cfg.Since, server), server.Add(-w.cfg.InitialLookback))) // the slices that follow read what there is
	case !w.started:
		return w.first(server)
	case server == 0 && w.cfg.Selective: // which closes are sent depends on the difference between the clocks
		return datePlan
	}
	from := w.start()
	reach := max(w.through, from)
	due := w.due(now)
	full := w.newest == 0 || due == depthFull
	if w.catching {
		from = w.through
	} else if full && w.limit.exceeded(w.rows) {
		reach = from
	}
	switch {
	case server == 0 || server.Sub(reach) > w.slice:
		p := plan{kind: readSlice, q: alert.Query{From: from, To: wholeSecond(reach.Add(w.slice), from), Slow: true}, left: 1}
		if server != 0 {
			p.left = int((server.Sub(reach) + w.slice - 1) / w.slice)
		}
		return p
	case w.catching:
		return plan{kind: readLast, q: alert.Query{From: from, Slow: true}, left: 1}
	case full:
		return plan{kind: readFull, q: alert.Query{From: from}}
	case due == depthNarrow:
		return plan{kind: readFast, q: alert.Query{From: max(from, w.fastFrom(), w.edge)}, narrow: true}
	}
	return plan{kind: readFast, q: alert.Query{From: max(from, oldestOf(w.fastFrom(), w.skipped))}}
}

// due is the depth that a poll needs now.
func (w *window) due(now time.Time) depth {
	switch {
	case w.lastFull.IsZero() || w.wantFull:
		return depthFull
	case now.Before(w.wideAt):
		return depthNarrow
	case now.Sub(w.lastFull) >= max(fullEvery, w.rest):
		return depthFull
	}
	return depthFast
}

// deepen makes the next poll at least as deep as d. From then on this window's deep polls are due with those of the others in its share.
func (w *window) deepen(d depth) {
	if d > depthNarrow {
		w.wideAt = time.Time{}
	}
	w.wantFull = d == depthFull
}

// passNewest has narrow polls begin after the newest row so far.
func (w *window) passNewest() { w.edge = wholeSecond(w.newest, w.newest) }

// fastFrom is where a fast poll begins. It looks for rows that are up to hintBack late, so while nothing newer is shown it moves on with
// time, until it has passed the newest row. Otherwise the end of a storm would be read with every poll, and each long answer delays the
// next question. It goes no further, and uses no clock of SCOM's, so that it stays before whatever comes next.
func (w *window) fastFrom() alert.Millis {
	quiet := max(w.lastRead.Sub(w.newestAt), 0)
	return w.newest.Add(min(quiet-hintBack, leastSpan))
}

// No alert has this id, so the answer is empty. Only its date matters, or that there is an answer.
var nothing = alert.Query{IDs: []alert.ID{{}}}

var datePlan = plan{kind: readDate, q: nothing}

// wholeSecond is the last whole second up to m, but at least the first one after from. SCOM
// compares whole seconds: with any other bound the smallest slice would be two seconds wide.
func wholeSecond(m, from alert.Millis) alert.Millis {
	const second = 1000
	m -= m % second
	if m <= from {
		m = from - from%second + second
	}
	return m
}

func (w *window) first(server alert.Millis) plan {
	if server == 0 {
		return datePlan
	}
	if w.firstFrom == 0 {
		w.firstFrom = server.Add(-w.cfg.InitialLookback)
	}
	if len(w.parts) > 0 {
		return plan{kind: readFirstPart, q: w.parts[0].query(), left: len(w.parts)}
	}
	q := alert.Query{Open: true, Slow: true}
	if w.cfg.InitialLookback > 0 {
		q.OpenOr, q.From = true, w.firstFrom
	}
	return plan{kind: readFirst, q: q}
}

// shown is what an answer said that was read to its end.
type shown struct {
	date   alert.Millis // zero if the console sent none
	local  alert.Millis // this node's clock, used only where there is no date
	end    time.Time    // when the last row had come
	rows   int
	newest alert.Millis // greatest lastModified
	hint   alert.Millis // the same, without rows that are farAhead of the server's clock
	// held, if not zero, is the oldest row for which the delivered map had no room.
	held alert.Millis
	full bool // nor has it for a new error
}

// done records an answer to p that was read to its end. The question was asked at the time at.
func (w *window) done(p plan, s shown, at time.Time) {
	w.date = s.date
	if p.kind == readSign {
		if w.limit.alive() { // the question was not too large
			w.slice = w.cfg.Slice
			if !w.catching {
				w.through = max(w.through, w.whole)
			}
		}
		return
	}
	w.limit.answered(s.rows, cmp.Or(s.date, s.local))
	if s.held != 0 && !w.started {
		return // the first read is not complete
	}
	switch p.kind {
	case readDate:
		if !w.started && w.cfg.FirstStart == FirstNow {
			w.startAt(cmp.Or(s.date, s.local.Add(-unprovenBack)))
			if w.floor = w.cursor; w.cfg.LifeCycle.SilentEnds {
				w.cursor = w.floor.Add(-w.cfg.InitialLookback) // see decide.Policy.Lookback
			}
		}
		return
	case readFirst:
		w.startAt(w.firstFrom)
	case readFirstPart:
		w.partDone()
		return
	}
	if !w.catching {
		w.began, w.rows, w.young = at, 0, 0
	}
	w.rows += s.rows
	if p.kind != readFast {
		// Fast polls begin where late rows may be missing. If they moved the cursor, those rows would
		// never be read.
		w.advance(p, s)
	}
	if s.held != 0 && p.kind == readSlice && w.cfg.Stream == StreamEvents {
		// The slice is read again, as far back as the map remembers. If it is made smaller then, the
		// cursor must not go to the rows of this answer.
		w.through, w.catching, w.seen = max(p.q.From, w.reach()), true, min(w.seen, s.held)
		return
	}
	w.reached(p, s, at)
	if s.held != 0 && s.full {
		w.lastFull = time.Time{} // the row is behind the hint: only a full read shows it again
	}
}

// midway reports whether some slices of alerts were read, and the others are still to come.
func (w *window) midway() bool { return w.catching && w.cfg.Stream != StreamEvents }

func (w *window) startAt(cursor alert.Millis) { w.started, w.cursor = true, cursor }

func (w *window) partDone() {
	if w.parts = w.parts[1:]; len(w.parts) == 0 {
		w.startAt(w.firstFrom)
	}
}

// advance moves the cursor up to the rows shown, but never into the time in which late rows may
// still appear, and never by the clock alone.
func (w *window) advance(p plan, s shown) {
	if s.newest > w.seen {
		w.seen, w.seenAt, w.calm = s.newest, s.end, false
	}
	to := w.seen // even if this answer was empty: earlier rows may be old enough now
	if s.held != 0 {
		to = min(to, s.held-1)
	}
	settled := s.local.Add(unprovenAhead)
	if s.date != 0 {
		settled = w.lastWord(p, s.date).Add(-w.cfg.Settle)
	}
	w.cursor = max(w.cursor, min(to, settled))
}

// lastWord is the console's date up to which the slices read so far have shown everything. A young
// slice may still get late rows after it was read, which the slices after it do not show.
func (w *window) lastWord(p plan, date alert.Millis) alert.Millis {
	if w.young == 0 && (p.q.To == 0 || date.Sub(p.q.To) < w.cfg.Overlap+w.cfg.Settle) {
		w.young = date
	}
	if w.young != 0 {
		return min(date, w.young)
	}
	return date
}

// reached widens or ends the catch-up after an answer.
func (w *window) reached(p plan, s shown, at time.Time) {
	server := cmp.Or(s.date, s.local)
	if p.narrow {
		w.skipped = oldestOf(w.skipped, w.fastFrom())
	} else {
		w.skipped = 0
	}
	if s.hint > w.newest {
		w.newest, w.newestAt = s.hint, s.end
	}
	if s.date != 0 { // after the clock was set back, new rows have earlier times than those from before
		w.newest = min(w.newest, s.date.Add(decide.ClockError))
	}
	end := server
	if p.q.To != 0 {
		end = min(end, p.q.To)
	}
	width := end.Sub(p.q.From)
	if p.q.To != 0 && p.q.To < server {
		w.through, w.catching = p.q.To, true
		w.grow(s.rows, width)
		return
	}
	if p.kind != readFast {
		w.lastFull, w.wantFull = w.began, false
		w.calm = w.calm || w.began.Sub(w.seenAt) >= w.cfg.Overlap+w.cfg.Settle
	}
	w.through, w.catching = server, false
	w.lastRead, w.lastFrom = at, p.q.From
	w.grow(s.rows, width)
	w.slice = min(w.slice, w.cfg.Slice)
}

// unseen is how long a version may have existed without a read that asked for it.
func (w *window) unseen(modified alert.Millis, now time.Time) time.Duration {
	last := w.lastFull
	if modified >= w.lastFrom && w.lastRead.After(last) {
		last = w.lastRead
	}
	return now.Sub(last)
}

// grow makes the slices wider after an answer that covered so much time.
func (w *window) grow(rows int, width time.Duration) {
	wider := 2 * w.slice
	switch {
	case w.limit.exceeded(int(float64(rows) * wider.Seconds() / max(width, leastSpan).Seconds())):
	case rows < fewRows:
		w.slice = min(wider, maxSlice)
	case w.slice < w.cfg.Slice:
		w.slice = min(wider, w.cfg.Slice)
	}
}

// failed records that p was not answered. tooMuch makes the next question smaller; failed reports
// whether that was possible.
func (w *window) failed(p plan, tooMuch bool, server alert.Millis) (smaller bool) {
	w.wideAt = time.Time{}
	switch {
	case p.kind == readDate:
		return false
	case p.kind == readSign:
		w.limit.silent()
		return false
	case tooMuch:
		smaller = w.halve(p, server)
	}
	if w.limit.failed(tooMuch, smaller) {
		w.skip(p)
	}
	return smaller
}

// halve reports whether the next question is smaller than p.
func (w *window) halve(p plan, server alert.Millis) bool {
	switch p.kind {
	case readFirst:
		// The slices that follow read the changes of the look-back.
		w.parts = span{to: w.firstFrom}.split(server)
		return true
	case readFirstPart:
		halves := w.parts[0].split(server)
		w.parts = append(halves, w.parts[1:]...)
		return len(halves) > 1
	}
	width := min(cmp.Or(p.q.To, server).Sub(p.q.From), w.slice)
	w.slice = max(width/2, leastSpan)
	if !w.catching {
		w.whole, w.through = max(w.whole, w.through), 0
	}
	return w.slice < width || p.q.To == 0
}

// skip goes on after p, which cannot be made smaller and which the console does not answer,
// although it answers others. One alert that SCOM cannot show must not delay all others. The
// reconcile looks for what is open there.
func (w *window) skip(p plan) {
	if p.kind == readFirstPart {
		w.limit.gap = w.parts[0]
		if w.limit.gaps == maxGaps { // new alerts matter more than what is open already
			w.limit.gap, w.parts = span{from: w.parts[0].from}, w.parts[:1]
		}
		w.partDone()
		return
	}
	w.limit.gap = span{from: p.q.From, to: p.q.To}
	w.limit.passed = p.q.To
	w.through, w.catching = p.q.To, true
}
