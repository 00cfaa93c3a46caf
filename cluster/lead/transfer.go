package lead

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

const noSuccessorText = "no other member can become leader"

// Successor returns the member to hand over to, judged by the last known status, and prefers the
// Primary. If there is none, it returns the reason instead.
func (s *Server) Successor() (nodeID, why string) {
	why = noSuccessorText
	for _, id := range s.successors() {
		err := s.checkSuccessor(id)
		if err == nil {
			return id, ""
		}
		why = err.Error()
	}
	return "", why
}

// AwaitSuccessor is like Successor, but waits briefly for a member that is only behind. If there
// are several candidates, it picks one that responds now, because the Primary may be the leader
// that was lost a moment ago.
func (s *Server) AwaitSuccessor(ctx context.Context) (nodeID, whyNone string) {
	candidates := s.successors()
	why := noSuccessorText
	ctx, cancel := context.WithTimeout(ctx, HandoverTimeout/2)
	defer cancel()

	type result struct {
		rank int // index in candidates
		err  error
	}
	results := make(chan result, len(candidates))
	for i, id := range candidates {
		go func() {
			err := s.awaitEligible(ctx, id)
			if err == nil && len(candidates) > 1 {
				_, err = s.Backend.Call(ctx, id, peer.Request{Op: peer.OpStatus})
			}
			results <- result{rank: i, err: err}
		}()
	}

	best := len(candidates)
	var graceOver <-chan time.Time // limits the wait for a better candidate than best
	for range candidates {
		select {
		case r := <-results:
			switch {
			case r.err != nil:
				why = r.err.Error()
			case r.rank == 0:
				return candidates[0], ""
			default:
				best = min(best, r.rank)
				graceOver = time.After(pollInterval)
			}
		case <-graceOver:
			return candidates[best], ""
		}
	}
	if best < len(candidates) {
		return candidates[best], ""
	}
	return "", why
}

// successors returns the other members whose role lets them lead, the Primary first.
func (s *Server) successors() []string {
	var ids []string
	for _, m := range s.Members {
		switch {
		case m.NodeID == s.NodeID || m.Role == cluster.Witness:
		case m.Role == cluster.Primary:
			ids = slices.Insert(ids, 0, m.NodeID)
		default:
			ids = append(ids, m.NodeID)
		}
	}
	return ids
}

// LeavesLeadTo reports whether this node must let the member lead if it can. An older release stops
// at the data that this node writes as the leader, and the cluster would lose its standby. previous
// is the last leader, and cause is why its term ended. A leader that cannot deliver, or an
// operator, has chosen this node for a reason that this node must not overrule.
func (s *Server) LeavesLeadTo(member peer.Greeting, previous string, cause cluster.Cause) bool {
	wasChosen := cause == cluster.CauseDeliveryFailed || cause == cluster.CauseTransfer
	// A maintenance is committed only after its handover.
	isLeaving := cause == cluster.CauseStop || cause == cluster.CauseMaintenance
	hasLeft := isLeaving && member.NodeID == previous
	return member.IsOlder() && !wasChosen && !hasLeft &&
		slices.Contains(s.successors(), member.NodeID) && !s.State.InMaintenance(member.NodeID)
}

// checkSuccessor returns why the member cannot become the leader, or nil.
func (s *Server) checkSuccessor(nodeID string) error {
	if err := s.Backend.Stall(); err != nil { // a handover is a write, too
		return err
	}
	m, known := cluster.FindMember(s.Members, nodeID)
	switch {
	case !known:
		return notMemberError(nodeID)
	case nodeID == s.NodeID:
		return fmt.Errorf("%s is this node", nodeID)
	case m.Role == cluster.Witness:
		return fmt.Errorf("%s is a witness, which cannot become leader", nodeID)
	case s.State.InMaintenance(nodeID):
		return fmt.Errorf("%s is in maintenance: end that first", nodeID)
	}
	return s.Backend.CheckSuccessor(nodeID)
}

func notMemberError(nodeID string) error {
	return fmt.Errorf("%s is not a member: correct the name", nodeID)
}

// awaitEligible is like checkSuccessor, but for up to a second it refreshes the status of a member
// that seems to be behind. The known status can be half a second old, which means hundreds of
// entries, and the member is already catching up.
func (s *Server) awaitEligible(ctx context.Context, nodeID string) error {
	err := s.checkSuccessor(nodeID)
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	for errors.Is(err, ErrBehind) {
		if _, callErr := s.Backend.Call(ctx, nodeID, peer.Request{Op: peer.OpStatus}); callErr != nil {
			break
		}
		err = s.checkSuccessor(nodeID)
		if errors.Is(err, ErrBehind) && !retry.Sleep(ctx, pollInterval) {
			break
		}
	}
	return err
}

// HandOver makes the member the leader. This node's work must have stopped. If it succeeds, the
// term is over.
func (s *Server) HandOver(ctx context.Context, to string, why cluster.Reason) error {
	ctx, cancel := context.WithTimeout(ctx, HandoverTimeout)
	defer cancel()

	err := s.awaitEligible(ctx, to)
	if err == nil {
		if err = s.Backend.HandOver(ctx, to, why); err != nil {
			err = fmt.Errorf("fail over to %s: %w", to, err)
		}
	}

	if err == nil {
		s.Log.Info("planned failover", "to", to)
	}
	if s.OnHandover != nil {
		s.OnHandover(why.Cause, err)
	}
	return err
}

// Transfer hands leadership to the named node, and works on any node. See cluster.Coordinator.
func (s *Server) Transfer(ctx context.Context, nodeID string, why cluster.Reason) error {
	if _, ok := cluster.FindMember(s.Members, nodeID); !ok {
		return notMemberError(nodeID)
	}

	var lastErr error
	for {
		if s.IsLeader(nodeID) {
			return nil
		}
		if err := s.Backend.Stall(); err != nil {
			return err
		}

		before := s.State.Token()
		endedTerm, err := s.requestTransfer(ctx, nodeID, why)
		if err == nil {
			return s.AwaitTerm(ctx, nodeID, before, endedTerm)
		}
		if !errors.Is(err, cluster.ErrTermOver) {
			return err
		}
		lastErr = bestError(ctx, lastErr, err)
		if !retry.Sleep(ctx, retryInterval) {
			return noLeaderError(lastErr, ctx.Err())
		}
	}
}

// requestTransfer makes the leader hand over, whether that is this node or another. It returns the
// number of the ended term, or cluster.ErrTermOver if it found no term to end.
func (s *Server) requestTransfer(ctx context.Context, nodeID string, why cluster.Reason) (endedTerm uint64, err error) {
	if term := s.current.Load(); term != nil {
		return term.Token.Term, s.requestHandover(ctx, term, nodeID, why)
	}

	leader, ok := s.Backend.Leader()
	if !ok || leader == s.NodeID || s.State.Leader() != leader { // the start of its term is not committed here yet
		return 0, cluster.ErrTermOver
	}

	resp, err := s.Backend.Call(ctx, leader, peer.Request{Op: peer.OpTransfer, Target: nodeID, Reason: why})
	switch {
	case errors.Is(err, peer.ErrNotSent):
		return 0, s.notSentError(leader, err)
	case err == nil && resp.Fault == peer.FaultNotLeader:
		return 0, cluster.ErrTermOver
	case err != nil:
		return 0, fmt.Errorf("ask %s for a planned failover: %w", leader, err)
	case resp.Fault != "":
		return 0, errors.New(resp.Fault)
	}
	return resp.Term, nil
}

// RequestHandover hands this node's leadership over, and waits for the result. It returns
// cluster.ErrTermOver if this node is not running a term.
func (s *Server) RequestHandover(ctx context.Context, nodeID string, why cluster.Reason) error {
	if term := s.current.Load(); term != nil {
		return s.requestHandover(ctx, term, nodeID, why)
	}
	return cluster.ErrTermOver
}

func (s *Server) requestHandover(ctx context.Context, term *activeTerm, nodeID string, why cluster.Reason) error {
	if nodeID == s.NodeID && s.Backend.MayLead() {
		return cluster.ErrTermOver // it leads already, or is about to
	}
	if err := s.awaitEligible(ctx, nodeID); err != nil { // check first, so that the work is not stopped in vain
		return err
	}

	request := handoverRequest{ctx: ctx, to: nodeID, why: why, reply: make(chan error, 1)}
	select {
	case term.handovers <- request:
	case <-term.Ctx.Done():
		return cluster.ErrTermOver
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case err := <-request.reply:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

// AwaitTerm waits until a term of nodeID that is later than before is committed on this node. If
// another node begins a term after endedTerm, then nodeID was lost before it could lead, and
// AwaitTerm fails.
func (s *Server) AwaitTerm(ctx context.Context, nodeID string, before state.Token, endedTerm uint64) error {
	for {
		token := s.State.Token()
		leader := s.State.Leader()
		if token.Compare(before) > 0 && s.IsLeader(nodeID) {
			return nil
		}
		if token.Term > endedTerm && leader != nodeID {
			return fmt.Errorf("%s did not become leader, and %s is the leader now: check the log of %s", nodeID, leader, nodeID)
		}
		if !retry.Sleep(ctx, retryInterval/4) {
			return fmt.Errorf("wait for the first term of %s: %w", nodeID, ctx.Err())
		}
	}
}

// IsLeader reports whether nodeID leads as this node sees it, and the start of its term is
// committed on this node. If nodeID is this node, it must also be doing the leader's work.
func (s *Server) IsLeader(nodeID string) bool {
	if s.State.Leader() != nodeID {
		return false
	}
	if nodeID == s.NodeID {
		return s.Leading()
	}
	leader, ok := s.Backend.Leader()
	return ok && leader == nodeID
}
