package raftnode_test

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

// request asks on this node for the close of the i-th alert.
func request(node string, i int) state.CloseRequest {
	return state.CloseRequest{ID: fmt.Sprintf("%s-%d", node, i), Alert: [16]byte{1, byte(i)}, State: 255, Comment: "closed", Node: node, At: time.Now().UTC()}
}

func accept(t *testing.T, n cluster.Coordinator, q state.CloseRequest, entries int) (state.Result, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return n.Propose(ctx, state.Accept{Request: q, MaxEntries: entries, MaxBytes: state.MaxOutboxBytes})
}

// The requests are equal except for their IDs, and each is kept.
func TestTheIDOfARequestAndItsRefusalCrossTheWire(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		nodes := []string{"primary", "secondary", "witness"}
		for _, id := range nodes {
			res, err := accept(t, c.Node(id), request(id, 1), 3)
			if want := request(id, 1).ID; err != nil || res.Err != nil || res.ID != want {
				t.Errorf("accepted through %s as %q, %v, %v, want %q", id, res.ID, res.Err, err, want)
			}
		}
		for i, id := range nodes { // the same, asked of another node
			res, err := accept(t, c.Node(nodes[(i+1)%3]), request(id, 1), 3)
			if want := request(id, 1).ID; err != nil || res.Err != nil || res.ID != want {
				t.Errorf("asked again: %q, %v, %v, want %q", res.ID, res.Err, err, want)
			}
		}
		for _, id := range nodes {
			if res, err := accept(t, c.Node(id), request(id, 9), 3); err != nil || !errors.Is(res.Err, state.ErrOutboxFull) || res.ID != "" {
				t.Errorf("one too many through %s: %+v, %v, want %v", id, res, err, state.ErrOutboxFull)
			}
		}
	})
}

func TestABurstThroughAllNodesAtOnceIsAcceptedOnce(t *testing.T) {
	three(t, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		const n = 200
		nodes := []string{"primary", "secondary", "witness"}
		ids := make([][3]string, n)
		var wg sync.WaitGroup
		for i := range n {
			for k, node := range nodes {
				wg.Go(func() {
					q := request(node, i)
					q.IdempotencyKey = fmt.Sprint("key ", i)
					res, err := accept(t, c.Node(node), q, state.MaxOutbox)
					if err != nil || res.Err != nil {
						t.Errorf("request %d through %s: %v, %v", i, node, res.Err, err)
					}
					ids[i][k] = res.ID
				})
			}
		}
		wg.Wait()
		c.AwaitSameState(5 * time.Second)
		for _, node := range nodes {
			st := c.Node(node).View().State
			if got, _, _ := st.OutboxInfo(); got != n {
				t.Errorf("%d requests wait on %s, want %d", got, node, n)
			}
			for i, id := range ids {
				if q, waits := st.PendingRequest(id[0]); !waits || id[1] != id[0] || id[2] != id[0] || q.Alert != request(node, i).Alert {
					t.Errorf("request %d was accepted as %v, and waits on %s: %v", i, id, node, waits)
				}
			}
		}
	})
}

// The winner commits what only the yielding side has, before that side is wiped.
func TestYieldHandsOverParkedEntriesSettingsAndEachRequestOnce(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		mustPropose(t, c.Node("primary"), state.SetConfig{Text: []byte("one"), At: time.Now()})
		common := request("primary", 1)
		mustPropose(t, c.Node("primary"), state.Accept{Request: common, MaxEntries: 9, MaxBytes: 1 << 20})
		c.AwaitSameState(time.Second)
		c.Isolate("primary")
		synctest.Sleep(5 * time.Second)
		mustPropose(t, c.Node("primary"), state.SetConfig{ExpectedVersion: 1, Text: []byte("two"), At: time.Now()})
		mustPropose(t, c.Node("primary"), parkedCommit())
		for i := 2; i <= 3; i++ {
			mustPropose(t, c.Node("primary"), state.Accept{Request: request("primary", i), MaxEntries: 9, MaxBytes: 1 << 20})
		}
		mustPropose(t, c.Node("primary"), state.Settle{
			At:      time.Now(),
			Results: []state.RequestResult{{ID: "primary-3", Outcome: state.RequestRejected, Reason: "not allowed"}},
		})
		c.AllowOverlap(true)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", false))
		mustPropose(t, c.Node("secondary"), state.Settle{At: time.Now(), Results: []state.RequestResult{{ID: common.ID, Outcome: state.RequestDone}}})
		c.Heal("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
		wantParked(t, c.Node("secondary"))
		if st := c.Node("secondary").View().State; string(st.Config().Text) != "two" || len(st.Notes()) == 0 {
			t.Errorf("got the settings %q and the notes %+v, want the yielding side's and a note", st.Config().Text, st.Notes())
		}
		for _, id := range []string{"primary", "secondary"} {
			st := c.Node(id).View().State
			waiting, parked := st.Outbox(9), st.ParkedRequests()
			if len(waiting) != 1 || waiting[0].ID != "primary-2" || !waiting[0].InDoubt {
				t.Errorf("%s: waiting are %+v, want only what the other side has not seen", id, waiting)
			}
			if len(parked) != 1 || parked[0].Request.ID != "primary-3" || parked[0].Reason != "not allowed" {
				t.Errorf("%s: parked are %+v, want the refused one", id, parked)
			}
		}
	})
}
