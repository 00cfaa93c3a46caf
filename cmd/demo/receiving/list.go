package receiving

import (
	"iter"
	"strings"

	"scomconnector/poller/kit/human"
)

// The length of a list. The open alerts of a storm are only counted.
const (
	listedOpen   = 15
	listedClosed = 5
)

// entry is an alert in Moogsoft, or an incident in PagerDuty.
type entry struct {
	AlertID  string // in SCOM; empty for the connector's own alarms
	Number   int
	Title    string
	Place    string // if the title does not say it
	Text     string
	Severity string
	State    string // in the destination's words
	Closed   bool
	Links    []link
}

type link struct{ Label, URL string }

// Tone is the entry's colour in the style sheet.
func (e entry) Tone() string {
	if e.Closed {
		return "closed"
	}
	switch strings.ToLower(e.Severity) {
	case "critical", "major", "error":
		return "bad"
	case "minor", "warning":
		return "warn"
	}
	return ""
}

// list is the newest entries of a destination.
type list struct {
	Entries  []entry
	Open     string // their number, with the unlisted ones
	Unlisted string // the number of open ones that are left out; empty: none
}

// listOf keeps the order, so that an entry stays in its place when it is closed. Only what is listed is read.
func listOf[T any](newestFirst iter.Seq2[int, T], isClosed func(T) bool, read func(T) entry) list {
	var l list
	var open, closed int
	for _, item := range newestFirst {
		var listed bool
		if isClosed(item) {
			closed++
			listed = closed <= listedClosed
		} else {
			open++
			listed = open <= listedOpen
		}
		if listed {
			l.Entries = append(l.Entries, read(item))
		}
	}
	l.Open = human.Number(open)
	if open > listedOpen {
		l.Unlisted = human.Number(open - listedOpen)
	}
	return l
}
