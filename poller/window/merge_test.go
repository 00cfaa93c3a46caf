package window

import (
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// polled returns a window whose full read at t0 plus elapsed has returned a row from newest, twice.
func polled(newest alert.Millis, elapsed time.Duration) *Window {
	w := started(newest)
	for _, d := range []time.Duration{elapsed - 5*time.Minute, elapsed} {
		at, date := time.Unix(0, 0).Add(d), t0.Add(d)
		w.FollowClock(date, at, at)
		full := Plan{Kind: KindFull, Query: alert.Query{From: w.fullReadFrom()}}
		w.OnResponse(full, Response{Date: date, FinishedAt: at, Newest: newest, NewestPlausible: newest}, at)
	}
	return w
}

func TestAWindowServesAnotherOnlyIfNoChangeIsMissed(t *testing.T) {
	const lastChange = t0 + 600_000
	with := func(w *Window, change func(*Window)) *Window {
		change(w)
		return w
	}
	for name, c := range map[string]struct {
		other *Window
		from  alert.Millis // of the next poll; zero if other cannot be served
	}{
		"a stored cursor may lack late rows": {started(lastChange), lastChange - 60_000},
		"an older cursor":                    {started(lastChange - 1000), 0},
		"a later cursor":                     {started(lastChange + 120_000), lastChange},
		"a cursor ahead of the clock":        {started(t0.Add(2 * time.Hour)), 0},
		"no first read yet":                  {New(Config{}, Position{}), 0},
		"caught up, with an older cursor":    {polled(t0, time.Hour), lastChange},
		"caught up before the last change":   {polled(t0, 9*time.Minute), 0},
		"the clock was set back since": {with(polled(t0, 50*time.Minute), func(w *Window) {
			w.previousDate = w.previousDate.Add(time.Minute)
		}), 0},
		"it has yet to read for those that it serves": {with(polled(t0, time.Hour), func(w *Window) {
			w.Serve(started(t0))
		}), 0},
	} {
		live := polled(lastChange, time.Hour)
		var from alert.Millis
		if live.CanServe(c.other) {
			live.Serve(c.other)
			if p := live.Next(time.Unix(3601, 0), t0.Add(time.Hour)); p.Kind == KindFull {
				from = p.Query.From
			}
		}
		if from != c.from {
			t.Errorf("%s: the next full read begins at %v, want %v", name, from, c.from)
		}
	}
}

// On a quiet site, the cursor is far behind the floor of a new destination.
func TestAClockThatIsSetBackIsNoticedForTheWindowsThatAreServed(t *testing.T) {
	live := polled(t0, time.Hour)
	floor := t0.Add(time.Hour)
	live.Serve(New(live.cfg, Position{Started: true, Cursor: floor, Floor: floor}))
	at := time.Unix(3601, 0)
	if to, _ := live.FollowClock(floor.Add(-10*time.Minute), at, at); to == 0 || to >= floor {
		t.Errorf("set back to %v, want a time before the floor", to)
	}
}
