package state

import (
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var update = flag.Bool("update", false, "rewrite testdata")

func golden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		requireNoError(t, os.MkdirAll("testdata", 0o755))
		requireNoError(t, os.WriteFile(path, []byte(got), 0o644))
	}
	want, err := os.ReadFile(path)
	requireNoError(t, err)
	if got != string(want) {
		t.Errorf("%s differs (rewrite with -update):\n%s", path, diff(string(want), got))
	}
}

// diff shows the first line that differs.
func diff(want, got string) string {
	w, g := strings.Split(want, "\n"), strings.Split(got, "\n")
	for i := range min(len(w), len(g)) {
		if w[i] != g[i] {
			return fmt.Sprintf("line %d\n got  %s\n want %s", i+1, g[i], w[i])
		}
	}
	return fmt.Sprintf("got %d lines, want %d", len(g), len(w))
}

// TestCommandsKeepTheirBytes holds the encoding fixed: it is in logs on disk.
func TestCommandsKeepTheirBytes(t *testing.T) {
	var out strings.Builder
	for _, op := range everyOp() {
		b := encoded(t, tok(3), op)
		fmt.Fprintf(&out, "%s %s\n", strings.TrimPrefix(fmt.Sprintf("%T", op), "state."), hex.EncodeToString(b))
	}
	golden(t, "commands.txt", out.String())
}

// TestSnapshotsKeepTheirBytes holds that encoding fixed, too, and that the one on file can be read.
func TestSnapshotsKeepTheirBytes(t *testing.T) {
	golden(t, "snapshot.txt", hex.Dump(snapshotBytes(t, furnished(t, 4))))
}
