package cli

import (
	"testing"
	"time"
)

func TestAMuteFromNowBeginsByTheLeadersClock(t *testing.T) {
	typed := muteFlags{alarms: true, from: "now", length: "1h"}
	if o, err := typed.request(time.Now()); err != nil || !o.From.IsZero() {
		t.Errorf("got %+v, %v; want no start", o, err)
	}
}

func TestAMutesEndIsTheNextAfterItsStart(t *testing.T) {
	typed := muteFlags{alarms: true, from: "22:00", until: "23:00"}
	o, err := typed.request(time.Date(2026, 1, 2, 22, 30, 0, 0, time.UTC))
	if err != nil || o.From.Day() != 3 || o.Until.Sub(o.From) != time.Hour {
		t.Errorf("got %+v, %v; want one hour on the next day", o, err)
	}
}

func TestAMutesLengthMayHaveDays(t *testing.T) {
	for text, want := range map[string]int64{
		"90m": 5400, "8H": 28800, "2d": 172800, "1d12h": 129600, "1h 30m": 5400,
		"8 hours": 28800, "90min": 5400, "1 day": 86400, "1.5 days": 129600, "1w": 604800, "1 week 2 days": 777600, "45s": 45,
		"8": 0, "-1h": 0, "0s": 0, "5ms": 0, "1 month": 0, "99999999999w": 0,
	} {
		if got, err := parseMuteSeconds(text); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
}
