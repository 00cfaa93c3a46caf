package main

import (
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/publisher/normalise"
)

func TestTheProposedFilterOnlyNarrowsTheSharedOne(t *testing.T) {
	for _, shared := range []string{"name == 'a' or name == 'b'", "name != 'lab' // noisy", "let n = name; n != 'lab'"} {
		n, err := normalise.Compile(normalise.Config{ManagementGroup: "MG", Filter: proposedFilter(shared)})
		if err != nil {
			t.Fatal(err)
		}
		pages := func(name string, s alert.Severity) bool { return n.Wants(&alert.Alert{Name: name, Severity: s}) }
		if !pages("a", alert.Error) || pages("a", alert.Warning) || pages("lab", alert.Error) {
			t.Errorf("%s selects other alerts than the errors of the shared Filter", proposedFilter(shared))
		}
	}
}
