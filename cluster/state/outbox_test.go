package state

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func requestID(n int) string { return fmt.Sprintf("%016x", uint64(n)*0x9E3779B97F4A7C15) }

// request asks for the close of an alert of its own.
func request(n int) CloseRequest {
	return CloseRequest{
		ID:      requestID(n),
		Alert:   testID(n),
		State:   255,
		Comment: "closed by Moogsoft",
		From:    "10.0.0.7",
		Node:    "primary",
		At:      t0.Add(time.Duration(n) * time.Millisecond),
	}
}

func fullRequest(n int) CloseRequest {
	return with(request(n), func(q *CloseRequest) {
		q.IdempotencyKey, q.KeepState, q.InDoubt = fmt.Sprint("key ", n), true, true
		q.Fields = []Field{{"CustomField1", ""}, {"TicketId", "INC1"}}
	})
}

func with(q CloseRequest, change func(*CloseRequest)) CloseRequest {
	change(&q)
	return q
}

func accept(q CloseRequest) Accept {
	return Accept{Request: q, MaxEntries: MaxOutbox, MaxBytes: MaxOutboxBytes}
}

func settle(at time.Time, x RequestOutcome, ids ...string) Settle {
	op := Settle{At: at}
	for _, id := range ids {
		op.Results = append(op.Results, RequestResult{ID: id, Outcome: x, Reason: "because"})
	}
	return op
}

func retry(ids ...string) Retry {
	return Retry{IDs: ids, MaxEntries: MaxOutbox, MaxBytes: MaxOutboxBytes}
}

// furnishOutbox leaves n and a few requests waiting, with gaps between them, two parked and two settled.
func furnishOutbox(t testing.TB, s *State, n int) {
	t.Helper()
	for i := range n/3 + 4 {
		mustApply(t, s, 1, accept(request(i)))
	}
	mustApply(t, s, 1, accept(with(fullRequest(0), func(q *CloseRequest) { q.ID, q.IdempotencyKey = "q", "parked key" })))
	mustApply(t, s, 1, accept(with(fullRequest(1), func(q *CloseRequest) { q.ID, q.IdempotencyKey = "w", "waiting key" })))
	mustApply(t, s, 1, settle(t0, RequestRejected, "q"))
	mustApply(t, s, 1, settle(t0, RequestDone, requestID(1)))
	mustApply(t, s, 1, AdoptOutbox{Node: "n", Parked: []ParkedRequest{{Request: with(request(2), func(q *CloseRequest) { q.ID = "a" }), Reason: "no", At: t0}}})
}

// fillParked parks n copies of a large request.
func (d *contents) fillParked(n int) {
	for i := range n {
		p := *d.outbox.parked["q"]
		p.Request.ID, p.Request.IdempotencyKey = fmt.Sprint("r", i), ""
		d.outbox.parked[p.Request.ID] = &p
	}
}

// mustName applies an Accept and checks under which ID it is done.
func mustName(t *testing.T, s *State, q CloseRequest, want string) {
	t.Helper()
	mustNameOp(t, s, accept(q), want)
}

func mustNameOp(t *testing.T, s *State, op Accept, want string) {
	t.Helper()
	q := op.Request
	signal := s.OutboxChanged()
	res, parts := apply(t, s, 1, op)
	if res.Err != nil || res.ID != want {
		t.Errorf("accept %s: got %q, %v, want %q", q.ID, res.ID, res.Err, want)
	}
	added := want == q.ID && len(parts) > 0
	if changed := isClosed(signal); changed != added || (want != q.ID && len(parts) > 0) {
		t.Errorf("accept %s: done as %s, change signalled: %v, parts %v", q.ID, res.ID, changed, parts)
	}
}

// waiting are the IDs in their order.
func waiting(s *State) string {
	var ids []string
	for _, q := range s.Outbox(MaxOutbox) {
		ids = append(ids, q.ID)
	}
	return strings.Join(ids, " ")
}

func mustWait(t *testing.T, s *State, want ...string) {
	t.Helper()
	if got := waiting(s); got != strings.Join(want, " ") {
		t.Errorf("waiting are %s, want %s", got, want)
	}
}

// named is a request of this ID for the alert n.
func named(id string, n int) CloseRequest {
	return with(request(n), func(q *CloseRequest) { q.ID = id })
}

func keyed(id string, n int, key string) CloseRequest {
	return with(named(id, n), func(q *CloseRequest) { q.IdempotencyKey = key })
}

func TestRequestsWaitInTheOrderInWhichTheyCame(t *testing.T) {
	s := started(t)
	const n = 500
	var want []string
	for i := range n {
		mustName(t, s, request(i), requestID(i))
		want = append(want, requestID(i))
	}
	mustWait(t, s, want...)
	for i := 0; i < n; i += 2 { // single ones, so that every chunk is thinned
		mustApply(t, s, 1, settle(t0, RequestDone, requestID(i*7%n)))
		want = slices.DeleteFunc(want, func(id string) bool { return id == requestID(i*7%n) })
	}
	mustWait(t, s, want...)
	mustName(t, s, request(n), requestID(n))
	mustWait(t, s, append(want, requestID(n))...)
	if got := s.Outbox(3); len(got) != 3 || got[0].ID != want[0] || got[2].ID != want[2] {
		t.Errorf("got %+v, want the first three", got)
	}
	if got := s.Outbox(-1); len(got) != 0 {
		t.Errorf("got %d requests of at most -1", len(got))
	}
	bytes := 0
	for _, q := range s.Outbox(MaxOutbox) {
		bytes += q.size()
	}
	if pending, size, oldest := s.OutboxInfo(); pending != len(want)+1 || size != bytes || !oldest.Equal(s.Outbox(1)[0].At) {
		t.Errorf("got %d requests of %d bytes since %v, want %d of %d", pending, size, oldest, len(want)+1, bytes)
	}
	for _, id := range append(want, requestID(n)) {
		mustApply(t, s, 1, settle(t0, RequestDone, id))
	}
	if pending, size, oldest := s.OutboxInfo(); pending != 0 || size != 0 || !oldest.IsZero() || waiting(s) != "" {
		t.Errorf("got %d requests of %d bytes since %v in an empty outbox", pending, size, oldest)
	}
}

func TestAKeyIsKnownWhereverItsRequestStands(t *testing.T) {
	s := started(t)
	mustName(t, s, keyed("a", 1, "k"), "a")
	mustName(t, s, keyed("b", 2, "k"), "a") // waiting
	mustName(t, s, named("c", 2), "c")      // no key is not the same key
	mustName(t, s, named("d", 3), "d")
	mustApply(t, s, 1, settle(t0, RequestRejected, "a"))
	mustName(t, s, keyed("b", 2, "k"), "a") // parked
	late := with(keyed("b", 2, "k"), func(q *CloseRequest) { q.At = t0.Add(1000 * time.Hour) })
	mustName(t, s, late, "a") // parked, as long as that lasts
	mustApply(t, s, 1, retry("a"))
	mustName(t, s, keyed("b", 2, "k"), "a") // waiting again
	mustApply(t, s, 1, settle(t0, RequestDone, "a"))
	mustName(t, s, with(keyed("b", 2, "k"), func(q *CloseRequest) { q.At = t0.Add(CompletedRetention - 1) }), "a") // settled
	mustName(t, s, with(keyed("b", 9, "k"), func(q *CloseRequest) { q.At = t0.Add(CompletedRetention) }), "b")
	mustName(t, s, keyed("e", 8, "k"), "b")
}

func TestADiscardedRequestsKeyIsForgottenWithIt(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, AdoptOutbox{Node: "n", Parked: []ParkedRequest{{Request: keyed("a", 1, "k"), At: t0}}})
	mustName(t, s, keyed("b", 1, "k"), "a")
	mustApply(t, s, 1, Discard{IDs: []string{"a"}})
	mustName(t, s, keyed("b", 1, "k"), "b")
}

func TestAFullOutboxAcceptsNothing(t *testing.T) {
	s := started(t)
	for i := range 3 {
		mustName(t, s, request(i), requestID(i))
	}
	_, size, _ := s.OutboxInfo()
	next := request(3)
	mustRefuse(t, s, 1, Accept{Request: next, MaxEntries: 3, MaxBytes: MaxOutboxBytes}, ErrOutboxFull)
	mustRefuse(t, s, 1, Accept{Request: next, MaxEntries: 4, MaxBytes: size + next.size() - 1}, ErrOutboxFull)
	// What is there already needs no room.
	if res, _ := apply(t, s, 1, Accept{Request: request(1), MaxEntries: 1, MaxBytes: 1}); res.Err != nil || res.ID != requestID(1) {
		t.Errorf("got %+v, want the request that is there", res)
	}
	mustApply(t, s, 1, Accept{Request: next, MaxEntries: 4, MaxBytes: size + next.size()})
	mustApply(t, s, 1, settle(t0, RequestRejected, next.ID))
	mustApply(t, s, 1, accept(request(4)))
	mustRefuse(t, s, 1, Retry{IDs: []string{next.ID}, MaxEntries: 4, MaxBytes: MaxOutboxBytes}, ErrOutboxFull)
	mustRefuse(t, s, 1, Retry{IDs: []string{next.ID}, MaxEntries: 5, MaxBytes: size + next.size()}, ErrOutboxFull)
	mustApply(t, s, 1, Retry{IDs: []string{next.ID}, MaxEntries: 5, MaxBytes: size + 2*next.size()})
}

func TestASettledRequestTellsHowItEnded(t *testing.T) {
	s := started(t)
	for i := range 3 {
		mustName(t, s, fullRequest(i), requestID(i))
	}
	if q, ok := s.PendingRequest(requestID(1)); !ok || q.Comment == "" || len(q.Fields) != 2 {
		t.Errorf("got %+v, %v, want the request as it was accepted", q, ok)
	}
	at := t0.Add(time.Hour)
	mustApply(t, s, 1, Settle{At: at, Results: []RequestResult{{requestID(0), RequestDone, ""},
		{requestID(1), RequestAlreadyDone, ""}, {"stranger", RequestRejected, "x"},
		{requestID(2), RequestRejected, strings.Repeat("ü", 1000)}, {requestID(0), RequestRejected, "twice"}}})
	mustChangeNothing(t, s, settle(at, RequestRejected, requestID(0), "stranger"))
	for i, want := range []RequestOutcome{RequestDone, RequestAlreadyDone, RequestRejected} {
		e, ok := s.CompletedRequest(requestID(i))
		if q := e.Request; !ok || e.Outcome != want || !e.At.Equal(at) || q.Comment != "" || q.Fields != nil ||
			q.IdempotencyKey != fmt.Sprint("key ", i) || q.From == "" {
			t.Errorf("request %d: got %+v, %v, want outcome %d, without comment and fields", i, e, ok, want)
		}
		if _, ok := s.PendingRequest(requestID(i)); ok {
			t.Errorf("request %d is settled, and waits", i)
		}
	}
	if e, _ := s.CompletedRequest(requestID(2)); e.Reason != strings.Repeat("ü", maxReasonBytes/2) {
		t.Errorf("%d bytes of SCOM's words are kept, want %d", len(e.Reason), maxReasonBytes)
	}
	list := s.CompletedRequests(2)
	if len(list) != 2 || list[0].Request.ID != requestID(2) || list[1].Request.ID != requestID(1) {
		t.Errorf("got %+v, want the newest two, the newest first", list)
	}
	p := s.ParkedRequests()
	if len(p) != 1 || p[0].Request.ID != requestID(2) || p[0].Request.Comment == "" || len(p[0].Request.Fields) != 2 ||
		p[0].Request.InDoubt || !p[0].At.Equal(at) {
		t.Errorf("parked are %+v, want the refused one whole", p)
	}
	if _, ok := s.CompletedRequest("stranger"); ok || len(s.CompletedRequests(-1)) > 0 {
		t.Error("a request that never was has an end")
	}
}

func TestTheLastThousandSettledOfOneDayAreRemembered(t *testing.T) {
	s := started(t)
	end := func(i int, at time.Time) {
		mustApply(t, s, 1, accept(request(i)))
		mustApply(t, s, 1, settle(at, RequestDone, requestID(i)))
	}
	for i := range MaxCompleted + 5 {
		end(i, t0)
	}
	list := s.CompletedRequests(MaxOutbox)
	if _, ok := s.CompletedRequest(requestID(4)); ok || len(list) != MaxCompleted ||
		list[0].Request.ID != requestID(MaxCompleted+4) || list[MaxCompleted-1].Request.ID != requestID(5) {
		t.Errorf("%d are remembered, the fifth among them: %v; want the last %d", len(list), ok, MaxCompleted)
	}
	end(2000, t0.Add(CompletedRetention-1))
	if got := len(s.CompletedRequests(MaxOutbox)); got != MaxCompleted {
		t.Errorf("%d are remembered within a day, want %d", got, MaxCompleted)
	}
	end(2001, t0.Add(CompletedRetention))
	if got := s.CompletedRequests(MaxOutbox); len(got) != 2 || got[1].Request.ID != requestID(2000) {
		t.Errorf("got %d, want the two of the last day", len(got))
	}
	// A node whose clock is a year ahead leads for a moment: later ones are remembered all the same.
	end(2002, t0.AddDate(1, 0, 0))
	end(2003, t0.Add(CompletedRetention))
	end(2004, t0.Add(CompletedRetention))
	if got := s.CompletedRequests(MaxOutbox); len(got) != 3 || got[0].Request.ID != requestID(2004) {
		t.Errorf("got %+v, want the three", got)
	}
}

func TestManySettledAtOnceLeaveTheLastThousand(t *testing.T) {
	s := started(t)
	var ids []string
	for i := range 1500 {
		mustApply(t, s, 1, accept(request(i)))
		ids = append(ids, requestID(i))
	}
	parts := mustApply(t, s, 1, settle(t0, RequestAlreadyDone, ids...))
	if len(parts) != 3000 { // each left the outbox and was, or was to be, settled
		t.Errorf("%d parts, want 3000", len(parts))
	}
	if got := s.CompletedRequests(MaxOutbox); len(got) != MaxCompleted || got[0].Request.ID != ids[1499] || got[999].Request.ID != ids[500] {
		t.Errorf("%d are remembered, want the last %d", len(got), MaxCompleted)
	}
}

func TestFullParkedRequestsRefuseTheWholeSettle(t *testing.T) {
	t.Parallel()
	comment, words := strings.Repeat("x", MaxRequestBytes-200), strings.Repeat("y", maxReasonBytes)
	// Those of the first second take a few bytes less than this one, together less than one of them.
	large := with(request(999), func(q *CloseRequest) { q.Comment = comment })
	for name, c := range map[string]struct {
		comment, reason string
		n               int
	}{"by number": {"", "no", MaxParked}, "by bytes": {comment, words, MaxParkedBytes / (large.size() + len(words))}} {
		t.Run(name, func(t *testing.T) {
			if c.n > MaxParked {
				t.Fatalf("%d fit by their bytes: that limit is never met", c.n)
			}
			s := started(t)
			refused := func(ids ...int) (list []RequestResult) {
				for _, i := range ids {
					list = append(list, RequestResult{requestID(i), RequestRejected, c.reason})
				}
				return list
			}
			for i := range c.n + 2 {
				mustApply(t, s, 1, accept(with(request(i), func(q *CloseRequest) { q.Comment = c.comment })))
			}
			for i := range c.n - 1 {
				mustApply(t, s, 1, Settle{At: t0, Results: refused(i)})
			}
			full := Settle{At: t0, Results: append(refused(c.n-1, c.n+1), RequestResult{requestID(c.n), RequestDone, ""})}
			mustRefuse(t, s, 1, full, ErrParkedFull)
			full.Results[1] = full.Results[0] // named twice, it counts once
			mustApply(t, s, 1, full)
			mustRefuse(t, s, 1, Settle{At: t0, Results: refused(c.n + 1)}, ErrParkedFull)
			y := with(named("y", 5), func(q *CloseRequest) { q.Comment = c.comment })
			more := AdoptOutbox{Node: "n", Requests: []CloseRequest{named("x", 5)}, Parked: []ParkedRequest{{Request: y, Reason: c.reason, At: t0}}}
			mustRefuse(t, s, 1, more, ErrParkedFull)
			mustApply(t, s, 1, Discard{IDs: []string{requestID(0)}})
			mustApply(t, s, 1, more)
		})
	}
}

func TestARetriedRequestWaitsBehindTheOthers(t *testing.T) {
	s := started(t)
	for _, id := range []string{"a", "b", "c", "d"} {
		mustName(t, s, named(id, int(id[0])), id)
	}
	mustApply(t, s, 1, settle(t0, RequestRejected, "a", "b"))
	mustRefuse(t, s, 1, retry("c", "x"), ErrNotFound)
	mustRefuse(t, s, 1, retry(), ErrNotFound)
	parts := mustApply(t, s, 1, retry("b", "x", "b", "c"))
	if got := fmt.Sprint(parts); got != "[outbox/b parked-request/b settled/b]" {
		t.Errorf("parts %s", got)
	}
	mustWait(t, s, "c", "d", "b")
	checkLinks(t, &s.outbox)
	if _, ok := s.CompletedRequest("b"); ok {
		t.Error("what it was refused for before is told as its end")
	}
	if p := s.ParkedRequests(); len(p) != 1 || p[0].Request.ID != "a" {
		t.Errorf("parked are %+v, want only a", p)
	}
	mustApply(t, s, 1, settle(t0, RequestDone, "b"))
	if e, ok := s.CompletedRequest("b"); !ok || e.Outcome != RequestDone {
		t.Errorf("got %+v, want done", e)
	}
}

func TestAnAdoptedRequestLeavesWhatIsHereAsItIs(t *testing.T) {
	s := started(t)
	for id, x := range map[string]RequestOutcome{"waits": 0, "done": RequestDone, "parked": RequestRejected} {
		mustName(t, s, keyed(id, len(id), "key of "+id), id)
		if x != 0 {
			mustApply(t, s, 1, settle(t0, x, id))
		}
	}
	there := func(id, key string) CloseRequest {
		return with(keyed(id, 50, key), func(q *CloseRequest) { q.Comment = "there" })
	}
	parked := func(q CloseRequest) ParkedRequest { return ParkedRequest{Request: q, Reason: "there", At: t0} }
	op := AdoptOutbox{Node: "secondary", Epoch: epoch2,
		Requests: []CloseRequest{there("waits", ""), there("done", ""), there("parked", ""), there("1", "key of waits"),
			there("2", "key of done"), there("3", "key of parked"),
			there("new", "its key"), there("new", ""), there("4", "its key"), named("same", len("waits"))},
		Parked: []ParkedRequest{parked(there("waits", "")), parked(there("done", "")), parked(there("new", "")), parked(there("5", "its key")),
			parked(with(there("p", "p"), func(q *CloseRequest) { q.InDoubt = true })), {Request: there("parked", ""), Reason: "there", At: t0}},
	}
	parts := mustApply(t, s, 1, op)
	if got := fmt.Sprint(parts); got != "[outbox/new outbox/same parked-request/p]" {
		t.Errorf("parts %s", got)
	}
	mustWait(t, s, "waits", "new", "same")
	if q, _ := s.PendingRequest("new"); !q.InDoubt || q.Comment != "there" {
		t.Errorf("got %+v, want it as it was there, and doubtful", q)
	}
	if q, _ := s.PendingRequest("waits"); q.InDoubt || q.Comment == "there" {
		t.Errorf("got %+v, want this cluster's own", q)
	}
	list := s.ParkedRequests()
	if len(list) != 2 || list[0].Request.ID != "p" || list[0].Request.InDoubt || list[1].Reason != "because" {
		t.Errorf("parked are %+v, want this cluster's own and the one of p", list)
	}
	mustChangeNothing(t, s, op)
	mustApply(t, s, 1, settle(t0, RequestDone, "new"))
	mustChangeNothing(t, s, op)
}
