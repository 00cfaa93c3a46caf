package state

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

var t0 = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

const ms0 = alert.Millis(1_767_323_045_000) // t0

func tok(term uint64) Token { return Token{Epoch: Epoch{Number: 1, Node: "primary"}, Term: term} }

// testID spreads like SCOM's random GUIDs, the same for each n.
func testID(n int) alert.ID {
	var id alert.ID
	x := uint64(n)*0x9E3779B97F4A7C15 + 1
	for i := range id {
		x ^= x << 13
		x ^= x >> 7
		x ^= x << 17
		id[i] = byte(x >> 24)
	}
	return id
}

// started is a state in term 1.
func started(t testing.TB) *State {
	t.Helper()
	s := New()
	mustApply(t, s, 1, TermStart{Node: "primary", ClusterID: "c1", Reason: "first start", At: t0})
	return s
}

func encoded(t testing.TB, token Token, op Op) []byte {
	t.Helper()
	b, err := Encode(Command{Token: token, Op: op})
	if err != nil {
		t.Fatalf("encode %T: %v", op, err)
	}
	return b
}

func cloned(t *testing.T, s *State) *State {
	t.Helper()
	clone, err := s.Clone()
	requireNoError(t, err)
	return clone
}

func apply(t testing.TB, s *State, term uint64, op Op) (Result, Parts) {
	t.Helper()
	b, err := encodeAsStored(Command{Token: tok(term), Op: op})
	if err != nil {
		t.Fatalf("encode %T: %v", op, err)
	}
	res, parts, err := s.Apply(term, 0, b)
	if err != nil {
		t.Fatalf("apply %T: %v", op, err)
	}
	return res, parts
}

func mustApply(t testing.TB, s *State, term uint64, op Op) Parts {
	t.Helper()
	res, parts := apply(t, s, term, op)
	if res.Err != nil {
		t.Fatalf("apply %T: refused: %v", op, res.Err)
	}
	return parts
}

// mustRefuse checks the refusal, and that it changed nothing that a snapshot would show.
func mustRefuse(t testing.TB, s *State, term uint64, op Op, want error) {
	t.Helper()
	before := snapshotBytes(t, s)
	res, parts := apply(t, s, term, op)
	if !errors.Is(res.Err, want) {
		t.Errorf("apply %T: got %v, want refusal %v", op, res.Err, want)
	}
	if len(parts) > 0 {
		t.Errorf("apply %T: refused, and yet changed %v", op, parts)
	}
	if !bytes.Equal(before, snapshotBytes(t, s)) {
		t.Errorf("apply %T: refused, and yet the snapshot is another one", op)
	}
}

func snapshotBytes(t testing.TB, s *State) []byte {
	t.Helper()
	size, _ := s.Snapshot().WriteTo(io.Discard) // a buffer that grows to tens of megabytes costs more than this
	b := bytes.NewBuffer(make([]byte, 0, size))
	n, err := s.Snapshot().WriteTo(b)
	if err != nil || n != int64(b.Len()) {
		t.Fatalf("write snapshot: %d bytes and %v, want %d and no error", n, err, b.Len())
	}
	return b.Bytes()
}

func pipe(t testing.TB, s *State, name string) PipelineInfo {
	t.Helper()
	p, ok := s.Pipeline(name)
	if !ok {
		t.Fatalf("no pipeline %q", name)
	}
	return p
}

func TestACommandCountsOnlyInItsOwnTerm(t *testing.T) {
	s := New()
	mustRefuse(t, s, 0, Commit{Pipeline: "p", Cursor: 1}, ErrTermOver) // no term ever began
	mustApply(t, s, 5, TermStart{Node: "a", ClusterID: "c1", At: t0})
	mustRefuse(t, s, 5, TermStart{Node: "b", At: t0}, ErrTermOver)
	mustRefuse(t, s, 4, TermStart{Node: "b", At: t0}, ErrTermOver)
	mustApply(t, s, 5, Commit{Pipeline: "p", Cursor: ms0})
	mustApply(t, s, 6, TermStart{Node: "b", ClusterID: "c2", Reason: "a was lost", At: t0})
	for _, op := range []Op{
		Commit{Pipeline: "p", Cursor: ms0 + 1}, SetConfig{Text: []byte("{}"), At: t0}, SetManagementGroup{Name: "MG"},
		Rewind{Pipeline: "p", To: 1, At: t0}, Unpark{Pipeline: "p"}, SetPipelines{At: t0},
		SetMaintenance{Node: "a", On: true, At: t0}, SetMaintenance{Node: "a", At: t0}, AdoptPipeline{Node: "a", Pipeline: "p", Raised: []string{"full"}},
		AdoptSettings{Node: "a", Text: []byte("{}"), At: t0}, AdoptNote{Node: "a", Text: "x", At: t0},
		NoteLogon{Account: "a", Event: LogonRejected, At: t0},
	} {
		mustRefuse(t, s, 5, op, ErrTermOver)
		mustRefuse(t, s, 7, op, ErrTermOver)
	}
	if got, want := s.Leader(), "b"; got != want || s.Token() != tok(6) {
		t.Errorf("leader %q in %v, want %q in %v", got, s.Token(), want, tok(6))
	}
	if got, want := s.ClusterID(), "c1"; got != want {
		t.Errorf("cluster id %q, want %q: only the first term names the cluster", got, want)
	}
}

func TestACommandIsRefusedWhereTheLogOrderedItInAnotherTerm(t *testing.T) {
	s := started(t)
	b := encoded(t, tok(1), Commit{Pipeline: "p", Cursor: ms0})
	for term, want := range map[uint64]error{2: ErrTermOver, 1: nil, 0: nil} {
		if res, _, err := s.Apply(term, 9, b); err != nil || !errors.Is(res.Err, want) {
			t.Errorf("log term %d: got %v and %v, want %v", term, res.Err, err, want)
		}
	}
}

func TestAHigherEpochBeginsATermOfALowerNumber(t *testing.T) {
	s := started(t)
	mustApply(t, s, 7, TermStart{Node: "a", At: t0})
	token := Token{Epoch: Epoch{Number: 2, Node: "b"}, Term: 3}
	b := encoded(t, token, TermStart{Node: "b", At: t0})
	if res, _, err := s.Apply(3, 0, b); err != nil || res.Err != nil || s.Token() != token {
		t.Errorf("got %v, %v and token %v, want token %v", res.Err, err, s.Token(), token)
	}
}

func TestLeaderChangesKeepTheLastHundredNewestFirst(t *testing.T) {
	s := New()
	for term := uint64(1); term <= 130; term++ {
		mustApply(t, s, term, TermStart{Node: fmt.Sprint("n", term%2), Cause: "lost", Reason: strings.Repeat("ü", 1000), At: t0})
	}
	c := s.LeaderChanges()
	if len(c) != 100 || c[0].Token.Term != 130 || c[99].Token.Term != 31 {
		t.Errorf("got %d changes from %v to %v, want 100 from 130 to 31", len(c), c[0].Token, c[len(c)-1].Token)
	}
	if got := c[0]; len(got.Reason) != 512 || got.Cause != "lost" {
		t.Errorf("the reason has %d bytes and the cause is %q, want it cut to 512, and \"lost\"", len(got.Reason), got.Cause)
	}
}

func TestARewindForgetsWhatWasDeliveredFromThereOn(t *testing.T) {
	s := started(t)
	old, edge, young := alert.Version{ID: testID(1), LastModified: ms0}, alert.Version{ID: testID(2), LastModified: ms0 + 10}, alert.Version{ID: testID(3), LastModified: ms0 + 20, State: 255}
	mustApply(t, s, 1, Commit{Pipeline: "p", Start: true, Floor: ms0 + 15, Cursor: ms0 + 30, Sent: asSent(old, edge, young)})
	mustApply(t, s, 1, Commit{Pipeline: "p", Sent: asSent(old)}) // a repeated version counts once
	mustApply(t, s, 1, Rewind{Pipeline: "p", To: ms0 + 10, Author: "ann", At: t0})
	if _, ok := recorded(s, "p", old.ID); !ok {
		t.Error("a version from before the new cursor was forgotten")
	}
	for _, v := range []alert.Version{edge, young} {
		if got, ok := recorded(s, "p", v.ID); ok {
			t.Errorf("%v is still remembered, it would not be sent again", got)
		}
	}
	p := pipe(t, s, "p")
	if p.Floor != ms0+10 || !p.Started || p.Accepted != 3 || p.Remembered != 1 {
		t.Errorf("got %+v, want a lowered floor, still started, 3 accepted, 1 remembered", p)
	}
}

func TestForgetDropsOldClosedVersionsAndNeverOpenOnes(t *testing.T) {
	s := started(t)
	var sent []alert.Version
	for i := range 2000 {
		sent = append(sent, alert.Version{ID: testID(i), LastModified: ms0 + alert.Millis(i*100), State: uint8(255 * (1 - i%2))})
	}
	mustApply(t, s, 1, Commit{Pipeline: "p", Sent: asSent(sent...)})
	// A version closed long ago and opened again since is open, whatever is listed of it.
	again := alert.Version{ID: sent[2].ID, LastModified: ms0 + 150_000}
	mustApply(t, s, 1, Commit{Pipeline: "p", Sent: asSent(again)})

	// Among them is a closed version modified exactly where a bound lies: it stays.
	for _, before := range []alert.Millis{ms0 + 5_000, ms0 + 12_345, ms0 + 100_000} { // few, few, many at once
		mustApply(t, s, 1, Commit{Pipeline: "p", Forget: before})
		bound := before / 10_000 * 10_000
		for _, v := range sent {
			_, got := recorded(s, "p", v.ID)
			want := v.State == 0 || v.LastModified >= bound || v.ID == again.ID
			if got != want {
				t.Fatalf("forget before %v: %v remembered: %v, want %v", before, v, got, want)
			}
		}
	}
	if got, want := countOpen(s, "p"), 1001; got != want {
		t.Errorf("%d open, want %d", got, want)
	}
}

func TestAFullDeliveredMapRefusesTheWholeCommit(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	s := started(t)
	const step = 3000
	version := func(i int) alert.Version {
		return alert.Version{ID: testID(i), LastModified: ms0 + alert.Millis(i), State: uint8(255 * (i % 2))}
	}
	fill := make([]alert.Version, 0, step)
	for i := range MaxRemembered {
		if fill = append(fill, version(i)); len(fill) == step || i == MaxRemembered-1 {
			mustApply(t, s, 1, Commit{Pipeline: "p", Sent: asSent(fill...)})
			fill = fill[:0]
		}
	}
	if got := s.RemainingCapacity("p"); got != 0 {
		t.Fatalf("room for %d, want 0", got)
	}
	one := Commit{Pipeline: "p", Cursor: ms0 + 900_000, Sent: asSent(version(MaxRemembered))}
	mustRefuse(t, s, 1, one, ErrFull)
	mustRefuse(t, s, 1, Commit{Pipeline: "p", Handled: one.Sent}, ErrFull)

	known := version(0)
	known.LastModified += 1_000_000
	mustApply(t, s, 1, Commit{Pipeline: "p", Sent: asSent(known, known)}) // a known id needs no room
	one.Forget = ms0 + 20_000
	mustApply(t, s, 1, one) // it makes its own room
	if _, ok := recorded(s, "p", one.Sent[0].ID); !ok || s.RemainingCapacity("p") <= 0 {
		t.Errorf("the commit that forgets was not recorded, or nothing forgotten: room for %d", s.RemainingCapacity("p"))
	}
	if got := s.RemainingCapacity("another"); got != MaxRemembered {
		t.Errorf("another pipeline has room for %d, want %d", got, MaxRemembered)
	}
}

func TestSettingsFollowTheVersionThatTheirAuthorSaw(t *testing.T) {
	s := started(t)
	mustRefuse(t, s, 1, SetConfig{ExpectedVersion: 1, Text: []byte("{}"), At: t0}, ErrStale)
	for v := range uint64(25) {
		res, _ := apply(t, s, 1, SetConfig{ExpectedVersion: v, Text: fmt.Append(nil, v), Author: "ann", At: t0})
		if res.Err != nil || res.Version != v+1 {
			t.Fatalf("got version %d and %v, want %d", res.Version, res.Err, v+1)
		}
	}
	mustRefuse(t, s, 1, SetConfig{ExpectedVersion: 24, Text: []byte("{}"), At: t0}, ErrStale)
	res, _ := apply(t, s, 1, SetConfig{ExpectedVersion: 3, Text: []byte("{}"), At: t0})
	if res.Version != 25 {
		t.Errorf("the refusal names version %d, want the current one, 25", res.Version)
	}
	h := s.ConfigHistory()
	if len(h) != 20 || h[0].Version != 25 || h[19].Version != 6 || string(h[0].Text) != "24" {
		t.Errorf("got %d versions from %d, want 20 from 25", len(h), h[0].Version)
	}
	s.Config().Text[0] = 'x'
	if got := s.Config(); string(got.Text) != "24" || got.Author != "ann" || !got.At.Equal(t0) {
		t.Errorf("got %+v, want what was set: a reader's copy is its own", got)
	}
}

func TestPartsNameWhatChanged(t *testing.T) {
	s := New()
	v := alert.Version{ID: testID(1), LastModified: ms0}
	key := testID(5)
	for _, c := range []struct {
		op   Op
		want string
	}{
		{TermStart{Node: "a", At: t0}, "meta leaders"},
		{Commit{Pipeline: "p", Cursor: ms0}, "pipe/p"},
		{Commit{Pipeline: "p", Sent: asSent(v)}, "pipe/p delta/p"},
		{Commit{Pipeline: "p", Sent: asSent(v)}, "pipe/p"},
		{Commit{Pipeline: "p", Handled: asSent(versionOf(2, ms0, 0))}, "pipe/p delta/p"},
		{Commit{Pipeline: "p", Parked: []Parked{{Key: key, At: t0}, {Key: key, At: t0}}}, "pipe/p parked/p/" + key.String()},
		{SetConfig{Text: []byte("{}"), At: t0}, "config/1"},
		{SetManagementGroup{Name: "MG"}, "meta"},
		{Rewind{Pipeline: "p", To: 1, At: t0}, "pipe/p base/p"},
		{SetPipelines{
			Names:         []string{"q"},
			PreviousNames: map[string]string{"q": "p"},
			At:            t0,
		}, "pipe/p pipe/q base/p base/q parked/p/" + key.String() + " parked/q/" + key.String()},
		{Unpark{Pipeline: "q", Keys: []alert.ID{key}}, "parked/q/" + key.String()},
		{SetPipelines{At: t0}, "pipe/q"},
		{SetPipelines{At: t0.AddDate(0, 0, 7)}, "meta pipe/q base/q"},
		{SetMaintenance{Node: "a", On: true, At: t0}, "maintenance"},
		{SetMaintenance{Node: "a", At: t0}, "maintenance"},
		{SetMaintenance{Node: "a", At: t0}, ""},
		{AdoptPipeline{Node: "a", Pipeline: "p"}, "pipe/p"},
		{AdoptPipeline{Node: "a", Pipeline: "p"}, ""},
		{AdoptPipeline{Node: "a", Pipeline: "p", Raised: []string{"full"}, Parked: []Parked{{Key: key, At: t0}}}, "pipe/p parked/p/" + key.String()},
		{AdoptSettings{Node: "a", Text: []byte("{1}"), At: t0}, "config/2 config/3"},
		{AdoptSettings{Node: "a", Text: []byte("{1}"), At: t0}, ""},
		{AdoptNote{Node: "a", Text: "x", At: t0}, "notes"},
		{AdoptNote{Node: "a", Text: "x", At: t0}, ""},
		{NoteLogon{Account: "a", Event: LogonRejected, At: t0, Until: t0.Add(time.Minute)}, "logons"},
		{NoteLogon{Account: "a", Event: LogonRejected, At: t0, Until: t0.Add(time.Minute)}, ""},
		{NoteLogon{Account: "A", Event: LogonAccepted, At: t0}, "logons"},
		{NoteLogon{Account: "a", Event: LogonAccepted, At: t0}, ""},
	} {
		var names []string
		for _, p := range mustApply(t, s, 1, c.op) {
			names = append(names, p.String())
		}
		if got := strings.Join(names, " "); got != c.want {
			t.Errorf("%T: changed %q, want %q", c.op, got, c.want)
		}
	}
}

// requireNoError ends the test if a step that the rest depends on has failed.
func requireNoError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
