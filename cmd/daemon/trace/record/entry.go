package record

import (
	"net/http"
	"time"

	"scomconnector/poller/alert"
)

// Entry is one change of an alert and its outcome. An entry with a zero ID is a marker, which
// describes something else, such as an outage.
type Entry struct {
	alert.Change
	Pipeline        string
	SettingsVersion uint64
	FilterReason    string // why it was filtered out: one normalise.FailedCondition on each line

	// These describe the result of a close request. Older releases set none of them.
	Written       bool // SCOM carried out the request
	WriteUnneeded bool // nothing had to be written to SCOM
	FieldsOnly    bool // the request left the resolution state unchanged

	// A search sets Node to the node that wrote the entry, and Number to the entry's number in that
	// node's log.
	Node       string
	Number     uint64
	blockFirst uint64 // number of the first entry of its block
}

// IsOutage reports whether the entry describes a period in which no alert could be delivered.
func (e *Entry) IsOutage() bool {
	return e.Outcome == alert.OutcomeDestinationDown || e.Outcome == alert.OutcomeSCOMDown ||
		e.Outcome == alert.OutcomeNoLeader
}

// IsNotFound reports whether the entry is a close that counts as done because the destination did
// not have the alert.
func (e *Entry) IsNotFound() bool {
	return e.Outcome == alert.OutcomeDelivered && e.Status == http.StatusNotFound
}

// IsReceipt reports whether the destination has accepted the entry's version.
func (e *Entry) IsReceipt() bool { return e.Outcome == alert.OutcomeDelivered && !e.IsNotFound() }

// textRow holds the positions of an entry's texts in a block's text table, in the order of
// Entry.texts.
type textRow [8]uint64

// The columns of a textRow that a search matches.
const (
	hostColumn   = 0
	nameColumn   = 1
	objectColumn = 7
)

var (
	titleColumns = [...]int{hostColumn, nameColumn, objectColumn}
	otherColumns = [...]int{2, 3, 4, 5, 6}
)

// texts returns pointers to the entry's string fields, in the order on disk. A block stores the
// indexes before objectColumn row by row, followed by all objects. The blocks of releases up
// to 0.5.0 end after the rows.
func (e *Entry) texts() [len(textRow{})]*string {
	return [...]*string{&e.Host, &e.Name, &e.ChangedBy, &e.Endpoint, &e.Detail, &e.Pipeline, &e.FilterReason, &e.Object}
}

// numberColumn is a numeric column of a block. Each value is stored as the difference from the
// previous entry's value.
type numberColumn struct {
	get func(*Entry) int64
	set func(*Entry, int64)
}

func milliseconds(d time.Duration) int64 { return int64(d / time.Millisecond) }

// repeatCauseShift places the eight bits of RepeatCause in the column of flags, because an earlier
// release ignores unknown bits there, but could not read another column.
const repeatCauseShift = 16

// The positions in numberColumns that need special treatment.
const (
	atColumn      = 0
	ageColumn     = 1 // At minus LastModified
	outcomeColumn = 6
)

// numberColumns defines the format on disk, together with Entry.texts. A different set of columns
// needs a different magic.
var numberColumns = []numberColumn{
	{func(e *Entry) int64 { return int64(e.At) }, func(e *Entry, v int64) { e.At = alert.Millis(v) }},
	{func(e *Entry) int64 {
		return int64(e.At - e.LastModified)
	}, func(e *Entry, v int64) { e.LastModified = e.At - alert.Millis(v) }},
	{func(e *Entry) int64 { return int64(e.RaisedAt) }, func(e *Entry, v int64) { e.RaisedAt = alert.Millis(v) }},
	{func(e *Entry) int64 { return int64(e.ReadAt) }, func(e *Entry, v int64) { e.ReadAt = alert.Millis(v) }},
	{func(e *Entry) int64 {
		return milliseconds(e.Delay)
	}, func(e *Entry, v int64) { e.Delay = time.Duration(v) * time.Millisecond }},
	{func(e *Entry) int64 {
		return milliseconds(e.Lateness)
	}, func(e *Entry, v int64) { e.Lateness = time.Duration(v) * time.Millisecond }},
	{func(e *Entry) int64 { return int64(e.Outcome) }, func(e *Entry, v int64) { e.Outcome = alert.Outcome(v) }},
	{func(e *Entry) int64 { return int64(e.State) }, func(e *Entry, v int64) { e.State = uint8(v) }},
	{func(e *Entry) int64 { return int64(e.Severity) }, func(e *Entry, v int64) { e.Severity = alert.Severity(v) }},
	{func(e *Entry) int64 { return int64(e.Priority) }, func(e *Entry, v int64) { e.Priority = alert.Priority(v) }},
	{func(e *Entry) int64 {
		bits := packBits(e.InMaintenance, e.Vanished, e.InFirstRead, e.Written, e.WriteUnneeded, e.FieldsOnly,
			e.NoWorkflow, e.Reminder, e.IsMonitorAlert)
		return bits | int64(e.RepeatCause)<<repeatCauseShift
	}, func(e *Entry, v int64) {
		e.InMaintenance = v&1 != 0
		e.Vanished = v&2 != 0
		e.InFirstRead = v&4 != 0
		e.Written = v&8 != 0
		e.WriteUnneeded = v&16 != 0
		e.FieldsOnly = v&32 != 0
		e.NoWorkflow = v&64 != 0
		e.Reminder = v&128 != 0
		e.IsMonitorAlert = v&256 != 0
		e.RepeatCause = alert.RepeatCause(v >> repeatCauseShift)
	}},
	{func(e *Entry) int64 { return e.RepeatCount }, func(e *Entry, v int64) { e.RepeatCount = v }},
	{func(e *Entry) int64 { return int64(e.EventSeverity) }, func(e *Entry, v int64) { e.EventSeverity = int(v) }},
	{func(e *Entry) int64 { return int64(e.Status) }, func(e *Entry, v int64) { e.Status = int(v) }},
	{func(e *Entry) int64 { return int64(e.Tries) }, func(e *Entry, v int64) { e.Tries = int(v) }},
	{func(e *Entry) int64 { return int64(e.SettingsVersion) }, func(e *Entry, v int64) { e.SettingsVersion = uint64(v) }},
}

func packBits(bits ...bool) (v int64) {
	for i, set := range bits {
		if set {
			v |= 1 << i
		}
	}
	return v
}

// IsMinorUpdate reports whether the entry is a change of an open alert that was too small to be
// sent: a repeat, or a kind of change that the destination does not get.
func (e *Entry) IsMinorUpdate() bool {
	return (e.Outcome == alert.OutcomeRepeat || e.Outcome == alert.OutcomeUnchanged) && e.State < alert.StateResolved
}
