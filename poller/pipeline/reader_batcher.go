package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/ledger"
)

const (
	// blockedTimeout is how long the reader waits for a destination that is down. It is short because
	// a query may be waiting for the reader.
	blockedTimeout = 5 * time.Second
	// slowTimeout is how long the reader waits for a destination that is up but slow. It
	// is long because giving up means querying the same rows again.
	slowTimeout = 2 * time.Minute
	// maxParkedPerBatch limits the parked entries (undeliverable rows, kept for an operator) in a
	// batch, so that its commit stays small.
	maxParkedPerBatch = 16
)

// errStuck says that the sender has not made room in time.
var errStuck = errors.New("the destination does not accept what was read")

// batcher adds the reader's items to the pacer, whose size is limited. So a slow sender blocks
// the reader.
//
// It is used only by the reader's goroutine.
type batcher struct {
	pipeline *Pipeline
	log      hclog.Logger
	inFlight *inFlight
	pacer    *pacer
	gate     *gate // shut while the sender cannot accept events

	scratch []byte    // for encoding
	staged  pacerItem // the newest item, which the reader may still change
	seq     uint64    // sequence number of the newest item
	unsent  int       // items since the sender was last woken
}

// beginItem waits until there is room for an item. It returns errStuck if that wait times out.
func (b *batcher) beginItem(ctx context.Context) error {
	b.pushStaged()
	b.seq++
	if _, isFull := b.pacer.count(); isFull {
		return b.waitForSender(ctx)
	}
	return nil
}

func (b *batcher) pushStaged() {
	if b.staged != (pacerItem{}) {
		b.pacer.observe(b.staged)
		b.staged = pacerItem{}
		b.unsent++
	}
}

// currentSeq returns the sequence number of the current item.
func (b *batcher) currentSeq() uint64 { return b.seq }

// buffer returns the memory in which to encode an event.
func (b *batcher) buffer() []byte { return b.scratch[:0] }

// addEvent adds an event. The caller may modify it until the next call of the batcher.
func (b *batcher) addEvent(body []byte, v alert.Version, facts alert.Facts) *alert.Event {
	facts.ReadAt = alert.MillisOf(time.Now())
	b.scratch = body
	e := spareEvents.Get().(*alert.Event)
	*e = alert.Event{Version: v, Facts: facts, Body: append(e.Body[:0], body...)}
	b.staged.event = e
	return e
}

// flushIfFull wakes the sender if a whole batch waits. sharers is how many pipelines get the same rows.
func (b *batcher) flushIfFull(sharers int) {
	b.pacer.sharers.Store(int32(sharers))
	if maxEvents, _ := b.pacer.batchLimits(); b.unsent+1 >= maxEvents {
		b.flush()
	}
}

// flush wakes the sender.
func (b *batcher) flush() {
	b.pushStaged()
	b.unsent = 0
	retry.Wake(b.pacer.ready)
}

// addResult has the sender commit a poll's cursor, after the earlier items are delivered.
func (b *batcher) addResult(result *pollResult) {
	b.pushStaged()
	b.staged.result = result
}

// addRecordOnly adds a version that is committed to the delivered map (each alert's last handled
// version) without being sent.
func (b *batcher) addRecordOnly(ctx context.Context, last ledger.Last) error {
	if err := b.beginItem(ctx); err != nil {
		return err
	}
	b.staged.recordOnly = &last
	b.inFlight.add(last, b.seq)
	return nil
}

// addCorrection adds a new Severity or Repeat for a version that is committed already.
func (b *batcher) addCorrection(last ledger.Last) { b.pacer.correct(last) }

// park adds an undeliverable item to the queue, to be stored for an operator, and
// increments counter. It does nothing if an entry with the same key is already in flight.
func (b *batcher) park(ctx context.Context, counter prometheus.Counter, entry ParkedEntry) error {
	if !b.inFlight.beginParking(entry.Key) {
		return nil
	}
	if err := b.beginItem(ctx); err != nil {
		b.inFlight.endParking([]ParkedEntry{entry})
		return err
	}

	counter.Inc()
	b.log.Warn("parked", "alert", entry.Version.ID.String(), "reason", entry.Reason)
	entry.At = time.Now().UTC()
	entry.Payload = append([]byte(nil), entry.Payload[:min(len(entry.Payload), maxParkedPayload)]...)
	b.staged.parked = &entry
	if entry.Version.LastModified != 0 {
		b.inFlight.add(b.pipeline.known(entry.Version.ID).Last.With(entry.Version, ledger.Sent), b.seq)
	}
	return nil
}

// waitForSender blocks until the pacer has room. It returns errStuck after blockedTimeout if the
// destination is down, and otherwise after slowTimeout.
func (b *batcher) waitForSender(ctx context.Context) error {
	retry.Wake(b.pacer.ready)
	b.pipeline.live.queueFull.Store(true)
	defer b.pipeline.live.queueFull.Store(false)
	start := time.Now()
	ticker := time.NewTicker(blockedTimeout)
	defer ticker.Stop()
	for {
		select {
		case <-b.pacer.taken:
			if _, isFull := b.pacer.count(); !isFull {
				return nil
			}
			continue
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if !b.gate.isOpen() || time.Since(start) >= slowTimeout {
			return errStuck
		}
	}
}
