package raftnode

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/poller/kit/retry"
)

// timerSlack is how late a timer may fire before the delay counts as a pause of this process.
const timerSlack = 50 * time.Millisecond

// watchLeaderSilence makes Raft notice a silent leader as soon as the heartbeat timeout has passed.
// Raft itself checks at random intervals of one to two timeouts, to keep candidates apart, and so
// takes 0.9 s where 0.5 s would do. With a witness only one candidate is left, so no randomness is
// needed.
//
// No election starts before the heartbeat timeout, so the leader survives the same pauses as with
// plain Raft.
func (e *engine) watchLeaderSilence(inst *instance) {
	timeout := e.timing.heartbeat
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	due := time.Now().Add(timeout)
	pacedAsLeader := false
	for {
		select {
		case <-inst.done:
			return
		case <-timer.C:
		}
		if leads := inst.raft.State() == raft.Leader; leads != pacedAsLeader {
			e.paceHeartbeats(inst, leads)
			pacedAsLeader = leads
		}

		now := time.Now()
		silence := now.Sub(inst.raft.LastContact())
		next := timeout
		switch {
		case inst.raft.State() != raft.Follower || inst.catchingUp.Load():
		case silence < timeout:
			next = timeout - silence
		case now.Sub(due) > timerSlack:
			next = timerSlack // a heartbeat may have arrived while this process was paused
		default:
			e.triggerHeartbeatTimer(inst)
		}
		due = now.Add(next)
		timer.Reset(next)
	}
}

// keepHeartbeats triggers heartbeats during the term whenever a majority has acknowledged none for
// heartbeatInterval. Raft itself waits for up to a fifth of its heartbeat timeout, which cannot be
// shorter than the lease, and starts waiting only after the last response.
func (t *term) keepHeartbeats(ctx context.Context) {
	for wait := t.timing.heartbeatInterval; retry.Sleep(ctx, wait); {
		wait = t.timing.heartbeatInterval - time.Since(t.lastQuorumAck())
		if wait < minSleep {
			t.raft.triggerHeartbeatTimer(t.inst)
			wait = t.timing.heartbeatInterval
		}
	}
}

// triggerHeartbeatTimer makes a leader send heartbeats at once, and a follower check its leader's
// silence at once. Raft does both when its heartbeat timeout is shortened.
func (e *engine) triggerHeartbeatTimer(inst *instance) {
	inst.reloadMu.Lock()
	defer inst.reloadMu.Unlock()
	c := inst.raft.ReloadableConfig()
	longer := c
	longer.HeartbeatTimeout = c.HeartbeatTimeout + time.Microsecond
	longer.ElectionTimeout = c.ElectionTimeout + time.Microsecond
	if err := errors.Join(inst.raft.ReloadConfig(longer), inst.raft.ReloadConfig(c)); err != nil {
		e.log.Debug("raft keeps to its own timers", "error", err)
	}
}

// paceHeartbeats lengthens a leader's timeouts so that it sends no more heartbeats than
// heartbeatInterval needs, and restores them on a follower. Raft sends five to ten heartbeats per
// timeout, which is most of an idle node's cost. The followers' timeouts are not affected.
func (e *engine) paceHeartbeats(inst *instance, leads bool) {
	if inst.catchingUp.Load() {
		return
	}
	inst.reloadMu.Lock()
	defer inst.reloadMu.Unlock()
	c := inst.raft.ReloadableConfig()
	c.HeartbeatTimeout = e.timing.heartbeat
	c.ElectionTimeout = e.timing.election
	if leads {
		c.HeartbeatTimeout = max(c.HeartbeatTimeout, 5*e.timing.heartbeatInterval)
		c.ElectionTimeout = max(c.ElectionTimeout, 5*e.timing.heartbeatInterval)
	}
	if err := inst.raft.ReloadConfig(c); err != nil {
		e.log.Debug("raft keeps its pace", "error", err)
	}
}
