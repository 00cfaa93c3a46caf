package weekly

import (
	"testing"
	"time"

	"scomconnector/poller/kit/typedtime"
)

func TestAWindowDoesNotBeginOnItsExceptions(t *testing.T) {
	except := []typedtime.Day{{Month: time.December, Day: 25}, {Year: 2026, Month: time.December, Day: 22}}
	for _, c := range []struct{ window, at, last, next, exception string }{
		{"Mon-Fri 08:00-18:00 UTC", "2026-12-25 12:00", "12-24 08:00 12-24 18:00", "12-28 08:00 12-28 18:00", "2026-12-25"},
		{"Mon-Fri 08:00-18:00 UTC", "2026-12-26 12:00", "12-24 08:00 12-24 18:00", "12-28 08:00 12-28 18:00", "2028-12-25"},
		{"Mon-Fri 22:00-06:00 UTC", "2026-12-25 03:00", "12-24 22:00 12-25 06:00", "12-28 22:00 12-29 06:00", "2026-12-25"},
		{"Mon-Fri 00:00-24:00 UTC", "2026-12-22 12:00", "12-21 00:00 12-22 00:00", "12-23 00:00 12-25 00:00", "2026-12-22"},
		{"Mon-Fri 08:00-18:00 Pacific/Auckland", "2026-12-24 20:00", "12-23 19:00 12-24 05:00", "12-27 19:00 12-28 05:00", "2026-12-25"},
	} {
		w := window(t, c.window)
		w.Except = except
		at, _ := time.Parse("2006-01-02 15:04", c.at) // a mistake shows below
		text := func(p Period) string { return p.From.Format("01-02 15:04 ") + p.Until.Format("01-02 15:04") }
		last, next, exception := text(w.Last(at)), text(w.Next(at)), w.NextException(at).Format(time.DateOnly)
		if last != c.last || next != c.next || exception != c.exception {
			t.Errorf("%+v: got %s, %s and %s", c, last, next, exception)
		}
		if got, want := w.HasOutdatedExceptions(at), c.exception != "2026-12-22"; got != want {
			t.Errorf("%+v: got outdated %t, want %t", c, got, want)
		}
	}
}
