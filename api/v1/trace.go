package v1

import (
	"cmp"
	"strings"
	"time"
)

// The values of TracedAlert.Fate: the outcome of an alert at one destination.
const (
	TracedHeld       = "held"       // filtered out: the destination does not select the alert
	TracedMuted      = "muted"      // the alert is muted, or ended during a mute
	TracedSummarised = "summarised" // the alert is held back, and a summary stands for it
	TracedWaiting    = "waiting"    // not delivered yet: for example queued, on hold, or retried
	TracedParked     = "parked"     // the alert was rejected permanently, and is kept for an operator
	TracedLate       = "late"       // delivered more than a minute late
	TracedDelivered  = "delivered"  // delivered, and not late
	TracedQuiet      = "quiet"      // there was nothing that the destination needed
	TracedNone       = "none"       // no outcome is known, for example because the record has no entry
)

// The values of TracedAlert.Delivery and TracedAlert.LatestDelivery.
const (
	DeliveryConfirmed = "delivered"     // the record shows that the destination accepted the alert
	DeliveryNone      = "not_delivered" // no acceptance is recorded, and none can have been missed
	// No acceptance is recorded, but the alert may have arrived: for example, a request got no
	// response, or the record has a gap.
	DeliveryUnconfirmed = "unconfirmed"
)

// TracedNoPager limits a search to the alerts with TracedAlert.NoPager. It is no Fate, because it
// depends on all destinations.
const TracedNoPager = "no-pager"

// Severities lists the values of TraceQuery.Severity.
var Severities = []string{"Error", "Warning", "Information"}

// Traces lists the outcomes to which a search can be limited.
var Traces = []string{
	TracedHeld, TracedMuted, TracedSummarised, TracedWaiting, TracedParked, TracedLate, TracedDelivered, TracedQuiet,
	TracedNoPager,
}

// TraceQuery searches the record of alerts: a node's log of each alert change that was read from
// SCOM, and of its outcome at each destination.
type TraceQuery struct {
	// Text is the user's search: parts of a host, name, object or ID, and a time such as 02:10 or
	// 2026-01-31T02:10.
	Text string    `json:"text,omitempty"`
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	What string    `json:"what,omitempty"` // one of Traces; empty means any outcome
	// Destination limits the result to this destination. Without Text or What, it also leaves out
	// the alerts that the destination does not select.
	Destination string `json:"destination,omitempty"`
	Severity    string `json:"severity,omitempty"` // one of Severities; empty means any
	// Open limits the result to open alerts, without SCOM's events.
	Open bool `json:"open,omitempty"`
	// AllDestinations also returns the other destinations' results for each alert that matches
	// What and Destination.
	AllDestinations bool `json:"allDestinations,omitempty"`
	// Zone is the user's time zone, for typed and displayed times. It defaults to the node's zone.
	// If the node recognises a name such as Europe/Berlin, it follows daylight saving time and
	// ignores Offset.
	Zone   string `json:"zone,omitempty"`
	Offset int    `json:"offset,omitempty"` // the zone's offset, in minutes east of UTC
}

// HasLimits reports whether the query selects alerts by anything but its Text.
func (q TraceQuery) HasLimits() bool {
	return q.What+q.Destination+q.Severity != "" || q.Open || !q.From.IsZero() || !q.To.IsZero()
}

// Trace is the response to a TraceQuery. Its texts are for display, with code between backticks.
type Trace struct {
	Query    string        `json:"query"`
	Summary  string        `json:"summary"`
	Now      string        `json:"now"`            // why the newest alerts are not in the record yet; empty if it is up to date
	Alerts   []TracedAlert `json:"alerts"`         // undelivered alerts first, then late alerts
	More     int           `json:"more"`           // alerts that were found and are not listed
	Searched string        `json:"searched"`       // the extent of the search, in words
	Since    time.Time     `json:"since,omitzero"` // the beginning of the record
	// Summarised lists all alerts that a summary holds now, if the query is that summary's ID.
	Summarised []SummarisedAlert `json:"summarised,omitempty"`
}

// SummarisedAlert is an alert that a summary stands for.
type SummarisedAlert struct {
	Alert string `json:"alert"`
	Title string `json:"title"`
}

// ByAlert splits Alerts into the lines of each alert.
func (t Trace) ByAlert() (alerts [][]TracedAlert) {
	begin := 0
	for end := 1; end <= len(t.Alerts); end++ {
		if end == len(t.Alerts) || t.Alerts[end].Alert != t.Alerts[begin].Alert {
			alerts = append(alerts, t.Alerts[begin:end])
			begin = end
		}
	}
	return alerts
}

// Two values of TracedAlert.Word, the outcome's label. Both mean that the destination has the
// alert. They can accompany another Fate than TracedDelivered, because Fate refers to the alert's
// last change, which may not have been sent.
const (
	WordDelivered = "Delivered"
	WordReminded  = "Reminder sent" // the last event that the destination accepted was a reminder
)

// TracedAlert is the outcome and the timeline of one alert at one destination.
type TracedAlert struct {
	Alert    string `json:"alert"` // the alert's ID; empty if there is none
	Pipeline string `json:"pipeline"`
	Fate     string `json:"fate"` // outcome of the alert's last change: one of Traces, or TracedNone
	Word     string `json:"word"` // the outcome's label for display, such as "Delivered late" or "Filtered out"
	Name     string `json:"name"`
	Host     string `json:"host"`
	// The affected object, such as a disk; empty if it only repeats the host, or is unknown.
	Object   string `json:"object,omitempty"`
	Severity string `json:"severity,omitempty"` // severity in SCOM; empty if unknown
	// About gives the alert's severity, priority, time of creation, and whether it is open, in
	// words.
	About    string       `json:"about"`
	Answer   string       `json:"answer"`             // a sentence on whether, and since when, the destination has the alert
	Why      string       `json:"why"`                // the reason for the outcome
	Do       string       `json:"do"`                 // the action for the operator
	Settings uint64       `json:"settings,omitempty"` // version of the settings that filtered the alert out
	Steps    []TracedStep `json:"steps"`

	// Delivery is DeliveryConfirmed if the destination has accepted any version of the alert, and
	// otherwise DeliveryNone or DeliveryUnconfirmed. Delivered is the newest accepted version.
	Delivery  string        `json:"delivery"`
	Delivered TracedVersion `json:"delivered,omitzero"`
	ToldAt    time.Time     `json:"toldAt,omitzero"` // when the destination first accepted the alert
	// Latest is the newest known version of the alert. LatestDelivery is like Delivery, but for
	// that version alone.
	Latest         TracedVersion `json:"latest,omitzero"`
	LatestDelivery string        `json:"latestDelivery"`
	Removed        bool          `json:"removed,omitempty"` // the destination is no longer in the settings
	// NoPager is set in each line of an alert of severity Error that no destination which pages selects.
	NoPager bool `json:"noPager,omitempty"`

	// Link is the URL of the alert in SCOM's web console. It is empty for one of SCOM's events, and
	// if no web console is known.
	Link string `json:"link,omitempty"`
	// Description is read from SCOM, and may be shortened. It is set only in the first result of a
	// search by ID.
	Description string `json:"description,omitempty"`
}

// Destination returns the destination's name: Pipeline without the stream.
func (a *TracedAlert) Destination() string {
	_, name, _ := strings.Cut(a.Pipeline, "/")
	return cmp.Or(name, a.Pipeline)
}

// TracedVersion is one state of an alert in SCOM.
type TracedVersion struct {
	LastModified time.Time `json:"lastModified"`
	State        uint8     `json:"state"` // resolution state; 255 is closed
}

// TracedStep is one entry in the timeline of a traced alert.
type TracedStep struct {
	At    time.Time `json:"at"`
	Clock string    `json:"clock"` // At, formatted in the user's time zone
	Text  string    `json:"text"`
}
