package normalise

import (
	"encoding/json/jsontext"
	"strings"
	"time"
)

// AppendString appends s as a JSON string. Invalid UTF-8 becomes U+FFFD, because one such byte
// would make Moogsoft's receiver (the LAM) reject the whole batch. U+2028 and U+2029 are escaped
// because older JavaScript, in which the LAM's scripts run, treats them as line ends.
func AppendString(dst []byte, s string) []byte {
	start := len(dst)
	dst, _ = jsontext.AppendQuote(dst, s) // the only possible error is the invalid UTF-8
	// AppendQuote takes no options. The UTF-8 of both line ends begins with this byte.
	if strings.IndexByte(s, "\u2028"[0]) >= 0 {
		dst, _ = jsontext.AppendFormat(dst[:start], dst[start:], jsontext.EscapeForJS(true))
	}
	return dst
}

// appendOrNull appends s as a JSON string, or null if s is empty, so that a receiver can test
// whether a field such as the owner is set.
func appendOrNull(dst []byte, s string) []byte {
	if s == "" {
		return append(dst, "null"...)
	}
	return AppendString(dst, s)
}

// appendEscaped appends s as a part of a JSON string, without quotation marks.
func appendEscaped(dst []byte, s string) []byte {
	start := len(dst)
	dst = AppendString(dst, s)
	return append(dst[:start], dst[start+1:len(dst)-1]...)
}

// escapedLen returns how many bytes appendEscaped would append for s.
func escapedLen(s string) int { return len(appendEscaped(make([]byte, 0, 512), s)) }

func appendList(dst []byte, list []string) []byte {
	dst = append(dst, '[')
	for i, s := range list {
		if i > 0 {
			dst = append(dst, ',')
		}
		dst = AppendString(dst, s)
	}
	return append(dst, ']')
}

// AppendTime appends t as a JSON string in UTC, with the precision of SCOM's database: always
// milliseconds, and further digits only if they are not zero. The zero time is appended as null.
func AppendTime(dst []byte, t time.Time) []byte {
	if t.IsZero() {
		return append(dst, "null"...)
	}

	// RFC3339Nano is much faster than a layout with three digits, but drops trailing zeros. An added
	// nanosecond keeps them, and is then cut off.
	if t.Nanosecond()%int(time.Millisecond) == 0 {
		dst = t.UTC().Add(time.Nanosecond).AppendFormat(append(dst, '"'), time.RFC3339Nano)
		return append(dst[:len(dst)-len("000001Z")], `Z"`...)
	}
	return append(t.UTC().AppendFormat(append(dst, '"'), time.RFC3339Nano), '"')
}
