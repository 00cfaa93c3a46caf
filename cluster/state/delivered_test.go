package state

import (
	"slices"
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

func TestShardsAreEvenForSequentialIDs(t *testing.T) {
	for _, at := range []int{0, 3, 7, 8, 10, 15} { // where SQL Server and others count
		var count [256]int
		const n = 256 * 64
		for i := range n {
			id := testID(42)
			id[at] += byte(i)
			id[(at+15)%16] += byte(i >> 8)
			count[shardOf(id)]++
		}
		if most := slices.Max(count[:]); most > 64*3 {
			t.Errorf("counting at byte %d: a shard has %d of %d ids, want about 64", at, most, n)
		}
	}
}

func TestDeliveredSinceCountsWhatARewindForgets(t *testing.T) {
	c := Commit{Pipeline: "alerts/default", Sent: asSent(versionOf(99, 9000, alert.StateClosed))}
	for i := range 10 {
		c.Sent = append(c.Sent, sentAs(versionOf(i, alert.Millis(1000*i), 0)))
	}
	c.Handled = []ledger.Last{{Version: versionOf(98, 9000, 0), Delivery: ledger.Attempted}}
	s := started(t)
	mustApply(t, s, 1, c)
	for to, want := range map[alert.Millis]int{0: 10, 1: 9, 5000: 5, 9000: 1, 9001: 0} {
		if got := s.CountDeliveredSince("alerts/default", to); got != want {
			t.Errorf("since %d: got %d, want %d", to, got, want)
		}
	}
	if got := s.CountDeliveredSince("alerts/old", 0); got != 0 {
		t.Errorf("of a pipeline that is not there: got %d, want 0", got)
	}
}
