package delivery

import (
	"errors"
	"math/rand/v2"
	"testing"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
	"scomconnector/poller/pipeline"
)

// testLedger is a ledger whose proposals are applied at once.
func testLedger(t *testing.T) *termLedger {
	c := newSolo(t)
	return newLedger(cluster.Term{Token: c.state.Token(), Propose: c.Propose}, c.state, "alerts/default")
}

func TestTheLedgerRemembersWhatWasHandledAndCountsWhatWasSent(t *testing.T) {
	l := testLedger(t)
	sent, parked := alert.Version{ID: alert.ID{1}, LastModified: 1000}, alert.Version{ID: alert.ID{2}, LastModified: 2000}
	c := pipeline.Commit{Sent: clustertest.Sent(sent), Handled: clustertest.Sent(parked), Parked: []pipeline.ParkedEntry{{Key: parked.ID, Version: parked}}}
	if err := l.Commit(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	for _, v := range []alert.Version{sent, parked} {
		if got := l.Entry(v.ID).Last; !got.Is(v) {
			t.Errorf("remembered %v, want %v", got, v)
		}
	}
	if got, want := l.state.Totals(), (state.Totals{Accepted: 1, Parked: 1}); got != want {
		t.Errorf("totals %+v, want %+v", got, want)
	}
}

func TestTheLedgerNamesAParkedEntryThatIsTooLarge(t *testing.T) {
	l := testLedger(t)
	noise := make([]byte, 1<<20) // does not deflate
	rng := rand.New(rand.NewPCG(1, 1))
	for i := range noise {
		noise[i] = byte(rng.Uint32())
	}
	err := l.Commit(t.Context(), pipeline.Commit{Parked: []pipeline.ParkedEntry{{Key: alert.ID{1}, Payload: noise}}})
	if !errors.Is(err, pipeline.ErrTooLarge) {
		t.Errorf("got %v, want %v", err, pipeline.ErrTooLarge)
	}
	if err := l.Commit(t.Context(), pipeline.Commit{Parked: []pipeline.ParkedEntry{{Key: alert.ID{1}, Payload: noise[:1<<15]}}}); err != nil {
		t.Errorf("a smaller one: %v", err)
	}
}

func TestARewindDuringARequestLeavesItsAlertOpen(t *testing.T) {
	l := testLedger(t)
	v := alert.Version{ID: alert.ID{1}, LastModified: 9000}
	attempt := []ledger.Last{{Version: v, Delivery: ledger.Attempted}}
	if err := l.Commit(t.Context(), pipeline.Commit{FirstReadDone: true, Cursor: 5000, Handled: attempt}); err != nil {
		t.Fatal(err)
	}
	if err := l.propose(t.Context(), state.Rewind{Pipeline: l.pipeline, To: 1000}); err != nil {
		t.Fatal(err)
	}
	if err := l.Commit(t.Context(), pipeline.Commit{Cursor: 9000, Sent: clustertest.Sent(v)}); !errors.Is(err, pipeline.ErrRewound) {
		t.Fatalf("the commit after the rewind: got %v, want %v", err, pipeline.ErrRewound)
	}
	if got := l.Entry(v.ID).Last; got != (ledger.Last{Version: v, Delivery: ledger.Resend}) {
		t.Errorf("remembered %+v, want a resend of %v", got, v)
	}
	if got := l.Position().Cursor; got != 1000 {
		t.Errorf("the cursor is at %v, want where the rewind put it", got)
	}
}
