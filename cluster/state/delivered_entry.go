package state

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// entrySlice holds ledger.Entry values in two lists, both sorted by ID. Most entries then take 24
// bytes instead of 80. The elements have no pointers, so the garbage collector need not read them.
type entrySlice struct {
	entries []deliveredEntry
	rare    []rareFields // only for the entries in which they are not zero
}

type deliveredEntry struct {
	id     alert.ID
	packed int64 // from the highest bits: LastModified, Delivery, Severity, State
}

// rareFields are the fields that only destinations with reminders or baselines use.
type rareFields struct {
	id       alert.ID
	repeat   alert.Repeat
	baseline ledger.Baseline
}

// The positions of the fields in deliveredEntry.packed.
const (
	severityShift = 8
	deliveryShift = 10
	timeShift     = 14
)

func (s entrySlice) at(i int) (e ledger.Entry) {
	d := s.entries[i]
	if d.packed != 0 {
		e.Last = ledger.Last{
			Version:  alert.Version{ID: d.id, LastModified: alert.Millis(d.packed >> timeShift), State: uint8(d.packed)},
			Delivery: ledger.Delivery(d.packed & (1<<timeShift - 1) >> deliveryShift),
			Severity: alert.Severity(d.packed & (1<<deliveryShift - 1) >> severityShift),
		}
	}
	if j, found := s.searchRare(d.id); found {
		e.Last.Repeat = s.rare[j].repeat
		e.Baseline = s.rare[j].baseline
	}
	return e
}

// put stores the alert's entry, or removes it if e is zero. i and known are the results of
// searchEntries.
func (s *entrySlice) put(i int, known bool, id alert.ID, e ledger.Entry) {
	last := &e.Last
	packed := int64(last.LastModified)<<timeShift | int64(last.Delivery)<<deliveryShift |
		int64(last.Severity)<<severityShift | int64(last.State)
	s.entries = putAt(s.entries, i, known, deliveredEntry{id: id, packed: packed}, e != ledger.Entry{})

	rare := rareFields{id: id, repeat: last.Repeat, baseline: e.Baseline}
	j, found := s.searchRare(id)
	s.rare = putAt(s.rare, j, found, rare, rare != rareFields{id: id})
}

// putAt replaces, removes or inserts the element at index i.
func putAt[T any](list []T, i int, exists bool, element T, keep bool) []T {
	switch {
	case exists && keep:
		list[i] = element
	case exists:
		return slices.Delete(list, i, i+1)
	case keep:
		return slices.Insert(growIfFull(list), i, element)
	}
	return list
}

func (s entrySlice) clone() entrySlice {
	entries := make([]deliveredEntry, 0, capacityFor(len(s.entries)))
	return entrySlice{entries: append(entries, s.entries...), rare: append([]rareFields(nil), s.rare...)}
}

func (s entrySlice) searchRare(id alert.ID) (int, bool) {
	return slices.BinarySearchFunc(s.rare, id, func(r rareFields, id alert.ID) int { return compareIDs(r.id, id) })
}

// searchEntries returns the index of id in list, or its insertion point, and whether it was found.
// IDs are mostly random, so the search guesses the index from the ID's value, and usually touches
// only one or two cache lines. From the guess it gallops in doubling steps, and then bisects.
func searchEntries(list []deliveredEntry, id alert.ID) (int, bool) {
	wantHigh := binary.BigEndian.Uint64(id[:8])
	wantLow := binary.BigEndian.Uint64(id[8:])
	before := func(i int) bool {
		high := binary.BigEndian.Uint64(list[i].id[:8])
		if high != wantHigh {
			return high < wantHigh
		}
		return binary.BigEndian.Uint64(list[i].id[8:]) < wantLow
	}

	// Drops the first digit, which the whole slice shares.
	guess, _ := bits.Mul64(wantHigh*slicesPerShard, uint64(len(list)))
	lo := int(guess)
	hi := len(list)
	if lo < hi && before(lo) {
		lo++
		for step := 2; lo+step < hi; step *= 2 {
			if !before(lo + step) {
				hi = lo + step
				break
			}
			lo += step + 1
		}
	} else {
		hi = lo
		lo = 0
		for step := 2; hi-step >= 0; step *= 2 {
			if before(hi - step) {
				lo = hi - step + 1
				break
			}
			hi -= step
		}
	}

	for lo < hi {
		if mid := int(uint(lo+hi) >> 1); before(mid) {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	return lo, lo < len(list) && list[lo].id == id
}

// growIfFull grows a full slice by about an eighth. append would double it, although most slices
// never grow again.
func growIfFull[T any](list []T) []T {
	if len(list) < cap(list) {
		return list
	}
	return append(make([]T, 0, capacityFor(len(list))), list...)
}

// capacityFor returns the capacity to allocate for n entries. The spare capacity is small, because
// at most sites a slice has only one or two entries, and each destination has its own slices.
func capacityFor(n int) int { return n + n/8 + min(n+2, 8) }
