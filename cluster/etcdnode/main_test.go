package etcdnode

import (
	"os"
	"testing"

	"scomconnector/test/testmain"
)

// Only tests in real time are parallel in this package. Beside tests in simulated time, which keep the processors busy, each
// exchange on loopback can take a tenth of a second, so that calls time out and leases end.
func TestMain(m *testing.M) { os.Exit(testmain.Run(m)) }
