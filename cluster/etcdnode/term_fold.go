package etcdnode

import (
	"maps"
	"slices"

	"scomconnector/cluster/state"
)

// A store's deltas are folded into its base when they reach foldAtDeltas or foldAtBytes.
const (
	foldAtDeltas         = 128
	foldAtBytes          = 1 << 20
	maxShardsPerFoldStep = 16
)

// fold is a rewrite of one store's base, done a few shards at a time between commands. The new
// shards may include deltas that were added after the fold began, which is safe because deltas can
// be applied twice. The folded deltas are deleted only at the end, so an interrupted fold does no
// harm.
type fold struct {
	pipeline, store string
	lastSeq         uint64 // the last delta that existed when the fold began
	nextShard       int
}

// dueFold returns a new fold for a store that has too many deltas, or nil.
func (t *term) dueFold() *fold {
	r := t.follower.replica
	r.mu.Lock()
	defer r.mu.Unlock()
	for name, store := range t.draft.stores {
		seqs := r.deltas[store]
		bytes := 0
		for _, size := range seqs {
			bytes += size
		}
		if len(seqs) >= foldAtDeltas || bytes >= foldAtBytes {
			return &fold{pipeline: name, store: store, lastSeq: slices.Max(slices.Collect(maps.Keys(seqs)))}
		}
	}
	return nil
}

// foldStep writes the next shards of the current fold. After the last shard, it deletes the folded
// deltas.
func (t *term) foldStep() {
	current := t.folding
	if t.draft.stores[current.pipeline] != current.store {
		t.folding = nil // the pipeline has moved to another store
		return
	}
	if current.nextShard == state.ShardCount {
		t.folding = nil
		deleteDeltas := txnOp{
			kind:     opDeleteRange,
			key:      deltaKey(current.store, 0),
			rangeEnd: deltaKey(current.store, current.lastSeq+1),
		}
		t.stopOnError(t.txn([]txnOp{deleteDeltas}, func(bool) error {
			maps.DeleteFunc(t.follower.replica.deltas[current.store], func(seq uint64, _ int) bool {
				return seq <= current.lastSeq
			})
			return nil
		}))
		return
	}

	var ops []txnOp
	size := 0
	for ; current.nextShard < state.ShardCount && len(ops) < maxShardsPerFoldStep &&
		size < maxTxnBytes; current.nextShard++ {
		key := shardKey(current.store, current.nextShard)
		if b := t.draft.state.EncodeShard(current.pipeline, uint8(current.nextShard)); b != nil {
			ops = append(ops, put(key, b))
			size += len(b)
		} else {
			ops = append(ops, remove(key))
		}
	}
	t.stopOnError(t.txn(ops, installNothing))
}

// stopOnError ends the term if err is not nil, because the outcome of the write is then unknown.
func (t *term) stopOnError(err error) {
	if err != nil && t.deadline.ctx.Err() == nil {
		t.deadline.stop(err)
	}
}
