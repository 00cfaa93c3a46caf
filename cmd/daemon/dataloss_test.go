package daemon

import (
	"context"
	"os"
	"path/filepath"
	"testing"

	"scomconnector/cmd/settings"
)

func TestALossOfDataIsRecordedOnlyOnceTheNodeLeads(t *testing.T) {
	for leader, wantLoss := range map[string]bool{"primary": true, "secondary": false} {
		n := nodeOf(newFakeCluster(t, 2, "primary", leader), nil)
		n.opts.ClusterText = []byte(settingsText(""))
		n.dataLoss = &dataLoss{hadRun: true, lossPath: filepath.Join(t.TempDir(), lossFileName)}
		ctx, cancel := context.WithCancel(t.Context())
		cancel() // for a single round
		n.seedSettings(ctx)
		if _, err := os.Stat(n.dataLoss.lossPath); (err == nil) != wantLoss {
			t.Errorf("%s leads: the file of the loss: %v, want a loss: %v", leader, err, wantLoss)
		}
	}
}

func TestANodeThatCannotWriteItsMarkerWarnsUntilTheMarkerExists(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "unwritable") // missing, because root can write to any folder
	d := newDataLoss(Options{Node: &settings.Node{Dir: dir, DataDir: t.TempDir()}})
	if d.markHasRun(); d.warning() == "" {
		t.Error("there is no warning without the marker")
	}
	must(t, os.Mkdir(dir, 0o700))
	must(t, os.WriteFile(d.markerPath, nil, 0o600))
	if got := d.warning(); got != "" {
		t.Errorf("got %q with the marker", got)
	}
}
