package typedtime

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// Period parses the bounds of a period in the past, or else a month, by default in the zone of now. A
// bound that is not given is zero.
//
// Each bound is a text for Past, or a date, which includes the whole day. An end that is a time of
// day follows the beginning. A month is written as 2026-01, "this" or "last".
func Period(from, to, month string, now time.Time) (begin, end time.Time, err error) {
	if month != "" {
		if from+to != "" {
			return begin, end, errors.New("give either a month, or from and to")
		}
		begin, err = parseMonth(month, now)
		return begin, begin.AddDate(0, 1, 0), err
	}

	if from != "" {
		if begin, err = Past(withTimeOfDay(from, "00:00"), now); err != nil {
			return begin, end, fmt.Errorf("from: %w", err)
		}
	}
	if to == "" {
		return begin, end, nil
	}
	to = withTimeOfDay(to, "24:00")
	if end, err = Past(to, now); err != nil {
		return begin, end, fmt.Errorf("to: %w", err)
	}
	if next, err := Next(to, begin.In(now.Location())); err == nil && from != "" {
		end = next
	}
	if !end.After(begin) {
		return begin, end, errors.New("the period ends before it begins")
	}
	return begin, end, nil
}

// withTimeOfDay completes a text that is only a date.
func withTimeOfDay(text, clock string) string {
	if _, err := time.Parse(time.DateOnly, strings.TrimSpace(text)); err == nil {
		return text + " " + clock
	}
	return text
}

func parseMonth(text string, now time.Time) (time.Time, error) {
	current := time.Date(now.Year(), now.Month(), 1, 0, 0, 0, 0, now.Location())
	text = strings.ToLower(strings.TrimSpace(text))
	switch text {
	case "this":
		return current, nil
	case "last":
		return current.AddDate(0, -1, 0), nil
	}
	begin, err := time.ParseInLocation("2006-1", text, now.Location())
	if err != nil {
		return begin, errors.New("month: expected this, last, or a month such as 2026-01")
	}
	return begin, nil
}
