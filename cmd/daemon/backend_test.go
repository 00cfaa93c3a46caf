package daemon

import (
	"testing"

	"scomconnector/cmd/settings"
)

func TestTheEnvironmentCannotChangeTheTimingOfARelease(t *testing.T) {
	t.Setenv("SCOMCONNECTOR_TEST_TIMING", "1")
	if got := raftConfig(&settings.Node{Timing: "relaxed"}, "").Timing; got != "relaxed" {
		t.Errorf("got %q, want relaxed", got)
	}
}
