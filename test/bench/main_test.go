package bench

import (
	"os"
	"testing"

	"scomconnector/test/rig"
)

func TestMain(m *testing.M) {
	if os.Getenv(slowDisk) != "" { // this process is a node, whose memory is measured
		os.Exit(m.Run())
	}
	os.Exit(rig.Main(m))
}
