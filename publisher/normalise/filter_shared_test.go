package normalise

import (
	"testing"

	"scomconnector/poller/alert"
)

func TestSharedResultsChangeNeitherSelectionsNorErrorCounts(t *testing.T) {
	const fails = "int(name) > 0"
	configs := []Config{
		{Filter: "!closed"}, {Filter: "!closed", EndsAtResolved: true},
		{Filter: "managementGroup == 'A'", ManagementGroup: "A"}, {Filter: "managementGroup == 'A'", ManagementGroup: "B"},
		{Filter: "repeatCount > 0", GlobalFilter: "!closed"}, {GlobalFilter: "repeatCount > 0"},
		{Filter: "severity == 'Error'"}, {Filter: "severity == 'Error' and !closed"},
		{Filter: fails}, {Filter: "!closed", GlobalFilter: fails}, {},
	}
	var shared SharedResults
	var sharing, alone []*Normaliser
	for _, cfg := range configs {
		n := compile(t, cfg)
		shared.Share(n)
		sharing = append(sharing, n)
		alone = append(alone, compile(t, cfg))
	}

	states := []uint8{alert.StateNew, alert.StateResolved, alert.StateClosed}
	for step := range 60 { // each alert has more forms than are kept
		a := alert.Alert{ID: alert.ID{byte(step / 20)}, Name: "disk", ResolutionState: states[step%3], RepeatCount: int64(step % 4)}
		a.Severity = alert.Severity(step / 20)
		for i, cfg := range configs {
			if got, want := sharing[i].Wants(&a), alone[i].Wants(&a); got != want {
				t.Fatalf("%+v wants %+v: %t, want %t", cfg, a, got, want)
			}
		}
	}
	for i, cfg := range configs {
		if got, want := sharing[i].ErrorCount(), alone[i].ErrorCount(); got != want {
			t.Errorf("%+v has %d errors, want %d", cfg, got, want)
		}
	}
}
