package etcdnode

import (
	"maps"
	"slices"
	"strings"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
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
		deleteDeltas := txnOp{kind: opDeleteRange, key: deltaKey(current.store, 0), rangeEnd: deltaKey(current.store, current.lastSeq+1)}
		t.stopOnError(t.txn([]txnOp{deleteDeltas}, func(bool) error {
			maps.DeleteFunc(t.follower.replica.deltas[current.store], func(seq uint64, _ int) bool { return seq <= current.lastSeq })
			return nil
		}))
		return
	}

	var ops []txnOp
	size := 0
	for ; current.nextShard < state.ShardCount && len(ops) < maxShardsPerFoldStep && size < maxTxnBytes; current.nextShard++ {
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

// queueRevert makes the writer revert keys that were changed externally.
func (t *term) queueRevert(keys []string) {
	t.mu.Lock()
	t.keysToRevert = append(t.keysToRevert, keys...)
	t.mu.Unlock()
	retry.Wake(t.revertSignal)
}

// revertExternalChanges overwrites the externally changed keys with this node's version.
func (t *term) revertExternalChanges() {
	t.mu.Lock()
	keys := t.keysToRevert
	t.keysToRevert = nil
	t.mu.Unlock()

	batch := writeBatch{term: t}
	control := t.follower.replica.controlKeys()
	for _, key := range keys {
		dir, rest, _ := strings.Cut(key, "/")
		switch machine, retired := t.follower.cfg.Machines.FindRetired(rest); {
		case dir+"/" == dirRetired && retired:
			batch.extraOps = append(batch.extraOps, putRetired(machine)...)
		case key == keyCluster && control.cluster != nil:
			batch.extraOps = append(batch.extraOps, put(key, control.cluster.Value))
		case key == keyEpoch && control.epoch != nil:
			batch.extraOps = append(batch.extraOps, put(key, control.epoch.Value))
		case dir+"/" == dirBase, dir+"/" == dirDelta, dir+"/" == dirParked:
			store, _, ok := cutLast(rest)
			if name := pipelineOf(t.draft.stores, store); ok && name != "" && !slices.Contains(batch.rewrites, name) {
				batch.rewrites = append(batch.rewrites, name)
				batch.parts = append(batch.parts, state.Part{Kind: state.PartPipeline, Pipeline: name})
			}
		default:
			if p, err := state.ParsePart(key); err == nil && !slices.Contains(batch.parts, p) {
				batch.parts = append(batch.parts, p)
			} else if err != nil && !isControlKey(key) {
				batch.extraOps = append(batch.extraOps, remove(key))
			}
		}
	}

	t.stopOnError(batch.write())
}

func cutLast(s string) (before, after string, ok bool) {
	i := strings.LastIndexByte(s, '/')
	if i < 0 {
		return s, "", false
	}
	return s[:i], s[i+1:], true
}
