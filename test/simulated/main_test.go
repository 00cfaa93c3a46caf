package simulated

import (
	"os"
	"runtime"
	"testing"

	"scomconnector/test/testmain"
)

// Each simulation keeps a processor busy, so more of them at once would only take more memory.
func TestMain(m *testing.M) { os.Exit(testmain.RunParallel(m, runtime.GOMAXPROCS(0)+1)) }
