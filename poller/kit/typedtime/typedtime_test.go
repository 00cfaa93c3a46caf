package typedtime

import (
	"strings"
	"testing"
	"time"
	_ "time/tzdata" // the test's zones, wherever it runs
)

func TestTimesAreReadAsPeopleTypeThem(t *testing.T) {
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
		if at, err := Next(text, now); err == nil {
			got = at.UTC().Format("01-02 15:04")
		}
		if got != want {
			t.Errorf("%q: got %q, want %q in UTC", text, got, want)
		}
	}
}

func TestATimeIsRefusedWithItsCause(t *testing.T) {
	now := time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)
	for text, want := range map[string]string{
		"22:00-06:00":      "not a range",
		"12:00 - 14:00":    "not a range",
		"22:00-06:00 CET":  "not a range",
		"10pm-6am":         "not a range",
		"07:00 CET":        "the clocks show CEST",
		"07:00 CST":        "ambiguous",
		"2026-08-01":       "expected 07:00",
		"1/5/2027 8:02 AM": "slashes or dots",
		"05.01.2027 08:02": "slashes or dots",
		"next week":        "expected 07:00",
	} {
		if _, err := Next(text, now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %q", text, err, want)
		}
	}
}

func TestATimeMayHaveTheZoneThatTheCommandPrints(t *testing.T) {
	chicago, err := time.LoadLocation("America/Chicago")
	if err != nil {
		t.Fatal(err)
	}

	got, err := Next("07:00 CST", time.Date(2026, 1, 2, 3, 0, 0, 0, chicago))
	if want := time.Date(2026, 1, 2, 7, 0, 0, 0, chicago); err != nil || !got.Equal(want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}

func TestAPastTimeNeedsItsZoneOnlyIfTheReadersIsUnknown(t *testing.T) {
	now := time.Date(2026, 1, 9, 3, 4, 5, 6, time.FixedZone("", 3600))
	for text, want := range map[string]struct {
		inUTC    string // empty if the text is refused
		usesZone bool   // the result depends on the reader's zone or date
	}{
		"2026-01-02T03:04:05.5Z":     {inUTC: "01-02 03:04:05.5"},
		"2026-01-02T03:04:05+02:00":  {inUTC: "01-02 01:04:05"},
		"2026-01-02 03:04 utc":       {inUTC: "01-02 03:04:00"},
		" 7d\n":                      {inUTC: "01-02 02:04:05"},
		"2 days":                     {inUTC: "01-07 02:04:05"},
		"1w":                         {inUTC: "01-02 02:04:05"},
		"2026-01-05 08:02":           {inUTC: "01-05 07:02:00", usesZone: true},
		"2026-01-05 8:02:25\u202fPM": {inUTC: "01-05 19:02:25", usesZone: true},
		"03:00":                      {inUTC: "01-09 02:00:00", usesZone: true},
		"04:00":                      {inUTC: "01-08 03:00:00", usesZone: true},
		"04:00 UTC":                  {inUTC: "01-08 04:00:00", usesZone: true},
		"":                           {}, "yesterday": {}, "-6h": {}, "0h": {}, "12": {}, "2026-01-02": {}, "1/5/2026 08:02": {},
	} {
		format := func(at time.Time, err error) string {
			if err != nil {
				return ""
			}
			return at.UTC().Format("01-02 15:04:05.9")
		}
		if got := format(Past(text, now)); got != want.inUTC {
			t.Errorf("Past(%q) is %q, want %q", text, got, want.inUTC)
		}
		if want.usesZone {
			want.inUTC = ""
		}
		if got := format(ZonedPast(text, now)); got != want.inUTC {
			t.Errorf("ZonedPast(%q) is %q, want %q", text, got, want.inUTC)
		}
	}
}

func TestAZonedTimeDoesNotMoveWithTheClock(t *testing.T) {
	for text, isValid := range map[string]bool{
		"0001-01-01T00:00:00Z": true, "2026-01-02 03:04 +01:00": true, "2026-01-02 03:04": false, "03:04Z": false, "6h": false,
	} {
		if _, err := Zoned(text); (err == nil) != isValid {
			t.Errorf("%q: got the error %v", text, err)
		}
	}
}

func TestLengthsAreReadAsPeopleTypeThem(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"0": 0, "0s": 0, "500ms": time.Second / 2, "1µs": time.Microsecond, "+5s": 5 * time.Second,
		"60 min": time.Hour, "1 H 30 M": 90 * time.Minute, "1d": 24 * time.Hour, "1.5 Days": 36 * time.Hour,
	} {
		if got, err := Length(text); got != want || err != nil {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"", "8", "d", "-1d", "7d-1h", "1 30m", "1,5h", "1 month", "9999999999d"} {
		if got, err := Length(text); err == nil {
			t.Errorf("%q is read as %v", text, got)
		}
	}
}

func TestPeriod(t *testing.T) {
	now := time.Date(2027, 1, 10, 2, 30, 0, 0, time.UTC)
	for typed, want := range map[[3]string]string{
		{"02:00", "03:00"}:            "01-10 02:00 to 01-10 03:00",
		{"22:00", "01:00"}:            "01-09 22:00 to 01-10 01:00",
		{"2027-01-05 02:00", "03:00"}: "01-05 02:00 to 01-05 03:00",
		{"2026-12-24", "2026-12-26"}:  "12-24 00:00 to 12-27 00:00",
		{"2d", "1d"}:                  "01-08 02:30 to 01-09 02:30",
		{"", "", "Last"}:              "12-01 00:00 to 01-01 00:00",
		{"", "", "2026-2"}:            "02-01 00:00 to 03-01 00:00",
		{"1d", "2d"}:                  "ends before",
		{"1/2/2027"}:                  "slashes",
		{"1d", "", "this"}:            "either",
	} {
		begin, end, err := Period(typed[0], typed[1], typed[2], now)
		got := begin.Format("01-02 15:04") + " to " + end.Format("01-02 15:04")
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", typed, got, want)
		}
	}
}
