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
		{human.Ago(now, time.Time{}), "never"},
		{human.Ago(now, now), "just now"},
		{human.Ago(now, before(90*time.Second)), "1 min 30 s ago"},
		{human.Ago(now, before(5*time.Hour)), "5 h ago"},
		{human.Ago(now, before(80*time.Hour)), "3 days ago"},
		{human.Ago(now, now.Add(time.Minute)), "in 1 min"},
		{lagText(0.84), "0.8 s"},
		{lagText(673), "11 min"},
		{lagText(1e300), "11574 days"},
		{rateText(0), "0/min"},
		{rateText(0.25), "0.2/min"},
		{rateText(1234.5), "1,235/min"},
		{millisText(0.31), "0.3 ms"},
		{latencyText(0), "–"},
		{latencyText(143.2), "143 ms"},
		{levelText("ok"), "OK"},
		{levelText("degraded"), "Degraded"},
		{levelText("stopped"), "Not delivering"},
		{levelText("never heard of"), "Not delivering"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
