package typedtime

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// Day is a day of the calendar. If Year is 0, it returns each year.
type Day struct {
	Year  int
	Month time.Month
	Day   int
}

// In returns the day in a year, which matters only if the day has none. The result is midnight in UTC.
// exists is false for 29 February of a common year.
func (d Day) In(year int) (_ time.Time, exists bool) {
	date := time.Date(cmp.Or(d.Year, year), d.Month, d.Day, 0, 0, 0, 0, time.UTC)
	return date, date.Month() == d.Month && date.Day() == d.Day
}

// Is reports whether the date is this day.
func (d Day) Is(date time.Time) bool {
	year, month, day := date.Date()
	return month == d.Month && day == d.Day && year == cmp.Or(d.Year, year)
}

var (
	// dayPart matches a number with its ordinal suffix, or a month's name.
	dayPart = regexp.MustCompile(`(\d+)(?:st|nd|rd|th)?|[^\d\s.,/–—-]+`)
	// monthFirst matches the form 12-25, which is the end of an ISO date.
	monthFirst = regexp.MustCompile(`^(--)?\d\d?[–—-]\d\d?$`)

	errNoDay = errors.New("is not a day, or its year lacks four digits")
)

// ParseDay reads a day such as 12-25, 2027-03-26, 25.12. or "26 March 2027".
func ParseDay(text string) (Day, error) {
	readings := readingsOf(text)
	switch {
	case len(readings) == 0:
		return Day{}, errNoDay
	case len(readings) == 1, monthFirst.MatchString(text):
		return readings[0], nil
	}
	return Day{}, fmt.Errorf("can mean %d %s or %d %s: write the month's name",
		readings[0].Day, readings[0].Month, readings[1].Day, readings[1].Month)
}

// CheckDayOrder returns an error if a list has a day such as 25.12. beside one such as 01-05. ParseDay takes
// the second for 5 January, which the author has probably not meant.
func CheckDayOrder(texts []string) error {
	var dayFirst, ambiguous string
	for _, text := range texts {
		readings := readingsOf(text)
		switch {
		case len(readings) > 1 && monthFirst.MatchString(text):
			ambiguous = text
		case len(readings) == 1 && readings[0].Day > 12 && beginsWithNumbers(text, readings[0].Day):
			dayFirst = text
		}
	}
	if dayFirst == "" || ambiguous == "" {
		return nil
	}
	return fmt.Errorf("has the day first in %q, so %q is ambiguous: write the month first in both", dayFirst, ambiguous)
}

// beginsWithNumbers reports whether a text has no month's name, and begins with the number first.
func beginsWithNumbers(text string, first int) bool {
	return dayPart.FindString(text) == strconv.Itoa(first) && !strings.ContainsFunc(text, unicode.IsLetter)
}

// readingsOf returns the days that a text can mean. If there are two, the first has the month first.
func readingsOf(text string) []Day {
	var numbers []int
	var named Day // the parts that their form identifies
	var isYearFirst bool
	for i, part := range dayPart.FindAllStringSubmatch(strings.ToLower(text), -1) {
		number, err := strconv.Atoi(part[1])
		switch {
		case err == nil && len(part[1]) <= 2:
			numbers = append(numbers, number)
		case number >= 2000 && number < 2200 && named.Year == 0:
			named.Year = number
			isYearFirst = i == 0
		case monthNamed(part[0]) != 0 && named.Month == 0:
			named.Month = monthNamed(part[0])
		default:
			return nil
		}
	}

	var readings []Day
	switch {
	case named.Month != 0 && len(numbers) == 1:
		readings = []Day{{Year: named.Year, Month: named.Month, Day: numbers[0]}}
	case named.Month == 0 && len(numbers) == 2:
		readings = []Day{{Year: named.Year, Month: time.Month(numbers[0]), Day: numbers[1]}}
		if !isYearFirst && numbers[0] != numbers[1] {
			readings = append(readings, Day{Year: named.Year, Month: time.Month(numbers[1]), Day: numbers[0]})
		}
	}
	return slices.DeleteFunc(readings, func(d Day) bool {
		const leapYear = 2028
		_, exists := d.In(leapYear)
		return !exists
	})
}

// monthNamed returns the month whose English name begins with at least three letters of word, or 0.
func monthNamed(word string) time.Month {
	for month := time.January; month <= time.December && len(word) >= 3; month++ {
		if strings.HasPrefix(strings.ToLower(month.String()), word) {
			return month
		}
	}
	return 0
}
