package typedtime

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// ErrNoLength is the error for a text that is not a length of time.
var ErrNoLength = errors.New("expected a length of time with its unit, such as 90m, 8h, 2d, 1d12h or 1w")

// lengthUnits are the units that people type, besides those of time.ParseDuration.
var lengthUnits = map[string]time.Duration{
	"sec": time.Second, "second": time.Second,
	"min": time.Minute, "minute": time.Minute,
	"hr": time.Hour, "hour": time.Hour,
	"d": 24 * time.Hour, "day": 24 * time.Hour,
	"w": 7 * 24 * time.Hour, "week": 7 * 24 * time.Hour,
}

var numberWithUnit = regexp.MustCompile(`([\d.]+) *(\pL+) *`)

// Length parses a length of time such as "90m", "1d12h" or "8 hours", in any letter case. A day has 24
// hours. The length may be zero, but not negative.
func Length(text string) (time.Duration, error) {
	text = strings.ToLower(strings.TrimSpace(text))
	length, err := time.ParseDuration(numberWithUnit.ReplaceAllStringFunc(text, inStandardUnit))
	if err != nil || length < 0 {
		return 0, ErrNoLength
	}
	return length, nil
}

// inStandardUnit rewrites a match of numberWithUnit, such as "2 days", for time.ParseDuration.
func inStandardUnit(part string) string {
	match := numberWithUnit.FindStringSubmatch(part)
	unit, known := lengthUnits[strings.TrimSuffix(match[2], "s")]
	number, err := strconv.ParseFloat(match[1], 64)
	if !known || err != nil {
		return match[1] + match[2]
	}
	return fmt.Sprintf("%fs", number*unit.Seconds())
}
