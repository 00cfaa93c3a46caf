package simulated

import (
	"flag"
	"slices"
	"testing"
	"time"

	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

var wholeDay = flag.Bool("whole-day", false, "TestABusyDay_Slow runs at full size, for 24 simulated hours")

// A site of ten times the usual size: 430,000 open alerts, 24 changes a second, which are two million a day, and in the middle a storm from
// 15,000 agents. Every change arrives once and soon, and the node remembers no more at the end than is open. Without -whole-day it is
// six minutes with a hundredth of the alerts.
func TestABusyDay_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	const quarters, perSecond = 4, 24
	open, storm, quarter := 4300, 150, 90*time.Second
	if *wholeDay {
		open, storm, quarter = 430_000, 15_000, 6*time.Hour
	}
	inWorld(t, site{settings: quick, scom: scomtest.Options{NoVersionLog: true}, lam: publishertest.Options{Lightweight: true}}, func(w *world) {
		lam := w.lams[0]
		arrived := func(n int) {
			w.await("all changes are at the LAM", time.Minute, func() bool { return lam.Counts().Events >= n })
		}
		c := rig.Churn{Group: w.group, Open: w.raise(open)}
		sent := open
		arrived(sent)
		for q := range quarters {
			before := sent
			if q == quarters/2 {
				sent += len(w.raise(storm))
				open += storm
			}
			for range quarter / time.Second * perSecond {
				w.pass(time.Second / perSecond)
				sent += c.Change(1)
			}
			arrived(sent)
			took := w.latencies(before)
			slices.Sort(took)
			median, worst, remembered := took[len(took)/2], took[len(took)-1], w.status("primary").Pipelines[0].Remembered
			w.t.Logf("%d changes took %v at the median and %v at worst; %d alerts are open, %d remembered", len(took), median, worst, open, remembered)
			if median > 600*time.Millisecond || worst > 2*time.Second {
				w.t.Error("want at most 0.6 s at the median, and 2 s at worst")
			}
			if lately := 200 * perSecond / rig.CloseEvery; remembered > open+lately {
				w.t.Errorf("want no more remembered than the open ones and the %d that were closed in the last 200 s", lately)
			}
		}
		if got := lam.Counts(); got.Events != sent || got.Duplicates != 0 {
			w.t.Errorf("got %d events, %d of them twice, want %d, each once", got.Events, got.Duplicates, sent)
		}
	})
}
