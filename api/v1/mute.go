package v1

import (
	"strings"
	"time"
)

// MuteSelection is what a mute covers. An alert must match each of Host, Alert, Object and
// Destination that is given.
type MuteSelection struct {
	Host        string `json:"host,omitempty"`   // as an entry of Computers
	Alert       string `json:"alert,omitempty"`  // the whole name, in any letter case
	Object      string `json:"object,omitempty"` // the whole object as an alert's title shows it, in any letter case
	Destination string `json:"destination,omitempty"`
	All         bool   `json:"all,omitempty"` // every alert is meant
	// Alarms covers scom-outage, scom-logon, noleader, and destination-outage of any destination
	// but a pager. With nothing but a Destination, the mute then covers no alert.
	Alarms bool `json:"alarms,omitempty"`
}

// MutesAlerts is false for a selection of alarms alone.
func (s MuteSelection) MutesAlerts() bool {
	return s != MuteSelection{Destination: s.Destination, Alarms: true}
}

// String says what is muted, such as `alerts on web01 at pagerduty`.
func (s MuteSelection) String() string {
	const alarms = "the alarms about outages"
	text := "all alerts"
	if s.Host != "" || s.Alert != "" || s.Object != "" {
		text = "alerts"
	}
	if s.Alert != "" {
		text += ` named "` + s.Alert + `"`
	}
	if s.Object != "" {
		text += ` of "` + s.Object + `"`
	}
	if s.Host != "" {
		text += " on " + strings.TrimSuffix(s.Host, ".") // a mute ignores a final dot
	}
	if !s.MutesAlerts() {
		text = alarms
	} else if s.Alarms {
		text += ", and " + alarms
	}
	if s.Destination != "" {
		text += " at " + s.Destination
	}
	return OneLine(text)
}

// AtEnd says which of the open alerts that a mute has held back are sent when the mute ends.
type AtEnd string

// The choices of AtEnd. The empty string means AtEndAll.
const (
	AtEndAll AtEnd = "all"
	// AtEndMonitors does not page for a rule's failures during the mute. The rule pages at its next failure.
	AtEndMonitors AtEnd = "monitors"
)

// Effect says in whole sentences what is sent when a mute with this choice ends.
func (a AtEnd) Effect() string {
	if a == AtEndMonitors {
		return "When the mute ends, a pager gets the open alerts of monitors. " +
			"A rule that failed during the mute pages at its next failure. " +
			"Other destinations get all open alerts that the mute held back."
	}
	return "When the mute ends, the open alerts that it held back are sent, also those of rules whose failure is over."
}

// RepeatsNote is true of an operator's mute with either AtEnd. It is not true of a weekly window,
// which with AtEndAll sends such a repeat at its end.
const RepeatsNote = "If a rule's alert was already sent, its repeats during the mute are dropped. " +
	"It pages at the rule's next failure after the mute, if the destination has RemindMinutes."

// Mute is an operator's mute, or a weekly window of the settings.
type Mute struct {
	ID string `json:"id"`
	MuteSelection
	// From and Until are of a window's present period, or else of its next one.
	From     time.Time `json:"from"`
	Until    time.Time `json:"until"`
	Active   bool      `json:"active"`             // it has begun
	AtEnd    AtEnd     `json:"atEnd,omitempty"`    // left out for AtEndAll
	Schedule string    `json:"schedule,omitempty"` // set for a window, such as "Mon-Fri 08:00-18:00 Europe/Berlin"
	By       string    `json:"by,omitempty"`
	Comment  string    `json:"comment,omitempty"`
	// HeldBack counts the open alerts that are sent at its end, also as a postponed reminder. An alert
	// under several mutes counts for the one that ends last. It is nil if the leader has not reported it.
	HeldBack *int `json:"heldBack,omitempty"`
	// Warning is set only in the response to a change, such as for a node that has not received it.
	// It is a string and not a list, because a Mute must stay comparable.
	Warning string `json:"warning,omitempty"`
}

// MuteList is the mutes that have not ended, the active ones first.
type MuteList struct {
	Mutes []Mute `json:"mutes"`
}

// MuteOrder asks for a mute. It has either Until or Seconds.
type MuteOrder struct {
	MuteSelection
	Comment string    `json:"comment,omitempty"`
	From    time.Time `json:"from,omitzero"` // zero: now, by the leader's clock
	Until   time.Time `json:"until,omitzero"`
	Seconds int64     `json:"seconds,omitempty"` // counted from From
	AtEnd   AtEnd     `json:"atEnd,omitempty"`
}

// IsExtended reports whether the order needs a field that nodes of 0.6.0 do not know.
func (o MuteOrder) IsExtended() bool { return o.Object != "" || o.AtEnd == AtEndMonitors }
