package ledger

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

func TestFlagsKeepTheirStoredForm(t *testing.T) {
	set := []string{
		"flag:away-for-40", "flag:closes-since-1800000000", "flag:console-a", "flag:moved", "flag:new-filter", "flag:posts-fail",
		"flag:receiver-0a 1b", "flag:reconcile-fails", "flag:replay",
		"flag:selection-7", "flag:shown-01000000-0000-0000-0000-000000000000", "flag:skipped-0", "flag:unread-for-90", "flag:vanished-3",
	}
	want := Flags{
		Replay: true, NewFilter: true, ReconcileFails: true, Vanished: 3, Restored: true, SelectionChecksum: 7,
		ClosesSince: 1800000000, KnownAlert: alert.ID{1}, Consoles: []string{"a"},
		Faults:    Faults{Poll: Fault{Lasted: 90 * time.Second}, Post: Fault{Lasted: 40 * time.Second}},
		Receivers: []string{"0a 1b"}, Moved: true,
	}
	if got := DecodeFlags(set); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if got, _ := EditFlags(nil, func(f *Flags) { *f = want }); !slices.Equal(got, set) {
		t.Errorf("added %q, want %q", got, set)
	}
	if _, got := EditFlags(append([]string{"flag:future", "scom-outage"}, set...), func(f *Flags) { *f = Flags{} }); !slices.Equal(got, set) {
		t.Errorf("removed %q, want %q", got, set)
	}
}

func TestAChangeRemovesAllValuesThatAMergeHasLeft(t *testing.T) {
	set := []string{"flag:vanished-12", "flag:vanished-3"}
	if got := DecodeFlags(set).Vanished; got != 12 {
		t.Errorf("got %d, want the higher count", got)
	}
	add, remove := EditFlags(set, func(f *Flags) { f.Vanished = 5 })
	if !slices.Equal(add, []string{"flag:vanished-5"}) || !slices.Equal(remove, set) {
		t.Errorf("added %q and removed %q, want one new value in place of both", add, remove)
	}
}

func TestAnUnconfirmedAlarmMayBeOpenAndAFlagIsNoAlarm(t *testing.T) {
	got := OpenAlarms([]string{"?full", "?scom-outage", "flag:replay", "scom-outage"})
	if want := []string{"full", "scom-outage"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAFaultKeepsItsStoredForm(t *testing.T) {
	since := time.Unix(1800000000, 0).UTC()
	want := Faults{
		Poll:    Fault{Since: since, Lasted: time.Minute, Cause: alert.CauseLogonRejected},
		Post:    Fault{Since: since, Lasted: time.Hour, Cause: alert.CauseEndpointPath, HTTPStatus: 404, URLStatus: 404, Settings: 65535},
		Connect: Fault{Since: since, Lasted: time.Second, Cause: alert.CauseEndpointPortClosed.ForNonLAM()},
	}
	set, _ := EditFlags(nil, func(f *Flags) { f.Faults.Update(want) })
	if got := DecodeFlags(set).Faults; got != want || !slices.Contains(set, `flag:post:1800000000 404 404 65535 "LAM: path"`) {
		t.Errorf("got %+v from %q, want %+v", got, set, want)
	}
	if _, removed := EditFlags(set, func(f *Flags) { f.Faults.Update(Faults{}) }); !slices.Equal(removed, set) {
		t.Errorf("removed %q, want %q", removed, set)
	}
}

// Release 0.7.0 stores no details, and leaves those of a later leader behind.
func TestFaultsOfTheLastReleaseAreInherited(t *testing.T) {
	now := time.Unix(1800000000, 0).UTC()
	set := []string{`flag:poll:1700000000 0 0 0 ""`, "flag:posts-fail"}
	want := Faults{Post: Fault{Since: now.Add(-time.Second), Lasted: time.Second, Inherited: true}}
	if got := DecodeFlags(set).Faults.Inherit(now); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	if _, removed := EditFlags(set, func(f *Flags) { f.Faults.Update(Faults{}) }); !slices.Equal(removed, set) {
		t.Errorf("removed %q, want %q", removed, set)
	}
}

func TestALongOutageCostsFewCommits(t *testing.T) {
	var set []string
	commits := 0
	for lasted := 5 * time.Second; lasted <= time.Hour; lasted += 5 * time.Second {
		if added, _ := EditFlags(set, func(f *Flags) { f.Faults.Update(Faults{Poll: Fault{Lasted: lasted}}) }); len(added) > 0 {
			set = added
			commits++
		}
	}
	if got := DecodeFlags(set).Faults.Poll.Lasted; commits > 90 || got < 59*time.Minute {
		t.Errorf("got %v after %d commits, want about an hour after at most 90", got, commits)
	}
}
