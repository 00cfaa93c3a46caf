package state

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func adopted(entries ...Parked) AdoptPipeline {
	return AdoptPipeline{Node: "primary", Epoch: epoch2, Pipeline: "p", Parked: entries}
}

// mustChangeNothing applies an op that has been applied before.
func mustChangeNothing(t *testing.T, s *State, op Op) {
	t.Helper()
	before := snapshotBytes(t, s)
	if parts := mustApply(t, s, 1, op); len(parts) > 0 || !bytes.Equal(before, snapshotBytes(t, s)) {
		t.Errorf("%T: repeated, it changed %v", op, parts)
	}
}

func TestAnAdoptedPipelineIsNotStarted(t *testing.T) {
	s := started(t)
	op := adopted(parkedEntry(1, 5), parkedEntry(2, 5), parkedEntry(2, 9))
	op.Raised = []string{"lam-outage", "full"}
	mustApply(t, s, 1, op)
	p := pipe(t, s, "p")
	if p.Started || p.Cursor != 0 || p.ParkedNow != 2 || p.ParkedEver != 2 || !slices.Equal(p.Raised, []string{"full", "lam-outage"}) {
		t.Errorf("got %+v, want two parked entries and two self-alerts at no position", p)
	}
	mustChangeNothing(t, s, op)
}

func TestAdoptedSelfAlertsAreLimited(t *testing.T) {
	s := started(t)
	var kinds []string
	for i := range maxAlarmKinds - 1 {
		kinds = append(kinds, fmt.Sprint("kind-", i))
	}
	op := adopted()
	op.Raised = kinds
	mustApply(t, s, 1, op)
	op.Raised = []string{"a", "b"}
	mustRefuse(t, s, 1, op, ErrFull)
	op.Raised = []string{"a", "kind-0"}
	mustApply(t, s, 1, op)
}

// settings is a state that has had these texts, one after the other.
func settings(t *testing.T, texts ...string) *State {
	t.Helper()
	s := started(t)
	for i, text := range texts {
		mustApply(t, s, 1, SetConfig{ExpectedVersion: uint64(i), Text: []byte(text), Author: "here", At: t0})
	}
	return s
}

// adoption is what a node hands over that has had these texts.
func adoption(t *testing.T, texts ...string) AdoptSettings {
	t.Helper()
	op := AdoptSettings{Node: "primary", Epoch: epoch2, Text: []byte(texts[len(texts)-1]), Author: "there", At: t0.Add(time.Hour)}
	for i, text := range texts {
		op.KnownVersions = append(op.KnownVersions, ConfigSum{Version: uint64(i + 1), Sum: sumOf(text)})
	}
	return op
}

func TestAdoptedSettingsKeepTheirAuthorsAndTheLimit(t *testing.T) {
	var texts []string
	for i := range MaxConfigVersions {
		texts = append(texts, fmt.Sprint("text ", i))
	}
	s := settings(t, texts...)
	mustApply(t, s, 1, adoption(t, "text 0", "x"))
	h := s.ConfigHistory()
	if len(h) != MaxConfigVersions || h[0].Version != 22 || string(h[0].Text) != "text 19" || h[0].Author != "here" || !h[0].At.Equal(t0) {
		t.Errorf("got %d versions, in use %+v, want the last of 20 put back as version 22", len(h), h[0])
	}
	if string(h[1].Text) != "x" || h[1].Author != "there" || !h[1].At.Equal(t0.Add(time.Hour)) {
		t.Errorf("got %+v, want the adopted version by its author", h[1])
	}
}

func sumOf(text string) uint64 { return ConfigVersion{Text: []byte(text)}.Sum() }

func TestSumsTellTextsApart(t *testing.T) {
	a := ConfigVersion{Version: 1, Text: []byte("a"), Author: "ann", At: t0}
	same := ConfigVersion{Version: 2, Text: []byte("a")}
	if a.Sum() != same.Sum() || a.Sum() == sumOf("b") || sumOf("") == a.Sum() {
		t.Error("the sum must be of the text alone")
	}
	if got, want := sumOf("123456789"), uint64(0x995dc9bbdf1939fa); got != want { // it is compared between programs
		t.Errorf("sum %#x, want %#x", got, want)
	}
}

func TestTheLastFiftyNotesAreKeptOnce(t *testing.T) {
	s := started(t)
	for i := range 60 {
		note := AdoptNote{Node: "primary", Epoch: epoch2, Text: fmt.Sprint("note ", i), At: t0}
		mustApply(t, s, 1, note)
		note.At = t0.Add(time.Minute) // handed over once more
		mustChangeNothing(t, s, note)
	}
	n := s.Notes()
	if len(n) != 50 || n[0].Text != "note 59" || n[49].Text != "note 10" || !n[0].At.Equal(t0) || n[0].Node != "primary" || n[0].Epoch != epoch2 {
		t.Errorf("got %d notes from %+v, want 50 from note 59, as they were first handed over", len(n), n[0])
	}
	for _, op := range []AdoptNote{{Node: "secondary", Epoch: epoch2, Text: "note 59", At: t0}, {Node: "primary", Text: "note 59", At: t0}} {
		if parts := mustApply(t, s, 1, op); len(parts) == 0 {
			t.Errorf("%+v was taken for another node's or epoch's", op)
		}
	}
	long := AdoptNote{Node: "primary", Text: strings.Repeat("ü", 5000), At: t0}
	mustApply(t, s, 1, long)
	if got := len(s.Notes()[0].Text); got != maxNoteBytes {
		t.Errorf("a note of %d bytes is kept, want it cut to %d", got, maxNoteBytes)
	}
	mustChangeNothing(t, s, long)
}
