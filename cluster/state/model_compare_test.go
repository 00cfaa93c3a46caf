package state

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"testing"

	"scomconnector/poller/ledger"
)

func compareModel(t *testing.T, s *State, m *model) {
	t.Helper()
	totals := m.gone
	if got, want := len(s.Pipelines()), len(m.pipes); got != want {
		t.Errorf("%d pipelines, the model has %d", got, want)
	}
	for name, want := range m.pipes {
		totals.Accepted += want.totals.Accepted
		totals.Parked += want.totals.Parked
		info := PipelineInfo{
			Name: name, Started: want.started, Cursor: want.cursor, Floor: want.floor, EvaluatedUpTo: want.evaluatedUpTo,
			Rewinds: want.rewinds, Accepted: want.totals.Accepted, ParkedEver: want.totals.Parked, ParkedNow: len(want.parked),
			Remembered: len(want.entries), Flags: want.flags, RemovedAt: want.removed,
			Raised: slices.Sorted(maps.Keys(want.raised)), Unconfirmed: slices.Sorted(maps.Keys(want.unconfirmed)),
		}
		if got, _ := s.Pipeline(name); !reflect.DeepEqual(got, info) {
			t.Errorf("got %+v, the model has %+v", got, info)
		}
		open := 0
		for id, e := range want.entries {
			if got := s.Entry(name, id); got != e {
				t.Errorf("pipeline %s: remembers %+v, the model %+v", name, got, e)
			}
			if e.Last.Delivery != ledger.Unsent && e.Last.State != 255 {
				open++
			}
		}
		if got := countOpen(s, name); got != open {
			t.Errorf("pipeline %s: %d open, the model has %d", name, got, open)
		}
		for _, e := range s.ParkedList(name) {
			if !reflect.DeepEqual(want.parked[e.Key], e) {
				t.Errorf("pipeline %s: parked %+v, the model has %+v", name, e, want.parked[e.Key])
			}
		}
	}
	if got := s.Totals(); got != totals {
		t.Errorf("totals %+v, the model has %+v", got, totals)
	}
	if s.Token() != m.token || s.ManagementGroup() != m.group || s.Config().Version != uint64(len(m.text)) {
		t.Errorf("token %v, group %q, config %d; the model has %v, %q, %d", s.Token(), s.ManagementGroup(), s.Config().Version, m.token, m.group, len(m.text))
	}
	for _, v := range s.ConfigHistory() {
		if want := m.text[v.Version-1]; string(v.Text) != want {
			t.Errorf("version %d of the settings is %q, the model has %q", v.Version, v.Text, want)
		}
	}
	compareOffice(t, s, m)
	m.mutes.compare(t, s)
	compareOutbox(t, s, &m.box)
}

// compareOffice holds flags and notes against the model's.
func compareOffice(t *testing.T, s *State, m *model) {
	t.Helper()
	var flags []Maintenance
	for _, name := range slices.Sorted(maps.Keys(m.flags)) {
		flags = append(flags, m.flags[name])
	}
	var logons []LogonBlock
	for _, key := range slices.Sorted(maps.Keys(m.logons)) {
		logons = append(logons, m.logons[key])
	}
	if got := s.LogonBlocks(); !slices.Equal(got, logons) {
		t.Errorf("log-ons %+v, the model has %+v", got, logons)
	}
	if got := s.Maintenance(); !slices.Equal(got, flags) {
		t.Errorf("maintenance %+v, the model has %+v", got, flags)
	}
	for i := range 3 {
		name := fmt.Sprint("n", i)
		if _, want := m.flags[name]; s.InMaintenance(name) != want {
			t.Errorf("%s in maintenance: %v, the model says %v", name, !want, want)
		}
	}
	var notes []string
	for _, n := range s.Notes() {
		notes = append(notes, n.Node+": "+n.Text)
	}
	if !slices.Equal(notes, m.notes) {
		t.Errorf("notes %q, the model has %q", notes, m.notes)
	}
}
