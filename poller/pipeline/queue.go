package pipeline

import (
	"sync"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// batchCount is the number of batches per pipeline: one being filled, one waiting, and one being
// sent. It bounds the pipeline's memory, however large a response from SCOM is.
const batchCount = 3

// batch holds encoded events, and other entries that the sender commits with them. Its buffers are
// reused.
type batch struct {
	seq        uint64        // sequence number, starting at 1
	readAt     alert.Millis  // when its first alert was read, by this node's clock
	buf        []byte        // the encoded events, back to back
	events     []alert.Event // each Body is nil until the method seal runs, because buf may still move
	bodyEnds   []int         // offset in buf at which each event ends
	recordOnly []ledger.Last // versions to commit without sending them
	// parked holds the rows that cannot be delivered, and are stored for an operator instead.
	parked []ParkedEntry
	// corrections change the other fields of versions that are committed already. They are not in flight.
	corrections []ledger.Last
}

func (b *batch) reset(seq uint64) {
	clear(b.parked) // release the payloads, which are not reused
	b.readAt = alert.MillisOf(time.Now())
	b.seq = seq
	b.buf = b.buf[:0]
	b.events = b.events[:0]
	b.bodyEnds = b.bodyEnds[:0]
	b.recordOnly = b.recordOnly[:0]
	b.parked = b.parked[:0]
	b.corrections = b.corrections[:0]
}

func (b *batch) empty() bool {
	return len(b.events)+len(b.recordOnly)+len(b.parked)+len(b.corrections) == 0
}

// size returns the number of bytes that the events need in a request, including one comma each.
func (b *batch) size() int { return len(b.buf) + len(b.events) }

// push adds an event for v. Its body must already be in buf, after the previous event's body.
func (b *batch) push(v alert.Version, facts alert.Facts) {
	b.events = append(b.events, alert.Event{Version: v, Facts: facts})
	b.bodyEnds = append(b.bodyEnds, len(b.buf))
}

// seal points each event's Body at its part of buf. No event may be added afterwards.
func (b *batch) seal() {
	start := 0
	for i, end := range b.bodyEnds {
		b.events[i].Body = b.buf[start:end:end]
		start = end
	}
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
	// skippable is true if the next poll is due soon, and its result can replace this result.
	skippable bool
}

// work is one item in the queue from the reader to the sender, which processes the items in order.
// Any field may be nil.
type work struct {
	batch  *batch
	result *pollResult
	// laterResult is set only for a pager. It is the result of a later poll that is still queued,
	// but only behind closes of alerts that the pager is not known to have. The sender applies the
	// freshness deadlines of laterResult, but does not commit its position yet.
	laterResult *pollResult
}

// queue connects the reader and the sender. The reader takes a batch from free, fills it, and puts
// it into work. The sender delivers the batch, and returns it to free.
type queue struct {
	work chan work
	free chan *batch
	// settled leads from the sender back to the pacer, if each event needs a request of its own.
	settled chan settlement
}

func newQueue() *queue {
	// The work channel has capacity for all batches, plus one pollResult without a batch.
	q := &queue{work: make(chan work, batchCount+1), free: make(chan *batch, batchCount)}
	for range batchCount {
		q.free <- &batch{}
	}
	return q
}

// idle reports whether the sender is done with all batches. It allows for one batch that the reader
// may be filling.
func (q *queue) idle() bool { return len(q.free) >= batchCount-1 }

// maxIdleBufferBytes is the largest buffer that an idle batch keeps.
const maxIdleBufferBytes = 32 << 10

// trim releases the large buffers that a burst of alerts has left in the free batches. Only the
// reader may call it.
func (q *queue) trim() {
	for range len(q.free) {
		b := <-q.free
		if cap(b.buf) > maxIdleBufferBytes {
			b = &batch{}
		}
		q.free <- b
	}
}

// gate pauses the reader. It is shut while the sender cannot accept events, because further reading
// would only keep a connection to SCOM open, or fill memory. The changes wait in SCOM's database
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
