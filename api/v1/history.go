package v1

import "time"

// NoNode is the Level of a period in which no node was running.
const NoNode Level = "none"

// History is the cluster's health and throughput over the last 24 hours and the last week. In its
// counts, a "change" is a new or modified alert in SCOM.
type History struct {
	Time  time.Time `json:"time"`           // when the response was made
	Since time.Time `json:"since,omitzero"` // start of the history; zero if there is no history yet
	// Spans cover the last 8 days, or the whole history if it is shorter, without gaps.
	Spans []HistorySpan `json:"spans"`
	// Slots cover the last 24 hours in quarters of an hour, including the current quarter.
	Slots []HistorySlot `json:"slots"`
	// FineSlots cover the whole history while it is too short to fill a chart with Slots.
	FineSlots   []HistorySlot `json:"fineSlots,omitempty"`
	FineMinutes int           `json:"fineMinutes,omitempty"` // length of each of the FineSlots
	// Faults are the faults of the last 8 days: first those that stopped delivery, then the others.
	// Each group is sorted newest first.
	Faults []HistoryFault `json:"faults"`
	Hour   HistoryHour    `json:"hour"` // outcomes of the last hour's changes
}

// HistorySpan is a period in which neither the health (Level) nor the leaders changed.
type HistorySpan struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Level   Level     `json:"level"`
	Leaders []string  `json:"leaders"` // several if they took turns, or led at once during a network partition
}

// HistorySlot summarises one interval of a chart: a quarter of an hour, or History.FineMinutes.
type HistorySlot struct {
	From         time.Time `json:"from"`
	Level        Level     `json:"level"`        // worst level in the interval; NoNode only if no node ran at all
	Delivered    int       `json:"delivered"`    // changes that were delivered
	HeldBack     int       `json:"heldBack"`     // changes that were filtered out
	Late         int       `json:"late"`         // changes that were delivered more than a minute late
	DelaySeconds float64   `json:"delaySeconds"` // longest delay of a delivery
	Settings     int       `json:"settings"`     // version of the settings in use; 0 if unknown
}

// HistoryFault is a period in which the status was not OK.
type HistoryFault struct {
	From         time.Time `json:"from"`
	To           time.Time `json:"to"`
	Level        Level     `json:"level"`
	Seconds      int       `json:"seconds"`      // how long the fault was in effect
	Why          string    `json:"why"`          // all causes in one text
	Late         int       `json:"late"`         // alerts that the fault delayed
	DelaySeconds float64   `json:"delaySeconds"` // longest delay of a delivery
	Now          bool      `json:"now"`          // the fault is still in effect
	CaughtUp     bool      `json:"caughtUp"`     // everything that SCOM returned for this period has been delivered
	// Causes lists each cause once, in the order of appearance.
	Causes []HistoryCause `json:"causes,omitempty"`
}

// HistoryCause is one reason for a fault.
type HistoryCause struct {
	From time.Time `json:"from"` // the minute in which the cause appeared
	Why  string    `json:"why"`
}

// HistoryHour counts the outcomes of the last hour's alert changes. A change counts once for each
// destination.
type HistoryHour struct {
	Known      bool           `json:"known"` // the counts are valid: the responding node could read its record of alerts
	More       bool           `json:"more"`  // the hour had too many changes to count, so the counts are lower bounds
	Read       int            `json:"read"`  // sum of the next six fields
	Delivered  int            `json:"delivered"`
	HeldBack   int            `json:"heldBack"` // filtered out
	Muted      int            `json:"muted,omitempty"`
	NothingNew int            `json:"nothingNew"` // not sent, because the destination needed no update
	Parked     int            `json:"parked"`     // rejected, and kept for an operator
	Waiting    int            `json:"waiting"`    // not delivered yet
	Late       int            `json:"late"`       // the part of Delivered that was over a minute late; see MedianDelaySeconds
	To         []HistoryCount `json:"to"`         // Delivered, by the server that accepted the change
	By         []HistoryCount `json:"by"`         // HeldBack, by the part of the Filter that excluded the change
	Quiet      []HistoryCount `json:"quiet"`      // NothingNew, by reason
	// HeldFrom counts the changes that were filtered out, by destination.
	HeldFrom []HistoryCount `json:"heldFrom,omitempty"`
	// Changes counts each change once, however many destinations there are.
	Changes int `json:"changes"`
	// MedianDelaySeconds is the median time from a change in SCOM to its delivery. Like Late, it
	// ignores changes that predate the history, those of a pipeline's first read, and the closes of
	// vanished alerts. It is nil if no others were delivered.
	MedianDelaySeconds *float64 `json:"medianDelaySeconds,omitempty"`
}

// HistoryCount is one labelled share of a total in HistoryHour.
type HistoryCount struct {
	What  string `json:"what"` // the label, such as a server or a reason
	Count int    `json:"count"`
}

// HistoryMinute is one minute of the history, as a row of the CSV export.
type HistoryMinute struct {
	HistorySlot
	StoppedSeconds  int
	DegradedSeconds int
	Leaders         []string
	Why             string // causes of the faults in this minute
}
