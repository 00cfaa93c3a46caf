package page

import (
	"testing"
	"time"
)

// now is the time of the node in these tests.
var now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func before(d time.Duration) time.Time { return now.Add(-d) }

func TestWordsForPeople(t *testing.T) {
	p := New(time.FixedZone("NZDT", 13*3600))
	for _, c := range []struct{ got, want string }{
		{ago(now, time.Time{}), "never"}, {ago(now, now), "just now"}, {ago(now, before(90*time.Second)), "1 min 30 s ago"},
		{ago(now, before(5*time.Hour)), "5 h ago"}, {ago(now, before(80*time.Hour)), "3 days ago"}, {ago(now, now.Add(time.Minute)), "in 1 min"},
		{lag(0.84), "0.8 s"}, {lag(673), "11 min"}, {rate(0), "0/min"}, {rate(0.25), "0.2/min"}, {rate(1234.5), "1,235/min"}, {millis(0.31), "0.3 ms"}, {milliseconds(0), "–"}, {milliseconds(143.2), "143 ms"},
		{string(p.when(time.Time{})), "never"}, {string(p.when(now)), `<time datetime="2026-01-02T03:04:05Z">2026-01-02 03:04:05 UTC (16:04:05 NZDT)</time>`},
		{string(p.age(now, before(time.Minute))),
			`<time class="age" datetime="2026-01-02T03:03:05Z" title="2026-01-02 03:03:05 UTC (16:03:05 NZDT)">1 min ago</time>`},
		{colour("ok"), "Green"}, {colour("degraded"), "Amber"}, {colour("stopped"), "Red"}, {colour("never heard of"), "Red"}, {lag(1e300), "11574 days"},
		{p.clock(time.Time{}), "never"}, {p.clock(now), "2026-01-02 03:04:05 UTC (16:04:05 NZDT)"},
		{p.clock(now.Add(12 * time.Hour)), "2026-01-02 15:04:05 UTC (2026-01-03 04:04:05 NZDT)"},
		{New(time.UTC).clock(now), "2026-01-02 03:04:05 UTC"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
