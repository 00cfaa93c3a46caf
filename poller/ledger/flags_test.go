package ledger

import (
	"reflect"
	"testing"
	"time"

	"scomconnector/poller/alert"
)

// eachFlag returns, by name, flags in which only that field is set. It finds fields that are added
// later too. Each fault counts as a field.
func eachFlag(t *testing.T) map[string]Flags {
	t.Helper()
	all := map[string]Flags{}
	for i := range reflect.TypeFor[Flags]().NumField() {
		var f Flags
		name := reflect.TypeFor[Flags]().Field(i).Name
		switch field := reflect.ValueOf(&f).Elem().Field(i).Addr().Interface().(type) {
		case *bool:
			*field = true
		case *int:
			*field = 7
		case *time.Time:
			*field = time.Unix(1000, 0).UTC()
		case *alert.ID:
			*field = alert.ID{7}
		case *[]string:
			*field = []string{"a"}
		case *[]Summary:
			continue // see TestSummariesAreEditedButNotMerged
		case *Faults:
			for k := range reflect.TypeFor[Faults]().NumField() {
				*field = Faults{}
				reflect.ValueOf(field).Elem().Field(k).Set(reflect.ValueOf(Fault{Lasted: time.Minute, HTTPStatus: 500}))
				all[reflect.TypeFor[Faults]().Field(k).Name] = f
			}
			continue
		default:
			t.Fatalf("%s has a type that this test cannot set", name)
		}
		all[name] = f
	}
	return all
}

func TestAMergeKeepsEachFlagOfEitherSide(t *testing.T) {
	for name, f := range eachFlag(t) {
		for side, got := range map[string]Flags{"ours": f.Merge(Flags{}), "theirs": Flags{}.Merge(f), "both": f.Merge(f)} {
			if !reflect.DeepEqual(got, f) {
				t.Errorf("%s of %s: got %+v, want %+v", name, side, got, f)
			}
		}
	}
}

func TestAnEditChangesOnlyItsOwnFlag(t *testing.T) {
	for name, edited := range eachFlag(t) {
		for otherName, other := range eachFlag(t) {
			if name == otherName {
				continue
			}
			f := other
			f.Apply(Flags{}.Edit(func(f *Flags) { *f = edited }))
			if want := other.Merge(edited); !reflect.DeepEqual(f, want) {
				t.Errorf("%s set beside %s: got %+v, want %+v", name, otherName, f, want)
			}
			f.Apply(edited.Edit(func(f *Flags) { *f = Flags{} }))
			if !reflect.DeepEqual(f, other) {
				t.Errorf("%s cleared beside %s: got %+v, want %+v", name, otherName, f, other)
			}
		}
	}
}

func TestSummariesAreEditedButNotMerged(t *testing.T) {
	ours := Flags{Vanished: 3}
	ours.Apply(Flags{}.Edit(func(f *Flags) { f.Summaries = []Summary{{Number: 7}} }))
	want := Flags{Vanished: 3, Summaries: []Summary{{Number: 7}}}
	if got := ours.Merge(Flags{Summaries: []Summary{{Number: 8}}}); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestAnEditWithoutAChangeIsNil(t *testing.T) {
	if edit := (Flags{Vanished: 3}).Edit(func(f *Flags) { f.Vanished = 3 }); edit != nil {
		t.Errorf("got %+v, want nil", edit)
	}
}

func TestAMergeOfTwoValuesKeepsTheOneThatSaysMore(t *testing.T) {
	ours := Flags{Vanished: 2, Skipped: 5, SelectionChecksum: 1, ClosesSince: time.Unix(1, 0), Consoles: []string{"b", "c"}}
	ours.Faults.Poll = Fault{Lasted: time.Hour, HTTPStatus: 500}
	theirs := Flags{Vanished: 3, Skipped: 4, SelectionChecksum: 2, ClosesSince: time.Unix(2, 0), Consoles: []string{"a", "b"}}
	theirs.Faults.Poll = Fault{Lasted: time.Minute, HTTPStatus: 503}
	want := Flags{
		Vanished: 3, Skipped: 5, SelectionChecksum: 1, ClosesSince: time.Unix(2, 0), Consoles: []string{"a", "b", "c"},
		Faults: ours.Faults,
	}
	if got := ours.Merge(theirs); !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
