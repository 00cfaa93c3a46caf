package poller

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
	// A rider may always be spoolChunks behind the answer, which is about as much memory as its batches have. It may be further behind while
	// the chunks of all shared reads take less than maxSpooled: about 12,000 rows.
	spoolChunks = 8
	maxSpooled  = 16 << 20

	// Beyond that, riders may keep an idle one waiting for holdUpTime, and a holdUpShare of the answer's duration, in all. Equally fast
	// destinations take turns at being last, and to leave one behind means that SCOM is read again.
	holdUpTime  = 100 * time.Millisecond
	holdUpShare = 10
	holdUpCheck = 25 * time.Millisecond
)

// spool holds the chunks that one rider has still to take. The fanOut's lock guards it.
type spool struct {
	chunks []*chunk
	behind bool          // the rider was left behind
	filled chan struct{} // one slot; there is a chunk, or there will be none
}

// fanOut reads one answer in a goroutine of its own, so that any rider may leave, and gives each row to all of them. Each takes the rows in its
// own goroutine and at its own speed.
type fanOut struct {
	q       alert.Query
	spooled *atomic.Int64 // bytes, of all shared reads
	cancel  context.CancelFunc
	waiting atomic.Bool   // for room in the spools
	taken   chan struct{} // one slot; a spool has become shorter
	done    chan struct{}

	// Only the reading goroutine uses these:
	began  time.Time
	waited time.Duration // for room in the spools
	heldUp time.Duration // of that, while a rider was idle

	mu     sync.Mutex // guards what follows
	riders []*rider   // that have neither left nor been left behind
	ended  bool       // the answer has; the next three are set
	answer alert.Answer
	turn   turn
	err    error
}

// startFanOut asks the first rider's Source.
func startFanOut(b *Budget, rd *round) *fanOut {
	ctx, cancel := context.WithCancel(context.Background()) // the last rider to leave ends it
	f := &fanOut{
		q: rd.q, spooled: &b.spooled, cancel: cancel, taken: make(chan struct{}, 1), done: make(chan struct{}),
		began: time.Now(), riders: slices.Clone(rd.riders),
	}
	for _, r := range f.riders {
		r.filled = make(chan struct{}, 1)
	}
	go func() {
		defer close(f.done)
		defer b.finish(rd)
		f.read(ctx, rd.riders[0].p, rd.turn)
	}()
	return f
}

func (f *fanOut) read(ctx context.Context, p *Pipeline, t turn) {
	var c *chunk
	answer, err := p.source.Poll(ctx, f.q, func(row alert.Row) error {
		if row.Err == nil && p.cfg.Stream == StreamAlerts { // the chunk may wait for the query of another group
			p.sharing.Budget.ends.note(row.Alert.Version())
		}
		if c == nil {
			c = newChunk()
		}
		if c.add(row); !c.full() {
			return nil
		}
		f.publish(c)
		c = nil
		return f.awaitRoom(ctx)
	})
	t.ended = time.Now()
	t.took = max(t.ended.Sub(f.began)-f.waited, 0)
	p.metrics.polled(p.cfg.Stream, outcome(ctx, err), t.took)
	if c != nil { // also after an error: what was read is valid
		f.publish(c)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.ended, f.answer, f.turn, f.err = true, answer, t, err
	for _, r := range f.riders {
		retry.Wake(r.filled)
	}
}

func (f *fanOut) publish(c *chunk) {
	f.mu.Lock()
	defer f.mu.Unlock()
	c.seal(len(f.riders)+1, f.spooled) // there may be no rider left
	for _, r := range f.riders {
		r.chunks = append(r.chunks, c)
		retry.Wake(r.filled)
	}
	c.release()
}

// awaitRoom returns when the next chunk may be read.
func (f *fanOut) awaitRoom(ctx context.Context) error {
	defer f.waiting.Store(false)
	for waited := time.Duration(0); !f.makeRoom(waited); {
		f.waiting.Store(true)
		began := time.Now()
		if !retry.Sleep(ctx, holdUpCheck, f.taken) {
			return ctx.Err()
		}
		waited = time.Since(began)
		f.waited += waited
	}
	return nil
}

// makeRoom reports whether the next chunk may be read, after a wait of so long. It leaves behind the riders that hold up the others for too long.
func (f *fanOut) makeRoom(waited time.Duration) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	for {
		longest, hungry, idle := 0, false, false
		for _, r := range f.riders {
			longest, hungry = max(longest, len(r.chunks)), hungry || len(r.chunks) == 0
			idle = idle || len(r.chunks) == 0 && r.queue.idle()
		}
		if longest < spoolChunks || hungry && f.spooled.Load() < maxSpooled {
			return true
		}
		if !idle {
			return false
		}
		if f.heldUp, waited = f.heldUp+waited, 0; f.heldUp <= holdUpTime+time.Since(f.began)/holdUpShare {
			return false
		}
		for _, r := range slices.Clone(f.riders) {
			if len(r.chunks) == longest {
				r.behind = true
				f.remove(r)
			}
		}
	}
}

// remove gives the rider no more chunks, and takes back those in its spool. f.mu is held.
func (f *fanOut) remove(r *rider) {
	f.riders = slices.DeleteFunc(f.riders, func(other *rider) bool { return other == r })
	for _, c := range r.chunks {
		c.release()
	}
	r.chunks = nil
	retry.Wake(f.taken)
}

// leave ends a rider's part. The last one ends the query and waits for it, so that no read outlives its pipelines.
func (f *fanOut) leave(r *rider) {
	f.mu.Lock()
	f.remove(r)
	last := len(f.riders) == 0
	f.mu.Unlock()
	if last {
		f.cancel()
		<-f.done
	}
}

// follow calls row for each row that the rider's own query asks for.
func (f *fanOut) follow(ctx context.Context, r *rider, row func(alert.Row) error) (alert.Answer, turn, error) {
	rows := 0
	for first := true; ; first = false {
		c, err := f.next(ctx, r)
		if prepare := r.p.sharing.Prepare; first && err == nil && prepare != nil && (c != nil || f.err == nil) {
			err = prepare(ctx)
		}
		if c != nil {
			if err == nil {
				err = f.show(c, r.own, &rows, row)
			}
			c.release()
		}
		if err != nil {
			return alert.Answer{}, turn{ended: time.Now()}, err
		}
		if c == nil {
			answer := f.answer
			answer.Rows = rows
			answer.Duration += time.Since(f.turn.ended) // the reader dates the console's clock by it
			return answer, f.turn, f.err
		}
	}
}

// next waits for the rider's next chunk; nil: the answer has ended.
func (f *fanOut) next(ctx context.Context, r *rider) (*chunk, error) {
	for ctx.Err() == nil {
		f.mu.Lock()
		var c *chunk
		if len(r.chunks) > 0 {
			c, r.chunks = r.chunks[0], r.chunks[1:]
			retry.Wake(f.taken)
		}
		behind, ended := r.behind, f.ended
		f.mu.Unlock()
		switch {
		case behind:
			return nil, errStuck
		case c != nil || ended:
			return c, nil
		}
		select {
		case <-ctx.Done():
		case <-r.filled:
		}
	}
	return nil, ctx.Err()
}

// show calls row for the chunk's rows that belong to the query own, and counts them.
func (f *fanOut) show(c *chunk, own alert.Query, count *int, row func(alert.Row) error) error {
	var a alert.Alert // a copy, since the encoder writes to it
	for i := range c.rows {
		s := &c.rows[i]
		shown := alert.Row{ID: s.id, Raw: s.raw, Err: s.err}
		if s.err == nil {
			if f.before(own, &s.alert) {
				continue
			}
			a, shown.Alert = s.alert, &a
		}
		*count++
		if err := row(shown); err != nil {
			return err
		}
	}
	return nil
}

// before reports whether a is in the answer only because another rider's query begins earlier. The rider's delivered map may have forgotten
// such a row, and it would be sent again. Rows after the end of its query do no harm: the answer is complete up to them.
func (f *fanOut) before(own alert.Query, a *alert.Alert) bool {
	return own.From > f.q.From && alert.MillisOf(a.LastModified) < own.From.Add(-window.Resolution) && (!own.OpenOr || a.Closed())
}
