package lead

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// Backend is the part of leading that differs between Raft and etcd. Its methods may be called
// concurrently.
type Backend interface {
	// MayLead reports whether this node may work as the leader: it is not a witness and not in maintenance.
	MayLead() bool
	// Leader returns the current leader as this node sees it, which may be this node.
	Leader() (nodeID string, known bool)
	// Stall returns why nothing can be committed at present, whichever node leads, or nil.
	Stall() error
	// CheckSuccessor returns why the member cannot succeed this node as the leader, or nil. The
	// error matches ErrBehind if the member only needs to catch up.
	CheckSuccessor(nodeID string) error
	// HandOver makes the member the leader. It is called after this node's work has stopped. If it
	// succeeds, this node's term is over.
	HandOver(ctx context.Context, nodeID string, why cluster.Reason) error
	// Call sends a request to a member. After peer.ErrNotSent, the request has had no effect.
	Call(ctx context.Context, nodeID string, r peer.Request) (peer.Response, error)
}

// ErrBehind is wrapped by CheckSuccessor for a member that lacks only the newest changes.
var ErrBehind = errors.New("wait until it has caught up")

const (
	// retryInterval is the pause before a request that found no leader is retried.
	retryInterval = 20 * time.Millisecond
	// pollInterval is the pause between checks of a condition that changes without a signal.
	pollInterval = 50 * time.Millisecond
	// restartDelay is the pause after work that returned sooner than this, and after a failed
	// handover. Without it, a fault that ends the work at once on every node would pass leadership
	// around in a tight loop.
	restartDelay = 2 * time.Second
	// Work that does not stop is logged after stopWarningDelay, and fails the node after
	// stopTimeout. A node that has failed or is closed waits abandonDelay more for the work.
	stopWarningDelay = 10 * time.Second
	stopTimeout      = time.Minute
	abandonDelay     = 3 * time.Second
	// HandoverTimeout limits a handover with all its steps.
	HandoverTimeout = 5 * time.Second
)

// Server runs the terms of one node, one after the other. It must not be copied.
type Server struct {
	NodeID  string
	Members []cluster.Member // including this node
	State   *state.State
	Log     hclog.Logger
	Backend Backend
	// WaitForTick blocks until Backend.MayLead should be checked again. It returns false if ctx has
	// ended.
	WaitForTick func(ctx context.Context) bool
	*Lifetime                   // the node's lifetime
	Fail        func(err error) // fails the node, through the backend
	// OnHandover, if not nil, is called with the result of each handover by this node.
	OnHandover func(cause cluster.Cause, err error)

	current atomic.Pointer[activeTerm] // nil between terms
}

// ErrClosed is returned by a node that has been closed.
var ErrClosed = errors.New("the node was closed")

// Term is a period of leadership that this node's backend has won. Its start is already committed.
type Term struct {
	Ctx     context.Context // ends when leadership does
	Token   state.Token
	Propose func(ctx context.Context, op state.Op) (state.Result, error) // see cluster.Term
	// Stop stops the work gracefully and makes Serve return, although this node still leads.
	Stop <-chan struct{}
}

// activeTerm is the term that Serve is running.
type activeTerm struct {
	Term
	handovers chan handoverRequest
	leading   atomic.Bool // the leader's work is running
}

// handoverRequest is a request for a handover, sent to the goroutine that runs Serve.
type handoverRequest struct {
	ctx   context.Context // the caller's context
	to    string
	why   cluster.Reason
	reply chan error // buffered, so that respond never blocks
}

// respond sends the result to the caller. It does nothing if r is nil.
func (r *handoverRequest) respond(err error) {
	if r != nil {
		r.reply <- err
	}
}

// work is one call of the lead function.
type work struct {
	ctx      context.Context
	cancel   context.CancelFunc
	started  time.Time
	finish   chan struct{} // see cluster.Term
	returned chan struct{} // closed when lead has returned and err is set
	err      error
}

// Serve runs lead for as long as the term lasts, restarts it as needed, and hands over on request.
// It returns when the term is over, ctx ends or t.Stop is signalled. In the last two cases this
// node may still lead. The result is false if lead hangs and was abandoned; the process must then
// exit.
func (s *Server) Serve(ctx context.Context, t Term, lead func(context.Context, cluster.Term) error) (returned bool) {
	term := &activeTerm{Term: t, handovers: make(chan handoverRequest)}
	s.current.Store(term)
	defer s.current.Store(nil)

	for t.Ctx.Err() == nil {
		mayLead := s.Backend.MayLead()
		w := s.startWork(term, mayLead, lead)

		var request *handoverRequest
		var stopped, returnedEarly bool
		select {
		case <-t.Ctx.Done():
		case <-ctx.Done():
		case <-t.Stop:
			stopped = true
		case received := <-term.handovers:
			request = &received
		case <-w.returned:
			returnedEarly = true
		case <-s.watchMayLead(w.ctx, mayLead):
		}

		if !s.stopWork(term, w) {
			request.respond(cluster.ErrTermOver)
			return false
		}

		switch {
		case stopped, t.Ctx.Err() != nil, ctx.Err() != nil:
			request.respond(cluster.ErrTermOver)
			return true
		case request != nil:
			request.respond(s.HandOver(request.ctx, request.to, request.why))
		case returnedEarly && mayLead == s.Backend.MayLead():
			s.handleEarlyReturn(ctx, t, w)
		}
	}
	return true
}

// startWork runs lead in a goroutine. If this node may not do the leader's work, it runs
// idleUntilSuccessor instead.
func (s *Server) startWork(term *activeTerm, mayLead bool, lead func(context.Context, cluster.Term) error) *work {
	if !mayLead {
		lead = s.idleUntilSuccessor
	}

	w := &work{started: time.Now(), finish: make(chan struct{}), returned: make(chan struct{})}
	w.ctx, w.cancel = context.WithCancel(term.Ctx)
	term.leading.Store(mayLead)
	go func() {
		w.err = lead(w.ctx, cluster.Term{Token: term.Token, Propose: term.Propose, Finish: w.finish})
		close(w.returned)
	}()
	return w
}

// stopWork lets the work finish gracefully, then cancels its context and waits for it. It returns
// false if the work hangs.
func (s *Server) stopWork(term *activeTerm, w *work) (returned bool) {
	term.leading.Store(false)  // Leading must report false before the work is signalled to stop
	if term.Ctx.Err() == nil { // nothing can be finished once the term is lost
		close(w.finish)
		select {
		case <-w.returned:
		case <-time.After(cluster.FinishTimeout):
		case <-term.Ctx.Done():
		}
	}

	w.cancel()
	if !s.awaitReturn(w) {
		return false
	}
	if w.err != nil {
		s.Log.Debug("the work of the term has ended", "error", w.err)
	}
	return true
}

// awaitReturn waits for the work to return, and reports whether it did. It fails the node if the
// work hangs.
func (s *Server) awaitReturn(w *work) (returned bool) {
	warn := time.AfterFunc(stopWarningDelay, func() {
		s.Log.Error("the work of the last term has not stopped; the next term waits for it", "since", stopWarningDelay)
	})
	defer warn.Stop()

	select {
	case <-w.returned:
		return true
	case <-time.After(stopTimeout):
		s.Fail(fmt.Errorf("the work of the last term has not ended within %v: it hangs", stopTimeout))
	case <-s.Failed:
	case <-s.Closed:
	}

	select {
	case <-w.returned:
		return true
	case <-time.After(abandonDelay):
		s.Log.Error("the work of the last term is left behind: it hangs", "after", abandonDelay)
		return false
	}
}

// watchMayLead returns a channel that is closed when Backend.MayLead no longer returns mayLead, for
// example because this node enters maintenance.
func (s *Server) watchMayLead(ctx context.Context, mayLead bool) <-chan struct{} {
	changed := make(chan struct{})
	go func() { // ends with the work
		for s.Backend.MayLead() == mayLead {
			if !s.WaitForTick(ctx) {
				return
			}
		}
		close(changed)
	}()
	return changed
}

// idleUntilSuccessor replaces the leader's work on a witness and on a node in maintenance. It
// returns when another node can become the leader.
func (s *Server) idleUntilSuccessor(ctx context.Context, t cluster.Term) error {
	for {
		if to, _ := s.Successor(); to != "" {
			return nil
		}
		select {
		case <-t.Finish: // there is nothing to finish
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(pollInterval):
		}
	}
}

// handleEarlyReturn handles work that returned while this node still leads. It hands over if there
// is a successor. Otherwise Serve restarts the work.
func (s *Server) handleEarlyReturn(ctx context.Context, t Term, w *work) {
	termCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(t.Ctx, cancel)()

	mayLead := s.Backend.MayLead()
	if time.Since(w.started) < restartDelay && mayLead && !retry.Sleep(termCtx, restartDelay) {
		return
	}

	to, whyNone := s.AwaitSuccessor(termCtx)
	if to == "" {
		if mayLead {
			s.Log.Warn("the work of this term ended early and no other node can take over: starting it again",
				"error", w.err, "reason", whyNone)
		} else {
			retry.Sleep(termCtx, pollInterval) // a successor that has just stopped still seems eligible, and fails at once
		}
		return
	}

	why := cluster.Reason{Cause: cluster.CauseDeliveryFailed, Text: s.NodeID + " could not do the work"}
	if m, _ := cluster.FindMember(s.Members, s.NodeID); m.Role == cluster.Witness {
		why = cluster.Reason{Cause: cluster.CauseWitness, Text: s.NodeID + " is a witness"}
	} else if !mayLead {
		why = cluster.Reason{Cause: cluster.CauseMaintenance, Text: s.NodeID + " is in maintenance"}
	}
	if err := s.HandOver(ctx, to, why); err != nil && t.Ctx.Err() == nil { // not termCtx, which a successful handover ends
		s.Log.Warn("the work of this term ended early, and the planned failover failed", "to", to, "error", err)
		retry.Sleep(termCtx, restartDelay)
	}
}

// Leading reports whether this node is doing the leader's work.
func (s *Server) Leading() bool {
	term := s.current.Load()
	return term != nil && term.leading.Load()
}
