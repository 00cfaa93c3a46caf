package v1

import (
	"strings"
	"time"

	"scomconnector/poller/kit/hostname"
)

// MuteSelection is what a mute covers. An alert must match each of Alert, Object and Destination
// that is given, and one of the hosts if there are any.
type MuteSelection struct {
	Host        string        `json:"host,omitempty"`        // a host name or a pattern such as web*, as in the setting Computers
	Hosts       hostname.List `json:"hosts,omitzero"`        // several hosts, each written like Host
	Alert       string        `json:"alert,omitempty"`       // the alert's whole name, in any letter case
	Object      string        `json:"object,omitempty"`      // the whole object as an alert's title shows it, in any letter case
	Destination string        `json:"destination,omitempty"` // name of the only destination that is muted
	All         bool          `json:"all,omitempty"`         // confirms that every alert is to be muted
	// Alarms mutes the alarms that the connector raises about itself: scom-outage, scom-logon,
	// noleader, and destination-outage unless the failing destination is a pager. If no other field
	// but Destination is set, the mute covers only these alarms, and no alert.
	Alarms bool `json:"alarms,omitempty"`
}

// SetHosts replaces the selection's hosts. A single host becomes Host.
func (s *MuteSelection) SetHosts(hosts []string) {
	s.Host = ""
	s.Hosts = hostname.NewList(hosts...)
	if len(hosts) == 1 && hosts[0] != "" { // an empty Host would select every host
		s.Host = hosts[0]
		s.Hosts = hostname.List{}
	}
}

// HostNames returns Host and Hosts as one list.
func (s MuteSelection) HostNames() []string {
	if s.Host == "" {
		return s.Hosts.Names()
	}
	return append([]string{s.Host}, s.Hosts.Names()...)
}

// isNarrowed reports whether the selection has a host, an alert's name or an object.
func (s MuteSelection) isNarrowed() bool {
	return s.Host != "" || !s.Hosts.IsZero() || s.Alert != "" || s.Object != ""
}

// MutesAlerts reports whether the selection covers alerts, and not just alarms.
func (s MuteSelection) MutesAlerts() bool {
	return s != MuteSelection{Destination: s.Destination, Alarms: true}
}

// maxDescribedHosts keeps the description of a list of hosts to one line.
const maxDescribedHosts = 2

// String describes the selection, such as `alerts on web01 at pagerduty`.
func (s MuteSelection) String() string {
	const alarms = "the alarms about outages"
	text := "all alerts"
	if s.isNarrowed() {
		text = "alerts"
	}
	if s.Alert != "" {
		text += ` named "` + s.Alert + `"`
	}
	if s.Object != "" {
		text += ` of "` + s.Object + `"`
	}
	if hosts := s.HostNames(); len(hosts) > 0 {
		text += " on " + strings.TrimSuffix(hostname.Summary(hosts, maxDescribedHosts), ".") // a mute ignores a final dot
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

// AtEnd selects which of the open, muted alerts are sent when their mute ends. In SCOM, a monitor's
// alert closes when the monitor recovers, but a rule's alert stays open after its failure is over.
type AtEnd string

// The choices of AtEnd. The empty string means AtEndAll.
const (
	AtEndAll AtEnd = "all"
	// With AtEndMonitors, a destination that pages people gets only the alerts of monitors. A rule
	// that failed during the mute pages at its next failure.
	AtEndMonitors AtEnd = "monitors"
)

const scheduledNote = "A pager skips the alerts that are Scheduled in SCOM by then."

// Effect returns whole sentences on the alerts that are sent when a mute with this choice ends.
func (a AtEnd) Effect() string {
	if a == AtEndMonitors {
		return "When the mute ends, a pager gets the open alerts of monitors. " +
			"A rule that failed during the mute pages at its next failure. " +
			"Other destinations get all open alerts that the mute held back. " + scheduledNote
	}
	return "When the mute ends, the open alerts that it held back are sent, also those of rules whose failure is over. " +
		scheduledNote
}

// RepeatsNote tells the user how a mute treats the repeats of a SCOM rule's alert that was sent.
const RepeatsNote = "If a rule's alert was already sent, the mute holds back its next failure like a new alert."

// Mute suppresses alerts for a period. It is set by an operator, or is a weekly window in the
// settings.
type Mute struct {
	ID string `json:"id"`
	MuteSelection
	// From and Until bound the mute. For a window, they bound its current period, or else its next.
	From     time.Time `json:"from"`
	Until    time.Time `json:"until"`
	Active   bool      `json:"active"`             // the mute has begun, and not ended
	AtEnd    AtEnd     `json:"atEnd,omitempty"`    // left out for AtEndAll
	Schedule string    `json:"schedule,omitempty"` // set for a window, such as "Mon-Fri 08:00-18:00 Europe/Berlin"
	By       string    `json:"by,omitempty"`       // who set the mute
	Comment  string    `json:"comment,omitempty"`  // the operator's note
	// NextException is the next day, in its zone, on which a window does not begin.
	NextException Date `json:"nextException,omitempty"`
	// HeldBack counts the open alerts that will be sent when the mute ends, including alerts whose
	// reminder the mute postpones. An alert under several mutes counts for the mute that ends last.
	// HeldBack is nil if the leader has not reported a count.
	HeldBack *int `json:"heldBack,omitempty"`
	// Warning is set only in the response that changes the mute, for example if a node has not
	// received that change. It is not a slice, because a Mute must stay comparable.
	Warning string `json:"warning,omitempty"`
}

// Date is a day such as "2027-03-26", or empty.
type Date string

// DateOf returns the day of t. It is empty for the zero time.
func DateOf(t time.Time) Date {
	if t.IsZero() {
		return ""
	}
	return Date(t.Format(time.DateOnly))
}

// InWords returns a text such as "Fri 26 March 2027", in which a swapped day and month would show.
func (d Date) InWords() string {
	t, err := time.Parse(time.DateOnly, string(d))
	if err != nil {
		return ""
	}
	return t.Format("Mon 2 January 2006")
}

// MuteList lists the mutes that have not ended, active mutes first.
type MuteList struct {
	Mutes []Mute `json:"mutes"`
}

// ComputerList has the computers that SCOM lists, in lower case and without their domains. It has
// none if SCOM's list cannot be read.
type ComputerList struct {
	Computers []string `json:"computers"`
}

// MuteOrder is a request to create a mute. Either Until or Seconds must be set.
type MuteOrder struct {
	MuteSelection
	// Group adds the computers that this SCOM group has now to the hosts.
	Group   string    `json:"group,omitempty"`
	Comment string    `json:"comment,omitempty"`
	From    time.Time `json:"from,omitzero"` // zero means now, by the leader's clock
	Until   time.Time `json:"until,omitzero"`
	Seconds int64     `json:"seconds,omitempty"` // duration of the mute, counted from From
	AtEnd   AtEnd     `json:"atEnd,omitempty"`
}
