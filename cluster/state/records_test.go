package state

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"
)

// stateWithRecords returns a state that has applied the ops, and the result of the last one.
func stateWithRecords(t *testing.T, s *State, ops ...Op) (*State, Result) {
	t.Helper()
	if s == nil {
		s = New()
		ops = append([]Op{TermStart{Node: "primary", ClusterID: "c"}}, ops...)
	}
	var last Result
	for _, op := range ops {
		data, err := Encode(Command{Token: Token{Epoch: Epoch{Number: 1, Node: "primary"}, Term: 1}, Op: op})
		if err == nil {
			last, _, err = s.Apply(0, 0, data)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	return s, last
}

func TestSetRecord(t *testing.T) {
	add := SetRecord{Table: "people", Key: "a/b", JSON: "1"}
	change := SetRecord{Table: "people", Key: "a/b", IfVersion: 1, JSON: "2"}
	remove := SetRecord{Table: "people", Key: "a/b"}
	for name, c := range map[string]struct {
		ops, merged []Op
		wantErr     error
		want        string
	}{
		"changed":                 {ops: []Op{add, change}, want: "2"},
		"added twice":             {ops: []Op{add, change, add}, wantErr: ErrStale, want: "2"},
		"a removal is final":      {ops: []Op{remove, change}, wantErr: ErrStale},
		"merged in":               {merged: []Op{add}, want: "1"},
		"the winner's is kept":    {ops: []Op{add}, merged: []Op{add, change}, want: "1"},
		"removed by the yielding": {ops: []Op{add, change}, merged: []Op{add, remove}},
		"removed by the winner":   {ops: []Op{add, remove}, merged: []Op{add, change}},
	} {
		s, result := stateWithRecords(t, nil, c.ops...)
		yielded, _ := stateWithRecords(t, nil, c.merged...)
		for _, op := range Merge("secondary", yielded, time.Unix(1, 0)) {
			if _, isRecord := op.(SetRecord); isRecord && s.Adapt(op, nil) != nil {
				_, result = stateWithRecords(t, s, op)
			}
		}

		var snapshot bytes.Buffer
		fromSnapshot, fromParts := New(), New()
		_, err := s.Snapshot().WriteTo(&snapshot)
		err = errors.Join(err, fromSnapshot.Restore(&snapshot))
		for _, part := range s.StoredParts() {
			parsed, parseErr := ParsePart(part.String())
			err = errors.Join(err, parseErr, fromParts.Install(s.ExportPart(parsed)))
		}
		if err != nil || !slices.Equal(fromSnapshot.records, s.records) || !slices.Equal(fromParts.records, s.records) {
			t.Errorf("%s: %v is stored as %v and %v: %v", name, s.records, fromSnapshot.records, fromParts.records, err)
		}

		got := ""
		for _, r := range s.Records("people") {
			got += r.JSON
		}
		if got != c.want || !errors.Is(result.Err, c.wantErr) {
			t.Errorf("%s: %q, %v; want %q, %v", name, got, result.Err, c.want, c.wantErr)
		}
	}
}
