package stored

import (
	"reflect"
	"slices"
	"testing"

	"scomconnector/poller/alert"
)

func TestFlagsKeepTheirStoredForm(t *testing.T) {
	set := []string{
		"flag:away-for-40", "flag:closes-since-1800000000", "flag:console-a", "flag:moved", "flag:new-filter", "flag:posts-fail",
		"flag:receiver-0a 1b", "flag:reconcile-fails", "flag:replay",
		"flag:selection-7", "flag:shown-01000000-0000-0000-0000-000000000000", "flag:skipped-0", "flag:unread-for-90", "flag:vanished-3",
	}
	want := Flags{
		Replay: true, NewFilter: true, ReconcileFails: true, PostsFail: true, Vanished: 3, Restored: true, SelectionChecksum: 7,
		ClosesSince: 1800000000, KnownAlert: alert.ID{1}, Consoles: []string{"a"}, SCOMDownSeconds: 90, DestinationDownSeconds: 40,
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
