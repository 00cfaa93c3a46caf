package v1

import "time"

// The values of TracedAlert.Fate: the outcome of an alert at one destination.
const (
	TracedHeld      = "held"      // the setting Filter or Computers excludes the alert
	TracedMuted     = "muted"     // the alert is muted, or ended during a mute
	TracedWaiting   = "waiting"   // the destination is slow, down or rejecting the alert, or the pipeline is full
	TracedParked    = "parked"    // the alert was rejected permanently
	TracedLate      = "late"      // delivered more than a minute late
	TracedDelivered = "delivered" // delivered on time
	TracedQuiet     = "quiet"     // there was nothing new to send
	TracedNone      = "none"      // the record has no such alert, or no entry for this destination
)

// The values of TracedAlert.Delivery and TracedAlert.LatestDelivery.
const (
	DeliveryConfirmed   = "delivered"     // the destination's receipt is recorded
	DeliveryNone        = "not_delivered" // there is no receipt, no request without a response, and no gap in the record
	DeliveryUnconfirmed = "unconfirmed"   // there is no receipt, but the alert may have arrived
)

// Traces lists the outcomes to which a search can be limited.
var Traces = []string{TracedHeld, TracedMuted, TracedWaiting, TracedParked, TracedLate, TracedDelivered, TracedQuiet}

// TraceQuery searches the record of alerts, to find out what happened to them.
type TraceQuery struct {
	// Text is the user's search: parts of a host, name, object or ID, and a time such as 02:10 or
	// 2026-01-31T02:10.
	Text string    `json:"text,omitempty"`
	From time.Time `json:"from,omitzero"`
	To   time.Time `json:"to,omitzero"`
	What string    `json:"what,omitempty"` // one of Traces; empty means any outcome
	// Open limits the result to open alerts, without SCOM's events. Releases up to 0.5.0 ignore it.
	Open bool `json:"open,omitempty"`
	// AllDestinations also returns the other destinations' results for each alert that matches
	// What.
	AllDestinations bool `json:"allDestinations,omitempty"`
	// Zone is the user's time zone, for typed and displayed times. It defaults to the node's zone.
	// If the node recognises a name such as Europe/Berlin, it follows daylight saving time and
	// ignores Offset.
	Zone   string `json:"zone,omitempty"`
	Offset int    `json:"offset,omitempty"` // the zone's offset, in minutes east of UTC
}

// Trace is the response to a TraceQuery. Its texts are for display, with code between backticks.
type Trace struct {
	Query    string        `json:"query"`
	Summary  string        `json:"summary"`
	Now      string        `json:"now"`            // why the newest alerts are not in the record yet; empty if they are
	Alerts   []TracedAlert `json:"alerts"`         // undelivered alerts first, then late alerts
	More     int           `json:"more"`           // alerts that were found and are not listed
	Searched string        `json:"searched"`       // describes what was searched
	Since    time.Time     `json:"since,omitzero"` // the beginning of the record
}

// The values of TracedAlert.Word for an alert that has arrived in time, even if a later change was
// not sent.
const (
	WordDelivered = "Delivered"
	WordReminded  = "Reminder sent" // the last event was a reminder
)

// TracedAlert describes what happened to one alert at one destination.
type TracedAlert struct {
	Alert    string `json:"alert"` // the alert's ID; empty if there is none
	Pipeline string `json:"pipeline"`
	Fate     string `json:"fate"` // one of Traces, or TracedNone
	Word     string `json:"word"` // Fate, for display
	Name     string `json:"name"`
	Host     string `json:"host"`
	// The affected object, such as a disk; empty if it only repeats the host, or is unknown.
	Object   string `json:"object,omitempty"`
	Severity string `json:"severity,omitempty"` // severity in SCOM; empty if unknown
	// Describes the alert's severity, priority, time of creation, and whether it is open.
	About    string       `json:"about"`
	Answer   string       `json:"answer"`             // states whether, and since when, the destination has the alert
	Why      string       `json:"why"`                // the reason for the outcome
	Do       string       `json:"do"`                 // the action for the operator
	Settings uint64       `json:"settings,omitempty"` // version of the settings that filtered the alert out
	Steps    []TracedStep `json:"steps"`

	// Delivery states whether the destination has accepted any version of the alert. Delivered is
	// the newest version with a receipt.
	Delivery  string        `json:"delivery"`
	Delivered TracedVersion `json:"delivered,omitzero"`
	// Latest is the newest known version. LatestDelivery states whether the destination has
	// accepted that version.
	Latest         TracedVersion `json:"latest,omitzero"`
	LatestDelivery string        `json:"latestDelivery"`
	Removed        bool          `json:"removed,omitempty"` // the destination is no longer in the settings

	// Link is the alert's page in SCOM's web console. It is empty for an event, and if no web
	// console is known.
	Link string `json:"link,omitempty"`
	// Description is read from SCOM, and may be shortened. It is set only in the first result of a
	// search by ID.
	Description string `json:"description,omitempty"`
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
