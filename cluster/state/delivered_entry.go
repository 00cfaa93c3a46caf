package state

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// deliveredEntry is a ledger.Entry in 32 bytes instead of 80, because a map may have half a million.
type deliveredEntry struct {
	id     alert.ID
	packed int64       // from the highest bits: LastModified, Delivery, Severity, State
	rare   *rareFields // nil if they are zero; never changed, because snapshots share them
}

// rareFields are the fields that only destinations with reminders or baselines use.
type rareFields struct {
	repeat   alert.Repeat
	baseline ledger.Baseline
}

// The positions of the fields in deliveredEntry.packed.
const (
	severityShift = 8
	deliveryShift = 10
	timeShift     = 14
)

func pack(id alert.ID, e ledger.Entry) deliveredEntry {
	last := &e.Last
	packed := int64(last.LastModified)<<timeShift | int64(last.Delivery)<<deliveryShift |
		int64(last.Severity)<<severityShift | int64(last.State)
	entry := deliveredEntry{id: id, packed: packed}
	if rare := (rareFields{repeat: last.Repeat, baseline: e.Baseline}); rare != (rareFields{}) {
		entry.rare = new(rare)
	}
	return entry
}

func (d deliveredEntry) unpack() (e ledger.Entry) {
	if d.packed != 0 {
		e.Last = ledger.Last{
			Version:  alert.Version{ID: d.id, LastModified: alert.Millis(d.packed >> timeShift), State: uint8(d.packed)},
			Delivery: ledger.Delivery(d.packed & (1<<timeShift - 1) >> deliveryShift),
			Severity: alert.Severity(d.packed & (1<<deliveryShift - 1) >> severityShift),
		}
	}
	if d.rare != nil {
		e.Last.Repeat = d.rare.repeat
		e.Baseline = d.rare.baseline
	}
	return e
}
