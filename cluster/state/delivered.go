package state

import (
	"bytes"
	"encoding/binary"
	"math/bits"
	"slices"

	"scomconnector/poller/alert"
)

// deliveredMap is a pipeline's delivered map: the newest version that was sent of each alert. The zero
// value is empty.
//
// Its entries take 24 bytes, contain no pointers, and are kept in slices sorted by ID. Compared
// with a Go map, that halves the memory, gives the garbage collector nothing to scan, lets one
// memmove copy a slice, and keeps the entries in the order in which a snapshot writes them.
//
// The map is stored in 256 shards. In memory each shard is divided into 16 slices by the first hex
// digit of the ID, because an insertion moves all later entries of its slice: 60 on average in a
// full map.
type deliveredMap struct {
	shards shards
	// unshared has, for each shard, a bit for each slice that was copied since the last snapshot. A
	// slice without its bit, and a shard without any bit, may be shared with a snapshot, and is
	// copied before it is changed.
	unshared [ShardCount]uint16
	count    int // number of entries
	// closed indexes the IDs of closed versions by the 10 s bucket of their last modification, so
	// that forget need not scan the whole map. An ID may stay listed after its version has changed.
	// That has no effect on the state, because forget checks the entry itself.
	closed        map[int64][]alert.ID
	closedBuckets []int64 // the keys of closed, sorted
}

// shards holds all slices of a delivered map, numbered consecutively across the shards. A shard
// that never had an entry is nil, so that a small map and its snapshots stay small.
type shards [ShardCount]*[slicesPerShard][]deliveredEntry

const slicesPerShard = 16

func (a *shards) slice(s int) []deliveredEntry {
	if shard := a[s/slicesPerShard]; shard != nil {
		return shard[s%slicesPerShard]
	}
	return nil
}

// all yields the slices that have entries, with their numbers.
func (a *shards) all(yield func(int, []deliveredEntry) bool) {
	for i, shard := range a {
		if shard == nil {
			continue
		}
		for j, list := range shard {
			if len(list) > 0 && !yield(i*slicesPerShard+j, list) {
				return
			}
		}
	}
}

// deliveredEntry is an alert's version and the severity that was sent, packed to save memory.
type deliveredEntry struct {
	id     alert.ID
	packed int64 // Millis << 10 | severity << 8 | state
}

const severityBits = 3 << 8

func newEntry(v alert.Version) deliveredEntry {
	return deliveredEntry{id: v.ID, packed: int64(v.LastModified)<<10 | int64(v.State)}
}

func (e deliveredEntry) lastModified() alert.Millis { return alert.Millis(e.packed >> 10) }
func (e deliveredEntry) severity() alert.Severity {
	return alert.Severity(e.packed & severityBits >> 8)
}
func (e deliveredEntry) isClosed() bool { return uint8(e.packed) == alert.StateClosed }
func (e deliveredEntry) version() alert.Version {
	return alert.Version{ID: e.id, LastModified: e.lastModified(), State: uint8(e.packed)}
}

func (e deliveredEntry) withVersion(v alert.Version) deliveredEntry {
	return newEntry(v).withSeverity(e.severity())
}

func (e deliveredEntry) withSeverity(s alert.Severity) deliveredEntry {
	return deliveredEntry{id: e.id, packed: e.packed&^severityBits | int64(s)<<8}
}

// forgettable reports whether e is closed and older than bound.
func (e deliveredEntry) forgettable(bound alert.Millis) bool {
	return e.isClosed() && e.lastModified() < bound
}

// shardOf returns the shard of id. It mixes all bytes, because SCOM's GUIDs are random, but SQL
// Server's sequential GUIDs differ in only a few bytes.
func shardOf(id alert.ID) uint8 {
	hi := binary.LittleEndian.Uint64(id[:8])
	lo := binary.LittleEndian.Uint64(id[8:])
	h := (hi ^ lo>>29 ^ lo<<35) * 0x9E3779B97F4A7C15
	return uint8((h ^ h>>32) * 0xD6E8FEB86659FD93 >> 56)
}

// sliceOf returns the number of the slice that holds id.
func sliceOf(id alert.ID) int { return int(shardOf(id))*slicesPerShard + int(id[0]>>4) }

func compareIDs(a, b alert.ID) int { return bytes.Compare(a[:], b[:]) }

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

func (d *deliveredMap) entry(id alert.ID) (deliveredEntry, bool) {
	list := d.shards.slice(sliceOf(id))
	i, ok := searchEntries(list, id)
	if !ok {
		return deliveredEntry{}, false
	}
	return list[i], true
}

func (d *deliveredMap) get(id alert.ID) (alert.Version, bool) {
	e, ok := d.entry(id)
	return e.version(), ok
}

// put records v, unless the map already has v or a newer version. It reports whether it recorded v.
func (d *deliveredMap) put(v alert.Version) bool {
	sliceNum := sliceOf(v.ID)
	i, known := searchEntries(d.shards.slice(sliceNum), v.ID)
	if known && !v.Supersedes(d.shards.slice(sliceNum)[i].version()) {
		return false
	}

	list := d.writable(sliceNum)
	if known {
		list[i] = list[i].withVersion(v)
	} else {
		d.setSlice(sliceNum, slices.Insert(growIfFull(list), i, newEntry(v)))
		d.count++
	}
	if v.State == alert.StateClosed {
		d.indexClosed(v)
	}
	return true
}

// writable returns slice s for modification. It first copies a slice that a snapshot may share.
func (d *deliveredMap) writable(s int) []deliveredEntry {
	list := d.shards.slice(s)
	if d.unshared[s/slicesPerShard]&(1<<(s%slicesPerShard)) == 0 {
		list = append(make([]deliveredEntry, 0, capacityFor(len(list))), list...)
		d.setSlice(s, list)
	}
	return list
}

// setSlice replaces slice s by list, which no snapshot may share.
func (d *deliveredMap) setSlice(s int, list []deliveredEntry) {
	i := s / slicesPerShard
	j := s % slicesPerShard
	if d.unshared[i] == 0 {
		shard := new([slicesPerShard][]deliveredEntry)
		if d.shards[i] != nil {
			*shard = *d.shards[i]
		}
		d.shards[i] = shard
	}
	d.shards[i][j] = list
	d.unshared[i] |= 1 << j
}

// growIfFull grows a full slice by about an eighth. append would double it, although most slices
// never grow again.
func growIfFull(list []deliveredEntry) []deliveredEntry {
	if len(list) < cap(list) {
		return list
	}
	return append(make([]deliveredEntry, 0, capacityFor(len(list))), list...)
}

// capacityFor returns the capacity to allocate for n entries. The spare capacity is small, because
// at most sites a slice has only one or two entries, and each destination has its own slices.
func capacityFor(n int) int { return n + n/8 + min(n+2, 8) }

func bucketOf(m alert.Millis) int64 {
	b := int64(m) / bucketMillis
	if m < 0 && int64(m)%bucketMillis != 0 {
		b-- // round down, as for positive times
	}
	return b
}

// indexClosed adds v to the index of closed versions.
func (d *deliveredMap) indexClosed(v alert.Version) {
	if d.closed == nil {
		d.closed = map[int64][]alert.ID{}
	}
	b := bucketOf(v.LastModified)
	ids, known := d.closed[b]
	if !known {
		i, _ := slices.BinarySearch(d.closedBuckets, b)
		d.closedBuckets = slices.Insert(d.closedBuckets, i, b)
	}
	d.closed[b] = append(ids, v.ID)
}

// forget drops the closed versions that were last modified before the 10 s bucket that contains
// before. Open versions stay, however old they are. It reports whether it dropped any.
func (d *deliveredMap) forget(before alert.Millis) bool {
	expiredBuckets, _ := slices.BinarySearch(d.closedBuckets, bucketOf(before))
	if expiredBuckets == 0 {
		return false
	}

	bound := forgetBound(before)
	countBefore := d.count
	listed := 0
	for _, b := range d.closedBuckets[:expiredBuckets] {
		listed += len(d.closed[b])
	}
	if listed > d.count/16 {
		// One pass over the whole map is cheaper than shifting a slice for each entry.
		d.removeIf(func(e deliveredEntry) bool { return e.forgettable(bound) })
	} else {
		for _, b := range d.closedBuckets[:expiredBuckets] {
			d.removeForgettable(d.closed[b], bound)
		}
	}

	for _, b := range d.closedBuckets[:expiredBuckets] {
		delete(d.closed, b)
	}
	d.closedBuckets = slices.Delete(d.closedBuckets, 0, expiredBuckets)
	return d.count != countBefore
}

// forgetBound rounds before down to the start of its bucket.
func forgetBound(before alert.Millis) alert.Millis {
	return alert.Millis(bucketOf(before) * bucketMillis)
}

func (d *deliveredMap) removeForgettable(ids []alert.ID, bound alert.Millis) {
	for _, id := range ids {
		s := sliceOf(id)
		i, known := searchEntries(d.shards.slice(s), id)
		if !known || !d.shards.slice(s)[i].forgettable(bound) {
			continue
		}
		d.setSlice(s, slices.Delete(d.writable(s), i, i+1))
		d.count--
	}
}

// removeIf removes the entries for which drop returns true. It reallocates the slices that shrink,
// to release their memory.
func (d *deliveredMap) removeIf(drop func(deliveredEntry) bool) {
	for sliceNum, list := range d.shards.all {
		dropped := 0
		for _, e := range list {
			if drop(e) {
				dropped++
			}
		}
		if dropped == 0 {
			continue
		}

		kept := make([]deliveredEntry, 0, capacityFor(len(list)-dropped))
		for _, e := range list {
			if !drop(e) {
				kept = append(kept, e)
			}
		}
		d.setSlice(sliceNum, kept)
		d.count -= dropped
	}
}

// rewind drops every version last modified at or after to, open or closed.
func (d *deliveredMap) rewind(to alert.Millis) {
	d.removeIf(func(e deliveredEntry) bool { return e.lastModified() >= to })
	d.rebuildClosedIndex()
}

// markForResend marks every version last modified at or after to, so that it is sent again.
func (d *deliveredMap) markForResend(to alert.Millis) {
	to = max(to, minMillis+1) // AsResend may subtract a millisecond
	for s, list := range d.shards.all {
		for i, e := range list {
			if e.lastModified() >= to {
				d.writable(s)[i] = e.withVersion(e.version().AsResend())
			}
		}
	}
	d.rebuildClosedIndex()
}

// rebuildClosedIndex rebuilds the index of closed versions from the entries.
func (d *deliveredMap) rebuildClosedIndex() {
	d.closed = nil
	d.closedBuckets = nil
	for _, list := range d.shards.all {
		for _, e := range list {
			if e.isClosed() {
				d.indexClosed(e.version())
			}
		}
	}
}

// fits reports whether the map would have at most MaxRemembered entries after recording sent and
// handled, and then calling forget(before).
func (d *deliveredMap) fits(before alert.Millis, sent, handled []alert.Version) bool {
	if d.count+len(sent)+len(handled) <= MaxRemembered {
		return true
	}

	bound := forgetBound(before)
	updated := make(map[alert.ID]deliveredEntry, len(sent)+len(handled))
	for _, list := range [][]alert.Version{sent, handled} {
		for _, v := range list {
			old, known := d.get(v.ID)
			if e, repeated := updated[v.ID]; repeated {
				old = e.version()
				known = true
			}
			if !known || v.Supersedes(old) {
				updated[v.ID] = newEntry(v)
			}
		}
	}

	n := 0
	for _, e := range updated {
		if !e.forgettable(bound) {
			n++
		}
	}
	for _, list := range d.shards.all {
		for _, e := range list {
			if _, replaced := updated[e.id]; !replaced && !e.forgettable(bound) {
				n++
			}
		}
	}
	return n <= MaxRemembered
}

// each calls f for each version, ordered by shard and ID.
func (d *deliveredMap) each(f func(alert.Version)) {
	for _, list := range d.shards.all {
		for _, e := range list {
			f(e.version())
		}
	}
}

// share returns the shards for a snapshot. From then on, the map copies a slice before changing it.
func (d *deliveredMap) share() *shards {
	clear(d.unshared[:])
	all := d.shards
	return &all
}
