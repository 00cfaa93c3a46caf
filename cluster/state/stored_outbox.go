package state

import (
	"slices"
)

func parseRequestName(p *Part, rest string) error {
	p.Request = rest
	return nil
}

// requestLister returns a function that lists a part of kind k for each ID in the map that byID
// returns.
func requestLister[T any](k PartKind, byID func(*State) map[string]T) func(*State) []Part {
	return func(s *State) (out []Part) {
		for id := range byID(s) {
			out = append(out, Part{Kind: k, Request: id})
		}
		return out
	}
}

func findPending(s *State, p Part) *CloseRequest {
	if q := s.outbox.byID[p.Request]; q != nil {
		return &q.CloseRequest
	}
	return nil
}

// putPending inserts the request at the position that order gives it, because a node may receive
// requests out of order.
func putPending(s *State, part Part, order uint64, q CloseRequest) error {
	seenWithoutBegin := q.SeenModified != 0 && !q.InDoubt
	if q.ID != part.Request || seenWithoutBegin {
		return errRecord
	}
	removePending(s, part)
	s.outbox.insert(&pendingRequest{CloseRequest: q, seq: order, size: q.size()})
	return nil
}

func removePending(s *State, part Part) {
	if p, ok := s.outbox.byID[part.Request]; ok {
		s.outbox.remove(p)
	}
}

// insert adds p at its position in the order. It removes the later requests, and appends them again
// after p.
func (o *outbox) insert(p *pendingRequest) {
	var later []*pendingRequest
	for len(o.chunks) > 0 {
		c := o.chunks[len(o.chunks)-1]
		last := c[len(c)-1]
		if comparePending(last, p) < 0 {
			break
		}
		o.remove(last)
		later = append(later, last)
	}

	o.push(p)
	for _, q := range slices.Backward(later) {
		o.push(q)
	}
}

func putParkedRequest(s *State, part Part, _ uint64, p ParkedRequest) error {
	if p.Request.ID != part.Request {
		return errRecord
	}
	removeParkedRequest(s, part)
	s.outbox.park(p)
	return nil
}

func removeParkedRequest(s *State, part Part) {
	if p, ok := s.outbox.parked[part.Request]; ok {
		s.outbox.unpark(p)
	}
}

// storedCompletedRequest codes a completed request as a part. It begins with the sequence number,
// because the backend does not order these parts.
func (f *codec) storedCompletedRequest(x *CompletedRequest) {
	f.number(&x.seq)
	f.completedRequest(x)
}

func putCompleted(s *State, part Part, _ uint64, e CompletedRequest) error {
	if e.Request.ID != part.Request {
		return errRecord
	}

	o := &s.outbox
	o.removeCompleted(part.Request)
	i := len(o.completed)
	for i > 0 && o.completed[i-1].seq > e.seq {
		i--
	}
	if i == len(o.completed) {
		o.completed = append(o.completed, &e)
	} else {
		o.completed = slices.Insert(slices.Clone(o.completed), i, &e)
	}
	o.completedByID[e.Request.ID] = &e
	return nil
}

// HasSpaceFor reports whether op's request would fit into the outbox.
func (s *State) HasSpaceFor(op Accept) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.outbox.fits(1, op.Request.size(), op.MaxEntries, op.MaxBytes)
}

// FindRequest returns the ID of the pending, parked or completed request that has q's ID or
// Idempotency-Key.
func (s *State) FindRequest(q CloseRequest) (id string, known bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.outbox.findByIDOrKey(&q)
}

// StoredRequest returns the part that accepting q would add.
func StoredRequest(q CloseRequest) Stored {
	return Stored{Part: Part{Kind: PartOutbox, Request: q.ID}, Content: appendEncoded(nil, &q, (*codec).pendingRequest)}
}
