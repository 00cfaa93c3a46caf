package record

import (
	"net/http"
	"time"

	"scomconnector/poller/alert"
)

// Entry is one change and what became of it.
type Entry struct {
	alert.Change
	Pipeline string
	Settings uint64 // version of the settings
	Why      string // what held it back, one normalise.False a line
	// Of a close request: SCOM carried it out; nothing had to be written; it left the resolution state alone. Older releases set none.
	Written, Unneeded, FieldsOnly bool
	// Node and Number are set by a search: who wrote the entry, and its place in that node's record.
	Node   string
	Number uint64
	block  uint64 // number of the first entry of its block
}

// Outage reports whether the entry is not about an alert, but about a time in which none was delivered.
func (e *Entry) Outage() bool {
	return e.Fate == alert.FateLAMAway || e.Fate == alert.FateSCOMAway || e.Fate == alert.FateNoLeader
}

// NotFound reports whether the entry is of a close that counts as done because the destination did not have the alert.
func (e *Entry) NotFound() bool {
	return e.Fate == alert.FateDelivered && e.Status == http.StatusNotFound
}

// Receipt reports whether the destination has accepted the entry's version.
func (e *Entry) Receipt() bool { return e.Fate == alert.FateDelivered && !e.NotFound() }

// textRow says which of a block's texts an entry has, in the order of texts.
type textRow [8]uint64

// The columns of a textRow that a search looks at.
const (
	hostColumn   = 0
	nameColumn   = 1
	objectColumn = 7
)

// texts are the entry's texts. A block has those before objectColumn row by row, and then all objects: releases up to 0.5.0 stop reading
// after the rows, and their own blocks end there.
func (e *Entry) texts() [len(textRow{})]*string {
	return [...]*string{&e.Host, &e.Name, &e.By, &e.LAM, &e.Said, &e.Pipeline, &e.Why, &e.Object}
}

// number is a column of a block. Each value is stored as its difference to the one before.
type number struct {
	get func(*Entry) int64
	set func(*Entry, int64)
}

func milliseconds(d time.Duration) int64 { return int64(d / time.Millisecond) }

// repeatCauseShift places the eight bits of RepeatCause in the column of flags, because an earlier
// release ignores unknown bits there, but could not read another column.
const repeatCauseShift = 16

// numbers are the columns. They are the format on disk, together with texts: another set needs another magic.
var numbers = []number{
	{func(e *Entry) int64 { return int64(e.At) }, func(e *Entry, v int64) { e.At = alert.Millis(v) }},
	{func(e *Entry) int64 { return int64(e.At - e.LastModified) }, func(e *Entry, v int64) { e.LastModified = e.At - alert.Millis(v) }},
	{func(e *Entry) int64 { return int64(e.Raised) }, func(e *Entry, v int64) { e.Raised = alert.Millis(v) }},
	{func(e *Entry) int64 { return int64(e.Read) }, func(e *Entry, v int64) { e.Read = alert.Millis(v) }},
	{func(e *Entry) int64 { return milliseconds(e.Delay) }, func(e *Entry, v int64) { e.Delay = time.Duration(v) * time.Millisecond }},
	{func(e *Entry) int64 { return milliseconds(e.Shown) }, func(e *Entry, v int64) { e.Shown = time.Duration(v) * time.Millisecond }},
	{func(e *Entry) int64 { return int64(e.Fate) }, func(e *Entry, v int64) { e.Fate = alert.Fate(v) }},
	{func(e *Entry) int64 { return int64(e.State) }, func(e *Entry, v int64) { e.State = uint8(v) }},
	{func(e *Entry) int64 { return int64(e.Severity) }, func(e *Entry, v int64) { e.Severity = alert.Severity(v) }},
	{func(e *Entry) int64 { return int64(e.Priority) }, func(e *Entry, v int64) { e.Priority = alert.Priority(v) }},
	{func(e *Entry) int64 {
		bits := flags(e.InMaintenance, e.Gone, e.First, e.Written, e.Unneeded, e.FieldsOnly, e.NoWorkflow, e.Reminder, e.Monitor)
		return bits | int64(e.RepeatCause)<<repeatCauseShift
	}, func(e *Entry, v int64) {
		e.InMaintenance, e.Gone, e.First = v&1 != 0, v&2 != 0, v&4 != 0
		e.Written, e.Unneeded, e.FieldsOnly, e.NoWorkflow = v&8 != 0, v&16 != 0, v&32 != 0, v&64 != 0
		e.Reminder = v&128 != 0
		e.Monitor = v&256 != 0
		e.RepeatCause = alert.RepeatCause(v >> repeatCauseShift)
	}},
	{func(e *Entry) int64 { return e.Repeats }, func(e *Entry, v int64) { e.Repeats = v }},
	{func(e *Entry) int64 { return int64(e.As) }, func(e *Entry, v int64) { e.As = int(v) }},
	{func(e *Entry) int64 { return int64(e.Status) }, func(e *Entry, v int64) { e.Status = int(v) }},
	{func(e *Entry) int64 { return int64(e.Tries) }, func(e *Entry, v int64) { e.Tries = int(v) }},
	{func(e *Entry) int64 { return int64(e.Settings) }, func(e *Entry, v int64) { e.Settings = uint64(v) }},
}

func flags(all ...bool) (v int64) {
	for i, set := range all {
		if set {
			v |= 1 << i
		}
	}
	return v
}
