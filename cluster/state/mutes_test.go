package state

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"scomconnector/poller/kit/hostname"
	"scomconnector/test/testmain"
)

// muteOf ends so many hours after t0.
func muteOf(id string, hours time.Duration) Mute {
	return Mute{ID: id, From: t0, Until: t0.Add(hours * time.Hour), Host: "web-" + id, By: "ann"}
}

func withMutes(t testing.TB) *State {
	t.Helper()
	s := started(t)
	full := Mute{
		ID: "b", From: t0, Until: t0.Add(time.Hour), Host: "db*", Alert: "Disk full", Destination: "pager", SettingsVersion: 3, Alarms: true,
		By: "bob", Comment: "swap",
	}
	mustApply(t, s, 1, SetMute{Mute: full})
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "a", From: t0, Until: t0.Add(2 * time.Hour), All: true}})
	return s
}

// modelMutes are the model's mutes by ID. Histories have too few to reach the limit.
type modelMutes map[string]Mute

func (ms modelMutes) set(op SetMute) {
	maps.DeleteFunc(ms, func(_ string, m Mute) bool { return m.Until.Before(op.ForgetBefore) })
	m, known := ms[op.ID]
	switch {
	case op.ID == "":
	case !known:
		ms[op.ID] = op.Mute
	case op.Until.Before(m.Until):
		m.Until = op.Until
		ms[op.ID] = m
	}
}

func (ms modelMutes) compare(t *testing.T, s *State) {
	t.Helper()
	var want []Mute
	for _, id := range slices.Sorted(maps.Keys(ms)) {
		want = append(want, ms[id])
	}
	if got := s.Mutes(); !slices.Equal(got, want) {
		t.Errorf("mutes %+v, the model has %+v", got, want)
	}
}

func TestAKnownMuteCanOnlyEndEarlier(t *testing.T) {
	s := started(t)
	mustApply(t, s, 1, SetMute{Mute: muteOf("a", 8)})
	first := s.Mutes()
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "a", Until: t0.Add(9 * time.Hour), All: true}})
	if got := s.Mutes(); &got[0] != &first[0] {
		t.Errorf("got %+v, want the same list after a later end", got)
	}
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "a", Until: t0.Add(time.Hour), All: true}})
	if got, _ := s.Mute("a"); got != muteOf("a", 1) {
		t.Errorf("got %+v, want only an earlier end", got)
	}
	if first[0] != muteOf("a", 8) {
		t.Errorf("a reader's list was changed to %+v", first)
	}
}

func TestAtTheLimitAnEndedMuteMakesRoom(t *testing.T) {
	testmain.SkipUnlessReal(t)
	s := started(t)
	for i := range maxMutes - 1 {
		mustApply(t, s, 1, SetMute{Mute: muteOf(fmt.Sprint("active", i), 8)})
	}
	mustApply(t, s, 1, SetMute{Mute: muteOf("ended", -1)})
	mustApply(t, s, 1, SetMute{Mute: muteOf("new", 1)})
	mustApply(t, s, 1, SetMute{Mute: muteOf("ended elsewhere", -1)})
	ended := slices.ContainsFunc(s.Mutes(), func(m Mute) bool { return m.Until.Before(t0) })
	if n := len(s.Mutes()); n != maxMutes || ended {
		t.Errorf("got %d mutes, an ended one among them: %t; want the %d that have not ended", n, ended, maxMutes)
	}
}

func TestMutesOfBothSidesMergeInEitherDirection(t *testing.T) {
	side := func(mutes ...Mute) *State {
		s := started(t)
		for _, m := range mutes {
			mustApply(t, s, 1, SetMute{Mute: m})
		}
		return s
	}
	left := []Mute{muteOf("a", 1), muteOf("b", 8), muteOf("c", 8)}
	right := []Mute{muteOf("a", 8), muteOf("b", 0), muteOf("d", 8)}
	want := []Mute{muteOf("a", 1), muteOf("b", 0), muteOf("c", 8), muteOf("d", 8)}
	for winner, yielded := range map[*State]*State{side(left...): side(right...), side(right...): side(left...)} {
		keep(t, winner, Merge("primary", yielded, t0))
		if got := winner.Mutes(); !slices.Equal(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

func TestMutesKeepTheirBytes(t *testing.T) {
	s := withMutes(t)
	golden(t, "mutes.txt", hex.Dump(snapshotBytes(t, s)))
	restored := New()
	if err := restored.Restore(bytes.NewReader(snapshotBytes(t, s))); err != nil || !slices.Equal(restored.Mutes(), s.Mutes()) {
		t.Errorf("restored %+v with the error %v, want %+v", restored.Mutes(), err, s.Mutes())
	}
}

func TestForgottenMutesLeaveNoTrace(t *testing.T) {
	s, never := withMutes(t), started(t)
	mustApply(t, s, 1, SetMute{ForgetBefore: t0.Add(3 * time.Hour)})
	if !bytes.Equal(snapshotBytes(t, s), snapshotBytes(t, never)) || !slices.Equal(s.StoredParts(), never.StoredParts()) {
		t.Errorf("got the parts %v, want those of a state that never had a mute", s.StoredParts())
	}
}

// withExtensions adds a mute for each optional field to those of withMutes.
func withExtensions(t testing.TB) *State {
	t.Helper()
	s := withMutes(t)
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "c", From: t0, Until: t0.Add(time.Minute), Object: "Sales"}})
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "d", From: t0, Until: t0.Add(time.Minute), All: true, AtEndMonitors: true}})
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "e", From: t0, Until: t0.Add(time.Minute), Hosts: hostname.NewList("web01", "db*")}})
	mustApply(t, s, 1, SetMute{Mute: Mute{ID: "f", From: t0, Until: t0.Add(time.Minute), Object: "C:", Revision: 2}})
	return s
}

func TestExtendedMutesSurviveSnapshotsPartsAndMerges(t *testing.T) {
	s := withExtensions(t)
	golden(t, "extendedmutes.txt", hex.Dump(snapshotBytes(t, s)))

	merged := started(t)
	keep(t, merged, Merge("primary", s, t0))

	for way, copied := range map[string]*State{"snapshot": restored(t, s), "parts": cloned(t, s), "merge": merged} {
		if got := copied.Mutes(); !slices.Equal(got, s.Mutes()) {
			t.Errorf("%s: got %+v, want %+v", way, got, s.Mutes())
		}
	}
}

func TestAMuteWithTheFieldsOfALaterReleaseIsRecognised(t *testing.T) {
	s := withExtensions(t)
	for _, m := range s.Mutes() {
		part := s.ExportPart(mutePart(m.ID))
		part.Content = append(part.Content, muteListMark+1, 0)
		if err := New().Install(part); !errors.Is(err, ErrUnknownCommand) {
			t.Errorf("mute %s: got %v, want %v", m.ID, err, ErrUnknownCommand)
		}
	}
}

func TestTheLargestMuteFitsIntoACommand(t *testing.T) {
	host := strings.Repeat("h", hostname.MaxListBytes/hostname.MaxListed)
	m := Mute{
		ID:      "a",
		Hosts:   hostname.NewList(slices.Repeat([]string{host}, hostname.MaxListed)...),
		Comment: strings.Repeat("c", maxMuteTextBytes),
	}
	if _, err := Encode(Command{Token: tok(1), Op: SetMute{Mute: m}}); err != nil {
		t.Error(err)
	}
}

func TestAnExtensionSurvivesAMergeUntilItIsEnded(t *testing.T) {
	extended := muteOf("a", 8)
	extended.Revision = 1
	ended := extended
	ended.Until = t0
	for _, c := range []struct{ stale, want Mute }{{stale: muteOf("a", 2), want: extended}, {stale: extended, want: ended}} {
		for _, order := range [][]Mute{{c.stale, c.want}, {c.want, c.stale}} {
			winner, yielded := started(t), started(t)
			mustApply(t, winner, 1, SetMute{Mute: order[0]})
			mustApply(t, yielded, 1, SetMute{Mute: order[1]})
			keep(t, winner, Merge("primary", yielded, t0))
			if got, _ := winner.Mute("a"); got != c.want {
				t.Errorf("%+v: got %+v, want %+v", order, got, c.want)
			}
		}
	}
}
