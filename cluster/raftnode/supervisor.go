package raftnode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"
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
}

// run is the supervisor's goroutine. It forms or joins a cluster, rejoins a newer epoch, takes
// over, and runs the tasks from submit.
func (k *supervisor) run(ctx context.Context) {
	daily := time.NewTicker(24 * time.Hour)
	defer daily.Stop()
	for ctx.Err() == nil && k.Failure() == nil { // after a failure, a half-wiped folder must not pass for an empty one
		if err := k.runDue(ctx); err != nil {
			if ctx.Err() == nil {
				k.fail(err)
			}
			return
		}

		select {
		case c := <-k.tasks:
			c.done <- c.do()
		case why := <-k.restarts:
			k.restartRaft(why) //nolint:errcheck // it has ended the node
		case <-time.After(k.untilTick(k.checkInterval())):
		case now := <-daily.C:
			k.folder.PruneArchives(now)
		case <-ctx.Done():
		}
	}
}

// checkInterval returns the pause between the supervisor's checks. It is shortest while Raft does
// not run, and longest on a single node.
func (k *supervisor) checkInterval() time.Duration {
	switch {
	case k.raft.inst.Load() == nil:
		return joinCheckInterval
	case len(k.peers) > 0:
		return checkInterval
	}
	return idleInterval
}

// runDue runs the supervisor's periodic checks once. An error is fatal to the node.
func (k *supervisor) runDue(ctx context.Context) error {
	if k.raft.inst.Load() == nil {
		return k.formOrWait()
	}
	if k.raft.diverged.Load() {
		k.log.Error("this node has applied what its leader does not have; archiving it and rejoining",
			"do", "nothing if nodes were restored from snapshots; otherwise report this as a bug")
		return k.archiveAndWipe()
	}
	if k.isAbandoned() {
		k.log.Info("the leader that added this node is unreachable and has sent nothing; waiting to be added again")
		return k.stopRaft()
	}

	if k.raft.isCatchingUp() {
		k.status.setSupervisor(phaseCatchingUp, "", "")
	} else {
		k.status.setSupervisor(phaseFollowing, "", "")
	}
	if err := k.finishCatchUp(); err != nil {
		return err
	}

	if winner, ok := k.others.higherEpoch(); ok && !k.takeover.mayOwnClaimAfter(ctx, winner.Status().Epoch) {
		return k.rejoin(ctx, winner.Status().Greeting)
	}
	if winner, ok := k.others.olderLeader(); ok && k.isLeaderless() {
		return k.rejoin(ctx, winner)
	}
	k.takeover.takeOverIfDue(ctx)
	return nil
}

// isLeaderless reports whether this node has had no leader for a while, and cannot elect itself. A
// leader would replace an older copy instead of rejoining it.
func (k *supervisor) isLeaderless() bool {
	_, hasLeader := k.raft.leader()
	return !hasLeader && !k.raft.isSoleVoter() && time.Since(k.takeover.lastObservation().lastContact) >= olderCopyGracePeriod
}

// submit runs do on the supervisor's goroutine, and returns its error.
func (k *supervisor) submit(ctx context.Context, do func() error) error {
	c := task{do: do, done: make(chan error, 1)}
	select {
	case k.tasks <- c:
	case <-ctx.Done():
		return ctx.Err()
	case <-k.Failed:
		return k.Failure()
	case <-k.Closed:
		return errClosed
	}
	return k.Await(ctx, c.done)
}

// dropTerm ends the term, if there is one, and requests a restart of Raft. It never blocks.
func (k *supervisor) dropTerm(why string) {
	k.raft.leadership.stop()
	select {
	case k.restarts <- why:
	default:
	}
}

// restartRaft replaces the Raft instance with a new one on the same store, which starts as a
// follower. If it returns an error, the node has failed or is closed.
func (k *supervisor) restartRaft(why string) error {
	k.status.setSupervisor(phaseRestarting, "", "")
	k.log.Warn("restarting raft", "reason", why)
	return k.withRaftStopped(func() error { return nil })
}

// withRaftStopped stops Raft, runs f while nothing uses the store, and restarts Raft unless the
// store is then empty. An error fails the node, unless the node was closed.
func (k *supervisor) withRaftStopped(f func() error) error {
	err := k.stopRaft()
	if err == nil {
		err = f()
	}
	if err == nil {
		var lastIndex uint64
		if lastIndex, err = k.folder.LastIndex(); err == nil && lastIndex > 0 {
			err = k.raft.start()
		}
	}
	if err != nil && !errors.Is(err, errClosed) {
		k.fail(err)
	}
	return err
}

// stopRaft ends the term and stops Raft, and waits until neither uses the store or the state.
func (k *supervisor) stopRaft() error {
	k.raft.leadership.stop()
	select {
	case k.serving <- struct{}{}: // the term and its work have ended
		<-k.serving
	case <-k.Closed:
		return errClosed
	}

	if i := k.raft.inst.Load(); i != nil {
		k.folder.CacheLastIndex(i.raft.LastIndex())
	}
	k.port.CloseRaft()
	if err := k.raft.stop(); err != nil {
		return fmt.Errorf("end raft: %w", err)
	}
	k.raft.inst.Store(nil)
	return k.folder.Store.FatalFault()
}
