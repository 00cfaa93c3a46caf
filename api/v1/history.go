package v1

import "time"

// NoNode is the Level of a time in which no node ran.
const NoNode Level = "none"

// History is how the last 24 hours and 7 days went.
type History struct {
	Time  time.Time `json:"time"`
	Since time.Time `json:"since,omitzero"` // the beginning of the history; zero: there is none yet
	// Spans follow each other, without a gap, for 8 days or since the beginning.
	Spans []HistorySpan `json:"spans"`
	// Slots are the last 24 hours in quarters of an hour, the present one included.
	Slots []HistorySlot `json:"slots"`
	// FineSlots are all of a history that is too young to fill a chart with Slots. Each is FineMinutes long.
	FineSlots   []HistorySlot  `json:"fineSlots,omitempty"`
	FineMinutes int            `json:"fineMinutes,omitempty"`
	Faults      []HistoryFault `json:"faults"` // of the last 8 days: those that stopped delivery first, the newest first
	Hour        HistoryHour    `json:"hour"`
}

// HistorySpan is a time in which nothing changed.
type HistorySpan struct {
	From    time.Time `json:"from"`
	To      time.Time `json:"to"`
	Level   Level     `json:"level"`
	Leaders []string  `json:"leaders"` // several: by turns, or at the same time behind a cut link
}

// HistorySlot is a quarter of an hour, or one of FineSlots.
type HistorySlot struct {
	From         time.Time `json:"from"`
	Level        Level     `json:"level"` // the worst in it
	Delivered    int       `json:"delivered"`
	HeldBack     int       `json:"heldBack"`
	Late         int       `json:"late"`         // delivered more than a minute after their time
	DelaySeconds float64   `json:"delaySeconds"` // the longest
	Settings     int       `json:"settings"`     // their version; 0: not known
}

// HistoryFault is a time in which something was wrong.
type HistoryFault struct {
	From         time.Time `json:"from"`
	To           time.Time `json:"to"`
	Level        Level     `json:"level"`
	Seconds      int       `json:"seconds"` // in which it was so
	Why          string    `json:"why"`     // all causes in one text
	Late         int       `json:"late"`    // alerts that came late by it
	DelaySeconds float64   `json:"delaySeconds"`
	Now          bool      `json:"now"`      // it is still so
	CaughtUp     bool      `json:"caughtUp"` // all that SCOM showed from this time is delivered
	// Causes are each listed once, in the order of their appearance.
	Causes []HistoryCause `json:"causes,omitempty"`
}

// HistoryCause is one reason for a fault.
type HistoryCause struct {
	From time.Time `json:"from"` // the minute in which it appeared
	Why  string    `json:"why"`
}

// HistoryHour has the outcomes of the last hour's changes. Each change counts once for each destination, and Read is the sum of the
// six outcomes.
type HistoryHour struct {
	Known      bool           `json:"known"` // the node that answers keeps a record
	More       bool           `json:"more"`  // there were more than could be counted
	Read       int            `json:"read"`
	Delivered  int            `json:"delivered"`
	HeldBack   int            `json:"heldBack"`
	Muted      int            `json:"muted,omitempty"`
	NothingNew int            `json:"nothingNew"`
	Parked     int            `json:"parked"`
	Waiting    int            `json:"waiting"`
	Late       int            `json:"late"`  // of those delivered
	To         []HistoryCount `json:"to"`    // who accepted them
	By         []HistoryCount `json:"by"`    // parts of the Filter that filtered them out
	Quiet      []HistoryCount `json:"quiet"` // why there was nothing new
	// HeldFrom is HeldBack by destination.
	HeldFrom []HistoryCount `json:"heldFrom,omitempty"`
	// Changes counts each change once, however many destinations there are.
	Changes int `json:"changes"`
	// MedianDelaySeconds is from the change in SCOM to its delivery, without alerts that are older than their destination. nil: there were none.
	MedianDelaySeconds *float64 `json:"medianDelaySeconds,omitempty"`
}

// HistoryCount is a part of a number.
type HistoryCount struct {
	What  string `json:"what"`
	Count int    `json:"count"`
}

// HistoryMinute is a row of the history as a table.
type HistoryMinute struct {
	HistorySlot
	StoppedSeconds  int
	DegradedSeconds int
	Leaders         []string
	Why             string
}
