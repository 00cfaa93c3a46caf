package claims

import (
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
)

func writePlace(t *testing.T, dir, name string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dir, dirIDFile), []byte(name), 0o600); err != nil {
		t.Error(err)
	}
}

func TestALookWaitsWhileTheOtherNodeNamesTheFolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir, name := t.TempDir(), rand.Text()
		writePlace(t, dir, "")
		time.AfterFunc(dirIDWriteTimeout/2, func() { writePlace(t, dir, name) })
		w := Watch{Share: NewShare(dir), Log: hclog.NewNullLogger()}
		w.Check(t.Context(), "ours", 2)
		if w.Fault() != "" || w.DirID() != name {
			t.Errorf("got the name %q and the fault %q, want %q and none", w.DirID(), w.Fault(), name)
		}
	})
}

func TestAFolderNameThatStaysIncompleteIsAFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		writePlace(t, dir, "ABC")
		w := Watch{Share: NewShare(dir), Log: hclog.NewNullLogger()}
		w.Check(t.Context(), "ours", 2)
		if !strings.Contains(w.Fault(), "it may be deleted") || w.DirID() != "" {
			t.Errorf("got the name %q and the fault %q, want no name, and what to do", w.DirID(), w.Fault())
		}
	})
}
