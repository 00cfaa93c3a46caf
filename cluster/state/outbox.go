package state

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/alert"
)

// outbox holds the pending, parked and completed close requests. Data that a snapshot may share is
// never modified: a chunk is either replaced, or appended to beyond the snapshot's length.
type outbox struct {
	chunks       [][]*pendingRequest        // pending requests, ordered by seq; no chunk is empty
	byID         map[string]*pendingRequest // pending requests
	pendingBytes int                        // the sum of size over the pending requests

	parked      map[string]*ParkedRequest // values are never changed once stored
	parkedBytes int                       // the sum of size() over parked
	idByKey     map[string]string         // IDs of pending and parked requests, by Idempotency-Key

	completed     []*CompletedRequest // oldest first, each ID once; values are never changed once stored
	completedByID map[string]*CompletedRequest
}

// pendingRequest is a request that waits to be written to SCOM. It never changes in place, because
// a snapshot may be reading it.
type pendingRequest struct {
	CloseRequest
	seq  uint64 // position in the outbox; the ID breaks ties, since a backend may commit several at once
	size int    // encoded size, in bytes
}

// CompletedRequest is the outcome of a close request. Request lacks its comment and fields.
type CompletedRequest struct {
	Request CloseRequest
	Outcome RequestOutcome
	Reason  string
	At      time.Time

	seq uint64 // position among the completed requests, for a backend that stores each separately
}

// chunkLen is the most requests in a chunk. It is small, because removing a request copies its
// chunk.
const chunkLen = 64

func newOutbox() outbox {
	return outbox{
		byID:   map[string]*pendingRequest{},
		parked: map[string]*ParkedRequest{}, idByKey: map[string]string{}, completedByID: map[string]*CompletedRequest{},
	}
}

// size returns the bytes that the request counts against the outbox's limit.
func (q *CloseRequest) size() int { return len(appendEncoded(nil, q, (*codec).request)) }

// findByIDOrKey returns the ID of the known request that has q's ID or Idempotency-Key.
func (o *outbox) findByIDOrKey(q *CloseRequest) (string, bool) {
	if o.byID[q.ID] != nil || o.parked[q.ID] != nil || o.completedByID[q.ID] != nil {
		return q.ID, true
	}
	if q.IdempotencyKey == "" {
		return "", false
	}
	if id, known := o.idByKey[q.IdempotencyKey]; known {
		return id, true
	}
	for _, e := range slices.Backward(o.completed) {
		if e.Request.IdempotencyKey == q.IdempotencyKey && q.At.Sub(e.At) < CompletedRetention {
			return e.Request.ID, true
		}
	}
	return "", false
}

// fits reports whether n more requests, of size bytes in total, stay within the limits.
func (o *outbox) fits(n, size, maxEntries, maxBytes int) bool {
	return len(o.byID)+n <= maxEntries && o.pendingBytes+size <= maxBytes
}

// add appends q to the pending requests, with the next sequence number.
func (o *outbox) add(q CloseRequest) {
	seq := uint64(1)
	if n := len(o.chunks); n > 0 {
		c := o.chunks[n-1]
		seq = c[len(c)-1].seq + 1
	}
	o.push(&pendingRequest{CloseRequest: q, seq: seq, size: q.size()})
}

func comparePending(p, q *pendingRequest) int {
	return cmp.Or(cmp.Compare(p.seq, q.seq), strings.Compare(p.ID, q.ID))
}

// push appends p, which must sort after all pending requests.
func (o *outbox) push(p *pendingRequest) {
	if n := len(o.chunks); n > 0 && len(o.chunks[n-1]) < chunkLen {
		o.chunks[n-1] = append(o.chunks[n-1], p)
	} else {
		o.chunks = append(o.chunks, []*pendingRequest{p})
	}

	o.byID[p.ID] = p
	o.pendingBytes += p.size
	if p.IdempotencyKey != "" {
		o.idByKey[p.IdempotencyKey] = p.ID
	}
}

// chunkOf returns the index of the chunk that holds p.
func (o *outbox) chunkOf(p *pendingRequest) int {
	i, _ := slices.BinarySearchFunc(o.chunks, p, func(c []*pendingRequest, p *pendingRequest) int {
		if comparePending(c[len(c)-1], p) < 0 {
			return -1
		}
		return 1 // finds the first chunk that does not end before p
	})
	return i
}

// allPending returns the pending requests in order.
func (o *outbox) allPending() []*pendingRequest { return slices.Concat(o.chunks...) }

// markInDoubt replaces p by a copy that is InDoubt, because a snapshot may share p.
func (o *outbox) markInDoubt(p *pendingRequest, seen alert.Millis) {
	marked := *p
	marked.InDoubt = true
	marked.SeenModified = seen
	i := o.chunkOf(p)
	o.chunks[i] = slices.Clone(o.chunks[i])
	o.chunks[i][slices.Index(o.chunks[i], p)] = &marked
	o.byID[marked.ID] = &marked
}

// remove removes p from the pending requests.
func (o *outbox) remove(p *pendingRequest) {
	i := o.chunkOf(p)
	if c := o.chunks[i]; len(c) == 1 {
		o.chunks = slices.Delete(o.chunks, i, i+1)
	} else {
		o.chunks[i] = slices.DeleteFunc(slices.Clone(c), func(q *pendingRequest) bool { return q == p })
	}

	delete(o.byID, p.ID)
	o.pendingBytes -= p.size
	delete(o.idByKey, p.IdempotencyKey)
}

// size returns the bytes that the request counts against MaxParkedBytes.
func (p *ParkedRequest) size() int { return p.Request.size() + len(p.Reason) }

// park keeps p for an operator. A request that SCOM has rejected is no longer in doubt.
func (o *outbox) park(p ParkedRequest) {
	p.Request.InDoubt = false
	p.Request.SeenModified = 0
	o.parked[p.Request.ID] = &p
	o.parkedBytes += p.size()
	if p.Request.IdempotencyKey != "" {
		o.idByKey[p.Request.IdempotencyKey] = p.Request.ID
	}
}

func (o *outbox) unpark(p *ParkedRequest) {
	delete(o.parked, p.Request.ID)
	o.parkedBytes -= p.size()
	delete(o.idByKey, p.Request.IdempotencyKey)
}

// recordCompleted remembers how a request ended.
func (o *outbox) recordCompleted(q CloseRequest, outcome RequestOutcome, reason string, at time.Time) {
	q.Comment = ""
	q.Fields = nil
	q.InDoubt = false
	q.SeenModified = 0
	e := &CompletedRequest{Request: q, Outcome: outcome, Reason: reason, At: at, seq: 1}
	if n := len(o.completed); n > 0 {
		e.seq = o.completed[n-1].seq + 1
	}
	o.completed = append(o.completed, e)
	o.completedByID[q.ID] = e
}

// forgetCompleted drops the completed requests that have expired, and the oldest beyond
// MaxCompleted. now is the time of the current command, not the latest time ever seen. Otherwise,
// after a leader whose clock was ahead, nothing would be kept until the real time had caught up.
func (o *outbox) forgetCompleted(now time.Time) []Part {
	excess := len(o.completed) - MaxCompleted
	tooOld := func(e *CompletedRequest) bool { return now.Sub(e.At) >= CompletedRetention }
	if excess <= 0 && !slices.ContainsFunc(o.completed, tooOld) {
		return nil
	}

	var parts []Part
	kept := make([]*CompletedRequest, 0, MaxCompleted+chunkLen)
	for i, e := range o.completed {
		if i >= excess && !tooOld(e) {
			kept = append(kept, e)
			continue
		}
		delete(o.completedByID, e.Request.ID)
		parts = append(parts, Part{Kind: PartCompleted, Request: e.Request.ID})
	}
	o.completed = kept
	return parts
}

// removeCompleted removes the record of a request's outcome, if there is one.
func (o *outbox) removeCompleted(id string) []Part {
	e, known := o.completedByID[id]
	if !known {
		return nil
	}
	delete(o.completedByID, id)
	o.completed = slices.DeleteFunc(slices.Clone(o.completed), func(x *CompletedRequest) bool { return x == e })
	return []Part{{Kind: PartCompleted, Request: id}}
}
