package simulated

import (
	"testing"
	"time"

	"scomconnector/cluster"
)

// While one of three nodes is down, each restart of another one needs an election.
func TestOnlyTheElectionAfterACrashCountsAsUnexpected(t *testing.T) {
	inWorld(t, site{nodes: 3, settings: quick, node: `"Timing": "relaxed",`}, func(w *world) {
		w.awaitVoters()
		w.stop("secondary")
		for _, planned := range []bool{true, false} {
			for _, id := range []string{"primary", "witness"} {
				began := time.Now()
				if planned {
					w.stop(id)
				} else {
					w.crash(id)
				}
				w.pass(10 * time.Second)
				w.start(id)
				w.pass(20 * time.Second)
				var first cluster.Cause // the witness may win, and hand over
				for _, c := range w.status("primary").Changes {
					if c.At.After(began) {
						first = cluster.Cause(c.Cause)
					}
				}
				if first == "" || (first == cluster.CauseRestart) != planned {
					t.Errorf("%s, planned %v: got the cause %q", id, planned, first)
				}
			}
		}
	})
}
