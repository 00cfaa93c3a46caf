package record

import (
	"time"

	"scomconnector/poller/alert"
)

// The reasons of the gaps that a record marks.
const (
	gapAfterCrash = "it had not stopped in an orderly way, so its last seconds may be missing"
	GapAfterLoss  = "it could not write all its entries"
	gapAfterReset = "it began with an empty data folder"
)

// marker returns an entry of this moment that is not about an alert.
func marker(outcome alert.Outcome, detail string) Entry {
	return Entry{Change: alert.Change{Outcome: outcome, At: alert.MillisOf(time.Now()), Detail: detail}}
}

// markStart marks the beginning of a new log, or the gap at the end of a log that a crash or a
// restore has cut off.
func (r *Record) markStart() {
	v := r.local.snapshot.Load()
	r.needsRenumber = v.next() != 0
	hasStoppedInOrder := len(v.tail) > 0 && v.tail[len(v.tail)-1].Outcome == alert.OutcomeRecordStopped
	switch {
	case !r.needsRenumber:
		r.local.add([]Entry{marker(alert.OutcomeRecordBegan, "")}, r.firstNumber)
	case !hasStoppedInOrder:
		r.Append(marker(alert.OutcomeGap, gapAfterCrash))
	}
}

// markLosses marks a gap if entries were dropped since the last save. While the tail is full, the
// marker is dropped too, and the next save tries again.
func (r *Record) markLosses() {
	r.mu.Lock()
	dropped := r.queueOverflow
	r.mu.Unlock()
	r.local.mu.Lock()
	dropped += r.local.lost
	r.local.mu.Unlock()

	if dropped != r.knownDropped {
		r.knownDropped = dropped
		r.local.add([]Entry{marker(alert.OutcomeGap, GapAfterLoss)}, 0)
	}
}

// renumber makes a reopened record continue with numbers that it has never used. After a crash or a
// restore, another node's copy may be ahead of these files, and would skip new entries as
// duplicates.
func (r *Record) renumber() {
	local := r.local
	local.mu.Lock()
	defer local.mu.Unlock()

	n := len(local.snapshot.Load().tail)
	if n > 0 && local.seal(min(n, maxBlockEntries)) != nil {
		return // the next save tries again
	}

	v := *local.snapshot.Load()
	v.first = max(v.first, r.firstNumber)
	local.snapshot.Store(&v)
	r.needsRenumber = false
}
