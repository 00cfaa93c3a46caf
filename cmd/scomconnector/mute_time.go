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

// timeRange matches a range of two times of day, such as "22:00-06:00", whose end would otherwise
// be parsed as a zone offset. A real offset has a blank before the hyphen and none after it.
var timeRange = regexp.MustCompile(`^\d[\d:]*( ?[AP]M)?([-–—] *| +[-–—] +)\d\d?(:?\d\d)?( ?[AP]M)?( [A-Z]+)?$`)

var errTimeRange = errors.New(`expected one time, not a range: give the start with --from, and the end with --until. ` +
	`An offset needs a blank before it, as in "22:00 -06:00"`)

// parseMuteTime parses a time, which is by default in the zone of after. A time of day without a
// date means its first occurrence later than after.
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
			if err == nil && t.Year() > 1 { // the zero time would mean "not set"
				return t, true
			}
		}
	}
	return time.Time{}, false
}

// nextTimeOfDay returns the first time later than after that has clock's time of day. It counts
// calendar days, because a day has 23 or 25 hours when summer time begins or ends.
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

// convertToSeconds rewrites a match of numberWithUnit, such as "2days", in seconds. It leaves the
// match unchanged if its unit is not in lengthUnits.
func convertToSeconds(part string) string {
	match := numberWithUnit.FindStringSubmatch(part)
	unit, known := lengthUnits[strings.TrimSuffix(match[2], "s")]
	number, err := strconv.ParseFloat(match[1], 64)
	if !known || err != nil {
		return part
	}
	return fmt.Sprintf("%fs", number*unit.Seconds())
}

// formatMuteTime formats t in this machine's zone, which is also the default for typed times.
func formatMuteTime(t time.Time) string { return t.Local().Format("Mon 2006-01-02 15:04:05 MST") }

// mutePeriod returns the mute's period as "until ..." or "from ... until ...", for use in a
// sentence.
func mutePeriod(m v1.Mute) string {
	if m.Active {
		return "until " + formatMuteTime(m.Until)
	}
	return fmt.Sprintf("from %s until %s", formatMuteTime(m.From), formatMuteTime(m.Until))
}

// muteLength formats the mute's length. Unlike human.Duration, it keeps the hours of a length of
// several days.
func muteLength(m v1.Mute) string {
	const day = 24 * time.Hour
	length := m.Until.Sub(m.From)
	if hours := (length % day).Truncate(time.Hour); length >= 2*day && hours > 0 {
		return human.Duration(length) + " " + human.Duration(hours)
	}
	return human.Duration(length)
}
