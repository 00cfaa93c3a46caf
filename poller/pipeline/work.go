package pipeline

import (
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// batch holds events, and other entries that the sender commits with them.
type batch struct {
	events     []alert.Event
	recordOnly []ledger.Last // versions to commit without sending them
	// parked holds the rows that cannot be delivered, and are stored for an operator instead.
	parked []ParkedEntry
	// corrections change the other fields of versions that are committed already. They are not in flight.
	corrections []ledger.Last
	// originals have left the pacer with this batch. Their copies in events share their bodies.
	originals []*alert.Event
}

// spareEvents holds events, with the memory of their bodies. Without it, a backlog costs a fifth more processor time.
var spareEvents = sync.Pool{New: func() any { return new(alert.Event) }}

// recycle empties the batch, and lets the reader use the memory of its events again.
func (b *batch) recycle() {
	for _, e := range b.originals {
		spareEvents.Put(e)
	}
	clear(b.originals)
	clear(b.events)
	*b = batch{events: b.events[:0], originals: b.originals[:0]}
}

func (b *batch) empty() bool {
	return len(b.events)+len(b.recordOnly)+len(b.parked)+len(b.corrections) == 0
}

// pollResult tells the sender that a poll's response was read completely. The sender commits the
// new reading position (the cursor) once all earlier batches are delivered.
type pollResult struct {
	position  Position
	upToDate  bool               // the poll read up to the present
	startedAt time.Time          // when the poll began
	deadlines freshnessDeadlines // when the status begins to report a delay, unless a later poll succeeds
	// forgetBefore is set only while the delivered map (the stored last version of each sent alert)
	// is full and the cursor cannot advance. The map may then drop alerts that closed before this
	// time.
	forgetBefore alert.Millis
	// setBackCount is how often the cursor had been moved back when this result was made. If the
	// cursor has been moved back again since, the sender must not commit position.
	setBackCount int
}

// work is what the sender takes from the pacer at once. The results may be nil.
type work struct {
	batch  *batch
	result *pollResult
	// laterResult is set only for a pager. It is the result of a later poll that is still queued,
	// but only behind closes of alerts that the pager is not known to have. The sender applies the
	// freshness deadlines of laterResult, but does not commit its position yet.
	laterResult *pollResult
}

// gate pauses the reader. It is shut while the sender cannot accept events, because further events
// would only fill memory. The changes wait in SCOM's database
// instead. It is safe for concurrent use.
type gate struct {
	mu   sync.Mutex
	shut bool
	open chan struct{} // this channel is closed while the gate is open
}

func newGate() *gate {
	g := &gate{open: make(chan struct{})}
	close(g.open)
	return g
}

func (g *gate) setShut(shut bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case shut && !g.shut:
		g.open = make(chan struct{})
	case !shut && g.shut:
		close(g.open)
	}
	g.shut = shut
}

func (g *gate) isOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return !g.shut
}

// opened returns a channel that is closed once the gate is open.
func (g *gate) opened() <-chan struct{} {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.open
}
