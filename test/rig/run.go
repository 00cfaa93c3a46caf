package rig

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"scomconnector/cluster/datadir"
	"scomconnector/test/testmain"
)

var (
	// runDir holds the programs and locks that all packages of one `go test` share. Main sets it.
	runDir string
	// slots has the numbers of the slots that no test of this package uses. Tests of real processes mostly wait, so there are more
	// slots than processors.
	slots = make(chan int, 2*runtime.GOMAXPROCS(0)+1)
)

// Main runs the tests of a package that starts processes, and returns the exit code.
func Main(m *testing.M) int {
	if work, ok := goWorkDir(); ok {
		runDir = filepath.Join(work, "rig")
	} else {
		dir, err := os.MkdirTemp("", "scomconnector-test-")
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			return 1
		}
		defer os.RemoveAll(dir)
		runDir = dir
	}
	for slot := range cap(slots) {
		slots <- slot
	}
	return testmain.RunParallel(m, cap(slots))
}

// goWorkDir is the temporary folder in which `go test` has linked the test binaries of all packages, as WORK/b001/NAME.test.
// Go removes it when the last package has ended. A binary from `go test -c` has no such folder.
func goWorkDir() (dir string, ok bool) {
	self, err := os.Executable()
	dir = filepath.Dir(filepath.Dir(self))
	return dir, err == nil && strings.HasPrefix(filepath.Base(dir), "go-build")
}

// Parallel is t.Parallel, and then waits for a slot. All packages of one `go test` share the slots, so that the load on the machine does
// not depend on how many packages run at once. A test whose subtests take slots calls t.Parallel instead.
func Parallel(t *testing.T) {
	t.Helper()
	t.Parallel()
	slot := <-slots
	t.Cleanup(func() { slots <- slot })
	// Without the queue, a package would take its slot again before another package sees that it is free.
	queue := mustLock(t, fmt.Sprint("queue", slot))
	defer queue.Close()
	held := mustLock(t, fmt.Sprint("slot", slot))
	t.Cleanup(func() { held.Close() })
}

// lock waits for a lock that all packages of the run share. A package that crashes releases its locks, and -timeout ends one that hangs.
func lock(name string) (io.Closer, error) {
	if runDir == "" {
		return nil, errors.New("this package's TestMain does not call rig.Main")
	}
	for {
		held, err := datadir.Lock(filepath.Join(runDir, "locks", name))
		if !errors.Is(err, datadir.ErrInUse) {
			return held, err
		}
	}
}

func mustLock(t testing.TB, name string) io.Closer {
	t.Helper()
	held, err := lock(name)
	if err != nil {
		t.Fatal(err)
	}
	return held
}
