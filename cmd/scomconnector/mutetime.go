package main

import (
	"errors"
	"fmt"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

const muteTimeForms = `07:00 for the next 07:00, or "2026-01-02 07:00". It is in this machine's zone, unless UTC or an offset such as +01:00 follows`

// parseMuteTime reads a time in the zone of after. A time of day without a date is the first one that is later than after.
func parseMuteTime(text string, after time.Time) (time.Time, error) {
	text, zone := cutZone(strings.ToUpper(strings.TrimSpace(text)), after.Location())
	for _, clock := range []string{"15:04", "15:04:05", "3PM", "3 PM", "3:04PM", "3:04 PM"} {
		if t, err := time.Parse(clock, text); err == nil {
			return nextTimeOfDay(t, after.In(zone)), nil
		}
		for _, date := range []string{"2006-01-02 ", "2006-01-02T"} {
			if t, err := time.ParseInLocation(date+clock, text, zone); err == nil && t.Year() > 1 { // the zero time would mean none
				return t, nil
			}
		}
	}
	return time.Time{}, errors.New("expected " + muteTimeForms)
}

// cutZone knows no abbreviation but UTC: package time would take an unknown one for UTC too, and many are ambiguous.
func cutZone(text string, local *time.Location) (rest string, zone *time.Location) {
	for _, utc := range []string{"UTC", "Z"} {
		if rest, found := strings.CutSuffix(text, utc); found {
			return strings.TrimSpace(rest), time.UTC
		}
	}
	sign := strings.LastIndexAny(text, "+-")
	if sign < 0 || !strings.Contains(text[:sign], ":") { // a hyphen of the date
		return text, local
	}
	for _, layout := range []string{"-07:00", "-0700", "-07"} {
		if t, err := time.Parse(layout, text[sign:]); err == nil {
			_, offset := t.Zone()
			return strings.TrimSpace(text[:sign]), time.FixedZone("", offset)
		}
	}
	return text, local
}

// nextTimeOfDay counts by the calendar, since a day has 23 or 25 hours when summer time changes.
func nextTimeOfDay(clock, after time.Time) time.Time {
	year, month, day := after.Date()
	onDay := func(day int) time.Time {
		return time.Date(year, month, day, clock.Hour(), clock.Minute(), clock.Second(), 0, after.Location())
	}
	if today := onDay(day); today.After(after) {
		return today
	}
	return onDay(day + 1)
}

func parseMuteSeconds(text string) (int64, error) {
	length, valid := v1.ParseLength(strings.ToLower(strings.ReplaceAll(text, " ", "")))
	if !valid || length < time.Second {
		return 0, errors.New("expected a length of time with its unit, such as 90m, 8h, 2d or 1d12h")
	}
	return int64(length / time.Second), nil
}

// muteStamp is in this machine's zone, in which the times were typed.
func muteStamp(t time.Time) string { return t.Local().Format("Mon 2006-01-02 15:04:05 MST") }

// mutePeriod continues a sentence.
func mutePeriod(m v1.Mute) string {
	if m.Active {
		return "until " + muteStamp(m.Until)
	}
	return fmt.Sprintf("from %s until %s", muteStamp(m.From), muteStamp(m.Until))
}

// muteLength keeps the hours beside the days, which human.Duration drops.
func muteLength(m v1.Mute) string {
	const day = 24 * time.Hour
	length := m.Until.Sub(m.From)
	if hours := (length % day).Truncate(time.Hour); length >= 2*day && hours > 0 {
		return human.Duration(length) + " " + human.Duration(hours)
	}
	return human.Duration(length)
}
