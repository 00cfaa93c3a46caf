package window

import (
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

const t0 = alert.Millis(1_700_000_000_000)

var defaults = Config{Overlap: time.Minute, SettleDelay: 30 * time.Second, SliceWidth: 15 * time.Minute, InitialLookback: 24 * time.Hour}

func started(cursor alert.Millis) *Window {
	return New(defaults, Position{Started: true, Cursor: cursor})
}

func TestWindowAsksFor(t *testing.T) {
	now := time.Unix(1_700_000_000, 0)
	steady := func(w *Window) {
		w.readUpTo, w.newestPlausible, w.lastFullReadAt, w.consoleDate = t0, t0, now, t0
	}
	for _, c := range []struct {
		what   string
		set    func(w *Window)
		after  time.Duration
		server alert.Millis
		kind   Kind
		q      alert.Query
	}{
		{"a term begins with a slice, since the server's time is unknown", func(*Window) {}, 0, 0,
			KindSlice, alert.Query{From: t0 - 60_000, To: t0 - 60_000 + 900_000, Slow: true}},
		{"steady: what is new", steady, 2 * time.Second, t0 + 2000,
			KindFast, alert.Query{From: t0 - 5000}},
		{"steady: the overlap every 15 s", steady, 15 * time.Second, t0 + 15_000,
			KindFull, alert.Query{From: t0 - 60_000}},
		{"after an outage: a slice that begins at the cursor's overlap", steady, time.Hour, t0 + 3_600_000,
			KindSlice, alert.Query{From: t0 - 60_000, To: t0 + 900_000, Slow: true}},
		{"the next slice begins where the last one ended",
			func(w *Window) { steady(w); w.catchingUp, w.readUpTo = true, t0+900_000 }, time.Hour, t0 + 3_600_000,
			KindSlice, alert.Query{From: t0 + 900_000, To: t0 + 1_800_000, Slow: true}},
		{"the last one is open", func(w *Window) { steady(w); w.catchingUp, w.readUpTo = true, t0+900_000 }, time.Hour, t0 + 1_000_000,
			KindLastSlice, alert.Query{From: t0 + 900_000, Slow: true}},
	} {
		w := started(t0)
		c.set(w)
		p := w.Next(now.Add(c.after), c.server)
		if p.Kind != c.kind || p.Query.From != c.q.From || p.Query.To != c.q.To || p.Query.Slow != c.q.Slow {
			t.Errorf("%s: got %d %+v, want %d %+v", c.what, p.Kind, p.Query, c.kind, c.q)
		}
	}
}

func TestWindowMovesTheCursor(t *testing.T) {
	const local = t0 + 500_000
	for _, c := range []struct {
		what string
		s    Response
		want alert.Millis
	}{
		{"to the newest row", Response{Date: t0 + 100_000, Newest: t0 + 50_000}, t0 + 50_000},
		{"not into the settling time", Response{Date: t0 + 60_000, Newest: t0 + 50_000}, t0 + 30_000},
		{"never by the clock alone", Response{Date: t0 + 100_000}, t0},
		{"never back", Response{Date: t0 - 100_000, Newest: t0 - 50_000}, t0},
		{"not when the server's clock stands before it", Response{Date: t0 - 100_000, Newest: t0 + 50_000}, t0},
		{"without a date to the newest row", Response{Newest: t0 + 50_000}, t0 + 50_000},
		{"without a date not into the far future", Response{Newest: t0 + 1<<50}, local.Add(maxLeadWithoutDate)},
	} {
		w := started(t0)
		c.s.LocalTime = local
		w.OnResponse(Plan{Kind: KindFull, Query: alert.Query{From: w.fullReadFrom()}}, c.s, time.Unix(0, 0))
		if w.cursor != c.want {
			t.Errorf("%s: got %d, want %d after the cursor", c.what, w.cursor-t0, c.want-t0)
		}
	}
}

// What an answer has shown settles while later answers are empty.
func TestWindowCursorFollowsWhenRowsHaveSettled(t *testing.T) {
	w := started(t0)
	full := Plan{Kind: KindFull, Query: alert.Query{From: w.fullReadFrom()}}
	w.OnResponse(full, Response{Date: t0 + 51_000, Newest: t0 + 50_000, NewestPlausible: t0 + 50_000}, time.Unix(0, 0))
	w.OnResponse(full, Response{Date: t0 + 90_000}, time.Unix(40, 0))
	if w.cursor != t0+50_000 {
		t.Errorf("got %d, want 50000 after the start", w.cursor-t0)
	}
}

// A slice that ends a moment ago may lack rows that are shown late, and those after it do not show them.
func TestWindowReadsTheYoungEndOfACatchUpAgain(t *testing.T) {
	w := started(t0)
	const date = t0 + 880_000
	slice := w.Next(time.Unix(0, 0), date)
	w.OnResponse(slice, Response{Date: date, Newest: date - 60_000, NewestPlausible: date - 60_000}, time.Unix(0, 0))
	last := w.Next(time.Unix(80, 0), date+80_000)
	if slice.Kind != KindSlice || last.Kind != KindLastSlice {
		t.Fatalf("got %+v and %+v, want a slice and the last one", slice, last)
	}
	w.OnResponse(last, Response{Date: date + 80_000, Newest: date + 79_000, NewestPlausible: date + 79_000}, time.Unix(80, 0))
	if p := w.Next(time.Unix(81, 0), date+81_000); p.Kind != KindFull || p.Query.From > date-90_000 {
		t.Errorf("then %+v, want all that may have been missing in the slice", p)
	}
}

// A console that lags shows a row after its slice was read. With a step of the clock in between, the overlap of the next row misses it.
func TestWindowReadsAgainWhatPrecedesAStepOfTheClock(t *testing.T) {
	const step = 7_200_000
	for name, c := range map[string]struct{ second, cursor alert.Millis }{
		"the next row is young":      {t0 + step - 10_000, t0 + 1000},
		"the next row is old enough": {t0 + step - 90_000, t0 + step - 90_000},
	} {
		t.Run(name, func(t *testing.T) {
			w := started(t0)
			w.OnResponse(w.Next(time.Unix(0, 0), t0+step), Response{Date: t0 + step, Rows: 1, Newest: t0 + 1000}, time.Unix(0, 0))
			const date = t0 + step + 300_000 // the destination has held up the reader
			for at := time.Unix(300, 0); !w.Progress().UpToDate; {
				p, s := w.Next(at, date), Response{Date: date}
				if p.Query.From <= c.second && (p.Query.To == 0 || c.second < p.Query.To) {
					if s.Rows, s.Newest = 1, c.second; c.second <= p.SettledUpTo {
						s.NewestSettled = c.second
					}
				}
				w.OnResponse(p, s, at)
			}
			if got := w.Position().Cursor; got != c.cursor {
				t.Errorf("the cursor is at %s, want %s", got, c.cursor)
			}
		})
	}
}

// In quiet times the minute before the last change is not read again and again, once nothing can be late there.
func TestWindowLeavesOutWhatWasSeenLongAgo(t *testing.T) {
	w := started(t0)
	var second int64
	read := func(newest alert.Millis) (from alert.Millis) {
		second += 16
		at, date := time.Unix(second, 0), t0+alert.Millis(second*1000)
		p := w.Next(at, date)
		w.OnResponse(p, Response{Date: date, Newest: newest, NewestPlausible: newest, FinishedAt: at}, at)
		return p.Query.From
	}
	const change = t0 + 5000
	for _, c := range []struct {
		reads        int
		newest, want alert.Millis
	}{
		{6, change, change - 60_000}, // it may still follow the change
		{4, change, change},
		{1, change + 150_000, change},
		{4, change + 150_000, change + 90_000},
	} {
		var got alert.Millis
		for range c.reads {
			got = read(c.newest)
		}
		if got != c.want {
			t.Errorf("after %d s it reads from %d, want %d", second, got-t0, c.want-t0)
		}
	}
}

func TestSplitCoversTheSpanOldestFirst(t *testing.T) {
	parts := []Span{{}}
	for range 40 {
		var next []Span
		for _, s := range parts {
			next = append(next, s.Split(t0)...)
		}
		if len(next) == len(parts) || len(next) > 5000 {
			break
		}
		parts = next
		if parts[0].From != 0 || parts[len(parts)-1].To != 0 {
			t.Fatalf("the ends are bounded: %v", parts)
		}
		for i := 1; i < len(parts); i++ {
			if parts[i].From != parts[i-1].To || parts[i].From == 0 {
				t.Fatalf("a gap between %v and %v", parts[i-1], parts[i])
			}
		}
	}
	if len(parts) < 1000 {
		t.Errorf("only %d parts", len(parts))
	}
}

func FuzzWindow(f *testing.F) {
	f.Add(int64(1000), int64(500), uint8(3), true)
	f.Fuzz(func(t *testing.T, newest, date int64, kind uint8, timeout bool) {
		w := started(t0)
		at, server := time.Unix(0, 0), t0
		for i := range 50 {
			p := w.Next(at, server)
			if p.Query.To != 0 && p.Query.To <= p.Query.From {
				t.Fatalf("an empty query: %+v", p)
			}
			before := w.cursor
			if timeout && i%3 == int(kind%3) {
				w.OnFailure(p, true, server)
			} else {
				d := t0 + alert.Millis(date%(1<<40))*alert.Millis(i)
				w.OnResponse(p, Response{Date: max(d, 0), LocalTime: t0, Newest: t0 + alert.Millis(newest%(1<<40)), Rows: i}, at)
				server = max(d, 1)
			}
			if w.cursor < before {
				t.Fatalf("the cursor went back by %d", before-w.cursor)
			}
			at = at.Add(time.Second)
		}
	})
}

func TestACursorIsSetBackToTheBeginningOfALongAnswer(t *testing.T) {
	t0 := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	w := New(defaults, Position{Started: true, Cursor: alert.MillisOf(t0), Floor: alert.MillisOf(t0)})
	w.FollowClock(alert.MillisOf(t0), t0, t0.Add(time.Minute))
	next := t0.Add(61 * time.Second) // the clock went back by ten minutes at some time since t0
	w.FollowClock(alert.MillisOf(next.Add(-10*time.Minute)), next, next)
	if want := alert.MillisOf(t0.Add(-10 * time.Minute)); w.cursor != want || w.floor != want {
		t.Errorf("got the cursor %s and the floor %s, want %s", w.cursor, w.floor, want)
	}
}

func TestPartsThatHaveBecomeSmallAreReadTogether(t *testing.T) {
	parts := []Part{{Span{0, 10}, 10}, {Span{10, 20}, 20}, {Span{20, 30}, 400}, {Span{30, 40}, 90}, {Span{40, 50}, 90}, {Span{50, 0}, 90}}
	want := []Part{{Span{0, 20}, 30}, {Span{20, 30}, 400}, {Span{30, 50}, 180}, {Span{50, 0}, 90}}
	if got := MergeParts(parts); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// One alert that SCOM cannot show fails each query that covers it. Only its second is given up.
func TestOnlyTheSecondThatIsNeverAnsweredIsSkipped(t *testing.T) {
	const bad, server = t0 + 300_500, t0 + 600_000
	w := started(t0)
	var skipped []Span
	for i := 0; !w.Progress().UpToDate; i++ {
		if i == 200 {
			t.Fatalf("not up to date after %d queries: %+v", i, w.Progress())
		}
		at := time.Unix(int64(i), 0)
		p := w.Next(at, server)
		if p.Kind == KindProbe || p.Query.From > bad || p.Query.To != 0 && p.Query.To <= bad {
			w.OnResponse(p, Response{Date: server, FinishedAt: at}, at)
		} else if _, gap := w.OnFailure(p, true, server); gap != (Span{}) {
			skipped = append(skipped, gap)
		}
	}
	if want := []Span{{t0 + 300_000, t0 + 301_000}}; !slices.Equal(skipped, want) {
		t.Errorf("skipped %v, want %v", skipped, want)
	}
}

func TestAnOutageSkipsNothingAndSetsNoLimit(t *testing.T) {
	const server = t0 + 600_000
	w, at := started(t0), time.Unix(0, 0)
	for range 100 {
		if _, gap := w.OnFailure(w.Next(at, server), true, server); gap != (Span{}) {
			t.Fatalf("skipped %v", gap)
		}
	}
	for range 12 { // the slices double from one second
		w.OnResponse(w.Next(at, server), Response{Date: server, FinishedAt: at, Rows: 500}, at)
	}
	if got := w.Progress(); !got.UpToDate || w.limit.maxRows != 0 {
		t.Errorf("got %+v, want to be up to date without a limit", got)
	}
}
