package processes

import (
	"os"
	"testing"

	"scomconnector/test/rig"
)

func TestMain(m *testing.M) { os.Exit(rig.Main(m)) }
