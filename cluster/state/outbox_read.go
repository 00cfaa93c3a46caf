package state

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"
)

// The requests that these methods return share their Fields with the state. Callers must not change
// them.

// OutboxChanged returns a channel that is closed at the next change of a pending, parked or
// completed request, or when a snapshot replaces the state. Call it before reading the outbox, so
// that no change is missed.
func (s *State) OutboxChanged() <-chan struct{} { return s.outboxNotifier.changed() }

// Outbox lists at most limit pending requests, in the order of their arrival.
func (s *State) Outbox(limit int) []CloseRequest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	limit = max(0, min(limit, len(s.outbox.byID)))
	out := make([]CloseRequest, 0, limit)
	for _, c := range s.outbox.chunks {
		for _, p := range c {
			if len(out) == limit {
				return out
			}
			out = append(out, p.CloseRequest)
		}
	}
	return out
}

// OutboxInfo returns the number and total size of the pending requests, and the time at which the
// first of them was accepted.
func (s *State) OutboxInfo() (pending, bytes int, oldest time.Time) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	o := &s.outbox
	if len(o.chunks) > 0 {
		oldest = o.chunks[0][0].At
	}
	return len(o.byID), o.pendingBytes, oldest
}

// PendingRequest returns the pending request with this ID.
func (s *State) PendingRequest(id string) (CloseRequest, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	p, ok := s.outbox.byID[id]
	if !ok {
		return CloseRequest{}, false
	}
	return p.CloseRequest, true
}

// CompletedRequest returns the outcome of the request with this ID, within the limits of
// CompletedRetention and MaxCompleted. A rejected request counts as completed until it is retried.
func (s *State) CompletedRequest(id string) (CompletedRequest, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, ended := s.outbox.completedByID[id]
	if !ended {
		return CompletedRequest{}, false
	}
	return e.withoutSeq(), true
}

// withoutSeq returns a copy of e without its internal sequence number.
func (e *CompletedRequest) withoutSeq() CompletedRequest {
	c := *e
	c.seq = 0
	return c
}

// CompletedRequests lists at most limit completed requests, newest first.
func (s *State) CompletedRequests(limit int) []CompletedRequest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	limit = max(0, min(limit, len(s.outbox.completed)))
	out := make([]CompletedRequest, 0, limit)
	for _, e := range slices.Backward(s.outbox.completed) {
		if len(out) == limit {
			break
		}
		out = append(out, e.withoutSeq())
	}
	return out
}

// ParkedRequests lists the requests that SCOM has rejected, newest first.
func (s *State) ParkedRequests() []ParkedRequest {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]ParkedRequest, 0, len(s.outbox.parked))
	for p := range maps.Values(s.outbox.parked) {
		out = append(out, *p)
	}
	slices.SortFunc(out, func(a, b ParkedRequest) int {
		return cmp.Or(b.At.Compare(a.At), strings.Compare(a.Request.ID, b.Request.ID))
	})
	return out
}
