package state

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

func versionOf(n int, at alert.Millis, state uint8) alert.Version {
	return alert.Version{ID: testID(n), LastModified: at, State: state}
}

func sentAs(v alert.Version) ledger.Last { return ledger.Last{Version: v, Delivery: ledger.Sent} }

func asSent(versions ...alert.Version) (list []ledger.Last) {
	for _, v := range versions {
		list = append(list, sentAs(v))
	}
	return list
}

func recorded(s *State, pipeline string, id alert.ID) (alert.Version, bool) {
	last := s.Entry(pipeline, id).Last
	return last.Version, last.Exists()
}

func countOpen(s *State, pipeline string) int {
	return len(slices.Collect(s.OpenAlerts(pipeline)))
}

// fill sets every stored field below v to a value other than zero, including fields that are added later.
func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	switch {
	case v.Type() == reflect.TypeFor[time.Time]():
		v.Set(reflect.ValueOf(t0))
	case v.Kind() == reflect.Struct:
		unstored := []string{"Unconfirmed", "Inherited", "LastTry", "Server", "Summary", "ResponseText", "Error"}
		for i := range v.NumField() {
			field := v.Type().Field(i)
			isUnstored := v.Type() == reflect.TypeFor[ledger.Fault]() && slices.Contains(unstored, field.Name)
			if field.IsExported() && !isUnstored {
				fill(t, v.Field(i))
			}
		}
		if faults, ok := v.Addr().Interface().(*ledger.Faults); ok { // only Page has an OnlyAlert
			for _, fault := range []*ledger.Fault{&faults.Poll, &faults.Post, &faults.Connect} {
				fault.OnlyAlert = alert.ID{}
			}
		}
	case v.Kind() == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		fill(t, v.Elem())
	case v.Kind() == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(t, v.Index(0))
	case v.Kind() == reflect.Array:
		fill(t, v.Index(0))
	case v.Kind() == reflect.Bool:
		v.SetBool(true)
	case v.Kind() == reflect.String:
		v.SetString("x")
	case v.CanInt():
		v.SetInt(2)
	case v.CanUint():
		v.SetUint(2)
	default:
		t.Fatalf("cannot fill a %v", v.Type())
	}
}

func withEveryField[T any](t *testing.T) (x T) {
	t.Helper()
	fill(t, reflect.ValueOf(&x).Elem())
	return x
}

func TestEveryFieldOfTheLedgerIsEncoded(t *testing.T) {
	for _, op := range []Op{withEveryField[Commit](t), withEveryField[AdoptPipeline](t), withEveryField[Rewind](t)} {
		b := encoded(t, tok(1), op)
		if got, err := Decode(b); err != nil || !reflect.DeepEqual(got.Op, op) {
			t.Errorf("got %+v, %v\nwant %+v", got.Op, err, op)
		}
	}
}

func TestEveryFieldOfTheLedgerIsKept(t *testing.T) {
	entry := withEveryField[ledger.Entry](t)
	flags := withEveryField[ledger.Flags](t)
	s := started(t)
	mustApply(t, s, 1, Commit{
		Pipeline:  "p",
		Sent:      []ledger.Last{entry.Last},
		Baselines: []ledger.BaselineUpdate{{ID: entry.Last.ID, Baseline: entry.Baseline}},
		Flags:     &ledger.FlagEdit{To: flags},
	})
	clone := cloned(t, s)
	for way, copied := range map[string]*State{"memory": s, "snapshot": restored(t, s), "parts": clone} {
		if got := copied.Entry("p", entry.Last.ID); got != entry {
			t.Errorf("%s: got %+v, want %+v", way, got, entry)
		}
		if got := pipe(t, copied, "p").Flags; !reflect.DeepEqual(got, flags) {
			t.Errorf("%s: got %+v, want %+v", way, got, flags)
		}
	}
	winner := started(t)
	keep(t, winner, Merge("primary", s, t0))
	flags.Summaries = nil // they stay behind, as their alerts' baselines do
	if got := pipe(t, winner, "p").Flags; !reflect.DeepEqual(got, flags) {
		t.Errorf("merge: got %+v, want %+v", got, flags)
	}
}

func TestTheLongestEntriesAreSplitIntoCommands(t *testing.T) {
	whole := Commit{Pipeline: "p", Overwrites: true}
	for i := range 4000 {
		last := sentAs(versionOf(i, []alert.Millis{minMillis, maxMillis}[i%2], 0))
		last.Repeat = alert.Repeat{At: maxMillis, Count: 1<<32 - 1}
		whole.Handled = append(whole.Handled, last)
		b := ledger.Baseline{Kind: ledger.BaselineOlder, RepeatedAt: maxMillis, ExpiresAt: maxMillis}
		whole.Baselines = append(whole.Baselines, ledger.BaselineUpdate{ID: last.ID, Baseline: b})
	}
	pieces, err := SplitCommit(longestToken, whole)
	requireNoError(t, err)
	joined := Commit{Pipeline: "p", Overwrites: true}
	for _, piece := range pieces {
		if _, err := Encode(Command{Token: longestToken, Op: piece}); err != nil || !piece.Overwrites {
			t.Errorf("got %v for a piece that overwrites: %t", err, piece.Overwrites)
		}
		joined.Handled = append(joined.Handled, piece.Handled...)
		joined.Baselines = append(joined.Baselines, piece.Baselines...)
	}
	if !reflect.DeepEqual(joined, whole) {
		t.Error("the pieces do not add up to the commit")
	}
}
