package state

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func parkedEntry(n, payload int) Parked {
	return Parked{Key: testID(n), Version: alert.Version{ID: testID(n), LastModified: ms0 + alert.Millis(n)}, At: t0.Add(time.Duration(n) * time.Second),
		Reason: "refused", Endpoint: "lam1", Status: 400, ResponseText: "no", Payload: bytes.Repeat([]byte{byte(n)}, payload)}
}

func TestParkedEntriesCountOnceAndGoByKey(t *testing.T) {
	s := started(t)
	e := parkedEntry(1, 10)
	mustApply(t, s, 1, Commit{Pipeline: "p", Parked: []Parked{e, parkedEntry(2, 10)}})
	e.ResponseText = "still no"
	mustApply(t, s, 1, Commit{Pipeline: "p", Parked: []Parked{e, e}})
	list := s.ParkedList("p")
	if len(list) != 2 || list[0].Key != testID(2) || list[1].ResponseText != "still no" || string(list[1].Payload) != string(e.Payload) {
		t.Errorf("got %+v, want the newest first and the replaced answer", list)
	}
	mustRefuse(t, s, 1, Unpark{Pipeline: "p", Keys: []alert.ID{testID(9)}}, ErrNotFound)
	mustRefuse(t, s, 1, Unpark{Pipeline: "nobody", Keys: []alert.ID{e.Key}}, ErrNotFound)
	mustApply(t, s, 1, Unpark{Pipeline: "p", Keys: []alert.ID{e.Key, testID(9)}})
	if s.HasParked("p", e.Key) || !s.HasParked("p", testID(2)) {
		t.Error("the wrong entry was removed")
	}
	if got := s.Totals().Parked; got != 2 {
		t.Errorf("%d ever parked, want 2", got)
	}
}

func TestFullParkedEntriesRefuseTheWholeCommitOrAdoption(t *testing.T) {
	big := parkedEntry(0, 60_000)
	for name, c := range map[string]struct{ entries, payload int }{
		"by number": {MaxParked, 1}, "by bytes": {MaxParkedBytes / big.size(), 60_000},
	} {
		t.Run(name, func(t *testing.T) {
			s := started(t)
			for i := range c.entries {
				mustApply(t, s, 1, Commit{Pipeline: "p", Parked: []Parked{parkedEntry(i, c.payload)}})
			}
			v := alert.Version{ID: testID(7), LastModified: ms0}
			more := Commit{Pipeline: "p", Cursor: ms0, Sent: asSent(v), Parked: []Parked{parkedEntry(c.entries, c.payload)}}
			mustRefuse(t, s, 1, more, ErrParkedFull)
			offer := adopted(more.Parked...)
			offer.Raised = []string{"full"}
			mustRefuse(t, s, 1, offer, ErrParkedFull)
			mustChangeNothing(t, s, adopted(parkedEntry(0, c.payload)))                            // parked already
			mustApply(t, s, 1, Commit{Pipeline: "p", Parked: []Parked{parkedEntry(0, c.payload)}}) // known
			mustApply(t, s, 1, Commit{Pipeline: "q", Parked: more.Parked})                         // another's
			mustApply(t, s, 1, Unpark{Pipeline: "p", Keys: []alert.ID{testID(0)}})
			mustApply(t, restored(t, s), 1, offer)
			mustApply(t, s, 1, more)
		})
	}
}

func TestSelfAlertsAreASet(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, Commit{Pipeline: "p", Raised: []string{"scom-outage", "full", "full"}})
	mustApply(t, s, 1, Commit{Pipeline: "p", Raised: []string{"lam-outage"}, Cleared: []string{"full", "lam-outage"}})
	if got, want := pipe(t, s, "p").Raised, []string{"scom-outage"}; !slices.Equal(got, want) {
		t.Errorf("raised %v, want %v", got, want)
	}
	var many []string
	for i := range maxAlarmKinds {
		many = append(many, fmt.Sprint("kind-", i))
	}
	mustRefuse(t, s, 1, Commit{Pipeline: "p", Raised: many}, ErrFull)
}

func TestARenamedPipelineKeepsItsState(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, Commit{Pipeline: "old", Cursor: ms0, Parked: []Parked{parkedEntry(1, 1)}, Raised: []string{"full"}})
	carry := SetPipelines{Names: []string{"new"}, PreviousNames: map[string]string{"new": "old"}, At: t0}
	mustApply(t, s, 1, carry)
	before := snapshotBytes(t, s)
	mustApply(t, s, 1, carry) // the settings go on naming the previous name
	if !bytes.Equal(before, snapshotBytes(t, s)) {
		t.Error("carrying twice is not the same as once")
	}
	p := pipe(t, s, "new")
	if _, there := s.Pipeline("old"); there || p.Cursor != ms0 || p.ParkedNow != 1 || !slices.Equal(p.Raised, []string{"full"}) {
		t.Errorf("got %+v, old there: %v; want all of it under the new name", p, there)
	}

	mustApply(t, s, 1, Commit{Pipeline: "kept", Cursor: ms0 + 1})
	mustApply(t, s, 1, SetPipelines{Names: []string{"new", "kept", "x"}, PreviousNames: map[string]string{"x": "kept", "new": "kept"}, At: t0})
	if pipe(t, s, "kept").Cursor != ms0+1 || pipe(t, s, "new").Cursor != ms0 {
		t.Error("a pipeline that is still wanted, or one that exists, was moved")
	}
	if _, there := s.Pipeline("x"); there {
		t.Error("x was made out of a pipeline that is still wanted")
	}
}

func TestPipelinesThatWereOnlyAdoptedGoIntoTheRenamedOne(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, Commit{Pipeline: "old", Start: true, Cursor: ms0, Parked: []Parked{parkedEntry(1, 9), parkedEntry(2, 9)}, Raised: []string{"full"}})
	mustApply(t, s, 1, AdoptPipeline{Node: "n", Pipeline: "new", Parked: []Parked{parkedEntry(2, 9), parkedEntry(3, 9)}, Raised: []string{"lam-outage"}})
	rename := SetPipelines{Names: []string{"new"}, PreviousNames: map[string]string{"new": "old"}, At: t0}
	mustApply(t, s, 1, rename)
	p := pipe(t, s, "new")
	if !p.Started || p.Cursor != ms0 || p.ParkedNow != 3 || !slices.Equal(p.Raised, []string{"full", "lam-outage"}) || len(s.Pipelines()) != 1 {
		t.Errorf("got %+v of %d pipelines, want the position of the old one and what both had", p, len(s.Pipelines()))
	}
	if got := s.Totals().Parked; got != 4 {
		t.Errorf("%d ever parked, want 4", got)
	}
	before := snapshotBytes(t, s)
	mustApply(t, s, 1, rename)
	if !bytes.Equal(before, snapshotBytes(t, s)) {
		t.Error("carrying twice is not the same as once")
	}
}

func TestAPipelineWithoutAPositionIsNotCarriedIntoAnother(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, AdoptPipeline{Node: "n", Pipeline: "old", Raised: []string{"full"}})
	mustApply(t, s, 1, AdoptPipeline{Node: "n", Pipeline: "new"})
	mustApply(t, s, 1, SetPipelines{Names: []string{"new"}, PreviousNames: map[string]string{"new": "old"}, At: t0})
	if old, kept := pipe(t, s, "old"), pipe(t, s, "new"); len(old.Raised) != 1 || len(kept.Raised) != 0 {
		t.Errorf("got %+v and %+v, want both as they were", old, kept)
	}
}

func TestAnAdoptedPipelineStaysByItselfWhereTheRenamedOneHasNoRoom(t *testing.T) {
	s := started(t)
	for i := range MaxParked {
		mustApply(t, s, 1, Commit{Pipeline: "old", Cursor: ms0, Parked: []Parked{parkedEntry(i, 1)}})
	}
	mustApply(t, s, 1, AdoptPipeline{Node: "n", Pipeline: "new", Parked: []Parked{parkedEntry(MaxParked, 1)}})
	mustApply(t, s, 1, SetPipelines{Names: []string{"new"}, PreviousNames: map[string]string{"new": "old"}, At: t0})
	if old, adopted := pipe(t, s, "old"), pipe(t, s, "new"); old.ParkedNow != MaxParked || adopted.ParkedNow != 1 {
		t.Errorf("got %+v and %+v, want both as they were", old, adopted)
	}
}

func TestPipelinesAreLimited(t *testing.T) {
	s := started(t)
	for i := range MaxPipelines {
		mustApply(t, s, 1, Commit{Pipeline: fmt.Sprint("p", i), Cursor: ms0})
	}
	mustRefuse(t, s, 1, Commit{Pipeline: "one-more", Cursor: ms0}, ErrFull)
	mustRefuse(t, s, 1, AdoptPipeline{Node: "n", Pipeline: "one-more"}, ErrFull)
	mustApply(t, s, 1, Commit{Pipeline: "p0", Cursor: ms0 + 1})
}
