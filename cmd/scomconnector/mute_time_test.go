package main

import (
	"strings"
	"testing"
	"time"
)

func TestAMutesTimesAreReadAsPeopleTypeThem(t *testing.T) {
	berlin, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Date(2026, 3, 28, 22, 30, 0, 0, berlin) // summer time begins that night
	for text, want := range map[string]string{
		"23:00":                     "03-28 22:00",
		"22:30":                     "03-29 20:30",
		"07:00":                     "03-29 05:00",
		"7:00":                      "03-29 05:00",
		"7am":                       "03-29 05:00",
		"11:15 pm":                  "03-28 22:15",
		"22:00 UTC":                 "03-28 22:00",
		"07:00 -05:00":              "03-29 12:00",
		"07:00+05:00":               "03-29 02:00",
		"7am UTC+01":                "03-29 06:00",
		"22:00Z":                    "03-28 22:00",
		"24:00":                     "03-28 23:00",
		"2026-03-29 24:00":          "03-29 22:00",
		"23:00 CET":                 "03-28 22:00",
		"07:00 cest":                "03-29 05:00",
		"07:00 EEST":                "03-29 04:00",
		"2026-10-25 02:30 CEST":     "10-25 00:30",
		"2026-10-25 02:30 CET":      "10-25 01:30",
		"24:01":                     "",
		"2026-04-01 07:00":          "04-01 05:00",
		"2026-04-01T07:00:00":       "04-01 05:00",
		"2026-04-01T07:00:00Z":      "04-01 07:00",
		"2026-04-01 07:00 +0530":    "04-01 01:30",
		"2026-04-01T07:00:00-04:00": "04-01 11:00",
		"2026-04-01 07:00 EST":      "",
		"2026-04-01":                "",
		"2026-02-30 07:00":          "",
		"0001-01-01T00:00:00Z":      "",
		"25:00":                     "",
		"7":                         "",
		"8h":                        "",
	} {
		got := ""
		if at, err := parseMuteTime(text, now); err == nil {
			got = at.UTC().Format("01-02 15:04")
		}
		if got != want {
			t.Errorf("%q: got %q, want %q in UTC", text, got, want)
		}
	}
}

func TestAMutesTimeIsRefusedWithItsCause(t *testing.T) {
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"22:00-06:00":     "not a range",
		"12:00 - 14:00":   "not a range",
		"22:00-06:00 CET": "not a range",
		"10pm-6am":        "not a range",
		"07:00 CET":       "the clocks show CEST",
		"07:00 CST":       "ambiguous",
		"2026-08-01":      "expected 07:00",
		"next week":       "expected 07:00",
	} {
		if _, err := parseMuteTime(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestAMutesTimeMayHaveTheZoneThatTheCommandPrints(t *testing.T) {
	chicago, err := time.LoadLocation("America/Chicago")
	if err != nil {
		t.Fatal(err)
	}

	got, err := parseMuteTime("07:00 CST", time.Date(2026, 1, 2, 3, 0, 0, 0, chicago))
	if want := time.Date(2026, 1, 2, 7, 0, 0, 0, chicago); err != nil || !got.Equal(want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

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
