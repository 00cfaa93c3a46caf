package doctor

import (
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/testmain"
)

func TestASlowTestOfTheConsoleIsNoDifferenceOfClocks(t *testing.T) {
	testmain.SkipUnlessReal(t)
	w := newWard(t, scomtest.Options{}, publishertest.Options{})
	w.consoles[0].SetFaults(scomtest.Faults{Path: "data/alert", Latency: 4 * time.Second, Count: 3})
	w.must(w.examine(), "scom scom1 clock", ResultOK, "in sync")
}
