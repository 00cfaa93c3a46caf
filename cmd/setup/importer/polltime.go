package importer

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/kit/certfile"
)

// parsePollTime returns the position in SCOMLastPollTime.json. The file's format is not documented,
// so every value that could be a time is considered, and the earliest wins. Reading too much only
// repeats events, which Moogsoft merges, but reading too little loses alerts. If the chosen time
// has no zone, zoneless is its text.
func parsePollTime(text []byte, now time.Time) (position time.Time, zoneless string, err error) {
	dec := json.NewDecoder(bytes.NewReader(certfile.Decode(text)))
	dec.UseNumber()
	var earliest time.Time
	for {
		tok, err := dec.Token()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return time.Time{}, "", fmt.Errorf("it is not JSON: %w", err)
		}
		candidates, zonelessText := possibleTimes(tok)
		for _, at := range candidates {
			if at.After(now.Add(24*time.Hour)) || at.Before(now.AddDate(-5, 0, 0)) {
				continue // implausible for a connector that ran recently
			}
			if earliest.IsZero() || at.Before(earliest) {
				earliest = at
				zoneless = zonelessText
			}
		}
	}
	if earliest.IsZero() {
		return earliest, "", errors.New("there is no time of the last five years in it")
	}
	return earliest.UTC(), zoneless, nil
}

var dotNetDate = regexp.MustCompile(`^\\?/Date\((-?\d+)([+-]\d{4})?\)\\?/$`)

// zonedLayouts are the formats with a time zone that .NET writes.
var zonedLayouts = []string{time.RFC3339Nano, "2006-01-02 15:04:05Z07:00", "2006-01-02T15:04:05Z0700",
	"2006-01-02 15:04:05 Z07:00", "1/2/2006 15:04:05 Z07:00", time.RFC1123}

// maxZoneOffset is the offset of the easternmost time zone. A time without a zone is read in that
// zone, which makes it as early as possible.
const maxZoneOffset = 14 * time.Hour

// possibleTimes returns the times that a JSON value could mean. zoneless is the value's text if it
// has no time zone.
func possibleTimes(tok json.Token) (times []time.Time, zoneless string) {
	switch v := tok.(type) {
	case json.Number:
		n, err := v.Int64()
		if err != nil {
			return nil, ""
		}
		const ticksAtEpoch = 621355968000000000 // .NET counts ticks of 100 ns from the year 1
		return []time.Time{time.Unix(n, 0), time.UnixMilli(n), time.Unix(0, (n-ticksAtEpoch)*100)}, ""
	case string:
		v = strings.TrimSpace(v)
		if m := dotNetDate.FindStringSubmatch(v); m != nil {
			ms, err := strconv.ParseInt(m[1], 10, 64)
			if err != nil {
				return nil, ""
			}
			return []time.Time{time.UnixMilli(ms)}, ""
		}
		for _, layout := range zonedLayouts {
			if at, err := time.Parse(layout, v); err == nil {
				return []time.Time{at}, ""
			}
		}
		return parseZoneless(v), v
	}
	return nil, ""
}

// parseZoneless returns the earliest meaning of text in each date format that matches it.
func parseZoneless(text string) []time.Time {
	var times []time.Time
	for _, day := range []string{"2006-01-02", "2006/1/2", "1/2/2006", "2/1/2006", "1-2-2006", "2-1-2006", "2.1.2006"} {
		for _, clock := range []string{"T15:04:05", " 15:04:05", " 3:04:05 PM", " 15:04", " 3:04 PM"} {
			if at, err := time.Parse(day+clock, text); err == nil {
				times = append(times, at.Add(-maxZoneOffset))
			}
		}
	}
	return times
}
