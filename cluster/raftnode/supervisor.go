package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"scomconnector/cluster/lead"
)

// joinCheckInterval is the interval of the supervisor's checks while Raft does not run.
const joinCheckInterval = 100 * time.Millisecond

// task is a function that must run on the supervisor's goroutine.
type task struct {
	do   func() error
	done chan error // buffered, so that the supervisor never blocks
}

// supervisor starts, stops and replaces Raft once the node is open.
type supervisor struct {
	*common
	raft     *engine
	others   *contacts
	takeover *takeover

	tasks      chan task
	restarts   chan string   // the reason for a pending restart of Raft; has one slot
	serving    chan struct{} // a lock with one slot, held while terms are served
	justFormed atomic.Bool   // this node has formed the cluster, and has not led it yet

	offerFailedAt atomic.Pointer[time.Time] // when offerCloseRequests last failed; nil if it never has
}

// run is the supervisor's goroutine. It forms or joins a cluster, rejoins a newer epoch, takes
// over, and runs the tasks from submit.
func (s *supervisor) run(ctx context.Context) {
	daily := time.NewTicker(24 * time.Hour)
	defer daily.Stop()
	for ctx.Err() == nil && s.Failure() == nil { // after a failure, a half-wiped folder must not pass for an empty one
		if err := s.runDue(ctx); err != nil {
			if ctx.Err() == nil {
				s.fail(err)
			}
			return
		}

		select {
		case c := <-s.tasks:
			c.done <- c.do()
		case why := <-s.restarts:
			s.restartRaft(why) //nolint:errcheck // it has ended the node
		case <-time.After(s.untilTick(s.checkInterval())):
		case now := <-daily.C:
			s.folder.PruneArchives(now)
		case <-ctx.Done():
		}
	}
}

// checkInterval returns the pause between the supervisor's checks. It is shortest while Raft does
// not run, and longest on a single node.
func (s *supervisor) checkInterval() time.Duration {
	switch {
	case s.raft.inst.Load() == nil:
		return joinCheckInterval
	case len(s.peers) > 0:
		return checkInterval
	}
	return idleInterval
}

// runDue runs the supervisor's periodic checks once. An error is fatal to the node.
func (s *supervisor) runDue(ctx context.Context) error {
	if s.raft.inst.Load() == nil {
		return s.formOrWait()
	}
	if s.raft.diverged.Load() {
		s.log.Error("this node has applied what its leader does not have; archiving it and rejoining",
			"do", "nothing if nodes were restored from snapshots; otherwise report this as a bug")
		return s.archiveAndWipe()
	}
	if s.isAbandoned() {
		s.log.Info("the leader that added this node is unreachable and has sent nothing; waiting to be added again")
		return s.stopRaft()
	}

	if s.raft.isCatchingUp() {
		s.status.setSupervisor(phaseCatchingUp, "", "")
	} else {
		s.status.setSupervisor(phaseFollowing, "", "")
	}
	if err := s.finishCatchUp(); err != nil {
		return err
	}

	if winner, ok := s.others.higherEpoch(); ok && !s.takeover.mayOwnClaimAfter(ctx, winner.Status().Epoch) {
		if winner.Status().IsOlder() && s.raft.isSoleVoter() && s.mayLead() {
			return s.takeover.overruleOlderRelease(ctx, winner.NodeID)
		}
		return s.rejoin(ctx, winner.Status().Greeting)
	}
	if winner, ok := s.others.olderLeader(); ok && s.isLeaderless() {
		return s.rejoin(ctx, winner)
	}
	s.takeover.takeOverIfDue(ctx)
	return nil
}

// isLeaderless reports whether this node has had no leader for a while, and cannot elect itself. A
// leader would replace an older copy instead of rejoining it.
func (s *supervisor) isLeaderless() bool {
	_, hasLeader := s.raft.leader()
	return !hasLeader && !s.raft.isSoleVoter() &&
		time.Since(s.takeover.lastObservation().lastContact) >= olderCopyGracePeriod
}

// submit runs do on the supervisor's goroutine, and returns its error.
func (s *supervisor) submit(ctx context.Context, do func() error) error {
	c := task{do: do, done: make(chan error, 1)}
	select {
	case s.tasks <- c:
	case <-ctx.Done():
		return ctx.Err()
	case <-s.Failed:
		return s.Failure()
	case <-s.Closed:
		return lead.ErrClosed
	}
	return s.Await(ctx, c.done)
}

// dropTerm ends the term, if there is one, and requests a restart of Raft. It never blocks.
func (s *supervisor) dropTerm(why string) {
	s.raft.leadership.stop()
	select {
	case s.restarts <- why:
	default:
	}
}

// restartRaft replaces the Raft instance with a new one on the same store, which starts as a
// follower. If it returns an error, the node has failed or is closed.
func (s *supervisor) restartRaft(why string) error {
	s.status.setSupervisor(phaseRestarting, "", "")
	s.log.Warn("restarting raft", "reason", why)
	return s.withRaftStopped(func() error { return nil })
}

// withRaftStopped stops Raft, runs f while nothing uses the store, and restarts Raft unless the
// store is then empty. An error fails the node, unless the node was closed.
func (s *supervisor) withRaftStopped(f func() error) error {
	err := s.stopRaft()
	if err == nil {
		err = f()
	}
	if err == nil {
		var lastIndex uint64
		if lastIndex, err = s.folder.LastIndex(); err == nil && lastIndex > 0 {
			err = s.raft.start()
		}
	}
	if err != nil && !errors.Is(err, lead.ErrClosed) {
		s.fail(err)
	}
	return err
}

// stopRaft ends the term and stops Raft, and waits until neither uses the store or the state.
func (s *supervisor) stopRaft() error {
	s.raft.leadership.stop()
	select {
	case s.serving <- struct{}{}: // the term and its work have ended
		<-s.serving
	case <-s.Closed:
		return lead.ErrClosed
	}

	if i := s.raft.inst.Load(); i != nil {
		s.folder.CacheLastIndex(i.raft.LastIndex())
	}
	s.port.CloseRaft()
	if err := s.raft.stop(); err != nil {
		return fmt.Errorf("end raft: %w", err)
	}
	s.raft.inst.Store(nil)
	return s.folder.Store.FatalFault()
}
