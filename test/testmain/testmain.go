// Package testmain provides the body of TestMain for packages whose tests start nodes, servers or
// processes. It also reads the environment variables that select long and full-size tests. Tests in
// api, cluster, cmd, poller and test use it. Read testmain.go first.
package testmain

import (
	"flag"
	"os"
	"runtime"
	"strconv"
	"testing"
)

const (
	// testsPerProcessor is the number of parallel tests for each processor. Most tests wait more
	// than they work.
	testsPerProcessor = 8
	// ballastBytes is the size of an unused allocation that makes the garbage collector run less
	// often. Simulated hours produce gigabytes of garbage on a small heap, which would cause
	// thousands of collections. A higher GOGC would also multiply the few large heaps, and their
	// fresh pages cost more than it saves.
	ballastBytes = 96 << 20
)

// IsFullSize reports whether tests run at their full size, as in "make soak". Otherwise they
// simulate fewer hours and repeat less.
func IsFullSize() bool { return os.Getenv("SCOMCONNECTOR_FULL") == "1" }

// Size returns full if tests run at their full size, and otherwise usual.
func Size[N any](usual, full N) N {
	if IsFullSize() {
		return full
	}
	return usual
}

// RequiresReal reports whether SCOMCONNECTOR_REAL=1, which means that no test may be skipped. CI
// sets it, because CI installs the real components and has time for the long tests.
func RequiresReal() bool { return os.Getenv("SCOMCONNECTOR_REAL") == "1" }

// SkipUnlessReal skips a long test unless RequiresReal, so that a plain "go test ./..." stays
// short. It does not skip a test that was selected with -run or -bench. If the test's name ends in
// _Slow, CI leaves it to "make full-check".
func SkipUnlessReal(t testing.TB) {
	t.Helper()
	selected := flag.Lookup("test.run").Value.String() != "" || flag.Lookup("test.bench").Value.String() != ""
	if !RequiresReal() && !selected {
		t.Skip("takes long: set SCOMCONNECTOR_REAL=1, or select it with -run")
	}
}

// Run calls m.Run with a higher default for -parallel, and with a ballast that reduces garbage
// collection. Benchmarks run without the ballast.
func Run(m *testing.M) int { return RunParallel(m, testsPerProcessor*runtime.GOMAXPROCS(0)) }

// RunParallel is Run with another default for -parallel.
func RunParallel(m *testing.M, parallel int) int {
	flag.Parse()
	given := map[string]bool{}
	flag.Visit(func(f *flag.Flag) { given[f.Name] = true })
	if !given["test.parallel"] && !given["test.fuzz"] {
		if err := flag.Set("test.parallel", strconv.Itoa(parallel)); err != nil {
			panic(err)
		}
	}
	if !given["test.bench"] {
		ballast := make([]byte, ballastBytes)
		defer runtime.KeepAlive(ballast)
	}
	return m.Run()
}
