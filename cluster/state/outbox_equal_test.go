package state

import (
	"testing"
	"time"
)

func TestAnEqualRequestIsKept(t *testing.T) {
	s := started(t)
	mustName(t, s, named("close", 1), "close")
	mustName(t, s, named("close again", 1), "close again")
	mustApply(t, s, 1, settle(t0, RequestDone, "close"))
	mustWait(t, s, "close again")
}

// Release 0.7.0 settles only the first request. A second that stayed behind would close the alert
// at some later time.
func TestALogOfTheEarlierKindLeavesNoRequestBehind(t *testing.T) {
	s := started(t)
	mustMerge(t, s, named("close", 1), "close")
	mustMerge(t, s, named("close again", 1), "close")
	mustApply(t, s, 1, settle(t0, RequestDone, "close"))
	mustWait(t, s)
}

// encodeAsStored is like Encode, but also writes the earlier kind of Accept, which has the same fields.
func encodeAsStored(c Command) ([]byte, error) {
	b, err := Encode(c)
	if op, ok := c.Op.(Accept); ok && op.mergesEqual && err == nil {
		b[1] = byte(kindOldAcceptMerging)
	}
	return b, err
}

func merging(q CloseRequest) Accept {
	op := accept(q)
	op.mergesEqual = true
	return op
}

func mustMerge(t *testing.T, s *State, q CloseRequest, want string) {
	t.Helper()
	mustNameOp(t, s, merging(q), want)
}

func TestTheEarlierKindMergesEqualRequests(t *testing.T) {
	s := started(t)
	full := with(fullRequest(1), func(q *CloseRequest) { q.IdempotencyKey, q.KeepState = "", false })
	mustMerge(t, s, full, full.ID)
	mustMerge(t, s, with(full, func(q *CloseRequest) {
		q.ID, q.From, q.Node, q.At, q.InDoubt = "b", "elsewhere", "secondary", t0.Add(time.Hour), false
	}), full.ID)
	for name, change := range map[string]func(*CloseRequest){
		"alert":   func(q *CloseRequest) { q.Alert = testID(99) },
		"state":   func(q *CloseRequest) { q.State = 254 },
		"keep":    func(q *CloseRequest) { q.KeepState = true },
		"comment": func(q *CloseRequest) { q.Comment = "" },
		"fields":  func(q *CloseRequest) { q.Fields = q.Fields[:1] },
		"field":   func(q *CloseRequest) { q.Fields = []Field{{"CustomField1", ""}, {"TicketId", "INC2"}} },
	} {
		s := started(t)
		mustMerge(t, s, full, full.ID)
		mustMerge(t, s, with(full, func(q *CloseRequest) { q.ID = name; change(q) }), name)
	}
	keep := with(request(2), func(q *CloseRequest) { q.KeepState, q.State = true, 0 })
	mustMerge(t, s, keep, keep.ID)
	mustMerge(t, s, with(keep, func(q *CloseRequest) { q.ID, q.State = "k", 7 }), keep.ID) // a state that is not asked for does not count
}

func TestTheEarlierKindMergesOnlyWithTheAlertsNewestRequest(t *testing.T) {
	s := started(t)
	open := func(id string) CloseRequest { return with(named(id, 1), func(q *CloseRequest) { q.State = 0 }) }
	mustMerge(t, s, named("close", 1), "close")
	mustMerge(t, s, open("open"), "open")
	mustMerge(t, s, named("close again", 1), "close again")
	mustMerge(t, s, named("close once more", 1), "close again")
	mustWait(t, s, "close", "open", "close again")
	mustApply(t, s, 1, settle(t0, RequestDone, "open"))
	mustMerge(t, s, named("x", 1), "close again")
	mustApply(t, s, 1, settle(t0, RequestDone, "close again"))
	mustMerge(t, s, named("y", 1), "close") // now the newest that waits
	mustApply(t, s, 1, settle(t0, RequestDone, "close"))
	mustMerge(t, s, named("z", 1), "z") // settled, and posted again: a new one
}
