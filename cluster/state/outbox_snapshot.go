package state

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"
)

// outboxSnapshot is the outbox's part of a Snapshot. It shares memory with the outbox, which copies
// on write.
type outboxSnapshot struct {
	pendingCount int
	chunks       [][]*pendingRequest
	parked       []*ParkedRequest
	completed    []*CompletedRequest
}

func (o *outbox) snapshot() outboxSnapshot {
	return outboxSnapshot{
		pendingCount: len(o.byID),
		chunks:       slices.Clone(o.chunks),
		completed:    o.completed,
		parked: slices.SortedFunc(maps.Values(o.parked), func(a, b *ParkedRequest) int {
			return strings.Compare(a.Request.ID, b.Request.ID)
		}),
	}
}

func (s *outboxSnapshot) write(out *recordWriter) {
	prev := uint64(0)
	for _, c := range s.chunks {
		for _, p := range c {
			b := binary.AppendUvarint(out.body(), p.seq-prev)
			out.writeRecord(recordRequest, appendEncoded(b, &p.CloseRequest, (*codec).pendingRequest))
			prev = p.seq
		}
	}
	for _, p := range s.parked {
		out.writeRecord(recordParkedRequest, appendEncoded(out.body(), p, (*codec).parkedRequest))
	}
	for _, e := range s.completed {
		out.writeRecord(recordCompletedRequest, appendEncoded(out.body(), e, (*codec).completedRequest))
	}
}

func (in *recordReader) readOutbox(o *outbox, counts *recordCounts) error {
	var newest *pendingRequest
	for range counts.requests {
		p, err := in.readPendingRequest(o, newest)
		if err != nil {
			return err
		}
		newest = p
	}

	parked, err := readRecords(in, recordParkedRequest, counts.parkedRequests, (*codec).parkedRequest)
	if err != nil {
		return err
	}
	for _, p := range parked {
		if p.Request.InDoubt || o.hasIDOrKey(&p.Request) {
			return errOrder
		}
		o.park(p)
	}

	completed, err := readRecords(in, recordCompletedRequest, counts.completed, (*codec).completedRequest)
	if err != nil {
		return err
	}
	for _, e := range completed {
		if o.byID[e.Request.ID] != nil || o.completedByID[e.Request.ID] != nil {
			return errOrder
		}
		o.recordCompleted(e.Request, e.Outcome, e.Reason, e.At)
	}
	return nil
}

// hasIDOrKey reports whether a pending or parked request has q's ID or Idempotency-Key.
func (o *outbox) hasIDOrKey(q *CloseRequest) bool {
	_, hasKey := o.idByKey[q.IdempotencyKey] // the empty key is never stored
	return hasKey || o.byID[q.ID] != nil || o.parked[q.ID] != nil
}

// readPendingRequest reads the next pending request, and adds it to o. previous is nil for the
// first request.
func (in *recordReader) readPendingRequest(o *outbox, previous *pendingRequest) (*pendingRequest, error) {
	p := &pendingRequest{}
	err := in.decodeRecord(recordRequest, func(f *codec) {
		f.number(&p.seq)
		f.request(&p.CloseRequest)
		if in.version > 1 {
			f.millis(&p.SeenModified)
		}
	})
	if err != nil {
		return nil, err
	}

	if previous != nil {
		p.seq += previous.seq
	}
	followsPrevious := previous == nil || comparePending(previous, p) < 0
	seenWithoutBegin := p.SeenModified != 0 && !p.InDoubt
	if p.seq == 0 || !followsPrevious || o.hasIDOrKey(&p.CloseRequest) || seenWithoutBegin {
		return nil, errOrder
	}
	p.size = p.CloseRequest.size()
	o.push(p)
	return p, nil
}
