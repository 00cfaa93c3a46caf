package cli

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"scomconnector/cmd/daemon"
)

// A folder is one node's, so another one may have more; an etcd is all nodes'.
func TestWhatToDoAboutADoubtDependsOnWhereTheStateComesFrom(t *testing.T) {
	for to, want := range map[string]string{"etcd": "run it on the node that was stopped last", "raft": "restore etcd from a backup"} {
		var out bytes.Buffer
		err := (&nodeClient{}).confirmMigration(terminal{out: &out, err: &out}, daemon.MigrationSummary{Warnings: []string{"keys are missing"}}, to, false)
		h, ok := errors.AsType[hintedError](err)
		if !ok || !strings.HasPrefix(h.hint, want) {
			t.Errorf("to %s: %v, hint %q; want %q", to, err, h.hint, want)
		}
	}
}
