package etcdnode

import (
	"maps"
	"slices"
	"strings"

	"scomconnector/cluster/state"
)

// writeBatch collects the changes of a group of commands.
type writeBatch struct {
	term     *term
	extraOps []txnOp // operations that do not come from a part
	parts    []state.Part
	deltas   []encodedDelta
	rewrites []string // pipelines that are rewritten into a new store
}

// encodedDelta is one command's change to a pipeline's delivered map.
type encodedDelta struct {
	pipeline string
	content  []byte
	seq      uint64 // sequence number in its store
}

func (w *writeBatch) add(op state.Op, parts state.Parts) {
	for _, p := range parts {
		switch p.Kind {
		case state.PartDelta:
			w.deltas = append(w.deltas, encodedDelta{pipeline: p.Pipeline, content: state.EncodeDelta(op)})
		case state.PartBase:
			w.rewrites = append(w.rewrites, p.Pipeline)
		default:
			if !slices.Contains(w.parts, p) {
				w.parts = append(w.parts, p)
			}
		}
	}
}

// write writes the batch to etcd, and applies it to the replica. The positions of the pipelines and
// the deltas go last, so that after a crash between two transactions a position is never ahead of
// the recorded data.
func (w *writeBatch) write() error {
	t := w.term
	if len(w.parts)+len(w.deltas)+len(w.rewrites)+len(w.extraOps) == 0 {
		return nil // the commands were rejected, or changed nothing
	}

	stores, oldStores := w.assignStores()
	for _, name := range w.rewrites {
		if stores[name] != "" {
			if err := t.writeStore(name, stores[name]); err != nil {
				return err
			}
		}
	}

	earlier, last, installs := w.buildOps(stores, oldStores)
	watchSkipsStep := false // the watch will skip an earlier transaction, so its parts are installed with the last
	for _, step := range splitIntoTxns(earlier) {
		err := t.txn(step, func(unapplied bool) error {
			watchSkipsStep = watchSkipsStep || unapplied
			return nil
		})
		if err != nil {
			return err
		}
	}

	return t.txn(last, func(unapplied bool) error {
		t.draft.stores = stores
		for i := range installs {
			if st := &installs[i]; st.Part.Kind == state.PartOutbox && st.Content != nil {
				// A request that already existed keeps its position.
				st.Order = t.follower.replica.state.ExportPart(st.Part).Order
				if st.Order == 0 {
					st.Order = uint64(t.draft.commit.Mod)
				}
			}
		}
		switch err := t.draft.state.Install(pendingRequestParts(installs)...); {
		case err != nil:
			return err
		case unapplied:
			return t.install(installs, w.deltas, w.rewrites)
		case watchSkipsStep && len(w.rewrites) == 0: // after a rewrite, the watch triggers a reload instead
			return t.install(installs, nil, nil)
		}
		return nil
	})
}

// assignStores returns each pipeline's store after the batch, and the stores that the batch
// replaces. A rewritten pipeline that still exists gets a new store.
func (w *writeBatch) assignStores() (stores map[string]string, oldStores []string) {
	t := w.term
	stores = maps.Clone(t.draft.stores)
	for _, name := range w.rewrites {
		if old := stores[name]; old != "" {
			oldStores = append(oldStores, old)
			delete(stores, name)
		}
		if _, known := t.draft.state.Pipeline(name); known {
			t.txnCount++
			stores[name] = storeName(name, t.createRevision, t.txnCount)
		}
	}
	return stores, oldStores
}

// buildOps returns the operations for the earlier transactions and for the last one, and the parts
// to install in the replica. It adds new pipelines to stores, and numbers the deltas.
func (w *writeBatch) buildOps(
	stores map[string]string, oldStores []string,
) (earlier, last []txnOp, installs []state.Stored) {
	t := w.term
	last = append(last, w.extraOps...)
	for _, p := range w.parts {
		stored := t.draft.state.ExportPart(p)
		installs = append(installs, stored)
		if slices.Contains(w.rewrites, p.Pipeline) && p.Kind == state.PartParked {
			continue // writeStore has written it
		}
		write := put(partKey(p, stores[p.Pipeline]), stored.Content)
		switch {
		case p.Kind == state.PartPipeline && stored.Content != nil:
			if stores[p.Pipeline] == "" {
				stores[p.Pipeline] = p.Pipeline
			}
			info, _ := t.draft.state.Pipeline(p.Pipeline)
			write.value = pipelineValue{
				store:          stores[p.Pipeline],
				deliveredCount: info.Remembered,
				content:        stored.Content,
			}.encode()
		case stored.Content == nil:
			write = remove(write.key)
			if p.Kind == state.PartParked && stores[p.Pipeline] == "" {
				continue // it is deleted with its store
			}
		}
		last = append(last, write)
	}

	for i := range w.deltas {
		d := &w.deltas[i]
		store := stores[d.pipeline]
		t.lastDeltaSeq[store]++
		d.seq = t.lastDeltaSeq[store]
		last = append(last, put(deltaKey(store, d.seq), d.content))
	}
	for _, store := range oldStores {
		last = append(last, dropStore(store)...)
	}

	// A batch can exceed one transaction, for example a Commit with many parked entries, or a
	// Settle after which many completed requests expire. The surplus then goes into earlier
	// transactions, so a crash can leave the batch partly written. Writing those parts again is
	// harmless.
	if n := len(last) - maxTxnOps; n > 0 {
		slices.SortStableFunc(last, func(a, b txnOp) int { return writeOrder(a) - writeOrder(b) })
		earlier = last[:n]
		last = last[n:]
	}
	return earlier, last, installs
}

// writeOrder sorts the pipeline keys and deltas last, because they make the other writes take
// effect. It sorts the deletions of expired outcomes first. The rest of a Settle then fits into the
// last transaction (see maxNamesPerCommand), so a rejected request is deleted and parked atomically.
func writeOrder(o txnOp) int {
	if o.kind == opDelete && strings.HasPrefix(o.key, dirCompleted) {
		return -1
	}
	isPipelineOrDelta := strings.HasPrefix(o.key, dirPipeline) || strings.HasPrefix(o.key, dirDelta)
	if o.kind == opPut && isPipelineOrDelta {
		return 1
	}
	return 0
}

// writeStore writes a pipeline's delivered map and parked entries to a new store. The store takes
// effect only when the pipeline's key names it.
func (t *term) writeStore(name, store string) error {
	ops := putShards(t.draft.state, name, store)
	for _, e := range t.draft.state.ParkedList(name) {
		part := state.Part{Kind: state.PartParked, Pipeline: name, Key: e.Key}
		ops = append(ops, put(partKey(part, store), t.draft.state.ExportPart(part).Content))
	}
	for _, step := range splitIntoTxns(ops) {
		if err := t.txn(step, installNothing); err != nil {
			return err
		}
	}
	return nil
}

// install applies a written batch to the replica. The caller holds the replica's lock.
func (t *term) install(list []state.Stored, deltas []encodedDelta, rewrites []string) error {
	r := t.follower.replica
	for _, name := range rewrites {
		delete(r.deltas, r.stores[name])
		r.state.DropPipeline(name)
	}
	r.stores = maps.Clone(t.draft.stores)

	// Parked entries need their pipeline, which may be new.
	slices.SortStableFunc(list, func(a, b state.Stored) int { return int(a.Part.Kind) - int(b.Part.Kind) })
	if err := r.state.Install(list...); err != nil {
		return err
	}
	for _, d := range deltas {
		if err := r.state.InstallDelta(d.pipeline, d.content); err != nil {
			return err
		}
		r.recordDelta(t.draft.stores[d.pipeline], d.seq, len(d.content))
	}
	for _, name := range rewrites {
		if err := t.installRewritten(name); err != nil {
			return err
		}
	}
	return nil
}

// installRewritten copies a rewritten pipeline's data from the draft to the replica.
func (t *term) installRewritten(name string) error {
	r := t.follower.replica
	if _, known := t.draft.state.Pipeline(name); !known {
		return nil
	}
	for shard := range state.ShardCount {
		if b := t.draft.state.EncodeShard(name, uint8(shard)); b != nil {
			if err := r.state.InstallShard(name, b); err != nil {
				return err
			}
		}
	}

	var list []state.Stored
	for _, e := range t.draft.state.ParkedList(name) {
		list = append(list, t.draft.state.ExportPart(state.Part{Kind: state.PartParked, Pipeline: name, Key: e.Key}))
	}
	for _, o := range t.draft.state.SendRequests(name) {
		list = append(list, t.draft.state.ExportPart(state.Part{Kind: state.PartSendRequest, Pipeline: name, Key: o.Alert}))
	}
	return r.state.Install(list...)
}

// pendingRequestParts returns the pending close requests in list. A draft installs them again after
// they are written, because etcd's revisions determine their order.
func pendingRequestParts(list []state.Stored) (out []state.Stored) {
	for _, st := range list {
		if st.Part.Kind == state.PartOutbox {
			out = append(out, st)
		}
	}
	return out
}
