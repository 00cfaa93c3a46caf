package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

const (
	// proposeRetryInterval is the pause before a proposal that was not accepted is retried.
	proposeRetryInterval = 20 * time.Millisecond
	// enqueueTimeout is how long a proposal waits for Raft's loop before ctx is checked again.
	enqueueTimeout = 500 * time.Millisecond
)

// propose commits op with this term's token. See cluster.Term.
func (t *term) propose(ctx context.Context, op state.Op) (state.Result, error) {
	if err := t.awaitVotersSupport(ctx, op); err != nil {
		return state.Result{}, fmt.Errorf("propose: %w", err)
	}
	data, err := state.Encode(state.Command{Token: t.token, Op: op})
	if err != nil {
		return state.Result{}, fmt.Errorf("propose: %w", err)
	}

	for {
		if t.ctx.Err() != nil {
			return state.Result{}, cluster.ErrTermOver
		}
		if ctx.Err() != nil {
			return state.Result{}, fmt.Errorf("propose: %w", ctx.Err())
		}
		f := t.inst.raft.Apply(data, enqueueTimeout)
		err := t.raft.awaitFuture(ctx, f)
		t.observeProposal(err)
		switch {
		case err == nil:
			applied := f.Response().(applyResult)
			if applied.err != nil {
				return state.Result{}, fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, applied.err)
			}
			return applied.result, nil
		case errors.Is(err, raft.ErrNotLeader):
			return state.Result{}, cluster.ErrTermOver
		case errors.Is(err, raft.ErrEnqueueTimeout), errors.Is(err, raft.ErrLeadershipTransferInProgress):
			// Nothing was appended: Raft's loop was busy, or a handover is in progress that may
			// still fail.
			retry.Sleep(ctx, proposeRetryInterval)
		default:
			return state.Result{}, fmt.Errorf("%w: %w", cluster.ErrUnknownOutcome, err)
		}
	}
}

// stuckTransfer detects a leadership transfer that Raft never finishes (hashicorp/raft#696). Raft
// then keeps leading, but rejects all proposals for ever.
type stuckTransfer struct {
	mu    sync.Mutex // guards since
	since time.Time  // the first of the current run of rejections; zero if there is none
}

// observe takes the result of a proposal, and reports whether Raft is stuck. A transfer normally
// succeeds or fails within one election timeout, so three are enough.
func (s *stuckTransfer) observe(err error, election time.Duration) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !errors.Is(err, raft.ErrLeadershipTransferInProgress) {
		s.since = time.Time{}
		return false
	}
	if s.since.IsZero() {
		s.since = time.Now()
	}
	return time.Since(s.since) > 3*election
}

const transferStuck = "a planned failover has not finished, and raft accepts no proposals until it does"

// observeProposal drops the term and restarts Raft if a transfer is stuck.
func (t *term) observeProposal(err error) {
	if t.stuck.observe(err, t.timing.election) {
		t.drop(transferStuck)
	}
}
