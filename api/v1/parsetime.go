package v1

import (
	"errors"
	"strconv"
	"strings"
	"time"
)

// MomentForms describes the formats that Moment accepts, for help texts and errors.
const MomentForms = "a time with its zone, such as 2026-01-02T03:04:05Z, or how long ago, such as 90m, 6h, 7d or 1d12h"

var errInvalidMoment = errors.New("expected " + MomentForms)

// Moment parses a time typed by a user, and returns it in UTC. The text is in RFC 3339 format, or
// is a duration before now (see ParseLength), in which case the result is truncated to seconds. The
// error lists the accepted formats.
func Moment(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if t, err := time.Parse(time.RFC3339Nano, text); err == nil {
		return t.UTC(), nil
	}

	ago, valid := ParseLength(text)
	if !valid {
		return time.Time{}, errInvalidMoment
	}
	return now.Add(-ago).UTC().Truncate(time.Second), nil
}

// ParseLength parses a positive duration such as 90m or 1d12h, where d is 24 hours.
func ParseLength(text string) (length time.Duration, valid bool) {
	const maxDays = 36500 // far below the overflow of a Duration
	rest := text
	if days, afterDays, found := strings.Cut(text, "d"); found {
		n, err := strconv.ParseUint(days, 10, 32)
		if err != nil || n > maxDays {
			return 0, false
		}
		length = time.Duration(n) * 24 * time.Hour //nolint:gosec // bounded just above
		rest = afterDays
	}

	if rest != "" {
		d, err := time.ParseDuration(rest)
		if err != nil || d < 0 || d > maxDays*24*time.Hour {
			return 0, false
		}
		length += d
	}
	return length, length > 0
}
