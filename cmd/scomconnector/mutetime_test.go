package main

import (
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
		"07:00-05:00":               "03-29 12:00",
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

func TestAMutesEndIsTheNextAfterItsStart(t *testing.T) {
	typed := muteFlags{alarms: true, from: "22:00", until: "23:00"}
	o, err := typed.order(time.Date(2026, 1, 2, 22, 30, 0, 0, time.UTC))
	if err != nil || o.From.Day() != 3 || o.Until.Sub(o.From) != time.Hour {
		t.Errorf("got %+v, %v; want one hour on the next day", o, err)
	}
}

func TestAMutesLengthMayHaveDays(t *testing.T) {
	for text, want := range map[string]int64{
		"90m": 5400, "8H": 28800, "2d": 172800, "1d12h": 129600, "1h 30m": 5400,
		"8": 0, "-1h": 0, "0s": 0, "5ms": 0, "1w": 0,
	} {
		if got, err := parseMuteSeconds(text); got != want || (err == nil) != (want > 0) {
			t.Errorf("%q: got %d, %v; want %d", text, got, err, want)
		}
	}
}
