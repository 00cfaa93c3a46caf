package health

import (
	"testing"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/ledger"
)

// stateOf is a state in which a node called a leads, and these have been committed.
func stateOf(t *testing.T, ops ...state.Op) *state.State {
	t.Helper()
	st := state.New()
	for i, op := range append([]state.Op{state.TermStart{Node: "a", ClusterID: "c", At: time.Now()}}, ops...) {
		data, err := state.Encode(state.Command{Token: state.Token{Epoch: state.Epoch{Number: 1, Node: "a"}, Term: 1}, Op: op})
		if err != nil {
			t.Fatal(err)
		}
		if res, _, err := st.Apply(1, uint64(i+1), data); err != nil || res.Err != nil {
			t.Fatal(err, res.Err)
		}
	}
	return st
}

func faultSince(since time.Time, summary string) ledger.Fault {
	return ledger.Fault{Since: since, Lasted: max(time.Since(since), time.Nanosecond), Summary: summary}
}
