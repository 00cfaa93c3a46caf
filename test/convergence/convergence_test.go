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
	seeds        = flag.Uint64("seeds", defaultSeeds(), "run this many seeds")
	firstSeed    = flag.Uint64("from", 1, "the first of those seeds")
	oneSeed      = flag.Uint64("seed", 0, "run only this seed")
	soak         = flag.Duration("soak", 0, "run new seeds for this long")
	withSyncBack = flag.Bool("syncback", false, "draw only small sites with SyncBack")
	onlyStorms   = flag.Bool("storms", false, "run only the history of storms, which otherwise follows each fourth seed")
	onlyTeams    = flag.Bool("teams", false, "run only the history of teams with a catch-all, which otherwise follows each tenth seed")
	withPacks    = flag.Bool("packs", true, "filter by management pack if the seed is divisible by 3")
	showLog      = flag.Bool("log", false, "print the nodes' log with a failure")
)

func defaultSeeds() uint64 {
	switch {
	case testmain.Race:
		return 4 // the fourth has a history of storms
	case testmain.RequiresReal():
		return 16
	}
	return 1
}

func TestMain(m *testing.M) { os.Exit(testmain.Run(m)) }

func TestConvergence(t *testing.T) {
	first, more := *firstSeed, func(n uint64) bool { return n < *seeds }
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

// The sweep after a mute must decide a dead server's alerts in order, also if a poll returns the second.
func TestAPollDoesNotOvertakeTheSweepAfterAMute_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	runStorms(t, 1048)
}

func runSeed(t *testing.T, seed uint64, byPack bool) {
	if *onlyStorms {
		runStorms(t, seed)
		return
	}
	if *onlyTeams {
		runTeams(t, seed)
		return
	}
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t, seed)
		s.allForms = seed%2 == 0
		s.hasRandomFilters = true
		c := s.drawSettings()
		if byPack {
			s.drawPacks(c.destinations)
		}
		s.install(pick(s, 1, 1, 2, 2, 3), c)
		defer s.close()
		s.live()
		s.settle()
	})
	if seed%4 == 0 {
		runStorms(t, seed)
	}
	if seed%10 == 3 {
		runTeams(t, seed)
	}
}
