// Package typedtime parses points and lengths of time as people type them, for all commands, keys and
// forms.
package typedtime

import (
	"errors"
	"regexp"
	"strings"
	"time"
)

// These describe the texts that Next, Past, Zoned and ZonedPast accept, for help texts and errors.
const (
	NextForms      = `07:00 for the next 07:00, or "2026-01-02 07:00". ` + zoneForms
	PastForms      = agoForms + `; 07:00 for the last 07:00; or "2026-01-02 07:00". ` + zoneForms
	ZonedForms     = "a time with its zone, such as 2026-01-02T03:04:05Z"
	zonedPastForms = ZonedForms + ", or " + agoForms

	agoForms  = "how long ago, such as 90m, 6h, 7d or 1d12h"
	zoneForms = "It is in this machine's zone, unless UTC or an offset such as +01:00 follows"
)

// Next parses a time, which is by default in the zone of after. A time of day without a date means its
// first occurrence later than after.
func Next(text string, after time.Time) (time.Time, error) {
	return parser{reference: after, forms: NextForms}.parse(text)
}

// Past parses a time, which is by default in the zone of now, or a length of time before now. A time of
// day without a date means its latest occurrence.
func Past(text string, now time.Time) (time.Time, error) {
	return parser{reference: now, looksBack: true, forms: PastForms}.parse(text)
}

// ZonedPast is Past for a reader whose zone is unknown, such as a client of the API. A time must have its
// date and its zone.
func ZonedPast(text string, now time.Time) (time.Time, error) {
	return parser{reference: now.UTC(), looksBack: true, needsZone: true, forms: zonedPastForms}.parse(text)
}

// Zoned parses a time with its date and its zone, which means the same on every machine and on every day.
func Zoned(text string) (time.Time, error) {
	return parser{reference: time.Now().UTC(), needsZone: true, forms: ZonedForms}.parse(text)
}

// parser holds the context in which a typed time is read.
type parser struct {
	reference time.Time // gives the default zone and the default date
	looksBack bool      // a time of day, or a length of time, is before reference
	needsZone bool      // neither the date nor the zone may be left out
	forms     string    // describes the accepted texts
}

// timeRange matches a range of two times of day, such as "22:00-06:00", whose end would otherwise
// be parsed as a zone offset. A real offset has a blank before the hyphen and none after it.
var timeRange = regexp.MustCompile(`^\d[\d:]*( ?[AP]M)?([-–—] *| +[-–—] +)\d\d?(:?\d\d)?( ?[AP]M)?( [A-Z]+)?$`)

var errTimeRange = errors.New(`expected one time, not a range: give the start with --from, and the end with --until or --to. ` +
	`An offset needs a blank before it, as in "22:00 -06:00"`)

// localDate matches a date such as 1/5/2027 or 05.01.2027 at the start of a text. With dots, the year
// must have four digits, because 10.1.27 may be the beginning of an IP address.
var localDate = regexp.MustCompile(`^(\d\d?/\d\d?/\d\d(\d\d)?|\d\d?\.\d\d?\.\d{4}|\d{4}[/.]\d\d?[/.]\d\d?),?( |$)`)

var errLocalDate = errors.New(
	"a date with slashes or dots is not understood, because countries order its parts differently: write it as 2026-01-31")

// IsLocalDate reports whether the text begins with a date that has slashes or dots, which this package rejects.
func IsLocalDate(text string) bool { return localDate.MatchString(text) }

func (p parser) parse(text string) (time.Time, error) {
	if ago, _ := Length(text); p.looksBack && ago > 0 {
		return p.reference.Add(-ago).Truncate(time.Second), nil
	}

	text = strings.ToUpper(strings.Join(strings.Fields(text), " ")) // Windows puts a no-break space before AM
	if t, err := time.Parse(time.RFC3339, text); err == nil && p.needsZone {
		return t, nil // programs write the zero time too, which parseDate rejects
	}
	if timeRange.MatchString(text) {
		return time.Time{}, errTimeRange
	}
	if IsLocalDate(text) {
		return time.Time{}, errLocalDate
	}

	wallTime, zone, err := cutZone(text, p.reference)
	if err != nil {
		return time.Time{}, err
	}
	t, valid := parseDate(wallTime, zone.location)
	if p.needsZone {
		valid = valid && wallTime != text
	} else if !valid {
		t, valid = p.parseTimeOfDay(wallTime, zone.location)
	}
	if !valid {
		return time.Time{}, errors.New("expected " + p.forms)
	}
	return t, zone.checkSeason(t)
}

var clockLayouts = []string{"15:04", "15:04:05", "3PM", "3 PM", "3:04PM", "3:04 PM", "3:04:05PM", "3:04:05 PM"}

// parseDate parses a date with a time of day.
func parseDate(text string, zone *time.Location) (_ time.Time, valid bool) {
	for _, dateLayout := range []string{"2006-01-02 ", "2006-01-02T"} {
		date, isEndOfDay := strings.CutSuffix(text, "24:00")
		if t, err := time.ParseInLocation(dateLayout, date, zone); err == nil && isEndOfDay {
			return t.AddDate(0, 0, 1), true
		}
		for _, clockLayout := range clockLayouts {
			t, err := time.ParseInLocation(dateLayout+clockLayout, text, zone)
			if err == nil && t.Year() > 1 { // the zero time would mean "not set"
				return t, true
			}
		}
	}
	return time.Time{}, false
}

func (p parser) parseTimeOfDay(text string, zone *time.Location) (_ time.Time, valid bool) {
	if text == "24:00" {
		text = "00:00"
	}
	for _, layout := range clockLayouts {
		if clock, err := time.Parse(layout, text); err == nil {
			return p.occurrenceOf(clock, zone), true
		}
	}
	return time.Time{}, false
}

// occurrenceOf returns the next or the latest time that has clock's time of day. It counts calendar
// days, because a day has 23 or 25 hours when summer time begins or ends.
func (p parser) occurrenceOf(clock time.Time, zone *time.Location) time.Time {
	year, month, day := p.reference.In(zone).Date()
	onDay := func(day int) time.Time {
		return time.Date(year, month, day, clock.Hour(), clock.Minute(), clock.Second(), 0, zone)
	}
	switch isLaterToday := onDay(day).After(p.reference); {
	case p.looksBack && isLaterToday:
		day--
	case !p.looksBack && !isLaterToday:
		day++
	}
	return onDay(day)
}
