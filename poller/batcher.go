package poller

import (
	"context"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/poller/alert"
	"scomconnector/poller/share"
)

const (
	// patience is how long a read may wait for a destination that takes nothing: a console's
	// connection must not hang while a LAM is away.
	patience = 5 * time.Second
	// slowest is how long it may wait for one that takes events slowly: to give up means to ask for
	// the same rows again.
	slowest = 2 * time.Minute
	// maxParkedPerBatch keeps a commit of parked entries small.
	maxParkedPerBatch = 16
)

// batcher fills batches and hands them to the sender. The reader's goroutine owns it.
type batcher struct {
	p        *Pipeline
	log      hclog.Logger
	inFlight *inFlight
	queue    *queue
	gate     *gate
	skipped  *skipped // shown with each hand-over: within a row, the count may be one short

	b         *batch // being filled; nil: none in hand
	seq       uint64
	endedLast bool          // the last work for the sender had an end
	blocked   time.Duration // spent waiting for the sender, during the present query
}

// acquire makes sure that there is a batch in hand. It waits for one while the destination takes
// events, even slowly.
func (o *batcher) acquire(ctx context.Context) error {
	if o.b != nil {
		return nil
	}
	select {
	case o.b = <-o.queue.free:
	default:
		o.p.live.queueFull.Store(true)
		defer o.p.live.queueFull.Store(false)
		began := time.Now()
		defer func() { o.blocked += time.Since(began) }()
		if err := o.await(ctx, began); err != nil {
			return err
		}
	}
	o.seq++
	o.b.reset(o.seq)
	return nil
}

// await waits for a free batch, or gives up.
func (o *batcher) await(ctx context.Context, began time.Time) error {
	look := time.NewTicker(patience)
	defer look.Stop()
	for {
		select {
		case o.b = <-o.queue.free:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-look.C:
		}
		select {
		case <-o.gate.passage():
			if time.Since(began) < slowest {
				continue
			}
		default:
		}
		return share.ErrStuck
	}
}

// awaitSender waits until the sender has finished everything that was read, so that the next read
// can go on for longer than a batch.
func (o *batcher) awaitSender(ctx context.Context) {
	o.p.live.queueFull.Store(true)
	defer o.p.live.queueFull.Store(false)
	var idle []*batch
	if o.b != nil {
		idle, o.b = append(idle, o.b), nil
	}
	for len(idle) < batches && ctx.Err() == nil {
		select {
		case b := <-o.queue.free:
			idle = append(idle, b)
		case <-ctx.Done():
		}
	}
	for _, b := range idle {
		o.queue.free <- b // has room for every batch there is
	}
}

// handOver gives the batch in hand, if there is one, and e to the sender. False: ctx has ended.
func (o *batcher) handOver(ctx context.Context, e *end) bool {
	o.p.live.skipped.Store(int64(len(o.skipped.older)))
	o.p.live.acknowledged.Store(int64(len(o.skipped.acknowledged)))
	// While the last poll still waits for the sender, the batch in hand takes the next poll's rows too. With a batch for each poll, a destination
	// that is slower than the polls would hold up its reader, which would then read SCOM by itself for good.
	if e != nil && e.mayWait && o.endedLast && len(o.queue.work) > 0 {
		return ctx.Err() == nil
	}
	w := work{e: e}
	if o.b != nil && !o.b.empty() {
		o.b.seal()
		w.b, o.b = o.b, nil
	}
	if w.b == nil && w.e == nil {
		return ctx.Err() == nil
	}
	select {
	case o.queue.work <- w:
		o.endedLast = e != nil
		return true
	case <-ctx.Done():
		return false
	}
}

// handled has v recorded as if it had been sent.
func (o *batcher) handled(ctx context.Context, v alert.Version) error {
	if err := o.acquire(ctx); err != nil {
		return err
	}
	o.b.quiet = append(o.b.quiet, v)
	o.inFlight.add(v, o.b.seq)
	return nil
}

// park puts an entry into the batch in hand, and counts it, unless it is in flight already.
func (o *batcher) park(ctx context.Context, count prometheus.Counter, p Parked) error {
	if !o.inFlight.park(p.Key) {
		return nil
	}
	if err := o.acquire(ctx); err != nil {
		o.inFlight.unpark([]Parked{p})
		return err
	}
	count.Inc()
	o.log.Warn("parked", "alert", p.Version.ID.String(), "reason", p.Reason)
	p.At = time.Now().UTC()
	p.Payload = append([]byte(nil), p.Payload[:min(len(p.Payload), maxParkedPayload)]...)
	o.b.parked = append(o.b.parked, p)
	if p.Version.LastModified != 0 {
		o.inFlight.add(p.Version, o.b.seq)
	}
	if len(o.b.parked) >= maxParkedPerBatch && !o.handOver(ctx, nil) {
		return ctx.Err()
	}
	return nil
}
