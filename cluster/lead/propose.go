package lead

import (
	"context"
	"errors"
	"fmt"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// Propose commits op, and works on any node. See cluster.Coordinator.
func (s *Server) Propose(ctx context.Context, op state.Op) (state.Result, error) {
	data, err := state.Encode(state.Command{Op: op}) // without a token: the leader stamps it
	if err != nil {
		return state.Result{}, fmt.Errorf("propose: %w", err)
	}

	var lastErr error
	for {
		if err := s.Backend.Stall(); err != nil {
			return state.Result{}, err
		}
		res, err := s.tryPropose(ctx, op, data)
		if !errors.Is(err, cluster.ErrTermOver) && !errors.Is(res.Err, cluster.ErrTermOver) {
			return res, err
		}
		lastErr = bestError(ctx, lastErr, err)
		if err := s.WaitToRetry(ctx); err != nil {
			return state.Result{}, noLeaderError(lastErr, err)
		}
	}
}

// notSentError explains why a request did not reach the leader. It matches cluster.ErrTermOver, so
// that the request is retried.
func (s *Server) notSentError(leader string, err error) error {
	m, _ := cluster.FindMember(s.Members, leader)
	m.NodeID = leader // Members may lack it
	return errors.Join(cluster.ErrTermOver, peer.ExplainUnreachable(m, err).LeaderStall(leader))
}

// bestError returns the error of the newest attempt, unless ctx has ended. An attempt that was cut
// short shows only a timeout, so the previous error says more.
func bestError(ctx context.Context, previous, newest error) error {
	if retry.IsContextDone(ctx) && previous != nil {
		return previous
	}
	return newest
}

// noLeaderError returns the error for a request that no leader has accepted. If the last attempt
// could not connect to a known leader, the error includes that cause as a cluster.Stall.
func noLeaderError(lastErr, waitErr error) error {
	if stall, ok := errors.AsType[cluster.Stall](lastErr); ok {
		return fmt.Errorf("%w: %w: %w", cluster.ErrNoLeader, stall, waitErr)
	}
	return fmt.Errorf("%w: %w", cluster.ErrNoLeader, waitErr)
}

// WaitToRetry pauses before the next attempt. It returns an error if ctx ends, or if the node has
// failed or is closed.
func (s *Server) WaitToRetry(ctx context.Context) error {
	select {
	case <-s.Failed:
		return s.Failure()
	case <-s.Closed:
		return ErrClosed
	default:
	}
	if !retry.Sleep(ctx, retryInterval) {
		return ctx.Err()
	}
	return nil
}

// tryPropose makes one attempt, locally or by forwarding to the leader. ErrTermOver, as the error
// or in the result, means that nothing changed and that the command may be retried.
func (s *Server) tryPropose(ctx context.Context, op state.Op, data []byte) (state.Result, error) {
	if term := s.current.Load(); term != nil {
		return term.Propose(ctx, op)
	}

	leader, ok := s.Backend.Leader()
	if !ok || leader == s.NodeID {
		return state.Result{}, cluster.ErrTermOver
	}
	resp, err := s.Backend.Call(ctx, leader, peer.Request{Op: peer.OpPropose, Command: data})
	switch {
	case errors.Is(err, peer.ErrNotSent):
		return state.Result{}, s.notSentError(leader, err)
	case err != nil:
		return state.Result{}, fmt.Errorf("%w: forward to %s: %w", cluster.ErrUnknownOutcome, leader, err)
	}
	return resp.Result(leader, op)
}

// HandleRequest serves a proposal or a handover request that the member from has forwarded.
func (s *Server) HandleRequest(ctx context.Context, from string, r peer.Request) peer.Response {
	term := s.current.Load()
	switch {
	case term == nil:
		return peer.Response{Fault: peer.FaultNotLeader}
	case r.Op == peer.OpTransfer:
		return peer.Response{Fault: peer.FaultOf(s.requestHandover(ctx, term, r.Target, r.Reason)), Term: term.Token.Term}
	}
	return s.ProposeForwarded(ctx, from, r.Command, term.Propose)
}
