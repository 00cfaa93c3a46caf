// Package journal lists who was told what, and who changed what, for 400 days. It is the lasting part
// of the record: package record stores it, and package trace feeds it and copies it between the
// nodes. Start with journal.go. list.go and report.go read it.
package journal

import (
	"path/filepath"
	"strings"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
)

// Retention is how long entries are kept: a year, and time to report on its first month.
const Retention = 400 * 24 * time.Hour

// Journal holds the entries of all nodes. It is safe for concurrent use, and adding never waits for the
// disk. A nil *Journal drops all entries.
//
// The entries are on three shelves, each with its own limit on size, so that one kind cannot push out
// another. Together they take at most 256 MB.
type Journal struct {
	messages *record.Record // pages, chat messages and tickets
	actions  *record.Record // mutes, settings, people, failovers and faults
	alerts   *record.Record // close requests, KindHeld and KindSeen, of which a storm has thousands

	mu    sync.Mutex // guards noted
	noted map[teamAlert]string
}

// Open opens the journal in folders below that of the record. It uses the Dir, Node, Log and DiskFull
// of cfg.
func Open(cfg record.Config) *Journal {
	open := func(name string, megabytes int64) *record.Record {
		return record.Open(record.Config{
			Dir:       filepath.Join(cfg.Dir, "journal", name),
			Node:      cfg.Node,
			Retention: Retention,
			MaxBytes:  megabytes << 20,
			Log:       cfg.Log,
			DiskFull:  cfg.DiskFull,
		})
	}
	return &Journal{
		messages: open("messages", 128),
		actions:  open(ActionsShelf, 32),
		alerts:   open("alerts", 96),
		noted:    map[teamAlert]string{},
	}
}

// ActionsShelf is the name of the shelf that a Timeline is read from.
const ActionsShelf = "actions"

// Shelves returns the journal's records by name. The caller must run them, and copy them between nodes.
func (j *Journal) Shelves() map[string]*record.Record {
	return map[string]*record.Record{"messages": j.messages, ActionsShelf: j.actions, "alerts": j.alerts}
}

// Entry is a v1.JournalEntry in a form that is cheap to decode.
type Entry struct {
	At          alert.Millis
	Kind        v1.JournalKind
	Why, Result string
	Destination string
	By          string

	Alert              alert.ID
	Name, Host, Object string
	Severity           alert.Severity
	State              uint8

	Subject string // a mute, a fault, a term's node or a version of the settings; empty if Alert is set
	// From and Until are as in v1.JournalEntry. For an alert, From is when SCOM changed it, by this
	// node's clock, and Until is the end of the mute that postpones it.
	From, Until alert.Millis
	Text        string
	// Lines are the v1.JournalEntry.Details. For a close request, they name the destinations that had
	// the alert.
	Lines string
	Node  string // set when the entry is read
}

// Add adds an entry.
func (j *Journal) Add(e Entry) {
	if j == nil {
		return
	}
	shelf := j.actions
	switch {
	case e.isMessage():
		shelf = j.messages
	case !e.Alert.IsZero():
		shelf = j.alerts
	}
	shelf.Append(e.encode())
}

func (e *Entry) isMessage() bool {
	return e.Kind == v1.KindPage || e.Kind == v1.KindMessage || e.Kind == v1.KindTicket
}

// encode defines the stored format. It uses the columns of the record, and leaves Outcome to the
// record's own markers. Vanished stands for a From of zero.
func (e *Entry) encode() record.Entry {
	stored := record.Entry{Pipeline: e.Destination, FilterReason: e.Lines}
	stored.Version = alert.Version{ID: e.Alert, State: e.State, LastModified: e.At}
	stored.Facts = alert.Facts{
		Name: e.Name, Host: e.Host, Object: e.Object + e.Subject, Severity: e.Severity,
		ChangedBy: e.By, ReadAt: e.Until, Vanished: e.From == 0,
	}
	stored.At = e.At
	if e.From != 0 { // a difference takes less space than a time
		stored.Delay = e.At.Sub(e.From)
	}
	stored.Endpoint = string(e.Kind) + "/" + e.Why + "/" + e.Result
	stored.Detail = e.Text
	return stored
}

// decode is the inverse of encode. The record's own entries, such as the mark of a gap, get no Kind.
func decode(stored *record.Entry, node string) Entry {
	e := Entry{
		At: stored.At, Destination: stored.Pipeline, By: stored.ChangedBy,
		Alert: stored.ID, Name: stored.Name, Host: stored.Host, Severity: stored.Severity, State: stored.State,
		Until: stored.ReadAt, Text: stored.Detail, Lines: stored.FilterReason, Node: node,
	}
	if !stored.Vanished {
		e.From = e.At.Add(-stored.Delay)
	}
	kind, rest, _ := strings.Cut(stored.Endpoint, "/")
	e.Kind = v1.JournalKind(kind)
	e.Why, e.Result, _ = strings.Cut(rest, "/")
	if e.Alert.IsZero() {
		e.Subject = stored.Object
	} else {
		e.Object = stored.Object
	}
	return e
}

// shown returns the entry for the API.
func (e *Entry) shown() v1.JournalEntry {
	shown := v1.JournalEntry{
		Time: e.At.Time(), Kind: e.Kind, Why: e.Why, Result: e.Result, Destination: e.Destination, By: e.By,
		Name: e.Name, Host: e.Host, Object: e.Object, Text: e.Text, Node: e.Node,
	}
	if e.Severity != alert.SeverityUnknown {
		shown.Severity = e.Severity.String()
	}
	if !e.Alert.IsZero() {
		shown.Alert = e.Alert.String()
		return shown
	}

	shown.From = e.From.Time()
	shown.Until = e.Until.Time()
	if e.Kind == v1.KindMute {
		shown.Mute, _, _ = strings.Cut(e.Subject, periodSeparator)
	}
	if e.Lines != "" {
		shown.Details = strings.Split(e.Lines, "\n")
	}
	return shown
}
