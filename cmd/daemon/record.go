package daemon

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/history"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/poller/normalise"
	"scomconnector/poller/record"
	"scomconnector/poller/writeback"
)

// openRecord opens this node's record of what became of alerts; nil: it keeps none.
func openRecord(opts Options, seen *record.Memory, full func() string) *record.Record {
	node, dir := opts.Node, opts.recordDir()
	if dir == "" || node.RecordDays == 0 || node.Role == cluster.Witness {
		return nil
	}
	return record.Open(record.Config{
		Dir: dir, Node: node.NodeID, Keep: time.Duration(node.RecordDays) * 24 * time.Hour, MaxBytes: int64(node.RecordMB) << 20,
		Memory: seen, Log: opts.Log.Named("record"), Full: full,
	})
}

// recordDir is where the record and the history are; empty: in memory.
func (o *Options) recordDir() string {
	if o.RecordDir == "" && o.Memory == nil {
		return filepath.Join(o.Node.DataDir, "record")
	}
	return o.RecordDir
}

// diskIsFull says that this node's disk is nearly full; empty: it is not.
func (n *node) diskIsFull() string {
	self, _ := n.coord.View().Member(n.opts.Node.NodeID)
	return self.Space
}

// notes is one pipeline's way into the record. It is a poller.Record.
type notes struct {
	seen     *record.Memory
	record   *record.Record
	past     *history.Book
	first    *firstRead
	began    time.Time
	pipeline string
	settings uint64 // version of the settings
	events   bool   // the pipeline carries SCOM's events, which the history does not count: a day's backlog of them is not late
}

// forPipeline is what the pipeline writes to. Without a record it is counted only.
func (n *notes) forPipeline() poller.Record {
	if n.record == nil && n.events {
		return nil
	}
	if n.record == nil {
		return counting{n.past, n.first} // not a notes without a record, which would cost time for each alert
	}
	return n
}

// Facts implements poller.Record.
func (n *notes) Facts(a *alert.Alert) alert.Facts { return factsOf(a) }

func factsOf(a *alert.Alert) alert.Facts {
	if a.Logged != nil {
		return alert.Facts{
			Host: normalise.HostOf(a), Name: normalise.EventName(a.Logged), By: a.Logged.User, Severity: a.Severity,
			Raised: alert.MillisOf(a.Logged.Generated),
		}
	}
	return alert.Facts{
		Host: normalise.HostOf(a), Name: a.Name, By: a.LastModifiedBy, Severity: a.Severity, Priority: a.Priority, InMaintenance: a.InMaintenance,
		Repeats: a.RepeatCount, Raised: alert.MillisOf(a.TimeAdded),
	}
}

// Note implements poller.Record.
func (n *notes) Note(c alert.Change) {
	if !n.events {
		count(n.past, n.first, &c)
	}
	if c.Fate != alert.FateNoRoom || n.seen.First(c.Version, c.Fate, n.pipeline, n.settings) {
		n.record.Note(record.Entry{Change: c, Pipeline: n.pipeline, Settings: n.settings})
	}
}

// held notes that the Filter holds an alert back, once for each change.
func (n *notes) held(a *alert.Alert, why func(*alert.Alert) []normalise.False) {
	if !n.seen.First(a.Version(), alert.FateHeld, n.pipeline, n.settings) {
		return
	}
	// Without a record nobody knows what the last leader has counted: then only what is new counts.
	if !n.events && (n.record != nil || a.LastModified.After(n.began)) {
		n.past.Held()
	}
	if n.record == nil {
		return
	}
	var lines []string
	for _, f := range why(a) {
		lines = append(lines, f.Text())
	}
	at, facts := alert.MillisOf(time.Now()), n.Facts(a)
	facts.Read = at
	n.record.Note(record.Entry{
		Change:   alert.Change{Version: a.Version(), Facts: facts, Fate: alert.FateHeld, At: at, Delay: max(at.Sub(alert.MillisOf(a.LastModified)), 0)},
		Pipeline: n.pipeline, Settings: n.settings, Why: strings.Join(lines, "\n"),
	})
}

// settled are the entries for close requests that SCOM has carried out or refused.
func (o outbox) settled(all []writeback.Settlement) []record.Entry {
	if o.record == nil {
		return nil
	}
	var noted []record.Entry
	for _, s := range all {
		r, known := o.state.Request(s.ID)
		if !known {
			continue
		}
		e := requestEntry(r)
		e.Fate, e.At, e.Said = alert.FateClosed, alert.MillisOf(time.Now()), s.Reason
		e.Written, e.Unneeded = s.Outcome == writeback.Done, s.Outcome == writeback.Already
		if s.Outcome == writeback.Refused {
			e.Fate = alert.FateCloseRefused
		}
		noted = append(noted, e)
	}
	return noted
}

// requestEntry describes a close request that has no result yet.
func requestEntry(r state.Request) record.Entry {
	at := alert.MillisOf(r.At)
	return record.Entry{
		Change:     alert.Change{Version: alert.Version{ID: r.Alert, State: r.State}, Facts: alert.Facts{By: r.From, Read: at}, At: at},
		FieldsOnly: r.Keep,
	}
}

// note notes that nobody led for some time.
func (a *noLeader) note(from, to time.Time) {
	a.record.Note(record.Entry{Change: alert.Change{
		Version: alert.Version{LastModified: alert.MillisOf(from)}, Fate: alert.FateNoLeader, At: alert.MillisOf(to), Said: a.why,
	}})
}

// parkedKey is the key of an alert's parked entry.
func parkedKey(st *state.State, pipeline string, id alert.ID) (string, bool) {
	all := st.ParkedList(pipeline)
	if i := slices.IndexFunc(all, func(p state.Parked) bool { return p.Version.ID == id }); i >= 0 {
		return all[i].Key.String(), true
	}
	return "", false
}

// recordWarnings says if the record cannot be written. Delivery goes on.
func (n *node) recordWarnings() []string {
	f := n.record.Fault()
	if f.Err == nil {
		return nil
	}
	return []string{fmt.Sprintf("The record of alerts cannot be written (%v): what became of alerts since %s cannot be looked up.", f.Err, f.Since.Format("15:04 UTC"))}
}
