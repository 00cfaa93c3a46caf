package record

import (
	"time"

	"scomconnector/poller/alert"
)

// maxExportBytes limits one export. A response between nodes holds 1 MiB, and the blocks are
// base64-encoded twice in it.
const maxExportBytes = 512 << 10

// NextNumber returns the number from which the copy of a node's entries continues, or 0 if there is
// no copy.
func (r *Record) NextNumber(node string) uint64 {
	if l := r.copies()[node]; l != nil {
		return l.snapshot.Load().next()
	}
	return 0
}

// ExportFrom returns this node's own entries from the given number on, as blocks. It returns about
// maxExportBytes at most, and reports whether there are more.
func (r *Record) ExportFrom(number uint64) (blocks []byte, more bool) {
	if r == nil {
		return nil, false
	}
	var decoder blockDecoder
	var encoder blockEncoder
	snap := r.local.snapshot.Load()

	for _, seg := range snap.segments {
		for _, blk := range seg.blocks {
			if blk.next() <= number {
				continue
			}
			if len(blocks)+blk.size > maxExportBytes && len(blocks) > 0 {
				return blocks, true
			}
			b, err := decoder.readBlock(&entrySource{blockHeader: blk.blockHeader, path: seg.path, offset: blk.offset})
			complete := true
			if err == nil && (blk.first < number || blk.size > maxExportBytes) {
				first := max(blk.first, number)
				var entries []Entry
				if entries, err = decoder.decode(&blk.blockHeader, b); err == nil {
					b, complete = encoder.encodeForExport(entries[first-blk.first:], first)
				}
			}
			if err == nil { // a corrupt block is skipped
				blocks = append(blocks, b...)
			} else {
				r.markLostUntil(blk.to.Time())
			}
			if !complete {
				return blocks, true
			}
		}
	}

	from := min(max(number, snap.first)-snap.first, uint64(len(snap.tail)))
	rest := snap.tail[from:]
	if len(rest) == 0 {
		return blocks, false
	}
	b, complete := encoder.encodeForExport(rest[:min(len(rest), entriesPerBlock)], snap.first+from)
	if len(blocks)+len(b) > maxExportBytes && len(blocks) > 0 {
		return blocks, true
	}
	return append(blocks, b...), !complete || len(rest) > entriesPerBlock
}

// encodeForExport encodes as many of the entries as fit into maxExportBytes, and reports whether
// those were all.
func (enc *blockEncoder) encodeForExport(entries []Entry, first uint64) (b []byte, complete bool) {
	for n := len(entries); ; n = max(n*maxExportBytes/len(b)*9/10, 1) { // this estimate usually fits at the second attempt
		b = enc.encode(nil, entries[:n], first)
		if len(b) <= maxExportBytes || n == 1 {
			return b, n == len(entries)
		}
	}
}

// Import adds blocks that another node has exported to the copy of its entries. It skips entries
// that the copy already has.
func (r *Record) Import(node string, blocks []byte) error {
	r.importMu.Lock()
	defer r.importMu.Unlock()
	nodeCopy := r.copies()[node]
	if nodeCopy == nil {
		nodeCopy = openNodeLog(r.cfg, node) // outside the lock, since Append must not wait for the disk
		r.mu.Lock()
		r.others[node] = nodeCopy
		r.mu.Unlock()
	}

	var decoder blockDecoder
	for len(blocks) > 0 {
		header, err := parseHeader(blocks)
		if err != nil || header.size > len(blocks) {
			return errCorruptBlock
		}
		entries, err := decoder.decode(&header, blocks[:header.size])
		if err != nil {
			return err
		}
		blocks = blocks[header.size:]

		if next := nodeCopy.snapshot.Load().next(); header.first < next {
			entries = entries[min(next-header.first, uint64(len(entries))):]
			header.first = next
		}
		for i := range entries {
			r.cfg.Cache.restore(&entries[i])
		}
		if err := nodeCopy.sealBeforeGap(header.first); err != nil {
			return err
		}
		nodeCopy.add(entries, header.first)
	}
	return nil
}

// sealBeforeGap seals the tail if the next entry, numbered first, does not follow it. That happens
// when the other node has restarted, or has lost or deleted entries.
func (l *nodeLog) sealBeforeGap(first uint64) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if v := l.snapshot.Load(); len(v.tail) > 0 && first > v.next() {
		return l.seal(min(len(v.tail), maxBlockEntries))
	}
	return nil
}

// NewestTime returns the time of the newest entry in the copy of a node's entries.
func (r *Record) NewestTime(node string) time.Time {
	l := r.copies()[node]
	if l == nil {
		return time.Time{}
	}
	v := l.snapshot.Load()
	at := alert.Millis(0)
	if n := len(v.tail); n > 0 {
		at = v.tail[n-1].At
	} else if n := len(v.segments); n > 0 {
		at = v.segments[n-1].newestTime()
	}
	return at.Time()
}
