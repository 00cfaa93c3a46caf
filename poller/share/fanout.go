package share

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/poller/window"
)

const (
	// Each subscriber (a pipeline that shares the query) has a spool: a buffer of the chunks of
	// rows that it has not processed yet. It may always lag spoolChunks chunks behind the response,
	// which takes about as much memory as its batches. It may lag further while the chunks of all
	// shared queries take less than maxSpooledBytes, which is about 12,000 rows.
	spoolChunks     = 8
	maxSpooledBytes = 16 << 20

	// Full spools stop the reading of the response, so slow subscribers can keep an idle one
	// waiting. The slowest are dropped once that wait totals stallGracePeriod plus 1/stallDivisor
	// of the response's duration. They are not dropped at once, because even equally fast
	// destinations take turns at being last, and a dropped subscriber must query SCOM again.
	stallGracePeriod   = 100 * time.Millisecond
	stallDivisor       = 10
	stallCheckInterval = 25 * time.Millisecond
)

// spool holds the chunks that one subscriber has not processed yet. fanOut.mu guards it.
type spool struct {
	chunks  []*chunk
	dropped bool          // the subscriber was dropped for being too slow
	filled  chan struct{} // capacity 1; signals a new chunk, or the end of the response
}

// fanOut passes each row of one response to all subscribers. It reads the response in a separate
// goroutine, so that any subscriber may leave. Each subscriber processes the rows in its own
// goroutine and at its own speed.
type fanOut struct {
	query        alert.Query
	spooledBytes *atomic.Int64 // bytes in the chunks of all shared queries
	cancel       context.CancelFunc
	waiting      atomic.Bool   // reading is blocked because the spools are full
	popped       chan struct{} // capacity 1; signals that a spool has become shorter
	done         chan struct{} // closed when the reading goroutine has ended

	// Only the reading goroutine uses these fields.
	startedAt time.Time
	waited    time.Duration // total time for which full spools have blocked reading
	stalled   time.Duration // the part of that time in which a subscriber was idle

	mu          sync.Mutex    // guards the fields below
	subscribers []*subscriber // subscribers that have neither left nor been dropped
	finished    bool          // the response has ended, and the next three fields are set
	response    alert.Response
	timing      QueryTiming
	err         error
}

// startFanOut sends the round's query through the first subscriber's Reader.
func startFanOut(b *Budget, rd *round) *fanOut {
	ctx, cancel := context.WithCancel(context.Background()) // the last subscriber to leave cancels it
	f := &fanOut{
		query:        rd.Query,
		spooledBytes: &b.spooledBytes,
		cancel:       cancel,
		popped:       make(chan struct{}, 1),
		done:         make(chan struct{}),
		startedAt:    time.Now(),
		subscribers:  slices.Clone(rd.subscribers),
	}
	for _, sub := range f.subscribers {
		sub.filled = make(chan struct{}, 1)
	}
	go func() {
		defer close(f.done)
		defer b.finishRound(rd)
		f.read(ctx, rd.subscribers[0].reader, rd.timing)
	}()
	return f
}

// read runs the query, and publishes its rows in chunks and then its result.
func (f *fanOut) read(ctx context.Context, reader Reader, timing QueryTiming) {
	var c *chunk
	resp, err := reader.Poll(ctx, f.query, func(row alert.Row) error {
		if c == nil {
			c = newChunk()
		}
		c.add(row)
		if !c.full() {
			return nil
		}
		f.publish(c)
		c = nil
		return f.awaitCapacity(ctx)
	})
	timing.FinishedAt = time.Now()
	timing.Took = max(timing.FinishedAt.Sub(f.startedAt)-f.waited-resp.Preparation, 0)
	reader.OnPolled(ctx, err, timing.Took)
	if c != nil { // even after an error, the rows so far are valid
		f.publish(c)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.finished = true
	f.response = resp
	f.timing = timing
	f.err = err
	for _, sub := range f.subscribers {
		retry.Wake(sub.filled)
	}
}

// publish appends the chunk to the spool of each subscriber.
func (f *fanOut) publish(c *chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c.seal(len(f.subscribers)+1, f.spooledBytes) // one extra reader, in case no subscriber is left
	for _, sub := range f.subscribers {
		sub.chunks = append(sub.chunks, c)
		retry.Wake(sub.filled)
	}
	c.release()
}

// awaitCapacity returns when the next chunk may be read.
func (f *fanOut) awaitCapacity(ctx context.Context) error {
	defer f.waiting.Store(false)
	for waited := time.Duration(0); !f.freeCapacity(waited); {
		f.waiting.Store(true)
		began := time.Now()
		if !retry.Sleep(ctx, stallCheckInterval, f.popped) {
			return ctx.Err()
		}
		waited = time.Since(began)
		f.waited += waited
	}
	return nil
}

// freeCapacity reports whether the next chunk may be read. It drops the subscribers that have
// stalled the others for too long. waited is how long reading was blocked since the previous call.
func (f *fanOut) freeCapacity(waited time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		longestSpool := 0
		anySpoolEmpty := false
		anyIdle := false
		for _, sub := range f.subscribers {
			longestSpool = max(longestSpool, len(sub.chunks))
			anySpoolEmpty = anySpoolEmpty || len(sub.chunks) == 0
			anyIdle = anyIdle || len(sub.chunks) == 0 && sub.reader.Idle()
		}
		if longestSpool < spoolChunks || anySpoolEmpty && f.spooledBytes.Load() < maxSpooledBytes {
			return true
		}

		if !anyIdle {
			return false
		}
		f.stalled += waited
		waited = 0
		if f.stalled <= stallGracePeriod+time.Since(f.startedAt)/stallDivisor {
			return false
		}
		for _, sub := range slices.Clone(f.subscribers) {
			if len(sub.chunks) == longestSpool {
				sub.dropped = true
				f.remove(sub)
			}
		}
	}
}

// remove unsubscribes sub, and releases the chunks in its spool. The caller holds f.mu.
func (f *fanOut) remove(sub *subscriber) {
	f.subscribers = slices.DeleteFunc(f.subscribers, func(other *subscriber) bool { return other == sub })
	for _, c := range sub.chunks {
		c.release()
	}
	sub.chunks = nil
	retry.Wake(f.popped)
}

// leave unsubscribes sub. The last subscriber cancels the query and waits for it, so that no query
// outlives its pipelines.
func (f *fanOut) leave(sub *subscriber) {
	f.mu.Lock()
	f.remove(sub)
	last := len(f.subscribers) == 0
	f.mu.Unlock()
	if last {
		f.cancel()
		<-f.done
	}
}

// consume calls onRow for each row that belongs to the subscriber's own query.
func (f *fanOut) consume(ctx context.Context, sub *subscriber, onRow func(alert.Row) error) (alert.Response, QueryTiming, error) {
	rows := 0
	for first := true; ; first = false {
		c, err := f.nextChunk(ctx, sub)
		if first && err == nil && sub.cfg.Prepare != nil {
			// A nil chunk means that the response has ended. f.err no longer changes then, so it
			// can be read without the lock.
			failedWithoutRows := c == nil && f.err != nil
			if !failedWithoutRows {
				err = sub.cfg.Prepare(ctx)
			}
		}
		if c != nil {
			if err == nil {
				err = f.emitRows(c, sub.query, &rows, onRow)
			}
			c.release()
		}
		if err != nil {
			return alert.Response{}, QueryTiming{FinishedAt: time.Now()}, err
		}
		if c == nil {
			resp := f.response
			resp.Rows = rows
			resp.Duration += time.Since(f.timing.FinishedAt) // the pipeline estimates SCOM's clock from Duration
			return resp, f.timing, f.err
		}
	}
}

// nextChunk waits for the subscriber's next chunk. It returns nil at the end of the response.
func (f *fanOut) nextChunk(ctx context.Context, sub *subscriber) (*chunk, error) {
	for ctx.Err() == nil {
		f.mu.Lock()
		var c *chunk
		if len(sub.chunks) > 0 {
			c = sub.chunks[0]
			sub.chunks = sub.chunks[1:]
			retry.Wake(f.popped)
		}
		behind := sub.dropped
		ended := f.finished
		f.mu.Unlock()
		switch {
		case behind:
			return nil, ErrStuck
		case c != nil || ended:
			return c, nil
		}
		select {
		case <-ctx.Done():
		case <-sub.filled:
		}
	}
	return nil, ctx.Err()
}

// emitRows calls onRow for the chunk's rows that belong to the subscriber's own query, and adds
// their number to *count.
func (f *fanOut) emitRows(c *chunk, ownQuery alert.Query, count *int, onRow func(alert.Row) error) error {
	var a alert.Alert // a copy, since the encoder writes to it
	for i := range c.rows {
		spooled := &c.rows[i]
		row := alert.Row{ID: spooled.id, Raw: spooled.raw, Err: spooled.err, Checksum: spooled.checksum}
		if spooled.err == nil {
			if f.isBeforeQuery(ownQuery, &spooled.alert) {
				continue
			}
			a = spooled.alert
			row.Alert = &a
		}
		*count++
		if err := onRow(row); err != nil {
			return err
		}
	}
	return nil
}

// isBeforeQuery reports whether the alert is in the response only because another subscriber's
// query begins earlier than ownQuery. The subscriber may no longer remember that it has delivered
// such an old row, and would send it again. Rows after the end of ownQuery do no harm, because the
// response is complete up to them.
func (f *fanOut) isBeforeQuery(ownQuery alert.Query, a *alert.Alert) bool {
	if ownQuery.OpenOrChanged && !a.Closed() {
		return false
	}
	return ownQuery.From > f.query.From && alert.MillisOf(a.LastModified) < ownQuery.From.Add(-window.Resolution)
}
