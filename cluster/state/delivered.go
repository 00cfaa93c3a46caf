package state

import (
	"bytes"
	"encoding/binary"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// deliveredMap is a pipeline's delivered map, which has a ledger.Entry for each alert. The zero value
// is empty.
//
// Its entries are packed, and kept in slices sorted by ID. Compared with a Go map, that halves the
// memory, lets one memmove copy a slice, and keeps the entries in the order in which a snapshot
// writes them.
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
	// confirmedByState counts the confirmed versions in each resolution state, so that the status,
	// which is computed every second, need not scan the map.
	confirmedByState [256]int32
	// expiring indexes the IDs of entries by the 10 s bucket in which their closed version or their
	// baseline expires, so that forget need not scan the whole map. An ID may stay listed after its
	// entry has changed. That has no effect on the state, because forget checks the entry itself.
	expiring        map[int64][]alert.ID
	expiringBuckets []int64      // the keys of expiring, sorted
	newestClose     alert.Millis // no closed version is later; see withOldFacts
}

// shards holds all slices of a delivered map, numbered consecutively across the shards. A shard
// that never had an entry is nil, so that a small map and its snapshots stay small.
type shards [ShardCount]*[slicesPerShard]entrySlice

const slicesPerShard = 16

func (a *shards) slice(s int) entrySlice {
	if shard := a[s/slicesPerShard]; shard != nil {
		return shard[s%slicesPerShard]
	}
	return entrySlice{}
}

// all yields the slices that have entries, with their numbers.
func (a *shards) all(yield func(int, entrySlice) bool) {
	for i, shard := range a {
		if shard == nil {
			continue
		}
		for j, list := range shard {
			if len(list.entries) > 0 && !yield(i*slicesPerShard+j, list) {
				return
			}
		}
	}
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

// get returns the alert's entry, or the zero value.
func (d *deliveredMap) get(id alert.ID) ledger.Entry {
	list := d.shards.slice(sliceOf(id))
	if i, known := searchEntries(list.entries, id); known {
		return list.at(i)
	}
	return ledger.Entry{}
}

// update replaces the alert's entry by the result of change, and reports whether that differs. The
// zero value stands for no entry.
func (d *deliveredMap) update(id alert.ID, change func(ledger.Entry) ledger.Entry) bool {
	s := sliceOf(id)
	var before ledger.Entry
	i, known := searchEntries(d.shards.slice(s).entries, id)
	if known {
		before = d.shards.slice(s).at(i)
	}
	after := change(before)
	if after == before {
		return false
	}

	list := d.writable(s)
	d.count -= len(list.entries)
	list.put(i, known, id, after)
	d.count += len(list.entries)
	d.setSlice(s, list)
	d.indexExpiry(id, before, after)
	d.countConfirmed(before.Last, after.Last)
	return true
}

// updateAll is update for every entry. It reallocates the slices that change, to release the memory
// of those that shrink.
func (d *deliveredMap) updateAll(change func(ledger.Entry) ledger.Entry) (changed bool) {
	var kept entrySlice
	for s, list := range d.shards.all {
		kept = entrySlice{entries: kept.entries[:0], rare: kept.rare[:0]}
		differs := false
		for i, packed := range list.entries {
			before := list.at(i)
			after := change(before)
			kept.put(len(kept.entries), false, packed.id, after)
			d.indexExpiry(packed.id, before, after)
			d.countConfirmed(before.Last, after.Last)
			differs = differs || after != before
		}
		if differs {
			d.setSlice(s, kept.clone())
			d.count -= len(list.entries) - len(kept.entries)
			changed = true
		}
	}
	return changed
}

// record applies c to the map. It returns how many of c.Sent it has recorded, and whether the map
// has changed.
//
// Sent comes first, so that a version is counted even if Handled has a newer version of the same
// alert. Forgetting comes last, so that a commit has the same effect whole as in pieces, of which
// only the last forgets.
func (d *deliveredMap) record(c *Commit) (sent uint64, changed bool) {
	for _, last := range c.Sent {
		if d.update(last.ID, func(e ledger.Entry) ledger.Entry { return c.withLast(e, last) }) {
			sent++
			changed = true
		}
	}
	for _, last := range c.Handled {
		changed = d.update(last.ID, func(e ledger.Entry) ledger.Entry { return c.withLast(e, last) }) || changed
	}
	for _, b := range c.Baselines {
		d.update(b.ID, func(e ledger.Entry) ledger.Entry { return ledger.Entry{Last: e.Last, Baseline: b.Baseline} })
		d.removeOldBaseline(b.ID)
		changed = true
	}
	changed = d.recordOldSeverities(c.oldSeverities) || changed
	return sent, d.forget(c.Forget) || changed
}

// withLast returns e with one of c's versions, unless e has a newer one.
func (c *Commit) withLast(e ledger.Entry, last ledger.Last) ledger.Entry {
	if c.isOld {
		last.Severity = e.Last.Severity
	}
	replaces := last.Supersedes(e.Last)
	if c.Overwrites {
		replaces = e.Last.Exists()
	}
	if replaces {
		e.Last = last
	}
	return e
}

// writable returns slice s for modification and setSlice. It copies a slice that a snapshot may share.
func (d *deliveredMap) writable(s int) entrySlice {
	list := d.shards.slice(s)
	if d.unshared[s/slicesPerShard]&(1<<(s%slicesPerShard)) == 0 {
		return list.clone()
	}
	return list
}

// setSlice replaces slice s by list, which no snapshot may share.
func (d *deliveredMap) setSlice(s int, list entrySlice) {
	i := s / slicesPerShard
	j := s % slicesPerShard
	if d.unshared[i] == 0 {
		shard := new([slicesPerShard]entrySlice)
		if d.shards[i] != nil {
			*shard = *d.shards[i]
		}
		d.shards[i] = shard
	}
	d.shards[i][j] = list
	d.unshared[i] |= 1 << j
}

// countConfirmed updates confirmedByState for a change of one entry.
func (d *deliveredMap) countConfirmed(before, after ledger.Last) {
	if before.IsConfirmed() {
		d.confirmedByState[before.State]--
	}
	if after.IsConfirmed() {
		d.confirmedByState[after.State]++
	}
}

func bucketOf(m alert.Millis) int64 {
	b := int64(m) / bucketMillis
	if m < 0 && int64(m)%bucketMillis != 0 {
		b-- // round down, as for positive times
	}
	return b
}

// indexExpiry lists an entry under the times at which its halves expire, if these have changed.
func (d *deliveredMap) indexExpiry(id alert.ID, before, after ledger.Entry) {
	if after.Last.IsClosed() && after.Last.Version != before.Last.Version {
		d.expireAt(id, after.Last.LastModified)
		d.newestClose = max(d.newestClose, after.Last.LastModified)
	}
	if after.Baseline.Kind != ledger.NoBaseline && after.Baseline != before.Baseline {
		d.expireAt(id, after.Baseline.ExpiresAt)
	}
}

func (d *deliveredMap) expireAt(id alert.ID, at alert.Millis) {
	if d.expiring == nil {
		d.expiring = map[int64][]alert.ID{}
	}
	b := bucketOf(at)
	ids, known := d.expiring[b]
	if !known {
		i, _ := slices.BinarySearch(d.expiringBuckets, b)
		d.expiringBuckets = slices.Insert(d.expiringBuckets, i, b)
	}
	d.expiring[b] = append(ids, id)
}

// forget drops the closed versions and the baselines that expire before the 10 s bucket that
// contains before. Open versions stay, however old they are. It reports whether it dropped any.
func (d *deliveredMap) forget(before alert.Millis) (changed bool) {
	expiredBuckets, _ := slices.BinarySearch(d.expiringBuckets, bucketOf(before))
	var ids []alert.ID
	for _, b := range d.expiringBuckets[:expiredBuckets] {
		ids = append(ids, d.expiring[b]...)
		delete(d.expiring, b)
	}
	d.expiringBuckets = slices.Delete(d.expiringBuckets, 0, expiredBuckets)

	expire := func(e ledger.Entry) ledger.Entry { return withoutExpired(e, before) }
	if len(ids) > d.count/16 { // one pass over the whole map is cheaper than shifting a slice for each entry
		return d.updateAll(expire)
	}
	for _, id := range ids {
		changed = d.update(id, expire) || changed
	}
	return changed
}

// withoutExpired returns what forget leaves of e.
func withoutExpired(e ledger.Entry, before alert.Millis) ledger.Entry {
	if e.Last.IsClosed() && bucketOf(e.Last.LastModified) < bucketOf(before) {
		e.Last = ledger.Last{}
	}
	if bucketOf(e.Baseline.ExpiresAt) < bucketOf(before) {
		e.Baseline = ledger.Baseline{}
	}
	return e
}

// fits reports whether the map would have at most MaxRemembered entries after recording c.
func (d *deliveredMap) fits(c *Commit) bool {
	if d.count+len(c.Sent)+len(c.Handled)+len(c.Baselines) <= MaxRemembered {
		return true
	}
	trial := deliveredMap{shards: d.shards, count: d.count} // it copies each slice that it changes
	trial.record(c)
	if trial.count > MaxRemembered { // the trial has no index of the earlier entries that expire
		trial.updateAll(func(e ledger.Entry) ledger.Entry { return withoutExpired(e, c.Forget) })
	}
	return trial.count <= MaxRemembered
}

// share returns the shards for a snapshot. From then on, the map copies a slice before changing it.
func (d *deliveredMap) share() *shards {
	clear(d.unshared[:])
	all := d.shards
	return &all
}
