package page

import (
	"testing"
	"time"
)

func TestTimesAreInThePagesZone(t *testing.T) {
	east, west, utc := clock{now.In(time.FixedZone("NZDT", 13*3600))}, clock{now.In(time.FixedZone("", -210*60))}, clock{now}
	for _, c := range []struct{ got, want string }{
		{east.zoneText(), "NZDT (UTC+13:00)"}, {west.zoneText(), "UTC-03:30"}, {utc.zoneText(), "UTC"},
		{east.format(time.Time{}), "never"}, {east.format(now), "16:04:05"}, {east.format(now.Add(12 * time.Hour)), "2026-01-03 04:04:05"},
		{string(east.timeHTML(time.Time{})), "never"},
		{string(east.timeHTML(now)), `<time datetime="2026-01-02T03:04:05Z" title="2026-01-02T03:04:05Z">16:04:05</time>`},
		{string(east.ageHTML(now, before(time.Minute))), `<time datetime="2026-01-02T03:03:05Z" title="16:03:05">1 min ago</time>`},

		{east.localizeTimes("since 02:56 UTC; next retry at 03:04:13 UTC."), "since 15:56; next retry at 16:04:13."},
		{west.localizeTimes("expires on 2026-01-02 01:00 UTC"), "expires on 2026-01-01 21:30"},
		{east.localizeTimes(`"Backup at 02:00 UTC" and ` + "`02:00 UTC` at 02:00 UTC"), `"Backup at 02:00 UTC" and ` + "`02:00 UTC` at 15:00"},
		{east.localizeTimes("at 77:00 UTC"), "at 77:00 UTC"}, {utc.localizeTimes("since 02:56 UTC"), "since 02:56 UTC"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}
