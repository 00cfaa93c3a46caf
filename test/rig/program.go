package rig

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"
)

// TimingVariable is the environment variable that implements Testbed.KeepLeader. Program supports
// it, and a release does not.
const TimingVariable = "SCOMCONNECTOR_TEST_TIMING"

// Program returns the path of the program built from this tree. It is built once for all packages
// of a test run.
var Program = sync.OnceValues(func() (string, error) {
	return Build("scomconnector", nil, "-ldflags=-s -w -X scomconnector/cmd/daemon.TestTimingVariable="+TimingVariable,
		"scomconnector/cmd/scomconnector")
})

// Build runs "go build" with args, and returns the path of the result, which callers must not
// change. Each name is built only once for all packages of a test run, because Go would link it
// again every time.
func Build(name string, env []string, args ...string) (path string, err error) {
	buildLock, err := lock("build-" + name)
	if err != nil {
		return "", err
	}
	defer buildLock.Close()

	path = filepath.Join(runDir, name)
	if _, err := os.Stat(path); err == nil {
		return path, nil
	}

	build := exec.Command("go", append([]string{"build", "-o", path}, args...)...)
	build.Env = append(os.Environ(), env...)
	if out, err := build.CombinedOutput(); err != nil {
		return "", fmt.Errorf("build: %w\n%s", err, out)
	}
	return path, nil
}

// RunProgram runs the program for at most a minute, and returns its exit code and combined output.
func RunProgram(t testing.TB, env []string, args ...string) (code int, out string) {
	t.Helper()
	bin, err := Program()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(bin, args...)
	cmd.Env = append(os.Environ(), env...)
	timer := time.AfterFunc(time.Minute, func() { cmd.Process.Kill() })
	defer timer.Stop()
	b, err := cmd.CombinedOutput()
	if ee, ok := errors.AsType[*exec.ExitError](err); ok {
		return ee.ExitCode(), string(b)
	}
	if err != nil {
		t.Fatal(err)
	}
	return 0, string(b)
}

// SampleSettings is a settings file of Moogsoft's connector.
const SampleSettings = "../../cmd/setup/testdata/original.json"

const (
	// LastRelease is the commit of the previous release. Upgrades are tested from it, and speed is
	// compared with it.
	LastRelease = "e5f95326"
	// RefusedRelease is the commit of the release before LastRelease, which a node refuses as a
	// member. Only slow tests build it.
	RefusedRelease = "021ace87"
)

// releaseVersions maps the commit of each release to the version that its Makefile gives it.
var releaseVersions = map[string]string{
	LastRelease:    "0.0.0~git20270109084739.e5f953268f45",
	RefusedRelease: "0.0.0~git20270105034720.021ace871838",
}

// UnoptimizedFlag makes "go build" compile this module's packages without optimizations, which
// saves about a third of the time. It suits a program that a test runs only briefly.
const UnoptimizedFlag = "-gcflags=scomconnector/...=-N -l -dwarf=false"

// BuildCommit builds the program of a commit from git's history.
func BuildCommit(t testing.TB, commit string, flags ...string) string {
	t.Helper()
	// Up to e5f95326 the version was a variable of package main.
	version := fmt.Sprintf("-ldflags=-s -X main.version=%s -X scomconnector/cmd/cli.linkedVersion=%[1]s",
		cmp.Or(releaseVersions[commit], "dev"))
	return BuildSource(t, CheckOut(t, commit), append([]string{version}, flags...)...)
}

// CheckOut writes the files of a commit to a temporary folder, and returns that folder.
func CheckOut(t testing.TB, commit string) string {
	t.Helper()
	dir := t.TempDir()
	source := filepath.Join(dir, "source")
	for _, args := range [][]string{{"read-tree", commit}, {"checkout-index", "--all", "--prefix=" + source + "/"}} {
		git := exec.Command("git", args...)
		git.Dir = "../.."
		git.Env = append(os.Environ(), "GIT_INDEX_FILE="+filepath.Join(dir, "index")) // leaves the repository's index alone
		if out, err := git.CombinedOutput(); err != nil {
			Require(t, false,
				fmt.Sprintf("git history with the commit %s (%v: %s)", commit, err, strings.TrimSpace(string(out))))
		}
	}
	return source
}

// BuildSource builds the program of a source tree, and returns its path. The build is reproducible.
func BuildSource(t testing.TB, source string, flags ...string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "scomconnector")
	build := exec.Command("go", slices.Concat([]string{"build", "-trimpath", "-buildvcs=false", "-o", path},
		flags, []string{"./cmd/scomconnector"})...)
	build.Dir = source
	if out, err := build.CombinedOutput(); err != nil {
		t.Fatalf("build: %v\n%s", err, out)
	}
	return path
}

// ReleasedProgram returns the path of a release's program. It is built from git's history, once for
// all packages of a test run. It is not optimized, so benchmarks use BuildCommit.
func ReleasedProgram(t testing.TB, commit string) string {
	t.Helper()
	return SharedPath(t, "scomconnector-"+commit, func(path string) {
		if err := os.Rename(BuildCommit(t, commit, UnoptimizedFlag), path); err != nil {
			t.Fatal(err)
		}
	})
}

// SharedPath returns the path of a file or folder that all packages of a test run share, and calls
// create if it does not exist yet. Callers must not change it.
func SharedPath(t testing.TB, name string, create func(path string)) string {
	t.Helper()
	defer mustLock(t, "shared").Close() // one create at a time, because each keeps all processors busy
	path := filepath.Join(runDir, name)
	if _, err := os.Stat(path); err != nil {
		create(path)
	}
	return path
}
