package state

import (
	"fmt"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// apply applies one op to the outbox. A rejected op returns no parts.
func (o *outbox) apply(op Op) (Result, []Part) {
	switch op := op.(type) {
	case Accept:
		return o.accept(&op)
	case Begin:
		return Result{}, o.begin(op)
	case Settle:
		return o.settle(&op)
	case Retry:
		return o.retry(&op)
	case Discard:
		return o.discard(op)
	case AdoptOutbox:
		return o.adopt(&op)
	}
	panic(fmt.Sprintf("state: Decode returned a %T", op))
}

func (o *outbox) accept(op *Accept) (Result, []Part) {
	q := &op.Request
	if id, known := o.findByIDOrKey(q); known {
		return Result{ID: id}, nil
	}
	if op.mergesEqual {
		if last := o.newestFor(q.Alert); last != nil && last.hasSameEffect(q) {
			return Result{ID: last.ID}, nil
		}
	}
	if !o.fits(1, q.size(), op.MaxEntries, op.MaxBytes) {
		return reject(ErrOutboxFull)
	}
	o.add(*q)
	return Result{ID: q.ID}, []Part{{Kind: PartOutbox, Request: q.ID}}
}

// newestFor returns the alert's newest pending request, or nil.
func (o *outbox) newestFor(id alert.ID) *pendingRequest {
	for _, chunk := range slices.Backward(o.chunks) {
		for _, p := range slices.Backward(chunk) {
			if p.Alert == id {
				return p
			}
		}
	}
	return nil
}

func (q *CloseRequest) hasSameEffect(p *CloseRequest) bool {
	sameState := q.KeepState || q.State == p.State
	return q.KeepState == p.KeepState && sameState && q.Comment == p.Comment && slices.Equal(q.Fields, p.Fields)
}

func (o *outbox) begin(op Begin) []Part {
	var parts []Part
	for _, b := range op.Requests {
		p, isPending := o.byID[b.ID]
		if !isPending {
			continue
		}
		if p.InDoubt && p.SeenModified == b.SeenModified {
			continue
		}
		o.markInDoubt(p, b.SeenModified)
		parts = append(parts, Part{Kind: PartOutbox, Request: b.ID})
	}
	return parts
}

// markAllInDoubt marks all pending requests as in doubt. A leader of the previous epoch may have
// begun them, and recorded that only in another copy of the state.
func (o *outbox) markAllInDoubt() []Part {
	var parts []Part
	for _, p := range o.allPending() {
		if !p.InDoubt || p.SeenModified != 0 {
			o.markInDoubt(p, 0)
			parts = append(parts, Part{Kind: PartOutbox, Request: p.ID})
		}
	}
	return parts
}

func (o *outbox) settle(op *Settle) (Result, []Part) {
	if !o.fitsRejected(op) {
		return reject(ErrParkedFull)
	}

	var parts []Part
	for i := range op.Results {
		result := &op.Results[i]
		p, isPending := o.byID[result.ID]
		if !isPending {
			continue
		}
		reason := human.Truncate(result.Reason, maxReasonBytes)
		o.remove(p)
		o.recordCompleted(p.CloseRequest, result.Outcome, reason, op.At)
		parts = append(parts, Part{Kind: PartOutbox, Request: result.ID}, Part{Kind: PartCompleted, Request: result.ID})
		if result.Outcome == RequestRejected {
			o.park(ParkedRequest{Request: p.CloseRequest, Reason: reason, At: op.At})
			parts = append(parts, Part{Kind: PartParkedRequest, Request: result.ID})
		}
	}

	if len(parts) == 0 {
		return Result{}, nil
	}
	return Result{}, append(parts, o.forgetCompleted(op.At)...)
}

// fitsRejected reports whether there is space to park the requests that op records as rejected. If
// a request is listed twice, its first result counts.
func (o *outbox) fitsRejected(op *Settle) bool {
	count := len(o.parked)
	bytes := o.parkedBytes
	seen := make(map[string]bool, len(op.Results))
	for i := range op.Results {
		result := &op.Results[i]
		p, isPending := o.byID[result.ID]
		if !isPending || seen[result.ID] {
			continue
		}
		seen[result.ID] = true
		if result.Outcome == RequestRejected {
			count++
			bytes += p.size + len(human.Truncate(result.Reason, maxReasonBytes))
		}
	}
	return count <= MaxParked && bytes <= MaxParkedBytes
}

func (o *outbox) retry(op *Retry) (Result, []Part) {
	list := o.findParked(op.IDs)
	if len(list) == 0 {
		return reject(ErrNotFound)
	}
	size := 0
	for _, p := range list {
		size += p.Request.size()
	}
	if !o.fits(len(list), size, op.MaxEntries, op.MaxBytes) {
		return reject(ErrOutboxFull)
	}

	var parts []Part
	for _, p := range list {
		id := p.Request.ID
		o.unpark(p)
		o.add(p.Request)
		parts = append(parts, Part{Kind: PartOutbox, Request: id}, Part{Kind: PartParkedRequest, Request: id})
		parts = append(parts, o.removeCompleted(id)...)
	}
	return Result{}, parts
}

func (o *outbox) discard(op Discard) (Result, []Part) {
	list := o.findParked(op.IDs)
	if len(list) == 0 {
		return reject(ErrNotFound)
	}
	var parts []Part
	for _, p := range list {
		o.unpark(p)
		parts = append(parts, Part{Kind: PartParkedRequest, Request: p.Request.ID})
	}
	return Result{}, parts
}

// findParked returns the parked requests with these IDs, each once, in the order of ids.
func (o *outbox) findParked(ids []string) []*ParkedRequest {
	var list []*ParkedRequest
	seen := make(map[string]bool, len(ids))
	for _, id := range ids {
		if p, parked := o.parked[id]; parked && !seen[id] {
			seen[id] = true
			list = append(list, p)
		}
	}
	return list
}

// adopt applies an AdoptOutbox, which an interrupted merge repeats. A request with a known
// Idempotency-Key was posted to both sides, and is skipped.
func (o *outbox) adopt(op *AdoptOutbox) (Result, []Part) {
	requests, parked := o.newRequests(op)

	size := 0
	parkedSize := 0
	for i := range requests {
		size += requests[i].size()
	}
	for i := range parked {
		parkedSize += parked[i].size()
	}
	parkedOverflows := len(o.parked)+len(parked) > MaxParked || o.parkedBytes+parkedSize > MaxParkedBytes
	switch {
	case len(requests) > 0 && !o.fits(len(requests), size, MaxOutbox, MaxOutboxBytes):
		return reject(ErrOutboxFull)
	case len(parked) > 0 && parkedOverflows:
		return reject(ErrParkedFull)
	case len(requests)+len(parked) == 0:
		return Result{}, nil
	}

	var parts []Part
	for _, q := range requests {
		q.InDoubt = true
		o.add(q)
		parts = append(parts, Part{Kind: PartOutbox, Request: q.ID})
	}
	for _, p := range parked {
		o.park(p)
		parts = append(parts, Part{Kind: PartParkedRequest, Request: p.Request.ID})
	}
	return Result{}, parts
}

// newRequests returns op's requests that the outbox does not know, each ID and Idempotency-Key
// once.
func (o *outbox) newRequests(op *AdoptOutbox) (requests []CloseRequest, parked []ParkedRequest) {
	ids := map[string]bool{}
	keys := map[string]bool{}
	claimIfNew := func(q *CloseRequest) bool {
		repeatsKey := q.IdempotencyKey != "" && keys[q.IdempotencyKey]
		if _, known := o.findByIDOrKey(q); known || ids[q.ID] || repeatsKey {
			return false
		}
		ids[q.ID] = true
		keys[q.IdempotencyKey] = true
		return true
	}

	for i := range op.Requests {
		if claimIfNew(&op.Requests[i]) {
			requests = append(requests, op.Requests[i])
		}
	}
	for i := range op.Parked {
		if claimIfNew(&op.Parked[i].Request) {
			p := op.Parked[i]
			p.Reason = human.Truncate(p.Reason, maxReasonBytes)
			parked = append(parked, p)
		}
	}
	return requests, parked
}
