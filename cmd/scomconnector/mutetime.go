package main

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

const muteTimeForms = `07:00 for the next 07:00, or "2026-01-02 07:00". It is in this machine's zone, unless UTC or an offset such as +01:00 follows`

// timeRange matches two times of day, such as "22:00-06:00", whose second would pass for an offset.
// A blank before the hyphen alone marks a real offset.
var timeRange = regexp.MustCompile(`^\d[\d:]*( ?[AP]M)?([-–—] *| +[-–—] +)\d\d?(:?\d\d)?( ?[AP]M)?( [A-Z]+)?$`)

var errTimeRange = errors.New(`expected one time, not a range: give the start with --from, and the end with --until. ` +
	`An offset needs a blank before it, as in "22:00 -06:00"`)

// parseMuteTime reads a time in the zone of after. A time of day without a date is the first one that is later than after.
func parseMuteTime(text string, after time.Time) (time.Time, error) {
	text = strings.ToUpper(strings.TrimSpace(text))
	if timeRange.MatchString(text) {
		return time.Time{}, errTimeRange
	}

	text, zone, err := cutZone(text, after)
	if err != nil {
		return time.Time{}, err
	}
	t, valid := parseWallTime(text, after.In(zone.location))
	if !valid {
		return time.Time{}, errors.New("expected " + muteTimeForms)
	}
	return t, zone.checkSeason(t)
}

// parseWallTime is parseMuteTime for a text without a zone.
func parseWallTime(text string, after time.Time) (_ time.Time, valid bool) {
	if text == "24:00" {
		return nextTimeOfDay(time.Time{}, after), true
	}
	dateLayouts := []string{"2006-01-02 ", "2006-01-02T"}
	for _, dateLayout := range dateLayouts {
		date, isEndOfDay := strings.CutSuffix(text, "24:00")
		if t, err := time.ParseInLocation(dateLayout, date, after.Location()); err == nil && isEndOfDay {
			return t.AddDate(0, 0, 1), true
		}
	}

	for _, clockLayout := range []string{"15:04", "15:04:05", "3PM", "3 PM", "3:04PM", "3:04 PM"} {
		if t, err := time.Parse(clockLayout, text); err == nil {
			return nextTimeOfDay(t, after), true
		}
		for _, dateLayout := range dateLayouts {
			t, err := time.ParseInLocation(dateLayout+clockLayout, text, after.Location())
			if err == nil && t.Year() > 1 { // the zero time would mean none
				return t, true
			}
		}
	}
	return time.Time{}, false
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

// lengthUnits are the units that people type, besides those of time.ParseDuration.
var lengthUnits = map[string]time.Duration{
	"sec": time.Second, "second": time.Second,
	"min": time.Minute, "minute": time.Minute,
	"hr": time.Hour, "hour": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour,
	"w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour,
}

var numberWithUnit = regexp.MustCompile(`([\d.]+)([a-z]+)`)

func parseMuteSeconds(text string) (int64, error) {
	text = strings.ToLower(strings.ReplaceAll(text, " ", ""))
	length, valid := v1.ParseLength(numberWithUnit.ReplaceAllStringFunc(text, convertToSeconds))
	if !valid || length < time.Second {
		return 0, errors.New("expected a length of time with its unit, such as 90m, 8h, 2d, 1d12h or 1w")
	}
	return int64(length / time.Second), nil
}

// convertToSeconds rewrites a match of numberWithUnit, such as "2days", if it has one of lengthUnits.
func convertToSeconds(part string) string {
	match := numberWithUnit.FindStringSubmatch(part)
	unit, known := lengthUnits[strings.TrimSuffix(match[2], "s")]
	number, err := strconv.ParseFloat(match[1], 64)
	if !known || err != nil {
		return part
	}
	return fmt.Sprintf("%fs", number*unit.Seconds())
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
