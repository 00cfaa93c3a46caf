package v1

import (
	"cmp"
	"strings"
	"unicode"

	"scomconnector/poller/kit/human"
)

// OneLine makes a stranger's text safe to show in a line of a log, a table or a sentence: it ends no line, moves no cursor, and does not turn
// the direction of writing.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		switch r {
		case '\n', '\r', '\t', '\u2028', '\u2029':
			return ' '
		}
		return r
	}, Harmless(text))
}

// Harmless is the same for a text of several lines.
func Harmless(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) && r != '\n' && r != '\t' || turning(r) {
			return '\uFFFD'
		}
		return r
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}

// turning reports whether a character turns the direction of what follows it: one in the name of an alert would write the rest of the line
// backwards.
func turning(r rune) bool { return '\u202a' <= r && r <= '\u202e' || '\u2066' <= r && r <= '\u2069' }

// AlertTitle names an alert in a sentence, "Disk is full" on sql07.contoso.com, as far as its name and host are known.
func AlertTitle(name, host, id string) string {
	const most = 80
	name, host = Clip(OneLine(name), most), Clip(OneLine(host), most)
	switch {
	case name != "" && host != "":
		return `"` + name + `" on ` + host
	case name != "":
		return `"` + name + `"`
	}
	return cmp.Or(OneLine(id), "a row without an id")
}

// Clip is the beginning of a text, in whole characters, and shows where it was cut.
func Clip(text string, most int) string { return human.Clip(text, most) }
