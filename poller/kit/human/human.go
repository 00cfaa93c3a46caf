// Package human formats values for people, so that one value reads the same on the page, in the log
// and on the command line. Packages in api, cluster, cmd, poller and publisher use it.
package human

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"
)

type integer interface {
	~int | ~int32 | ~int64 | ~uint32 | ~uint64
}

// Duration formats a length of time: 45 s, 2 min 33 s, 29 min, 3 h 5 min, 2 days. A negative
// duration is 0 s. The results must not change, because the public API (v1.Span) promises them.
func Duration(d time.Duration) string {
	const day = 24 * time.Hour
	d = max(d, 0).Round(time.Second)
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", d/time.Second)
	case d < 10*time.Minute && d%time.Minute != 0:
		return fmt.Sprintf("%d min %d s", d/time.Minute, d%time.Minute/time.Second)
	case d < time.Hour:
		return fmt.Sprintf("%d min", d/time.Minute)
	case d < 2*day && d%time.Hour >= time.Minute:
		return fmt.Sprintf("%d h %d min", d/time.Hour, d%time.Hour/time.Minute)
	case d < 2*day:
		return fmt.Sprintf("%d h", d/time.Hour)
	}
	return fmt.Sprintf("%d days", d/day)
}

// Ago formats t relative to now, such as "5 min ago".
func Ago(now, t time.Time) string {
	d := now.Sub(t)
	switch {
	case t.IsZero():
		return "never"
	case d < -5*time.Second:
		return "in " + Duration(-d)
	case d < time.Second:
		return "just now"
	}
	return Duration(d) + " ago"
}

// Number groups the digits of an integer by thousands. It takes any type, because templates call it.
func Number(n any) string {
	digits := fmt.Sprint(n)
	for i := len(digits) - 3; i > 0 && digits[i-1] != '-'; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}

// Size formats a number of bytes, rounded down. MB and GB are powers of 1,024 too, as on Windows
// and in the settings.
func Size[N ~int | ~int64 | ~uint64](bytes N) string {
	switch mb := bytes >> 20; {
	case mb < 1:
		return Number(bytes>>10) + " KiB"
	case mb < 10<<10:
		return Number(mb) + " MB"
	}
	return Number(bytes>>30) + " GB"
}

// Plural chooses the form that agrees with n.
func Plural[N integer](n N, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Count formats a number with its noun: 1 entry, 1,200 entries.
func Count[N integer](n N, one, many string) string { return Number(n) + " " + Plural(n, one, many) }

// List enumerates items with a conjunction before the last one: a, b and c.
func List(items []string, conjunction string) string {
	last := len(items) - 1
	if last < 1 {
		return strings.Join(items, "")
	}
	return strings.Join(items[:last], ", ") + " " + conjunction + " " + items[last]
}

// Join is strings.Join without the empty parts.
func Join(separator string, parts ...string) string {
	return strings.Join(slices.DeleteFunc(slices.Clone(parts), func(s string) bool { return s == "" }), separator)
}

// Sentence adds a full stop unless the text ends with a full stop or an exclamation mark. It is for
// sentences that end with a quoted text.
func Sentence(text string) string {
	text = strings.TrimRight(text, " ")
	if strings.HasSuffix(text, ".") || strings.HasSuffix(text, "!") {
		return text
	}
	return text + "."
}

// Clip shortens a text to at most limit characters, including an ellipsis that marks the cut. The
// limit must be positive.
func Clip(text string, limit int) string {
	if utf8.RuneCountInString(text) <= limit {
		return text
	}
	return string([]rune(text)[:limit-1]) + "…"
}

// Truncate shortens a text to at most limit bytes of valid UTF-8, without an ellipsis. It is for
// storage limits; messages use Clip.
func Truncate(text string, limit int) string {
	return strings.ToValidUTF8(text[:min(len(text), limit)], "")
}

// Wrap breaks a text into lines of width columns. It indents all lines but the first, which the
// caller has indented. A word that is longer than a line stays whole.
func Wrap(text string, indent, width int) string {
	var b strings.Builder
	column := indent
	for i, word := range strings.Fields(text) {
		n := utf8.RuneCountInString(word)
		switch {
		case i > 0 && column+1+n > width:
			fmt.Fprintf(&b, "\n%*s", indent, "")
			column = indent
		case i > 0:
			b.WriteByte(' ')
			column++
		}
		b.WriteString(word)
		column += n
	}
	return b.String()
}

// UTC formats a time for use in a sentence, to the second.
func UTC(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") }

// NodeWithHost formats a node's name with its host: "secondary (scomc2.contoso.com)".
func NodeWithHost(node, host string) string {
	if host == "" || strings.EqualFold(host, node) {
		return node
	}
	return node + " (" + host + ")"
}
