package pipeline

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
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

// All pipelines that get the same rows divide these limits among them, so that memory does not grow with
// their number. Up to four pipelines get the default batch size.
const (
	sharedBatchEvents = 2000
	sharedBatchBytes  = 4 << 20
	minBatchEvents    = 100 // smaller batches slow down a backlog
)

// errStuck says that the sender has not taken a batch in time.
var errStuck = errors.New("the destination does not accept what was read")

// batcher collects the reader's events into batches and passes them to the sender. The
// number of batches is fixed, so a slow sender blocks the reader.
//
// It is used only by the reader's goroutine.
type batcher struct {
	pipeline *Pipeline
	log      hclog.Logger
	inFlight *inFlight
	queue    *queue
	gate     *gate // shut while the sender cannot accept events

	current       *batch // the batch being filled, or nil
	seq           uint64 // sequence number of the newest batch
	lastHadResult bool   // the last flush included a pollResult
}

// ensureBatch makes sure that b.current is set, waiting for a free batch if necessary.
// It returns errStuck if that wait times out.
func (b *batcher) ensureBatch(ctx context.Context) error {
	if b.current != nil {
		return nil
	}
	select {
	case b.current = <-b.queue.free:
	default:
		if err := b.waitForSender(ctx, b.queue.free, nil, work{}); err != nil {
			return err
		}
	}
	b.seq++
	b.current.reset(b.seq)
	return nil
}

// isFilling reports whether the batch with this sequence number is the current batch.
func (b *batcher) isFilling(seq uint64) bool { return b.current != nil && b.current.seq == seq }

// currentSeq returns the sequence number of the current batch, which must exist.
func (b *batcher) currentSeq() uint64 { return b.current.seq }

// buffer returns the encoded events of the current batch, which must exist. The caller appends one
// event and passes the result to addEvent, so that events are encoded in place.
func (b *batcher) buffer() []byte { return b.current.buf }

// appendedBody returns the encoded event at the end of buf. buf must be the result of buffer with
// that event appended.
func (b *batcher) appendedBody(buf []byte) []byte { return buf[len(b.current.buf):] }

// addEvent adds an event to the current batch, or to the next batch if it does not fit. buf must be
// the result of buffer with the encoded event appended. The caller may modify the returned event
// until another event is added or the batch is flushed.
func (b *batcher) addEvent(ctx context.Context, buf []byte, v alert.Version, facts alert.Facts) (*alert.Event, error) {
	facts.ReadAt = b.current.readAt
	start := len(b.current.buf)
	b.current.buf = buf
	if len(b.current.events) > 0 && b.current.size()+1 > b.pipeline.cfg.MaxBatchBytes {
		if err := b.moveToNextBatch(ctx, start); err != nil {
			return nil, err
		}
	}
	b.current.push(v, facts)
	return &b.current.events[len(b.current.events)-1], nil
}

// moveToNextBatch handles an event that does not fit, and whose bytes begin at start. It flushes the
// current batch without the event, and copies those bytes to the beginning of the next batch.
func (b *batcher) moveToNextBatch(ctx context.Context, start int) error {
	body := b.current.buf[start:]
	b.current.buf = b.current.buf[:start]
	if err := b.flush(ctx, nil); err != nil {
		return err
	}
	if err := b.ensureBatch(ctx); err != nil {
		return err
	}
	b.current.buf = append(b.current.buf, body...)
	return nil
}

// flushIfFull flushes the current batch if it has reached its limits. sharers is how many pipelines get
// the same rows.
func (b *batcher) flushIfFull(ctx context.Context, sharers int) error {
	maxEvents := b.pipeline.cfg.MaxBatchEvents
	maxBytes := b.pipeline.cfg.MaxBatchBytes
	if sharers > 1 {
		maxEvents = min(maxEvents, max(sharedBatchEvents/sharers, minBatchEvents))
		maxBytes = min(maxBytes, sharedBatchBytes/sharers)
	}
	if len(b.current.events) >= maxEvents || b.current.size() >= maxBytes {
		return b.flush(ctx, nil)
	}
	return nil
}

// flush passes the current batch to the sender, unless it is empty. If result is not nil, the
// sender commits the result's cursor after the batch is delivered. After errStuck, the batch is still the
// current one.
func (b *batcher) flush(ctx context.Context, result *pollResult) error {
	// If the sender has not picked up the previous poll yet, keep the batch open for the next
	// poll's rows. If every poll used up a batch, a slow destination would block the reader.
	if result != nil && result.skippable && b.lastHadResult && len(b.queue.work) > 0 {
		return ctx.Err()
	}

	w := work{result: result}
	if b.current != nil && !b.current.empty() {
		b.current.seal()
		w.batch = b.current
	}
	if w.batch == nil && w.result == nil {
		return ctx.Err()
	}
	select {
	case b.queue.work <- w:
	default:
		if err := b.waitForSender(ctx, nil, b.queue.work, w); err != nil {
			return err
		}
	}
	if w.batch != nil {
		b.current = nil
	}
	b.lastHadResult = result != nil
	return nil
}

// addRecordOnly adds a version that is committed to the delivered map (each alert's last handled
// version) without being sent.
func (b *batcher) addRecordOnly(ctx context.Context, last ledger.Last) error {
	if err := b.ensureBatch(ctx); err != nil {
		return err
	}
	b.current.recordOnly = append(b.current.recordOnly, last)
	b.inFlight.add(last, b.current.seq)
	return nil
}

// addCorrection adds a new Severity or Repeat for a version that is committed already.
func (b *batcher) addCorrection(ctx context.Context, last ledger.Last) error {
	if err := b.ensureBatch(ctx); err != nil {
		return err
	}
	b.current.corrections = append(b.current.corrections, last)
	return nil
}

// park adds an undeliverable item to the current batch, to be stored for an operator, and
// increments counter. It does nothing if an entry with the same key is already in flight.
func (b *batcher) park(ctx context.Context, counter prometheus.Counter, entry ParkedEntry) error {
	if !b.inFlight.beginParking(entry.Key) {
		return nil
	}
	if err := b.ensureBatch(ctx); err != nil {
		b.inFlight.endParking([]ParkedEntry{entry})
		return err
	}

	counter.Inc()
	b.log.Warn("parked", "alert", entry.Version.ID.String(), "reason", entry.Reason)
	entry.At = time.Now().UTC()
	entry.Payload = append([]byte(nil), entry.Payload[:min(len(entry.Payload), maxParkedPayload)]...)
	b.current.parked = append(b.current.parked, entry)
	if entry.Version.LastModified != 0 {
		b.inFlight.add(b.pipeline.known(entry.Version.ID).Last.With(entry.Version, ledger.Sent), b.current.seq)
	}
	if len(b.current.parked) >= maxParkedPerBatch {
		return b.flush(ctx, nil)
	}
	return nil
}

// waitForSender blocks until it has taken the next batch from free, or has put w into out. One of the
// two channels is nil. It returns errStuck after blockedTimeout if the destination is down, and otherwise
// after slowTimeout.
func (b *batcher) waitForSender(ctx context.Context, free <-chan *batch, out chan<- work, w work) error {
	b.pipeline.live.queueFull.Store(true)
	defer b.pipeline.live.queueFull.Store(false)
	start := time.Now()
	ticker := time.NewTicker(blockedTimeout)
	defer ticker.Stop()
	for {
		select {
		case b.current = <-free:
			return nil
		case out <- w:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-ticker.C:
		}
		if !b.gate.isOpen() || time.Since(start) >= slowTimeout {
			return errStuck
		}
	}
}
