package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// txnRetryDelay is the pause before a transaction that got no response is retried.
const txnRetryDelay = 20 * time.Millisecond

// Propose commits op, from any node; see cluster.Coordinator.
func (n *Node) Propose(ctx context.Context, op state.Op) (state.Result, error) {
	if a, ok := op.(state.Accept); ok {
		return n.accept(ctx, a)
	}
	return n.terms.Propose(ctx, op)
}

// Transfer hands leadership to the named node, from any node; see cluster.Coordinator.
func (n *Node) Transfer(ctx context.Context, nodeID string, why cluster.Reason) error {
	return n.terms.Transfer(ctx, nodeID, why)
}

// accept stores a close request as its own key, which needs no leader. Two nodes may accept the
// same request at once. It is then carried out twice, but the second time changes nothing, because
// the alert's state in SCOM is read first.
func (n *Node) accept(ctx context.Context, q state.Accept) (state.Result, error) {
	res, err := n.putRequest(ctx, q)
	if err == nil && res.ID == q.Request.ID {
		n.follower.missingRequests.addAccepted(q.Request)
	}
	return res, err
}

// putRequest writes the request's key, unless its ID or Idempotency-Key is known, or the outbox is
// full. It retries until ctx ends, but gives up if etcd rejects writes and no attempt is in doubt.
func (n *Node) putRequest(ctx context.Context, accept state.Accept) (state.Result, error) {
	part := state.StoredRequest(accept.Request)
	id := accept.Request.ID
	inDoubt := false // a transaction with an unknown outcome was sent
	for {
		if knownID, known := n.replica.state.FindRequest(accept.Request); known {
			return state.Result{ID: knownID}, nil
		}
		if !n.replica.state.HasSpaceFor(accept) && !inDoubt {
			return state.Result{Err: state.ErrOutboxFull}, nil
		}

		// Without contact, a transaction would only have an unknown outcome.
		if k := n.replica.controlKeys(); k.synced && k.cluster != nil && n.contact.isCurrent() {
			completedKey := state.Part{Kind: state.PartCompleted, Request: id}.String()
			parkedKey := state.Part{Kind: state.PartParkedRequest, Request: id}.String()
			key := part.Part.String()
			out, err := n.kv.Txn(ctx, []txnCondition{ifModifiedAt(keyCluster, k.cluster.Mod), ifCreatedAt(key, 0),
				ifCreatedAt(completedKey, 0), ifCreatedAt(parkedKey, 0)},
				[]txnOp{put(key, part.Content)}, []txnOp{get(keyCluster)})
			if err != nil {
				inDoubt = inDoubt || stallForError(err, n.cfg).Text == ""
			} else if out.OK {
				n.replica.awaitRevision(ctx, out.Revision)
				return state.Result{ID: id}, nil
			} else if modRevision(out.Found[0]) == k.cluster.Mod { // an earlier attempt was applied
				return state.Result{ID: id}, nil
			}
		}

		if s := n.contact.stall(); s.Text != "" && !inDoubt {
			return state.Result{}, s
		}
		if err := n.terms.WaitToRetry(ctx); err != nil {
			if inDoubt {
				return state.Result{}, fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, err)
			}
			return state.Result{}, fmt.Errorf("%w: %w", cluster.ErrNoLeader, err)
		}
	}
}

// awaitRevisionTimeout limits the wait for the watch to deliver a write that etcd has accepted.
const awaitRevisionTimeout = 2 * time.Second

// awaitRevision waits briefly until the replica includes rev, so that the next read on this node
// returns the request that it has just accepted.
func (r *replica) awaitRevision(ctx context.Context, rev int64) {
	ctx, cancel := context.WithTimeout(ctx, awaitRevisionTimeout)
	defer cancel()
	for r.controlKeys().revision < rev && retry.Sleep(ctx, 2*time.Millisecond) {
	}
}

// propose commits op under this term's token. A split op ends at the first piece that is rejected.
// The earlier pieces stay committed, and change nothing if the caller repeats them.
func (t *term) propose(ctx context.Context, op state.Op) (state.Result, error) {
	// Some pieces may name only entries that are already gone. ErrNotFound is reported only if no
	// piece found any.
	var res state.Result
	for i, piece := range splitOp(op) {
		r, err := t.proposeOne(ctx, piece)
		isRejected := r.Err != nil && !errors.Is(r.Err, state.ErrNotFound)
		if err != nil || isRejected {
			return r, err
		}
		if i == 0 || r.Err == nil {
			res = r
		}
	}
	return res, nil
}

func (t *term) proposeOne(ctx context.Context, op state.Op) (state.Result, error) {
	p, err := newProposal(t.token, op)
	if err != nil {
		return state.Result{}, err
	}
	select {
	case t.proposals <- p:
	case <-t.deadline.ctx.Done():
		return state.Result{}, cluster.ErrTermOver
	case <-ctx.Done():
		return state.Result{}, fmt.Errorf("propose: %w", ctx.Err())
	}
	select {
	case reply := <-p.reply:
		return reply.result, reply.err
	case <-ctx.Done():
		return state.Result{}, fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, ctx.Err())
	}
}

// maxNamesPerCommand limits the requests or entries that one command names, so that its changes
// normally fit into one transaction.
const maxNamesPerCommand = 25

// splitOp splits an op that names many requests or entries into independent pieces.
func splitOp(op state.Op) []state.Op {
	var out []state.Op
	switch op := op.(type) {
	case state.Settle:
		for list := range slices.Chunk(op.Results, maxNamesPerCommand) {
			out = append(out, state.Settle{Results: list, At: op.At})
		}
	case state.Begin:
		for list := range slices.Chunk(op.Requests, maxNamesPerCommand) {
			out = append(out, state.Begin{Requests: list})
		}
	case state.Unpark:
		for list := range slices.Chunk(op.Keys, maxNamesPerCommand) {
			out = append(out, state.Unpark{Pipeline: op.Pipeline, Keys: list})
		}
	case state.Retry:
		for list := range slices.Chunk(op.IDs, maxNamesPerCommand) {
			out = append(out, state.Retry{IDs: list, MaxEntries: op.MaxEntries, MaxBytes: op.MaxBytes})
		}
	case state.Discard:
		for list := range slices.Chunk(op.IDs, maxNamesPerCommand) {
			out = append(out, state.Discard{IDs: list})
		}
	}
	if len(out) == 0 {
		return []state.Op{op}
	}
	return out
}
