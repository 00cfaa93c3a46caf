package weekly

import (
	"slices"
	"time"

	"scomconnector/poller/kit/typedtime"
)

// hasHoursOn reports whether the window's hours begin on the date.
func (w *Window) hasHoursOn(date time.Time) bool {
	return w.Days[date.Weekday()] && !slices.ContainsFunc(w.Except, func(d typedtime.Day) bool { return d.Is(date) })
}

// calendarCycleYears is the period after which each date, also 29 February, has fallen on each weekday.
const calendarCycleYears = 28

// NextException returns the first date, from that of t on, that Except takes from the window. It skips
// an exception on a weekday without hours. The result is midnight in UTC, or zero if there is none.
func (w *Window) NextException(t time.Time) (next time.Time) {
	today := w.dateOf(t)
	for _, day := range w.Except {
		for year := range calendarCycleYears {
			date, exists := day.In(today.Year() + year)
			if !exists || date.Before(today) || !w.Days[date.Weekday()] {
				continue
			}
			if next.IsZero() || date.Before(next) {
				next = date
			}
			break
		}
	}
	return next
}

// HasOutdatedExceptions reports whether some exceptions have a year, and all of those have passed at t.
func (w *Window) HasOutdatedExceptions(t time.Time) (isOutdated bool) {
	for _, day := range w.Except {
		if day.Year == 0 {
			continue
		}
		if date, _ := day.In(0); !date.Before(w.dateOf(t)) {
			return false
		}
		isOutdated = true
	}
	return isOutdated
}

// IsInOfficeHours reports whether the window seems to follow an office's hours. A window for nights
// passes midnight, and people who work on all seven days work on holidays too.
func (w *Window) IsInOfficeHours() bool {
	hasWorkingDay := slices.Contains(w.Days[time.Monday:time.Saturday], true)
	isByDay := w.Hours.From < 17*time.Hour && w.Hours.Until > 9*time.Hour && w.Hours.Until <= dayLength
	return hasWorkingDay && isByDay && slices.Contains(w.Days[:], false)
}
