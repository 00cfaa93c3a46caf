package weekly

import (
	"errors"
	"strings"
	"testing"
	"time"
)

func window(t *testing.T, text string) *Window {
	t.Helper()
	words := strings.Fields(text)
	days, daysErr := ParseDays(words[0])
	hours, hoursErr := ParseHours(words[1])
	zone, zoneErr := ParseZone(words[2])
	if err := errors.Join(daysErr, hoursErr, zoneErr); err != nil {
		t.Fatal(err)
	}
	return &Window{Days: days, Hours: hours, Zone: zone}
}

func TestPeriodsFollowTheWallClock(t *testing.T) {
	const layout = "2006-01-02 15:04"
	for _, c := range []struct{ name, window, at, last, next string }{ // times in UTC
		{"office hours at a weekend", "Mon-Fri 08:00-18:00 Europe/Berlin", "2027-01-03 12:00", "01-01 07:00 to 01-01 17:00", "01-04 07:00 to 01-04 17:00"},
		{"its first instant", "Mon 08:00-18:00 UTC", "2027-01-04 08:00", "01-04 08:00 to 01-04 18:00", "01-11 08:00 to 01-11 18:00"},
		{"after midnight", "Sat 22:00-06:00 Europe/Berlin", "2027-01-03 02:00", "01-02 21:00 to 01-03 05:00", "01-09 21:00 to 01-10 05:00"},
		{"another date than in UTC", "Mon 00:00-24:00 Pacific/Auckland", "2027-01-03 12:00", "01-03 11:00 to 01-04 11:00", "01-10 11:00 to 01-11 11:00"},
		{"whole days are one period", "Sat-Mon 00:00-24:00 UTC", "2027-01-03 12:00", "01-02 00:00 to 01-05 00:00", "01-09 00:00 to 01-12 00:00"},
		{"summer time begins", "Sat 22:00-06:00 Europe/Berlin", "2027-03-28 02:00", "03-27 21:00 to 03-28 04:00", "04-03 20:00 to 04-04 04:00"},
		{"summer time ends", "Sat 22:00-06:00 Europe/Berlin", "2027-10-31 02:00", "10-30 20:00 to 10-31 05:00", "11-06 21:00 to 11-07 05:00"},
		{"a skipped beginning", "Sun 02:30-04:00 Europe/Berlin", "2027-03-28 01:10", "03-28 01:00 to 03-28 02:00", "04-04 00:30 to 04-04 02:00"},
		{"the same in the west", "Sun 02:30-04:00 America/New_York", "2027-03-14 07:10", "03-14 07:00 to 03-14 08:00", "03-21 06:30 to 03-21 08:00"},
		{"all of it is skipped", "Sun 02:00-03:00 Europe/Berlin", "2027-03-27 12:00", "03-21 01:00 to 03-21 02:00", "04-04 00:00 to 04-04 01:00"},
		{"a repeated end", "Sun 01:00-02:30 Europe/Berlin", "2027-10-31 01:15", "10-30 23:00 to 10-31 00:30", "11-07 00:00 to 11-07 01:30"},
	} {
		at, err := time.Parse(layout, c.at)
		if err != nil {
			t.Fatal(err)
		}
		show := func(p Period) string {
			return p.From.UTC().Format(layout[5:]) + " to " + p.Until.UTC().Format(layout[5:])
		}
		w := window(t, c.window)
		if last, next := show(w.Last(at)), show(w.Next(at)); last != c.last || next != c.next {
			t.Errorf("%s: got %s and %s, want %s and %s", c.name, last, next, c.last, c.next)
		}
	}
}

// Far ahead, a zone's changes come from a rule instead of a table.
func TestAPeriodHasTheHoursThatTheClocksShow(t *testing.T) {
	for _, zone := range []string{"Europe/Berlin", "America/Santiago", "Australia/Lord_Howe", "Asia/Kolkata", "UTC"} {
		w := window(t, "Fri-Sun 20:00-05:00 "+zone)
		for _, year := range []int{2027, 2040} {
			for at := time.Date(year, 1, 1, 0, 10, 0, 0, time.UTC); at.Year() == year; at = at.Add(time.Hour) {
				local := at.In(w.Zone)
				evening := local.Hour() >= 20 && w.Days[local.Weekday()]
				morning := local.Hour() < 5 && w.Days[(local.Weekday()+6)%7]
				if got, want := at.Before(w.Last(at).Until), evening || morning; got != want {
					t.Fatalf("%s: got %t, want %t", local, got, want)
				}
			}
		}
	}
}

func TestDaysAsPeopleWriteThem(t *testing.T) {
	for text, want := range map[string]Days{
		"Mon-Fri":            {false, true, true, true, true, true, false},
		"saturday, SUN":      {true, false, false, false, false, false, true},
		"Fri – Mon,Wed":      {true, true, false, true, false, true, true},
		"Tuesday-Wednesday ": {false, false, true, true, false, false, false},
	} {
		if got, err := ParseDays(text); err != nil || got != want {
			t.Errorf("%q: got %v, %v; want %v", text, got, err, want)
		}
	}
}

func TestBadPartsAreRefused(t *testing.T) {
	for _, text := range []string{"", "Mo", "Mon-", "Mon,,Tue", "Mon-Tue-Wed", "1-5"} {
		if _, err := ParseDays(text); err == nil {
			t.Errorf("the days %q are accepted", text)
		}
	}
	for _, text := range []string{"", "8-18", "08:00", "08:00-08:00", "24:00-06:00", "08:00-24:01", "08:60-09:00", "8:00am-6:00pm"} {
		if _, err := ParseHours(text); err == nil {
			t.Errorf("the hours %q are accepted", text)
		}
	}
	for _, text := range []string{"", "Local", "EST", "local", "Europe/Atlantis", "W. Europe Standard Time", "+01:00", "../UTC"} {
		if _, err := ParseZone(text); err == nil {
			t.Errorf("the zone %q is accepted", text)
		}
	}
}

func TestAZoneIsFoundInAnyLetterCase(t *testing.T) {
	for _, name := range []string{
		"UTC", "Europe/Berlin", "America/New_York", "Africa/Dar_es_Salaam", "America/Port-au-Prince", "Asia/Kolkata",
		"Europe/Kyiv", "America/Argentina/Buenos_Aires", "US/Eastern", "Etc/GMT+1",
	} {
		for _, typed := range []string{name, strings.ToLower(name), strings.ToUpper(name)} {
			if zone, err := ParseZone(typed); err != nil || !strings.EqualFold(zone.String(), name) {
				t.Errorf("%s: got %v, %v", typed, zone, err)
			}
		}
	}
}
