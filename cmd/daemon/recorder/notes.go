package recorder

import (
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/cmd/daemon/recorder/record"
	"scomconnector/cmd/settings"
	"scomconnector/poller"
	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

// Notes is one pipeline's way into the record and the history.
type Notes struct {
	recorder *Recorder
	pipeline string
	settings atomic.Uint64 // version of the settings
	events   bool          // the pipeline carries SCOM's events, which the history does not count: a day's backlog of them is not late
	began    time.Time
	started  atomic.Bool // the pipeline has finished its first read; kept, since the state would be asked for each alert
	compared atomic.Bool
}

// Pipeline returns the Notes of a pipeline that begins now, under this version of the settings.
func (r *Recorder) Pipeline(d settings.Destination, version uint64) *Notes {
	n := &Notes{recorder: r, pipeline: d.Pipeline(), events: d.Stream == settings.StreamEvents, began: time.Now()}
	n.Continue(version)
	return n
}

// Continue says that the pipeline keeps running under this version of the settings.
func (n *Notes) Continue(version uint64) { n.settings.Store(version) }

// Record is what the pipeline writes to; nil: nothing is kept of it. Without a record its deliveries are only counted.
func (n *Notes) Record() poller.Record {
	switch {
	case n.recorder.record != nil:
		return n
	case n.events:
		return nil
	}
	return counting{n}
}

// counting is a poller.Record for the history alone, which saves the time for the facts of each alert.
type counting struct{ notes *Notes }

func (counting) Facts(*alert.Alert) alert.Facts { return alert.Facts{} }
func (c counting) Note(change alert.Change)     { c.notes.count(&change) }

// Facts implements poller.Record.
func (n *Notes) Facts(a *alert.Alert) alert.Facts { return factsOf(a) }

func factsOf(a *alert.Alert) alert.Facts {
	if a.Logged != nil {
		return alert.Facts{
			Host: normalise.HostOf(a), Name: normalise.EventName(a.Logged), By: a.Logged.User, Severity: a.Severity,
			Object: normalise.ObjectOf(a), Raised: alert.MillisOf(a.Logged.Generated),
		}
	}
	return alert.Facts{
		Host: normalise.HostOf(a), Name: a.Name, By: a.LastModifiedBy, Severity: a.Severity, Priority: a.Priority, InMaintenance: a.InMaintenance,
		Object: normalise.ObjectOf(a), Repeats: a.RepeatCount, Raised: alert.MillisOf(a.TimeAdded), Monitor: a.IsMonitorAlert,
	}
}

// Note implements poller.Record.
func (n *Notes) Note(c alert.Change) {
	if !n.events {
		n.count(&c)
	}
	n.recorder.seen.KeepTitle(&c)
	e := record.Entry{Change: c, Pipeline: n.pipeline, Settings: n.settings.Load()}
	if n.recorder.seen.IsNews(&e) {
		n.recorder.record.Note(e)
	}
}

// Compared reports whether the pipeline has read all open alerts in a reconcile.
func (n *Notes) Compared() bool { return n.compared.Load() }

// count adds a delivery to the history, and notes the end of a reconcile.
func (n *Notes) count(c *alert.Change) {
	if c.Fate == alert.FateCompared {
		n.compared.Store(true)
	}
	if c.Fate != alert.FateDelivered || c.Status == http.StatusNotFound || c.Reminder {
		return
	}
	// The delay counts from the change in SCOM, also after send or a rewind.
	delay := c.Delay
	c.First = n.inFirstRead(c)
	if c.Gone || c.First { // the time of one that is gone is that of its last change, and not of its close
		delay = 0
	}
	n.recorder.history.Delivered(c.LastModified.Time(), delay)
}

// inFirstRead reports whether the alert was open before the pipeline first began. None of these is late, however old it is.
func (n *Notes) inFirstRead(c *alert.Change) bool {
	if !n.started.Load() {
		p, _ := n.recorder.state.Pipeline(n.pipeline)
		n.started.Store(p.Started)
	}
	return !n.started.Load() && c.LastModified < alert.MillisOf(n.began)
}

// Held notes that the Filter holds an alert back, once for each change.
func (n *Notes) Held(a *alert.Alert, why func(*alert.Alert) []normalise.False) {
	if !n.recorder.seen.First(a.Version(), alert.FateHeld, n.pipeline, n.settings.Load()) {
		return
	}
	// Without a record nobody knows what the last leader has counted: then only what is new counts.
	// The record has an entry for each version of the settings, but the change counts once.
	if !n.events && (n.recorder.record != nil || a.LastModified.After(n.began)) && n.recorder.seen.First(a.Version(), alert.FateHeld, n.pipeline, 0) {
		n.recorder.history.Held()
	}
	if n.recorder.record == nil {
		return
	}
	var lines []string
	for _, f := range why(a) {
		lines = append(lines, f.Text())
	}
	at, facts := alert.MillisOf(time.Now()), n.Facts(a)
	facts.Read = at
	n.recorder.record.Note(record.Entry{
		Change:   alert.Change{Version: a.Version(), Facts: facts, Fate: alert.FateHeld, At: at, Delay: max(at.Sub(alert.MillisOf(a.LastModified)), 0)},
		Pipeline: n.pipeline, Settings: n.settings.Load(), Why: strings.Join(lines, "\n"),
	})
}

// Ordered notes an operator's order to send an alert, once, also after a change of leaders.
func (n *Notes) Ordered(order state.Order) {
	at := alert.Version{ID: order.Alert, LastModified: alert.MillisOf(order.At)}
	if n.recorder.seen.First(at, alert.FateOrdered, n.pipeline, 0) {
		change := alert.Change{Version: at, Facts: alert.Facts{By: order.From}, Fate: alert.FateOrdered, At: alert.MillisOf(time.Now())}
		n.recorder.record.Note(record.Entry{Change: change, Pipeline: n.pipeline})
	}
}

// Sink returns the pipeline's sink, with each post remembered until the record has its receipt.
func (n *Notes) Sink(s poller.Sink) poller.Sink { return tracedSink{s, n.pipeline, &n.recorder.posts} }
