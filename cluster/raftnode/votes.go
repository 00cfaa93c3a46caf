package raftnode

import (
	"cmp"
	"context"
	"errors"
	"strconv"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/poller/kit/retry"
)

// This file decides when this node grants its vote, and when it requests votes.

// filterVoteRequest sees each inbound request before Raft. It returns false if it has responded
// itself.
//
// A voter that has just started knows no leader, so Raft would vote for any candidate. But its
// previous process may just have renewed the lease of a leader that the candidate cannot reach, and
// two nodes would lead. The voter therefore denies votes until such a lease must have ended, except
// to the target of a leadership transfer.
func (e *engine) filterVoteRequest(inst *instance, rpc raft.RPC) (forRaft bool) {
	if e.cfg.Role == cluster.Witness && e.inst.Load() == inst { // Raft has started
		inst.observeVote(rpc)
	}
	if time.Since(inst.started) >= e.cfg.minSilenceBeforeVote() {
		return true
	}
	switch r := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		rpc.Respond(&raft.RequestPreVoteResponse{}, nil)
		return false
	case *raft.RequestVoteRequest:
		if !r.LeadershipTransfer {
			rpc.Respond(&raft.RequestVoteResponse{}, nil)
			return false
		}
	}
	return true
}

// observeVote lets a witness campaign soon if a candidate's log is older than its own. Perhaps no
// other node can win, and the witness can bring the others up to date.
func (i *instance) observeVote(rpc raft.RPC) {
	var term, index uint64
	switch r := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		term = r.LastLogTerm
		index = r.LastLogIndex
	case *raft.RequestVoteRequest:
		term = r.LastLogTerm
		index = r.LastLogIndex
	default:
		return
	}
	localTerm, err := strconv.ParseUint(i.raft.Stats()["last_log_term"], 10, 64)
	if err != nil {
		return
	}
	shorterInSameTerm := term == localTerm && index < i.raft.LastIndex()
	if term < localTerm || shorterInSameTerm {
		i.neededAt.Store(time.Now().UnixNano())
	}
}

// skipsCampaign is called before each outbound vote request, and reports whether to drop it. A
// witness first holds its request back for as long as the election lasts. If it dropped the request
// at once and then turned out to be needed, its next election would be up to two timeouts away.
func (e *engine) skipsCampaign(inst *instance) bool {
	for deadline := time.Now().Add(2 * e.timing.election); e.avoidsLeading(inst); {
		if e.cfg.Role != cluster.Witness || e.inst.Load() != inst || inst.raft.State() != raft.Candidate ||
			time.Now().After(deadline) {
			return true
		}
		select {
		case <-time.After(timerSlack):
		case <-inst.transport.done:
			return true
		}
	}
	return false
}

// avoidsLeading reports whether this node should not request votes now. A node that is stopping or
// has a failing store never should. A witness or a node in maintenance waits until it is clear that
// no other node leads.
func (e *engine) avoidsLeading(inst *instance) bool {
	// A vote is small, and may fit on a full disk where the TermStart does not. Such a node would
	// be elected again and again, and never lead.
	if e.leaving.Load() || e.folder.Store.CurrentFault() != nil {
		return true
	}
	if e.mayLead() || inst.raft == nil {
		return false
	}

	if time.Since(time.Unix(0, inst.neededAt.Load())) < 6*e.timing.election {
		// The others deny their votes until they miss the leader too.
		return time.Since(inst.raft.LastContact()) < timings[e.cfg.Timing].heartbeat+timerSlack
	}
	lastContact := cmp.Or(inst.raft.LastContact(), inst.started)
	return time.Since(lastContact) < 6*e.timing.election
}

// awaitFollowing waits until this node is not a candidate, as it may be between a restart and the
// leader's next heartbeat. It reports whether the node follows. A candidate ignores TimeoutNow, so
// a handover would cost the leader its term in vain.
func (e *engine) awaitFollowing(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, timings["relaxed"].heartbeat) // the leader may have any Timing
	defer cancel()
	inst := e.inst.Load()
	if inst == nil {
		return true // the greeting shows the leader that this node has no data
	}
	for inst.raft.State() == raft.Candidate {
		if !retry.Sleep(ctx, minSleep) {
			return false
		}
	}
	// A heartbeat changes the state from another goroutine. Raft's main goroutine leaves its
	// candidate loop only after it has received a request.
	return errors.Is(e.awaitFuture(ctx, inst.raft.VerifyLeader()), raft.ErrNotLeader)
}
