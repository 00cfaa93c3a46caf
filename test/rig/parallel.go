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
	// slots holds the numbers of the slots that no test of this package is using. A slot is the
	// right to run one parallel test. Tests of real processes mostly wait, so there are more slots
	// than processors.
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

// goWorkDir returns the temporary folder in which "go test" has linked the test binaries of all
// packages, as WORK/b001/NAME.test. Go removes it when the last package has ended. A binary from
// "go test -c" has no such folder.
func goWorkDir() (dir string, ok bool) {
	self, err := os.Executable()
	dir = filepath.Dir(filepath.Dir(self))
	return dir, err == nil && strings.HasPrefix(filepath.Base(dir), "go-build")
}

// Parallel calls t.Parallel, and then waits for a free slot. All packages of one "go test" share
// the slots, so the load on the machine does not depend on how many packages run at once. A test
// whose subtests take slots must call t.Parallel instead.
func Parallel(t *testing.T) {
	t.Helper()
	t.Parallel()
	slot := <-slots
	t.Cleanup(func() { slots <- slot })

	// Without the queue lock, a package would take its slot again before another package notices
	// that the slot is free.
	queue := mustLock(t, fmt.Sprint("queue", slot))
	defer queue.Close()
	slotLock := mustLock(t, fmt.Sprint("slot", slot))
	t.Cleanup(func() { slotLock.Close() })
}

// lock acquires a file lock that all packages of the test run share. It waits without a limit: a
// package that crashes releases its locks, and -timeout ends a package that hangs.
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
