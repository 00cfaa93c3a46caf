package health

import (
	"testing"

	"scomconnector/poller/kit/wording"
	"scomconnector/poller/pipeline"
)

func TestADelayNamesTheFailingReconcile(t *testing.T) {
	for fails, phrase := range map[bool]wording.Phrase{false: wording.WaitsForSCOM, true: wording.WaitsForReconcile} {
		got := delayText(pipeline.Status{Phase: pipeline.PhaseIdle, ReconcileFails: fails})
		if want := phrase.Fill(wording.Facts{}); got != want {
			t.Errorf("with ReconcileFails %t: got %q, want %q", fails, got, want)
		}
	}
}
