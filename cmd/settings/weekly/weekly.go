// Package weekly finds the periods of a weekly window by the wall clock of a time zone.
// cmd/settings uses it to parse and check mute windows, and cmd/daemon/mute to apply them. Read
// weekly.go first.
package weekly

import (
	"errors"
	"regexp"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/kit/typedtime"
)

// Window is a range of hours that recurs on some days of the week. Hours that pass midnight belong
// to the day on which they begin. It must have at least one day, and a zone.
type Window struct {
	Days  Days
	Hours Hours
	Zone  *time.Location
	// Except has the days on which the hours do not begin. It must leave some.
	Except []typedtime.Day

	joined Days // the days whose hours last a minute longer; see JoinTo
}

// JoinTo closes each gap of one minute between the window and next, which may be the window itself.
// People write 23:59 for the end of a day, and what a mute has held back would be sent in that gap.
func (w *Window) JoinTo(next *Window) {
	if w.Zone.String() != next.Zone.String() {
		return
	}
	nextFrom := w.Hours.Until + time.Minute
	for day := range time.Weekday(7) {
		nextDay := (day + time.Weekday(nextFrom/dayLength)) % 7
		if next.Days[nextDay] && next.Hours.From == nextFrom%dayLength {
			w.joined[day] = true
		}
	}
}

// untilOn returns the end of the hours that begin on the day, counted like Hours.Until.
func (w *Window) untilOn(day time.Weekday) time.Duration {
	if w.joined[day] {
		return w.Hours.Until + time.Minute
	}
	return w.Hours.Until
}

// lastsWholeDay reports whether the window begins on the day, and then lasts 24 hours.
func (w *Window) lastsWholeDay(day time.Weekday) bool {
	return w.Days[day] && w.untilOn(day)-w.Hours.From >= dayLength
}

// Period is the time from From up to, but not including, Until.
type Period struct{ From, Until time.Time }

// Last returns the last period that began at or before t.
func (w *Window) Last(t time.Time) Period {
	for day := w.dateOf(t); ; day = day.AddDate(0, 0, -1) {
		if !w.beginsOn(day) {
			continue
		}
		if p := w.periodOn(day); !p.From.After(t) {
			return p
		}
	}
}

// Next returns the first period that begins after t. It skips a period that lies wholly in the hour
// that summer time omits.
func (w *Window) Next(t time.Time) Period {
	for day := w.dateOf(t); ; day = day.AddDate(0, 0, 1) {
		if !w.beginsOn(day) {
			continue
		}
		if p := w.periodOn(day); p.From.After(t) && p.Until.After(p.From) {
			return p
		}
	}
}

// IsWholeWeek reports whether the window covers the whole week.
func (w *Window) IsWholeWeek() bool {
	return w.Days == Days{true, true, true, true, true, true, true} && w.lastsWholeDay(time.Monday)
}

// dateOf returns t's date in the window's zone. The date is expressed in UTC, where every day has
// 24 hours.
func (w *Window) dateOf(t time.Time) time.Time {
	year, month, day := t.In(w.Zone).Date()
	return time.Date(year, month, day, 0, 0, 0, 0, time.UTC)
}

// continuesPreviousDay reports whether the date's hours follow those of the day before without a
// gap, so that both belong to one period.
func (w *Window) continuesPreviousDay(date time.Time) bool {
	dayBefore := date.AddDate(0, 0, -1)
	return w.lastsWholeDay(dayBefore.Weekday()) && w.hasHoursOn(dayBefore) && w.hasHoursOn(date) && !w.IsWholeWeek()
}

func (w *Window) beginsOn(date time.Time) bool {
	return w.hasHoursOn(date) && !w.continuesPreviousDay(date)
}

// periodOn returns the period that begins on the date.
func (w *Window) periodOn(date time.Time) Period {
	last := date
	for w.continuesPreviousDay(last.AddDate(0, 0, 1)) {
		last = last.AddDate(0, 0, 1)
	}
	return Period{From: w.instantOf(date.Add(w.Hours.From)), Until: w.instantOf(last.Add(w.untilOn(last.Weekday())))}
}

// instantOf returns when the zone's clocks first show the time wall, or jump over it. time.Date is
// unsuitable, because in both cases its choice depends on the zone.
func (w *Window) instantOf(wall time.Time) time.Time {
	dayBefore := wall.Add(-24 * time.Hour).In(w.Zone)
	_, offsetBefore := dayBefore.Zone()
	_, change := dayBefore.ZoneBounds()
	if at := wall.Add(-time.Duration(offsetBefore) * time.Second); change.IsZero() || at.Before(change) {
		return at
	}
	_, offsetAfter := change.Zone()
	if at := wall.Add(-time.Duration(offsetAfter) * time.Second); at.After(change) {
		return at
	}
	return change.UTC()
}

// Days is a set of weekdays, indexed by time.Weekday.
type Days [7]bool

// ParseDays reads days and ranges of days, such as "Mon-Fri" or "Sat,Sun".
func ParseDays(text string) (Days, error) {
	var days Days
	for part := range strings.SplitSeq(text, ",") {
		firstName, lastName, isRange := strings.Cut(dashes.Replace(part), "-")
		if !isRange {
			lastName = firstName
		}
		first, firstKnown := parseWeekday(firstName)
		last, lastKnown := parseWeekday(lastName)
		if !firstKnown || !lastKnown {
			return days, errors.New("is not a day of the week, or a range of days")
		}
		for day := first; day != last; day = (day + 1) % 7 {
			days[day] = true
		}
		days[last] = true
	}
	return days, nil
}

// dashes turns the dashes of a word processor back into hyphens.
var dashes = strings.NewReplacer("–", "-", "—", "-")

func parseWeekday(name string) (_ time.Weekday, known bool) {
	name = strings.TrimSpace(name)
	for day := time.Sunday; day <= time.Saturday; day++ {
		if strings.EqualFold(name, day.String()) || strings.EqualFold(name, day.String()[:3]) {
			return day, true
		}
	}
	return 0, false
}

// Hours is a range of times, counted from the midnight that begins the day. Until is later than
// From, so it may exceed 24 hours.
type Hours struct{ From, Until time.Duration }

var hoursForm = regexp.MustCompile(`^(\d\d?):([0-5]\d) *- *(\d\d?):([0-5]\d)$`)

// ParseHours reads a text such as "22:00-06:00".
func ParseHours(text string) (Hours, error) {
	m := hoursForm.FindStringSubmatch(dashes.Replace(text))
	if m == nil {
		return Hours{}, errors.New("is not two times of the 24-hour clock")
	}
	h := Hours{From: sinceMidnight(m[1], m[2]), Until: sinceMidnight(m[3], m[4])}
	switch {
	case h.From >= 24*time.Hour, h.Until > 24*time.Hour:
		return h, errors.New("has a time that no day has")
	case h.From == h.Until:
		return h, errors.New("ends when it begins; a whole day is 00:00-24:00")
	case h.Until < h.From:
		h.Until += 24 * time.Hour
	}
	return h, nil
}

func sinceMidnight(hours, minutes string) time.Duration {
	h, _ := strconv.Atoi(hours) // both are digits
	m, _ := strconv.Atoi(minutes)
	return time.Duration(h)*time.Hour + time.Duration(m)*time.Minute
}
