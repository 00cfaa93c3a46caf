package decide

import (
	"testing"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// An edit during the upgrade must not look like a repeat, however often the rule has failed before.
func TestARepeatCountOf070IsCompletedFromTheRow(t *testing.T) {
	const repeatedAt = alert.Millis(1_000_000)
	last := ledger.Last{Delivery: ledger.Sent, Repeat: alert.Repeat{At: repeatedAt, Count: 5}}
	for inRow, want := range map[int64]uint32{5: 5, 6: 5, 68: 5, 69: 69, 70: 69, 645: 645} {
		edited := &alert.Alert{RepeatCount: inRow, LastModified: (repeatedAt + 60_000).Time()}
		if got := repeatsBefore(edited, last); got != (alert.Repeat{At: repeatedAt, Count: want, IsCounted: true}) {
			t.Errorf("with %d repeats in the row: got %+v, want the count %d", inRow, got, want)
		}
	}
}
