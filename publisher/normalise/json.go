package normalise

import (
	"math/bits"
	"time"
	"unicode/utf8"
)

const hexDigits = "0123456789abcdef"

// isPlainByte marks the ASCII bytes that need no escaping in a JSON string.
var isPlainByte = func() (t [256]bool) {
	for b := 0x20; b < utf8.RuneSelf; b++ {
		t[b] = b != '"' && b != '\\'
	}
	return t
}()

// AppendString appends s as a JSON string.
func AppendString(dst []byte, s string) []byte {
	dst = append(dst, '"')
	dst = appendEscaped(dst, s)
	return append(dst, '"')
}

// appendOrNull appends s as a JSON string, or null if s is empty, so that a receiver can test
// whether a field such as the owner is set.
func appendOrNull(dst []byte, s string) []byte {
	if s == "" {
		return append(dst, "null"...)
	}
	return AppendString(dst, s)
}

// appendEscaped appends s as the contents of a JSON string. Invalid UTF-8 becomes U+FFFD, because
// one such byte would make Moogsoft's receiver (the LAM) reject the whole batch. U+2028 and U+2029
// are escaped because older JavaScript, in which the LAM's scripts run, treats them as line ends.
func appendEscaped(dst []byte, s string) []byte {
	copied := 0
	for i := 0; i < len(s); {
		i += plainPrefixLen(s[i:])
		if i == len(s) {
			break
		}
		b := s[i]
		if b < utf8.RuneSelf {
			dst = append(dst, s[copied:i]...)
			dst = appendEscapedByte(dst, b)
			i++
			copied = i
			continue
		}

		r, size := utf8.DecodeRuneInString(s[i:])
		switch {
		case r == utf8.RuneError && size == 1:
			dst = append(append(dst, s[copied:i]...), "\uFFFD"...)
			copied = i + size
		case r == '\u2028' || r == '\u2029':
			dst = append(append(dst, s[copied:i]...), `\u202`...)
			dst = append(dst, hexDigits[r&0xF])
			copied = i + size
		}
		i += size
	}
	return append(dst, s[copied:]...)
}

// plainPrefixLen returns how many bytes at the beginning of s are ASCII that needs no escaping. It
// tests eight bytes at a time, because this is most of the cost of an event.
func plainPrefixLen(s string) int {
	const ones, highs = 0x0101010101010101, 0x8080808080808080
	i := 0
	for ; i+8 <= len(s); i += 8 {
		word := uint64(s[i]) | uint64(s[i+1])<<8 | uint64(s[i+2])<<16 | uint64(s[i+3])<<24 |
			uint64(s[i+4])<<32 | uint64(s[i+5])<<40 | uint64(s[i+6])<<48 | uint64(s[i+7])<<56
		quote := word ^ ones*'"'
		slash := word ^ ones*'\\'
		// In special, the high bit is set in each byte that is not plain. A borrow may also set it
		// in later bytes, so only the first one counts.
		if special := ((quote - ones) | (slash - ones) | (word - ones*0x20) | word) & highs; special != 0 {
			return i + bits.TrailingZeros64(special)/8
		}
	}
	for i < len(s) && isPlainByte[s[i]] {
		i++
	}
	return i
}

// appendEscapedByte appends the JSON escape sequence of a quotation mark, a backslash or a control
// character.
func appendEscapedByte(dst []byte, b byte) []byte {
	switch b {
	case '"', '\\':
		return append(dst, '\\', b)
	case '\n':
		return append(dst, `\n`...)
	case '\r':
		return append(dst, `\r`...)
	case '\t':
		return append(dst, `\t`...)
	}
	return append(dst, '\\', 'u', '0', '0', hexDigits[b>>4], hexDigits[b&0xF])
}

// escapedLen returns how many bytes appendEscaped would append for s.
func escapedLen(s string) int {
	n := 0
	for len(s) > 0 {
		escaped, size := firstRuneSizes(s)
		n += escaped
		s = s[size:]
	}
	return n
}

// firstRuneSizes returns the size in bytes of the first character of s, with and without escaping.
func firstRuneSizes(s string) (escaped, size int) {
	b := s[0]
	if isPlainByte[b] {
		return 1, 1
	}
	if b < utf8.RuneSelf {
		var buf [6]byte
		return len(appendEscapedByte(buf[:0], b)), 1
	}
	r, size := utf8.DecodeRuneInString(s)
	switch {
	case r == utf8.RuneError && size == 1:
		return len("\uFFFD"), 1
	case r == '\u2028' || r == '\u2029':
		return len(`\u2028`), size
	}
	return size, size
}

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

	t = t.UTC()
	year, month, day := t.Date()
	if year < 0 || year > 9999 {
		dst = t.AppendFormat(append(dst, '"'), "2006-01-02T15:04:05.000")
	} else {
		hour, minute, second := t.Clock()
		dst = appendTwoDigits(appendTwoDigits(append(dst, '"'), year/100), year%100)
		dst = appendTwoDigits(append(dst, '-'), int(month))
		dst = appendTwoDigits(append(dst, '-'), day)
		dst = appendTwoDigits(append(dst, 'T'), hour)
		dst = appendTwoDigits(append(dst, ':'), minute)
		dst = appendTwoDigits(append(dst, ':'), second)
		ms := t.Nanosecond() / 1e6
		dst = appendTwoDigits(append(dst, '.', '0'+byte(ms/100)), ms%100)
	}

	if rest := t.Nanosecond() % 1e6; rest != 0 {
		for div := 100_000; rest > 0; div /= 10 {
			dst = append(dst, '0'+byte(rest/div))
			rest %= div
		}
	}
	return append(dst, 'Z', '"')
}

// appendTwoDigits appends a number below 100, with a leading zero if needed.
func appendTwoDigits(dst []byte, n int) []byte { return append(dst, '0'+byte(n/10), '0'+byte(n%10)) }
