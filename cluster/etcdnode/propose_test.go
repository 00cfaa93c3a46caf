package etcdnode

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// parkRequests parks count close requests, and returns their IDs.
func parkRequests(t *testing.T, n cluster.Coordinator, count int) (ids []string) {
	t.Helper()
	now := time.Now().UTC()
	settle := state.Settle{At: now}
	for i := range count {
		id := fmt.Sprintf("%016x", i)
		request := state.CloseRequest{ID: id, Alert: alert.ID{9, byte(i)}, State: 255, Node: "primary", At: now}
		must(t, n, state.Accept{Request: request, MaxEntries: count, MaxBytes: 1 << 20})
		settle.Results = append(settle.Results, state.RequestResult{ID: id, Outcome: state.RequestRejected})
		ids = append(ids, id)
	}
	must(t, n, settle)
	return ids
}

func TestASplitOpIsRejectedWheneverTheWholeOpWouldBe(t *testing.T) {
	const parked = maxNamesPerCommand + 1
	unknown := slices.Repeat([]string{"unknown"}, maxNamesPerCommand)
	for name, test := range map[string]struct {
		maxEntries int
		want       error
	}{
		"only the first piece fits": {maxEntries: maxNamesPerCommand, want: state.ErrOutboxFull},
		"only the last piece fits":  {maxEntries: 1, want: state.ErrOutboxFull},
		"all pieces fit":            {maxEntries: parked},
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, _ *rig, c *clustertest.Cluster) {
				n := c.Node("primary")
				retry := func(ids []string, want error) {
					t.Helper()
					op := state.Retry{IDs: ids, MaxEntries: test.maxEntries, MaxBytes: 1 << 20}
					if res, err := n.Propose(t.Context(), op); err != nil || !errors.Is(res.Err, want) {
						t.Errorf("got the rejection %v and the error %v, want the rejection %v", res.Err, err, want)
					}
				}
				retry(slices.Concat(unknown, unknown), state.ErrNotFound)
				retry(slices.Concat(unknown, parkRequests(t, n, parked), unknown), test.want)
			})
		})
	}
}
