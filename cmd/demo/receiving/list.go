package receiving

import (
	"iter"
	"strings"

	"scomconnector/poller/kit/human"
)

// Limits of a destination's list. Further open alerts, as in a storm, are only counted.
const (
	maxListedOpen   = 15
	maxListedClosed = 5
)

// entry is an alert in Moogsoft, or an incident in PagerDuty.
type entry struct {
	AlertID  string // the ID in SCOM; empty for the connector's own alarms
	Number   int    // the destination's own number for the entry
	Title    string
	Place    string // server and object, if the title does not name them
	Text     string
	Severity string
	State    string // the destination's term for the state
	Closed   bool
	Links    []link
}

type link struct{ Label, URL string }

// Tone returns the entry's colour in the style sheet.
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

// entryList holds the newest entries of a destination, for the template.
type entryList struct {
	Entries  []entry
	Open     string // formatted count of all open entries, including unlisted ones
	Unlisted string // formatted count of the open entries that are not listed; empty if there are none
}

// newEntryList lists the newest open and closed items. It keeps their order, so that an entry stays
// in its place when it is closed. It calls toEntry only for the listed items.
func newEntryList[T any](newestFirst iter.Seq2[int, T], isClosed func(T) bool, toEntry func(T) entry) entryList {
	var list entryList
	var open, closed int
	for _, item := range newestFirst {
		var listed bool
		if isClosed(item) {
			closed++
			listed = closed <= maxListedClosed
		} else {
			open++
			listed = open <= maxListedOpen
		}
		if listed {
			list.Entries = append(list.Entries, toEntry(item))
		}
	}

	list.Open = human.Number(open)
	if open > maxListedOpen {
		list.Unlisted = human.Number(open - maxListedOpen)
	}
	return list
}
