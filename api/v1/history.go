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

// HistoryMinute is one minute of the history, as a row of the CSV export.
type HistoryMinute struct {
	HistorySlot
	StoppedSeconds  int
	DegradedSeconds int
	Leaders         []string
	Why             string // causes of the faults in this minute
}
