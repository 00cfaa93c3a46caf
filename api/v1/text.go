package v1

import (
	"cmp"
	"strings"
	"time"
	"unicode"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// OneLine makes untrusted text safe to show in one line of a log, a table or a sentence. The result
// cannot break the line, move the cursor or change the direction of writing.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		switch r {
		case '\n', '\r', '\t', '\u2028', '\u2029':
			return ' '
		}
		return r
	}, Harmless(text))
}

// Harmless replaces the control characters in untrusted text, including those that change the
// direction of writing. It keeps line breaks and tabs.
func Harmless(text string) string {
	return strings.Map(func(r rune) rune {
		isUnsafeControl := unicode.IsControl(r) && r != '\n' && r != '\t'
		if isUnsafeControl || isBidiControl(r) {
			return '\uFFFD'
		}
		return r
	}, strings.ReplaceAll(text, "\r\n", "\n"))
}

// isBidiControl reports whether r changes the direction of writing. In an alert's name, such a
// character could reverse the rest of the line.
func isBidiControl(r rune) bool {
	isEmbeddingOrOverride := '\u202a' <= r && r <= '\u202e'
	isIsolate := '\u2066' <= r && r <= '\u2069'
	return isEmbeddingOrOverride || isIsolate
}

// AlertTitle names an alert for use in a sentence, such as `"Disk is full" on sql07.contoso.com`.
// It falls back to the ID if the name is unknown.
func AlertTitle(name, host, id string) string {
	return quotedTitle(name, host, "", id)
}

// quotedTitle returns the alert's title with the name in quotation marks, which set it off from the
// surrounding sentence.
func quotedTitle(name, host, object, id string) string {
	if name == "" {
		return cmp.Or(OneLine(id), "a row without an id")
	}
	const limit = 80
	return alert.ClippedTitle(`"`+Clip(OneLine(name), limit)+`"`, OneLine(host), OneLine(object), limit, limit)
}

// Title names the alert as AlertTitle does, followed by its object.
func (h HeldAlert) Title() string { return quotedTitle(h.Name, h.Host, h.Object, h.Alert) }

// Title names the alert as AlertTitle does, followed by its object.
func (r RefusedAlert) Title() string { return quotedTitle(r.Name, r.Host, r.Object, r.Alert) }

// Title names the alert as AlertTitle does, followed by its object.
func (e ParkedEntry) Title() string { return quotedTitle(e.Name, e.Host, e.Object, e.Alert) }

// Title names the alert as AlertTitle does, followed by its object.
func (a SimulatedAlert) Title() string { return quotedTitle(a.Name, a.Host, a.Object, a.Alert) }

// Title names the alert as AlertTitle does, followed by its object.
func (m SimulatedMessage) Title() string { return quotedTitle(m.Name, m.Host, m.Object, m.Alert) }

// Title returns the alert's title as pagers and chats show it. The ID replaces an unknown name.
func (a *TracedAlert) Title() string {
	const limit = alert.MaxTitleLength
	name := Clip(OneLine(cmp.Or(a.Name, a.Alert)), limit)
	return alert.ClippedTitle(name, OneLine(a.Host), OneLine(a.Object), limit, limit)
}

// Clip shortens text at a character boundary, and marks the cut.
func Clip(text string, limit int) string { return human.Clip(text, limit) }

// Span formats a duration for display: 45 s, 2 min 33 s, 29 min, 3 h 5 min, 2 days.
func Span(d time.Duration) string { return human.Duration(d) }
