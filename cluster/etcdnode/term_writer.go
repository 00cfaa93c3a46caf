package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// proposal is a job for the writer: a command to commit, or a resignation.
type proposal struct {
	op      state.Op
	data    []byte              // the encoded command
	resign  *handoverValue      // set instead of op for a resignation
	claimed atomic.Bool         // for a resignation; set by the writer to begin it, or by the caller to withdraw it
	reply   chan proposalResult // capacity 1; receives the outcome once the writer has taken the proposal
	result  state.Result        // the draft's result, until the reply is sent
}

type proposalResult struct {
	result state.Result
	err    error
}

func newProposal(token state.Token, op state.Op) (*proposal, error) {
	data, err := state.Encode(state.Command{Token: token, Op: op})
	if err != nil {
		return nil, fmt.Errorf("propose: %w", err)
	}
	return &proposal{op: op, data: data, reply: make(chan proposalResult, 1)}, nil
}

// maxCommandsPerTxn limits how many commands share a transaction. Each has at most 64 KiB.
const maxCommandsPerTxn = 8

// runWriter is the goroutine that commits the term's commands. It writes waiting commands together.
// In between, it folds deltas and reverts external changes.
func (t *term) runWriter() {
	defer close(t.writerDone)
	moreRetired := t.writeRetired()
	for t.deadline.ctx.Err() == nil {
		var p *proposal
		if t.folding == nil {
			select {
			case p = <-t.proposals:
			case <-moreRetired:
				moreRetired = t.writeRetired()
				continue
			case <-t.revertSignal:
				t.revertExternalChanges()
				continue
			case <-t.deadline.ctx.Done():
				return
			}
		} else {
			select {
			case p = <-t.proposals:
			default:
			}
		}

		if p != nil {
			t.writeGrouped(p)
		}
		if t.folding == nil {
			t.folding = t.dueFold()
		}
		if t.folding != nil && t.deadline.ctx.Err() == nil {
			t.foldStep()
		}
	}
}

// writeGrouped writes p, together with any waiting commands that may share its transaction.
func (t *term) writeGrouped(p *proposal) {
	var group []*proposal
	for p != nil {
		if p.resign != nil || needsOwnTxn(p.op) {
			if len(group) > 0 {
				t.write(group, nil)
			}
			if p.resign != nil {
				if p.claimed.CompareAndSwap(false, true) {
					p.reply <- proposalResult{err: t.writeResignation(*p.resign)}
				}
				return
			}
			t.write([]*proposal{p}, nil)
			return
		}
		group = append(group, p)
		p = nil
		if len(group) < maxCommandsPerTxn {
			select {
			case p = <-t.proposals:
			default:
			}
		}
	}
	t.write(group, nil)
}

// needsOwnTxn reports whether op may rewrite a whole pipeline, or write many parts.
func needsOwnTxn(op state.Op) bool {
	switch op.(type) {
	case state.Commit, state.Accept, state.SetConfig, state.SetMaintenance, state.SetManagementGroup:
		return false
	}
	return true
}

// write commits the proposals together with the extra operations, and sends their replies. It ends
// the term if the commit fails.
func (t *term) write(proposals []*proposal, extra []txnOp) {
	var err error
	if t.deadline.ctx.Err() != nil {
		err = cluster.ErrTermOver
	} else if err = t.draft.catchUp(); err == nil {
		err = t.applyAndWrite(proposals, extra)
	}
	for _, p := range proposals {
		p.reply <- proposalResult{result: p.result, err: err}
	}
	if err != nil && !errors.Is(err, cluster.ErrTermOver) && t.deadline.ctx.Err() == nil {
		t.follower.log.Error("stepping down as leader: a commit could not be written", "error", err)
		t.deadline.stop(err) // the draft is now ahead of etcd
	}
}

func (t *term) applyAndWrite(proposals []*proposal, extra []txnOp) error {
	batch := writeBatch{term: t, extraOps: extra}
	for _, p := range proposals {
		res, parts, err := t.draft.state.Apply(0, 0, p.data)
		if err != nil {
			return err
		}
		p.result = res
		batch.add(p.op, parts)
	}
	return batch.write()
}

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

	stores := maps.Clone(t.draft.stores)
	var oldStores []string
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

// buildOps returns the operations for the earlier transactions and for the last one, and the parts
// to install in the replica. It adds new pipelines to stores, and numbers the deltas.
func (w *writeBatch) buildOps(stores map[string]string, oldStores []string) (earlier, last []txnOp, installs []state.Stored) {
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
			write.value = pipelineValue{store: stores[p.Pipeline], deliveredCount: info.Remembered, content: stored.Content}.encode()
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

	// A Commit with many parked entries, or a Settle with many requests, can exceed one
	// transaction. Recording these twice is harmless, so they go first.
	if n := len(last) - maxTxnOps; n > 0 {
		slices.SortStableFunc(last, func(a, b txnOp) int { return writeOrder(a) - writeOrder(b) })
		earlier = last[:n]
		last = last[n:]
	}
	return earlier, last, installs
}

// writeOrder sorts the pipeline keys and deltas last, because they make the other writes take
// effect.
func writeOrder(o txnOp) int {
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

// pendingRequestParts returns the pending close requests in list. A draft must get them from etcd,
// which assigns their order.
func pendingRequestParts(list []state.Stored) (out []state.Stored) {
	for _, st := range list {
		if st.Part.Kind == state.PartOutbox {
			out = append(out, st)
		}
	}
	return out
}

// installNothing is the install function for a transaction that does not change the replica.
func installNothing(bool) error { return nil }

// txn commits ops, provided that this term holds the leader key and no other commit has intervened.
// It retries until the outcome is known, or the term ends. install applies the transaction to the
// replica; see replica.applyLocalCommit.
func (t *term) txn(ops []txnOp, install func(unapplied bool) error) error {
	f := t.follower
	t.txnCount++
	commitID := encodeJSON(commitValue{Term: t.createRevision, Count: t.txnCount})
	then := append(slices.Clone(ops), put(keyCommit, commitID))
	for {
		done, err := t.attemptTxn(then, commitID, install)
		if done {
			return err
		}
		if err != nil {
			f.log.Debug("a transaction has an unknown outcome: retrying", "error", err)
			if !retry.Sleep(t.deadline.ctx, txnRetryDelay) {
				return fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, context.Cause(t.deadline.ctx))
			}
		}
	}
}

// attemptTxn sends a transaction once. done means that the outcome is final. Otherwise the caller
// should retry, and err is the reason for an unknown outcome, if any.
func (t *term) attemptTxn(then []txnOp, commitID []byte, install func(unapplied bool) error) (done bool, err error) {
	f := t.follower
	select {
	case f.loadLock <- struct{}{}:
		defer func() { <-f.loadLock }()
	case <-t.deadline.ctx.Done():
		return false, context.Cause(t.deadline.ctx)
	}

	guard := []txnCondition{ifLeaderLease(t.lease), ifModifiedAt(keyCommit, modRevision(t.draft.commit))}
	sent := time.Now()
	out, err := f.kv.Txn(t.deadline.ctx, guard, then, []txnOp{get(keyLeader), get(keyCommit)})
	t.onTxnDone(time.Since(sent))
	switch {
	case err != nil:
		return false, err
	case out.OK:
		return true, t.finishCommit(out.Revision, commitID, install)
	}

	leader := out.Found[0]
	commit := out.Found[1]
	switch {
	case commit != nil && string(commit.Value) == string(commitID): // an earlier attempt was applied
		return true, t.finishCommit(commit.Mod, commitID, install)
	case leaseOf(leader) != t.lease:
		t.deadline.stop(errLeaderKeyLost)
		return true, cluster.ErrTermOver
	case commit != nil && commit.Mod < modRevision(t.draft.commit):
		f.recordRollback(t.token.Epoch.Number)
		t.deadline.stop(errHistoryDiverged)
		return true, cluster.ErrTermOver
	}

	// The commit key was changed externally. Retry on top of its new version.
	t.onExternalChange([]string{keyCommit})
	t.draft.commit = commit
	return false, nil
}

// finishCommit updates the draft and the replica after etcd has committed a transaction at rev.
func (t *term) finishCommit(rev int64, commitID []byte, install func(unapplied bool) error) error {
	commit := &keyValue{Key: keyCommit, Value: commitID, Mod: rev}
	t.draft.commit = commit
	reused, err := t.follower.replica.applyLocalCommit(rev, commit, install)
	if reused {
		t.follower.recordRollback(t.token.Epoch.Number)
	}
	t.follower.recordRevision(rev)
	return err
}

// writeResignation deletes the leader key, after the term's work has returned. If the outcome is
// unknown, it ends the term too, because another node may already lead.
func (t *term) writeResignation(handover handoverValue) error {
	f := t.follower
	value := encodeJSON(handover)
	t.resigning.Store(true)
	// Detach from the term's context. The watch may report the deletion before the response
	// arrives, which ends the term.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(t.deadline.ctx), lead.HandoverTimeout)
	defer cancel()
	for {
		out, err := f.kv.Txn(ctx, []txnCondition{ifLeaderLease(t.lease)}, []txnOp{remove(keyLeader), put(keyHandover, value)}, []txnOp{get(keyHandover)})
		if err != nil {
			if !retry.Sleep(ctx, txnRetryDelay) {
				t.deadline.stop(err)
				return fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, err)
			}
			continue
		}

		appliedEarlier := !out.OK && out.Found[0] != nil && string(out.Found[0].Value) == string(value)
		if !out.OK && !appliedEarlier {
			t.deadline.stop(errLeaderKeyLost)
			return cluster.ErrTermOver
		}
		t.deadline.stop(errResigned)
		return nil
	}
}
