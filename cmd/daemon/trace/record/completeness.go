package record

import (
	"context"
	"time"
)

// Flush waits until searches and other nodes can see all entries appended so far. It returns the
// time since which no entry was lost, or the current time if ctx is done first.
//
// That time is never before Open, because the files cannot prove that they are complete: a crash
// loses their end, and a restored folder looks like that of a node that was stopped.
func (r *Record) Flush(ctx context.Context) (completeSince time.Time) {
	if r == nil {
		return time.Now()
	}
	done := make(chan struct{})
	select {
	case r.flushes <- done:
	case <-ctx.Done():
	}
	select {
	case <-done:
	case <-ctx.Done():
		return time.Now()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.completeSince
}

// markLostUntil records that entries up to the given time may be missing.
func (r *Record) markLostUntil(at time.Time) {
	if now := time.Now(); at.After(now) {
		at = now
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	if at.After(r.completeSince) {
		r.completeSince = at
	}
}

// detectLosses advances completeSince if entries were dropped since the last save.
func (r *Record) detectLosses() {
	r.mu.Lock()
	dropped := r.queueOverflow
	r.mu.Unlock()
	for _, l := range r.allLogs() {
		l.mu.Lock()
		dropped += l.lost
		l.mu.Unlock()
	}
	if dropped != r.knownDropped {
		r.knownDropped = dropped
		r.markLostUntil(time.Now())
	}
}

// renumber makes a reopened record continue with numbers that it has never used. After a crash or a
// restore, another node's copy may be ahead of these files, and would skip new entries as
// duplicates.
func (r *Record) renumber() {
	local := r.local
	local.mu.Lock()
	defer local.mu.Unlock()

	n := len(local.snapshot.Load().tail)
	if r.renumberFailed {
		r.markLostUntil(time.Now())
	}
	if n > 0 && local.seal(min(n, maxBlockEntries)) != nil {
		r.renumberFailed = true
		r.markLostUntil(time.Now())
		return // the next save tries again
	}

	v := *local.snapshot.Load()
	v.first = max(v.first, firstNumber(time.Now()))
	local.snapshot.Store(&v)
	r.needsRenumber = false
}
