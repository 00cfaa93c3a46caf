package pipeline

import (
	"maps"
	"slices"
	"sync"

	"scomconnector/poller/alert"
	"scomconnector/poller/mirror"
)

// Waiting returns, for each alert, the newest change that is to be sent and is not committed yet. It
// is safe to call at any time.
func (p *Pipeline) Waiting() []alert.Change {
	rows := p.live.waiting.list()
	changes := slices.DeleteFunc(p.queuedChanges(), func(c alert.Change) bool { return rows[c.ID] != nil })
	var a alert.Alert
	for _, row := range rows {
		row.Unpack(&a)
		changes = append(changes, alert.Change{Version: a.Version(), Facts: p.record.Facts(&a)})
	}
	return changes
}

// WaitingIDs returns the alerts of Waiting, and those that are on hold. An alert may occur twice.
func (p *Pipeline) WaitingIDs() (ids []alert.ID) {
	if onHold := p.live.onHold.Load(); onHold != nil {
		ids = append(ids, *onHold...)
	}
	p.live.waiting.mu.Lock()
	ids = slices.AppendSeq(ids, maps.Keys(p.live.waiting.byAlert))
	p.live.waiting.mu.Unlock()
	for _, change := range p.queuedChanges() {
		ids = append(ids, change.ID)
	}
	return ids
}

// queuedChanges returns the newest event of each alert in flight.
func (p *Pipeline) queuedChanges() []alert.Change {
	p.live.mu.Lock()
	versions := p.live.inFlight
	p.live.mu.Unlock()
	if versions == nil {
		return nil
	}
	versions.mu.Lock()
	defer versions.mu.Unlock()
	var changes []alert.Change
	for _, entry := range versions.byAlert {
		if summary := entry.subject; summary.isEvent {
			facts := alert.Facts{
				Host: summary.host, Name: summary.name, Object: summary.object,
				RaisedAt: summary.raisedAt, Severity: summary.severity, Priority: summary.priority,
				Vanished: summary.name == groomedAlertName,
			}
			changes = append(changes, alert.Change{Version: entry.newest, Facts: facts})
		}
	}
	return changes
}

// The limits of waitingRows. Further rows are only counted, or not even that.
const (
	maxListedRows  = 20_000
	maxCountedRows = 500_000
)

// waitingRows are the rows that a paused reader would have sent. The zero value is empty, and safe for
// concurrent use.
type waitingRows struct {
	mu        sync.Mutex
	byAlert   map[alert.ID]*mirror.Row // a row is nil if it is only counted
	isPartial bool
}

func (w *waitingRows) put(row *mirror.Row) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.byAlert == nil {
		w.byAlert = map[alert.ID]*mirror.Row{}
	}
	switch id := row.ID; {
	case len(w.byAlert) < maxListedRows || w.byAlert[id] != nil:
		w.byAlert[id] = row
	case len(w.byAlert) < maxCountedRows:
		w.byAlert[id] = nil
	default:
		w.isPartial = true
	}
}

func (w *waitingRows) remove(id alert.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.byAlert, id)
}

func (w *waitingRows) clear() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.byAlert = nil
	w.isPartial = false
}

func (w *waitingRows) count() (n int, isPartial bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.byAlert), w.isPartial
}

// list returns the rows that are not only counted.
func (w *waitingRows) list() map[alert.ID]*mirror.Row {
	w.mu.Lock()
	defer w.mu.Unlock()
	rows := maps.Clone(w.byAlert)
	maps.DeleteFunc(rows, func(_ alert.ID, row *mirror.Row) bool { return row == nil })
	return rows
}
