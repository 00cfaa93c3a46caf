package convergence

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/test/testmain"
)

var (
	seeds        = flag.Uint64("seeds", 4, "run the seeds from 1 to this one")
	oneSeed      = flag.Uint64("seed", 0, "run only this seed")
	soak         = flag.Duration("soak", 0, "run new seeds for this long")
	withSyncBack = flag.Bool("syncback", false, "draw only small sites with SyncBack")
	withPacks    = flag.Bool("packs", true, "filter by management pack if the seed is divisible by 3")
	showLog      = flag.Bool("log", false, "print the nodes' log with a failure")
)

func TestMain(m *testing.M) { os.Exit(testmain.Run(m)) }

func TestConvergence(t *testing.T) {
	first, more := uint64(1), func(n uint64) bool { return n < *seeds }
	switch {
	case *oneSeed != 0:
		first, more = *oneSeed, func(n uint64) bool { return n == 0 }
	case *soak > 0:
		end := time.Now().Add(*soak)
		first, more = 1e6+rand.Uint64N(1e12), func(uint64) bool { return time.Now().Before(end) }
	}
	var begun, passed atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for n := begun.Add(1) - 1; more(n); n = begun.Add(1) - 1 {
				if t.Run(fmt.Sprintf("seed=%d", first+n), func(t *testing.T) { runSeed(t, first+n, *withPacks && (first+n)%3 == 0) }) {
					passed.Add(1)
				}
			}
		})
	}
	workers.Wait()
	t.Logf("%d seeds passed, beginning with %d", passed.Load(), first)
}

func runSeed(t *testing.T, seed uint64, byPack bool) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, seed)
		c := s.drawSettings()
		if byPack {
			s.drawPacks(c.destinations)
		}
		s.install(pick(s, 1, 1, 2, 2, 3), c)
		defer s.close()
		s.live()
		s.settle()
	})
}

// These seeds have found faults that need a rare order of events. A change of the histories makes them ordinary ones.
func TestSeedsThatFoundFaults(t *testing.T) {
	testmain.Long(t)
	for fault, seed := range map[string]uint64{
		"a step of the clock during a long answer hides an alert": 845069660195,
		"a hold is judged by a date from before an outage":        845069661946,
		"parked retry pages for an alert that has ended":          845069662577,
		"trace denies what only the cluster state has":            845069660487,
		"trace forgets that the clock was ahead":                  845069660900,
		"the status is OK before slow repeats are done":           489612739577,
		"a merge misses a close that is not recorded yet":         936264107949,
		"a close from the future is filtered after a loss":        936264108090,
		"trace takes a replaced version for the newest":           421564669286,
		"a merge loses a destination that was renamed twice":      384954325291,
		"a rewind bypasses the Filter after Resolved":             384954325565,
		"a merge makes a close as a precaution bypass the Filter": 801526412019,
		"trace denies a trigger whose acknowledgement waits":      384954325936,
		"a rewind voids the receipts of a long batch":             733310231311,
		"a first read judges a hold by an old date":               454231432088,
		"a lagging console shows a groomed alert in a new group":  2197751429,
		"a lagging console shows a refused row in a new group":    911186275197,
		"an end waits for the next group of a shared poll":        990825974383,
		"an edit hides a close outside the groups after a loss":   448922824512,
		"an alert that is raised during a long read has no hold":  448922824202,
		"a step before a loss makes an old alert look new":        448922824757,
		"a catch-up passes a late row before a step of the clock": 357964376940,
		"a slow log-on delays the first poll by minutes":          993341327169,
		"the other leader's labels fire on after a merge":         806774358279,
		"a merge opens an alert whose end was found needless":     780268694577,
		"an outage outlasts the memory of an end":                 780268694600,
		"a row from before two steps moves the cursor":            680656983211,
		"more alerts are retried than the status names":           492604580834,
	} {
		t.Run(fault, func(t *testing.T) { runSeed(t, seed, false) })
	}
	t.Run("a new leader is OK while a late alert is looked up", func(t *testing.T) { runSeed(t, 879482843529, true) })
}
