package page

import (
	"testing"
	"time"

	"scomconnector/poller/kit/human"
)

// now is the time of the node in these tests.
var now = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

func before(d time.Duration) time.Time { return now.Add(-d) }

func TestWordsForPeople(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{human.Ago(now, time.Time{}), "never"}, {human.Ago(now, now), "just now"}, {human.Ago(now, before(90*time.Second)), "1 min 30 s ago"},
		{human.Ago(now, before(5*time.Hour)), "5 h ago"}, {human.Ago(now, before(80*time.Hour)), "3 days ago"}, {human.Ago(now, now.Add(time.Minute)), "in 1 min"},
		{lag(0.84), "0.8 s"}, {lag(673), "11 min"}, {lag(1e300), "11574 days"}, {rate(0), "0/min"}, {rate(0.25), "0.2/min"}, {rate(1234.5), "1,235/min"},
		{millis(0.31), "0.3 ms"}, {milliseconds(0), "–"}, {milliseconds(143.2), "143 ms"},
		{level("ok"), "OK"}, {level("degraded"), "Degraded"}, {level("stopped"), "Not delivering"}, {level("never heard of"), "Not delivering"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
