package state

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

func begin(seen alert.Millis, ids ...string) Op {
	var op Begin
	for _, id := range ids {
		op.Requests = append(op.Requests, BegunRequest{id, seen})
	}
	return op
}

// A leader that comes after knows which requests may have been written, and need not look for the others.
func TestOnlyWhatWasBegunIsDoubtful(t *testing.T) {
	s := started(t)
	for i, id := range []string{"a", "b", "c", "d"} {
		mustName(t, s, named(id, i), id)
	}
	before := s.Snapshot()
	if got := fmt.Sprint(mustApply(t, s, 1, begin(ms0, "c", "x", "b"))); got != "[outbox/b outbox/c]" {
		t.Errorf("parts %s", got)
	}
	mustChangeNothing(t, s, begin(ms0, "b"))
	mustApply(t, s, 1, begin(ms0+1, "b")) // a second try, before which the alert had changed
	mustApply(t, s, 2, TermStart{Node: "secondary", At: t0})
	wantDoubts(t, s, "a:false:0 b:true:1 c:true:0 d:false:0")
	copied := restored(t, s)
	wantDoubts(t, copied, "a:false:0 b:true:1 c:true:0 d:false:0")
	var old bytes.Buffer
	if _, err := before.WriteTo(&old); err != nil || copied.Restore(&old) != nil {
		t.Fatal("the snapshot from before cannot be restored")
	}
	wantDoubts(t, copied, "a:false:0 b:false:0 c:false:0 d:false:0")
	mustApply(t, s, 2, settle(t0, RequestRejected, "b"))
	mustApply(t, s, 2, retry("b"))
	wantDoubts(t, s, "a:false:0 c:true:0 d:false:0 b:false:0")
}

// The epoch before may have gone on elsewhere, with begun requests that this copy does not know.
func TestANewEpochDoubtsEverything(t *testing.T) {
	s := started(t)
	for i := range 3 * chunkLen {
		id := fmt.Sprintf("%03d", i)
		mustName(t, s, with(named(id, i%7), func(q *CloseRequest) { q.State = uint8(i % 2) }), id) // seven is odd: none asks the same as the one before
	}
	mustApply(t, s, 1, begin(ms0, "001"))
	changed := s.OutboxChanged()
	token := Token{Epoch: Epoch{Number: 2, Node: "secondary"}, Term: 2}
	b := encoded(t, token, TermStart{Node: "secondary", At: t0})
	if res, parts, err := s.Apply(2, 1, b); err != nil || res.Err != nil || len(parts) != 3*chunkLen+2 || !isClosed(changed) {
		t.Errorf("got %+v, %d parts, %v", res, len(parts), err)
	}
	for _, q := range s.Outbox(MaxOutbox) {
		if !q.InDoubt || q.SeenModified != 0 {
			t.Fatalf("request %s: %+v, want it doubtful", q.ID, q)
		}
	}
	checkLinks(t, &s.outbox)
}

// wantDoubts compares what waits: id, doubtful, and what was seen after ms0.
func wantDoubts(t *testing.T, s *State, want string) {
	t.Helper()
	var got []string
	for _, q := range s.Outbox(MaxOutbox) {
		got = append(got, fmt.Sprintf("%s:%v:%d", q.ID, q.InDoubt, max(0, q.SeenModified-ms0)))
	}
	if strings.Join(got, " ") != want {
		t.Errorf("waiting are %s, want %s", strings.Join(got, " "), want)
	}
}

func TestASplitSettleFitsAndLeavesNothingOut(t *testing.T) {
	whole := Settle{At: t0}
	for i := range 5000 {
		whole.Results = append(whole.Results, RequestResult{ID: requestID(i), Outcome: RequestDone})
	}
	for i := range 100 {
		whole.Results = append(whole.Results, RequestResult{ID: requestID(5000 + i), Outcome: RequestRejected, Reason: strings.Repeat("x", 100_000)})
	}
	var got []RequestResult
	pieces := SplitSettle(whole)
	for _, p := range pieces {
		if _, err := Encode(Command{Token: longestToken, Op: p}); err != nil || !p.At.Equal(t0) {
			t.Errorf("%d settlements at %v: %v", len(p.Results), p.At, err)
		}
		got = append(got, p.Results...)
	}
	if len(got) != 5100 || len(pieces) != 4 { // 95 KB and 104 KB
		t.Errorf("%d settlements in %d pieces, want 5100 in 4", len(got), len(pieces))
	}
	for i, x := range got {
		if want := whole.Results[i]; x.ID != want.ID || x.Outcome != want.Outcome || x.Reason != human.Truncate(want.Reason, maxReasonBytes) {
			t.Fatalf("settlement %d is %.80v, want that of %s", i, x, want.ID)
		}
	}
	if p := SplitSettle(Settle{At: t0}); len(p) != 0 {
		t.Errorf("nothing became %d pieces", len(p))
	}
}

func TestAnAdoptionBeyondTheHardLimitIsRefused(t *testing.T) {
	s := started(t)
	op := AdoptOutbox{Node: "n", Requests: []CloseRequest{request(1)}}
	s.outbox.pendingBytes = MaxOutboxBytes - op.Requests[0].size() + 1 // as if so many waited
	mustRefuse(t, s, 1, op, ErrOutboxFull)
	s.outbox.pendingBytes--
	mustApply(t, s, 1, op)
}

func TestNumbersOfTheOutboxOutOfRangeAreDamage(t *testing.T) {
	for _, c := range []struct {
		op        Op
		good, bad []byte
	}{
		{accept(request(1)), []byte{0x80, 0x80, 0x80, 0x80, 4}, []byte{0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 0x80, 1}}, // 2 to the power of 63
		{settle(t0, RequestRejected, "r"), []byte{1, 'r', 3}, []byte{1, 'r', 4}},
		{settle(t0, RequestDone, "r"), []byte{1, 'r', 1}, []byte{1, 'r', 0}},
	} {
		b := encoded(t, tok(1), c.op)
		bad := bytes.Replace(b, c.good, c.bad, 1)
		if _, err := Decode(bad); bytes.Equal(b, bad) || !errors.Is(err, errNumber) {
			t.Errorf("%T: got %v, want %v", c.op, err, errNumber)
		}
	}
}
