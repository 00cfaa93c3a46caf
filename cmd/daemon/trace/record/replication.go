package record

import (
	"cmp"
	"errors"
	"math"
	"path/filepath"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/lists"
)

// MaxExportBytes limits one export. A response between nodes holds 1 MiB, and the blocks are
// base64-encoded twice in it.
const MaxExportBytes = 512 << 10

// maxRuns limits the runs of one log in Holdings. Each start of a node begins a run.
const maxRuns = 100

// Holdings describes the entries that a record has, so that another node can send the others. Those
// include the entries of third nodes, and its own entries from before the loss of a disk.
type Holdings struct {
	Runs map[string][]Run `json:"runs"` // by node, in ascending order
	// Since is the time before which the record would delete a log's oldest entries again.
	Since alert.Millis `json:"since"`
}

// Run is a range of consecutive numbers of entries. To is not part of it.
type Run struct {
	From uint64 `json:"from"`
	To   uint64 `json:"to"`
}

// Part is a block with entries of one node.
type Part struct {
	Node  string `json:"node"`
	Block []byte `json:"block"`
}

// Holdings returns what the record has.
func (r *Record) Holdings() Holdings {
	held := Holdings{Runs: map[string][]Run{}, Since: alert.MillisOf(time.Now().Add(-r.cfg.Retention))}
	if r.MayBeFull() {
		held.Since = math.MaxInt64
	}
	for _, l := range r.allLogs() {
		runs := r.runsOf(l)
		if excess := len(runs) - maxRuns; excess > 0 { // gives up the oldest holes
			runs[excess].From = runs[0].From
			runs = runs[excess:]
		}
		held.Runs[l.node] = runs
	}
	return held
}

// runsOf returns the numbers that a log has. This node's own log also has all future numbers.
func (r *Record) runsOf(l *nodeLog) (runs []Run) {
	var all []Run
	for _, src := range l.sourcesByNumber() {
		all = append(all, Run{From: src.first, To: src.next()})
	}
	if l == r.local {
		all = append(all, Run{From: r.firstNumber, To: math.MaxUint64})
		slices.SortFunc(all, func(a, b Run) int { return cmp.Compare(a.From, b.From) })
	}
	for _, run := range all {
		if last := len(runs) - 1; last >= 0 && run.From <= runs[last].To {
			runs[last].To = max(runs[last].To, run.To)
		} else {
			runs = append(runs, run)
		}
	}
	return runs
}

// sourcesByNumber returns the log's blocks and its tail, in the order of their numbers.
func (l *nodeLog) sourcesByNumber() []entrySource {
	sources := l.appendSources(nil, 0, 0)
	slices.SortFunc(sources, func(a, b entrySource) int { return cmp.Compare(a.first, b.first) })
	return sources
}

// firstMissing returns the first numbers of a block that the runs lack. From is not less than To if
// they lack none.
func firstMissing(runs []Run, h *blockHeader) Run {
	missing := Run{From: h.first, To: h.next()}
	for _, run := range runs {
		if run.From > missing.From {
			missing.To = min(missing.To, run.From)
			break
		}
		missing.From = max(missing.From, run.To)
	}
	return missing
}

// Export returns entries that another node's record lacks, and reports whether there are more. It
// subtracts their size from room, which starts at MaxExportBytes for each response.
func (r *Record) Export(held Holdings, room *int) (parts []Part, more bool) {
	var decoder blockDecoder
	var encoder blockEncoder
	for _, l := range r.allLogs() {
		runs := held.Runs[l.node]
		for _, src := range l.sourcesByNumber() {
			missing := firstMissing(runs, &src.blockHeader)
			isOldest := len(runs) > 0 && missing.From < runs[0].From
			if missing.From >= missing.To || isOldest && src.to < held.Since {
				continue
			}
			b, complete, err := exportRun(&decoder, &encoder, &src, missing)
			if err != nil { // a corrupt block is skipped
				continue
			}
			if *room < MaxExportBytes && len(b) > *room {
				return parts, true
			}
			*room -= len(b) + len(l.node) + partOverheadBytes
			parts = append(parts, Part{Node: l.node, Block: b})
			if !complete {
				return parts, true
			}
		}
	}
	return parts, false
}

// partOverheadBytes is the size of an empty Part in JSON.
const partOverheadBytes = 24

// exportRun returns a block with as many of the wanted entries of a source as fit into an export, and
// reports whether those were all.
func exportRun(decoder *blockDecoder, encoder *blockEncoder, src *entrySource, wanted Run) (b []byte, complete bool, err error) {
	entries := src.tail
	if entries == nil {
		b, err = decoder.readBlock(src)
		isWhole := wanted == Run{From: src.first, To: src.next()}
		if err != nil || isWhole && len(b) <= MaxExportBytes {
			return slices.Clone(b), true, err
		}
		if entries, err = decoder.decode(&src.blockHeader, b); err != nil {
			return nil, false, err
		}
	}
	b, complete = encoder.encodeForExport(entries[wanted.From-src.first:wanted.To-src.first], wanted.From)
	return b, complete, nil
}

// encodeForExport encodes as many of the entries as fit into MaxExportBytes, and reports whether
// those were all.
func (enc *blockEncoder) encodeForExport(entries []Entry, first uint64) (b []byte, complete bool) {
	for n := len(entries); ; n = max(n*MaxExportBytes/len(b)*9/10, 1) { // this estimate usually fits at the second attempt
		b = enc.encode(nil, entries[:n], first)
		if len(b) <= MaxExportBytes || n == 1 {
			return b, n == len(entries)
		}
	}
}

// Import adds a part that another node has exported. It skips the entries that the record has.
func (r *Record) Import(part Part) error {
	header, err := parseHeader(part.Block)
	if err != nil || filepath.Base(part.Node) != part.Node {
		return errCorruptBlock
	}
	var decoder blockDecoder
	entries, err := decoder.decode(&header, part.Block)
	if err != nil {
		return err
	}

	r.importMu.Lock()
	defer r.importMu.Unlock()
	l := r.logOf(part.Node)
	missing := firstMissing(r.runsOf(l), &header)
	if missing.From >= missing.To {
		return nil
	}
	entries = entries[missing.From-header.first : missing.To-header.first]
	if r.cfg.Cache != nil {
		for i := range entries {
			r.cfg.Cache.restore(&entries[i])
		}
	}

	switch {
	case missing.From < l.snapshot.Load().first:
		l.mu.Lock()
		defer l.mu.Unlock()
		return l.writeBlock(entries, missing.From)
	case l == r.local: // the first save has not renumbered the log yet
		return errNotRenumbered
	}
	if err := l.sealBeforeGap(missing.From); err != nil {
		return err
	}
	l.add(entries, missing.From)
	return nil
}

var errNotRenumbered = errors.New("this node's own log is not ready for earlier entries")

// logOf returns a node's log, which it creates if necessary. The caller holds r.importMu.
func (r *Record) logOf(node string) *nodeLog {
	if node == r.cfg.Node {
		return r.local
	}
	l := r.copies()[node]
	if l == nil {
		l = openNodeLog(r.cfg, node) // outside the lock, since Append must not wait for the disk
		r.mu.Lock()
		r.others[node] = l
		r.mu.Unlock()
	}
	return l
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

// LastBefore returns the time of a node's last entry before a crash at about the given time, or zero.
// It looks only at whole blocks, since a restart ends a block.
func (r *Record) LastBefore(node string, at alert.Millis) (last alert.Millis) {
	for _, src := range r.sources(0, at) {
		if src.node == node && src.to <= at {
			last = max(last, src.to)
		}
	}
	return last
}

// MissingNode names a node whose entries after a given time are not available.
type MissingNode struct {
	Node  string
	After time.Time // zero if none of its entries is available
}

// NewestTime returns the time of a node's newest entry, or zero.
func (r *Record) NewestTime(node string) time.Time {
	l, found := lists.Find(r.allLogs(), func(l *nodeLog) bool { return l.node == node })
	if !found {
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
