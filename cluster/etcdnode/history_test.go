package etcdnode

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anishathalye/porcupine"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// TestHistoriesAreLinearizable: what callers on any node have seen, while all manner of faults went on, could have been seen on one node
// that does one thing after the other.
func TestHistoriesAreLinearizable(t *testing.T) {
	first, n := seeds()
	n = max(min(n, 20), n/5) // the lengths of fewer histories vary too much for the last check
	operations := 0
	for seed := first; seed < first+uint64(n); seed++ {
		ok := t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			h := runHistory(t, seed)
			operations += h.Len()
			if got := h.Check(); got != porcupine.Ok {
				t.Errorf("the history is not linearizable (%s)\n%s", got, h.Text())
			}
		})
		if !ok {
			t.Fatalf("run it again with: go test ./cluster/etcdnode -run TestHistories -seed %d", seed)
		}
	}
	t.Logf("%d histories, %d operations", n, operations)
	if operations < 50*n && n > 1 {
		t.Error("the histories are too short to show anything")
	}
}

// runHistory runs four callers during the gentle faults.
func runHistory(t *testing.T, seed uint64) *clustertest.History {
	h := &clustertest.History{}
	synctest.Test(t, func(t *testing.T) {
		s := newSchedule(t, rand.New(rand.NewPCG(seed, seed)))
		s.begin()
		ctx, stop := context.WithCancel(t.Context())
		var callers sync.WaitGroup
		for i := range 4 {
			rng := rand.New(rand.NewPCG(seed, uint64(i)))
			callers.Go(func() {
				h.RunClient(ctx, i, rng, true, func() cluster.Coordinator {
					s.mu.Lock()
					defer s.mu.Unlock()
					return s.live[s.ids[rng.IntN(len(s.ids))]]
				})
			})
		}
		for range 15 {
			s.step(gentle, 2*time.Second)
		}
		s.repair()
		stop()
		callers.Wait()
	})
	return h
}
