package rest

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// parseTime parses a time as SCOM prints it: ISO 8601 with seven fractional digits and a Z. It also
// accepts /Date(milliseconds)/, an offset instead of the Z, and a fraction of any length or none. A
// space may replace the T or separate the parts, as in the documentation. A time without a zone is
// UTC, because the SDK leaves the DateTimeKind of its UTC times unset.
//
// Localised forms such as 5/6/2026 are rejected, because day and month cannot be distinguished.
func parseTime(s []byte) (time.Time, bool) {
	// SCOM's own form needs no rewriting. Other forms do not go to package time unchecked, because it
	// also accepts a comma, an hour of one digit, and offsets that no zone has.
	var t time.Time
	const fractionAt = len("2006-01-02T15:04:05")
	if len(s) > fractionAt && s[fractionAt] == '.' && s[len(s)-1] == 'Z' && t.UnmarshalText(s) == nil {
		return t, true
	}

	part := isoTime.FindStringSubmatch(string(s))
	if part == nil {
		return parseDotNetDate(string(s))
	}
	text := fmt.Sprintf("%s-%s-%sT%s:%s:%s.%s%s%s:%s", part[1], part[2], part[3], part[4], part[5], part[6],
		cmp.Or(part[7], "0"), cmp.Or(part[8], "+"), cmp.Or(part[9], "00"), cmp.Or(part[10], "00"))
	t, err := time.Parse(time.RFC3339, text)
	return t.UTC(), err == nil
}

// isoTime matches the parts of a time, from the year to the minutes of the offset.
var isoTime = regexp.MustCompile(`^\s*(\d{4})\s*-\s*(\d\d)\s*-\s*(\d\d)(?:\s*[Tt]|\s)` +
	`\s*(\d\d)\s*:\s*(\d\d)\s*:\s*(\d\d)\s*(?:\.\s*(\d+))?` +
	`\s*(?:[Zz]|([+-])\s*(0\d|1[0-4])\s*:?\s*([0-5]\d))?\s*$`)

// parseDotNetDate parses /Date(1650000000000)/, the old JSON form of .NET. An offset inside it is
// ignored, since it only says how to display the time.
func parseDotNetDate(s string) (time.Time, bool) {
	s, ok1 := strings.CutPrefix(strings.TrimSpace(s), "/Date(")
	s, ok2 := strings.CutSuffix(s, ")/")
	if !ok1 || !ok2 {
		return time.Time{}, false
	}
	if i := strings.LastIndexAny(s, "+-"); i > 0 {
		s = s[:i]
	}
	ms, err := strconv.ParseInt(s, 10, 64)
	const maxMillis = 253402300799999 // 9999-12-31T23:59:59.999Z, the latest time in .NET
	if err != nil || ms < 0 || ms > maxMillis {
		return time.Time{}, false
	}
	return time.UnixMilli(ms).UTC(), true
}
