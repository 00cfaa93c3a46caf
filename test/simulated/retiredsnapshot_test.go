package simulated

import (
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

// snapshotOnDisk stops the node and copies its data folder. revert stops it again, and puts the copy back.
func (w *world) snapshotOnDisk(id string) (revert func()) {
	w.stop(id)
	dir, saved := filepath.Join(w.records, id), w.t.TempDir()
	copyTo := func(to, from string) {
		if err := os.RemoveAll(to); err != nil {
			w.t.Fatal(err)
		}
		if err := os.CopyFS(to, os.DirFS(from)); err != nil {
			w.t.Fatal(err)
		}
	}
	copyTo(saved, dir)
	return func() {
		w.stop(id)
		copyTo(dir, saved)
	}
}

// removePrimary leaves it running as a retired machine.
func (w *world) removePrimary() {
	w.pass(30 * time.Second)
	if err := w.operator("secondary").RemoveMember(w.t.Context(), "primary"); err != nil {
		w.t.Fatal(err)
	}
	w.pass(10 * time.Second)
	w.stop("primary")
	w.startOnDisk("primary") // with a new listener for its page
}

func (w *world) wantDegradedBy(id string, cause alert.Cause) {
	w.t.Helper()
	if v := w.status(id).Verdict; v.Level != v1.Degraded || v.Cause != wording.Anchor(string(cause)) {
		w.t.Errorf("%s: got %+v, want degraded by %q", id, v, cause)
	}
}

func TestASurvivorFromBeforeTheRemovalTakesOverFromTheRetiredMachine_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{nodes: 2, node: rig.DefaultTiming, settings: quick})
		defer w.close()
		w.startOnDisk("primary")
		w.startOnDisk("secondary")
		w.formed()
		w.pass(5 * time.Second)
		revert := w.snapshotOnDisk("secondary")
		w.startOnDisk("secondary")
		w.removePrimary()
		revert()
		w.startOnDisk("secondary")
		w.await("the Secondary leads", 2*time.Minute, func() bool { return w.leads("secondary") })
		w.wantDegradedBy("secondary", alert.CauseMemberRemoved)
	})
}

func TestASnapshotFromBeforeAMoveDegradesBothNodes_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, site{nodes: 2, node: rig.DefaultTiming, settings: quick})
		defer w.close()
		start := func(ids ...string) {
			w.members = ids
			for _, id := range ids {
				w.startOnDisk(id)
			}
			w.pass(30 * time.Second)
		}
		start("primary")
		revert := w.snapshotOnDisk("primary")
		start("primary", "secondary")
		w.removePrimary()
		w.stop("secondary")
		start("secondary")
		if v := w.status("secondary").Verdict; v.Level != v1.OK {
			t.Errorf("beside the retired machine: got %+v, want OK", v)
		}
		revert()
		start("primary")
		w.wantDegradedBy("primary", alert.CauseMembersDiffer)
		w.wantDegradedBy("secondary", alert.CauseMembersDiffer)
	})
}
