package etcdnode

import (
	"context"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/poller/kit/retry"
)

// installNothing is the install function for a transaction that does not change the replica.
func installNothing(bool) error { return nil }

// txn commits ops, provided that this term holds the leader key and etcd has not lost an earlier
// commit. It retries until the outcome is known, or the term ends. install applies the transaction
// to the replica; see replica.applyLocalCommit.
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
		out, err := f.kv.Txn(ctx, []txnCondition{ifLeaderLease(t.lease)},
			[]txnOp{remove(keyLeader), put(keyHandover, value)}, []txnOp{get(keyHandover)})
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
