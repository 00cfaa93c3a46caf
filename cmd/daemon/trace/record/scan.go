package record

import (
	"cmp"
	"context"
	"os"
	"slices"
	"sync/atomic"

	"scomconnector/poller/alert"
)

// scan calls visit for each entry that matches the query's terms and time range, until visit
// returns false. It may skip entries without one of the neededOutcomes, and reuses the entry.
//
// It goes newest first, block by block, so the order across nodes is approximate. If ctx is done
// first, stoppedAt is how far back it got. corrupt counts the unreadable blocks.
func (r *Record) scan(ctx context.Context, q *Query, visit func(*Entry) bool) (stoppedAt alert.Millis, corrupt int) {
	match := newMatcher(q.Words)
	var decoder blockDecoder
	var e Entry // a copy, because a tail must not be modified
	for _, src := range r.sources(q.From, q.To) {
		if ctx.Err() != nil {
			return cmp.Or(src.to, 1), corrupt
		}
		entries := src.tail
		if entries == nil {
			b, err := decoder.readBlock(&src)
			if err == nil {
				entries, err = match.decodeMatching(&decoder, &src.blockHeader, b, q.neededOutcomes())
			}
			if err != nil {
				if fileExists(src.path) { // otherwise it was pruned in the meantime
					corrupt++
				}
				continue
			}
		}
		for i := len(entries) - 1; i >= 0; i-- {
			e = entries[i]
			from, to := e.timeSpan()
			isTooLate := q.To != 0 && from > q.To
			if isTooLate || to < q.From {
				continue
			}
			if src.tail != nil && !match.matches(&e) {
				continue
			}
			e.Node = src.node
			e.blockFirst = src.first
			if !visit(&e) {
				return 0, corrupt
			}
		}
	}
	return 0, corrupt
}

// entrySource is either a block on disk or, if tail is set, a tail in memory.
type entrySource struct {
	blockHeader
	markers *atomic.Pointer[markerList]
	path    string
	offset  int64
	node    string
	tail    []Entry
}

// sources returns the tails that have entries, and the blocks that may have entries in the time
// range, newest first. A zero to leaves the range open.
func (r *Record) sources(from, to alert.Millis) []entrySource {
	var sources []entrySource
	for _, l := range r.allLogs() {
		sources = l.appendSources(sources, from, to)
	}
	slices.SortStableFunc(sources, func(a, b entrySource) int { return cmp.Compare(b.to, a.to) })
	return sources
}

// appendSources appends the log's part of Record.sources.
func (l *nodeLog) appendSources(sources []entrySource, from, to alert.Millis) []entrySource {
	v := l.snapshot.Load()
	if n := len(v.tail); n > 0 { // a tail is ordered by its last entry, so the latest leader's comes first
		header := blockHeader{first: v.first, count: n}
		_, header.to = v.tail[n-1].timeSpan()
		sources = append(sources, entrySource{node: l.node, tail: v.tail, blockHeader: header})
	}
	for _, s := range v.segments {
		for _, b := range s.blocks {
			startsInTime := to == 0 || b.from <= to
			if b.to >= from && startsInTime {
				sources = append(sources, entrySource{
					blockHeader: b.blockHeader,
					markers:     b.markers,
					path:        s.path,
					offset:      b.offset,
					node:        l.node,
				})
			}
		}
	}
	return sources
}

// readBlock reads a block from disk and verifies it. The result is valid until the next call.
func (d *blockDecoder) readBlock(src *entrySource) ([]byte, error) {
	f, err := os.Open(src.path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	d.block = slices.Grow(d.block[:0], src.size)
	b := d.block[:src.size]
	if _, err := f.ReadAt(b, src.offset); err != nil {
		return nil, err
	}
	return b, verifyBlock(&src.blockHeader, b)
}
