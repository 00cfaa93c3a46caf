package record

import (
	"cmp"
	"context"
	"slices"

	"scomconnector/poller/alert"
)

// InOrder calls visit for each entry of the records that was made in [from, to), oldest first, until
// visit returns false. Entries of the same millisecond have the same order on every node. visit must
// neither modify nor keep the entry. corrupt counts the blocks that could not be read.
//
// It decodes a block only once the earlier entries are visited, so it needs little memory.
func InOrder(ctx context.Context, records []*Record, from, to alert.Millis, visit func(e *Entry, node string) bool) (corrupt int, _ error) {
	type rankedSource struct {
		entrySource
		rank int // of its record and its node
	}
	var sources []rankedSource
	var nodes []string // by rank
	for _, r := range records {
		logs := r.allLogs()
		slices.SortFunc(logs, func(a, b *nodeLog) int { return cmp.Compare(a.node, b.node) })
		for _, l := range logs {
			for _, src := range l.appendSources(nil, from, to) {
				sources = append(sources, rankedSource{entrySource: src, rank: len(nodes)})
			}
			nodes = append(nodes, l.node)
		}
	}
	for i := range sources {
		if src := &sources[i]; src.tail != nil {
			src.from = slices.MinFunc(src.tail, func(a, b Entry) int { return cmp.Compare(a.At, b.At) }).At
		}
	}
	slices.SortFunc(sources, func(a, b rankedSource) int { return cmp.Compare(a.from, b.from) })

	var pending []rankedEntry // sorted
	var decoder blockDecoder
	// A year has so many entries that collecting their memory would take longer than decoding them.
	type buffer struct {
		entries []Entry
		to      alert.Millis
	}
	var buffers []buffer
	for i := range sources {
		if ctx.Err() != nil {
			return corrupt, ctx.Err()
		}
		src := &sources[i]
		if k := slices.IndexFunc(buffers, func(b buffer) bool { return b.to < src.from }); k >= 0 { // all its entries are visited
			decoder.spare = buffers[k].entries
			buffers = slices.Delete(buffers, k, k+1)
		}
		entries, err := decoder.entriesOf(&src.entrySource)
		if src.tail == nil {
			buffers = append(buffers, buffer{entries: entries, to: src.to})
		}
		if err != nil && fileExists(src.path) { // otherwise it was pruned in the meantime
			corrupt++
		}
		for k := range entries {
			if e := &entries[k]; from <= e.At && e.At < to {
				pending = append(pending, rankedEntry{at: e.At, rank: src.rank, Entry: e})
			}
		}

		nextFrom := to
		if i+1 < len(sources) {
			nextFrom = sources[i+1].from
		}
		slices.SortFunc(pending, compareRanked)
		visited := 0
		for ; visited < len(pending) && pending[visited].at < nextFrom; visited++ {
			if e := pending[visited]; !visit(e.Entry, nodes[e.rank]) {
				return corrupt, nil
			}
		}
		pending = slices.Delete(pending, 0, visited)
	}
	return corrupt, nil
}

type rankedEntry struct {
	*Entry
	at   alert.Millis // a copy, which is faster to sort by
	rank int
}

func compareRanked(a, b rankedEntry) int {
	if a.at != b.at {
		return cmp.Compare(a.at, b.at)
	}
	return cmp.Or(cmp.Compare(a.rank, b.rank), cmp.Compare(a.Number, b.Number))
}

// entriesOf returns all entries of a source.
func (d *blockDecoder) entriesOf(src *entrySource) ([]Entry, error) {
	if src.tail != nil {
		return src.tail, nil
	}
	b, err := d.readBlock(src)
	if err != nil {
		return nil, err
	}
	return d.decode(&src.blockHeader, b)
}
