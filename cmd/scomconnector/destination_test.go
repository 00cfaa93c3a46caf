package main

import (
	"testing"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/settings"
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

func TestOnlyAMemberOfAnEarlierReleaseLacksTheNewKeys(t *testing.T) {
	for version, want := range map[string]bool{"0.4.0": true, "0.0.0~git20270102204304.ede64c4e0176": true, "v0.6.0": false, "": false} {
		for _, key := range []string{settings.RemindKey, settings.AlarmsKey} {
			if got := lacksKey(key)(v1.Member{Version: version}); got != want {
				t.Errorf("%s in %q: got %t, want %t", key, version, got, want)
			}
		}
	}
}
