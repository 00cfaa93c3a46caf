package etcdrig

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"scomconnector/test/testmain"
)

// Version locates the programs of one release of etcd.
type Version struct {
	name        string
	server, ctl programFinder
	utl         programFinder // etcdutl, which restores a snapshot
}

// programFinder returns the path of a program.
type programFinder func() (string, error)

var (
	// Installed is the etcd that is installed on the machine, such as 3.4 on Debian 12.
	Installed = Version{
		name:   "installed",
		server: findInstalled("etcd"),
		ctl:    findInstalled("etcdctl"),
		utl:    findInstalled("etcdutl", "etcdctl"),
	}
	// newest is the release that newest/go.mod names. That is a separate module, to keep the
	// server's dependencies out of ours.
	newest = Version{name: "newest", server: findGoTool("server"), ctl: findGoTool("etcdctl"), utl: findGoTool("etcdutl")}
)

// Require skips the test unless SCOMCONNECTOR_REAL=1.
func Require(t testing.TB) {
	t.Helper()
	if os.Getenv("SCOMCONNECTOR_REAL") != "1" {
		t.Skip("needs etcd-server and SCOMCONNECTOR_REAL=1")
	}
}

// versions returns the versions to test, with the newest last. That one takes minutes to build, so
// it needs SCOMCONNECTOR_ETCD=newest, which the full check sets.
func versions() []Version {
	if os.Getenv("SCOMCONNECTOR_ETCD") == "newest" {
		return []Version{Installed, newest}
	}
	return []Version{Installed}
}

// RunEachVersion calls Require, and runs test as a subtest for each version.
func RunEachVersion(t *testing.T, test func(*testing.T, Version)) {
	t.Helper()
	runVersions(t, test, versions()...)
}

// RunAnyVersion is like RunEachVersion, for a test that is more about the nodes than about etcd. It
// runs only the last of the versions, except in "make soak".
func RunAnyVersion(t *testing.T, test func(*testing.T, Version)) {
	t.Helper()
	all := versions()
	runVersions(t, test, testmain.Size(all[len(all)-1:], all)...)
}

func runVersions(t *testing.T, test func(*testing.T, Version), versions ...Version) {
	t.Helper()
	Require(t)
	for _, v := range versions {
		t.Run(v.name, func(t *testing.T) { test(t, v) })
	}
}

// findInstalled returns a finder for the first of the named programs that is in the PATH.
func findInstalled(names ...string) programFinder {
	return func() (path string, err error) {
		for _, name := range names {
			if path, err = exec.LookPath(name); err == nil {
				break
			}
		}
		return path, err
	}
}

// findGoTool returns a finder for a tool of newest/go.mod, in Go's build cache. The first use on a
// machine downloads and compiles the tool.
func findGoTool(tool string) programFinder {
	return sync.OnceValues(func() (string, error) {
		goModFile, err := goOutput("env", "GOMOD")
		if err != nil {
			return "", err
		}
		return goOutput("-C", filepath.Join(filepath.Dir(goModFile), "test", "etcdrig", "newest"), "tool", "-n", tool)
	})
}

func goOutput(args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command("go", args...) //nolint:noctx // several tests wait for it, so it must not end with one of them
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go %s: %w\n%s", strings.Join(args, " "), err, &stderr)
	}
	return strings.TrimSpace(string(out)), nil
}

// programPath returns the path that find locates, or fails the test.
func (e *Etcd) programPath(find programFinder) string {
	e.t.Helper()
	path, err := find()
	if err != nil {
		e.t.Fatalf("the %s etcd is missing: %v", e.version.name, err)
	}
	return path
}
