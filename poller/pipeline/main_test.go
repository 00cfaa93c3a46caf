package pipeline

import (
	"os"
	"testing"

	"scomconnector/test/testmain"
)

func TestMain(m *testing.M) { os.Exit(testmain.Run(m)) }
