package raftnode

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/poller/kit/retry"
)

// watchCommits checks throughout the term that this leader can still commit. A leader whose disk
// hangs keeps its leadership, because heartbeats and Raft's VerifyLeader need no disk. If nothing
// was committed for a while, it commits a barrier. If no commit succeeds for the write timeout plus
// one write deadline, it hands over, or else fails the node.
func (t *term) watchCommits(ctx context.Context) {
	limit := t.cfg.writeTimeout() + t.cfg.WriteDeadline
	interval := t.cfg.WriteDeadline / 2
	lastProgress := time.Now()
	lastCommit := t.inst.raft.CommitIndex()
	for retry.Sleep(ctx, interval) {
		if commit := t.inst.raft.CommitIndex(); commit != lastCommit {
			lastProgress = time.Now()
			lastCommit = commit
			continue
		}

		barrierCtx, cancel := context.WithTimeout(ctx, interval)
		err := t.raft.awaitFuture(barrierCtx, t.inst.raft.Barrier(interval))
		cancel()
		t.observeProposal(err)
		if err == nil {
			lastProgress = time.Now()
			lastCommit = t.inst.raft.CommitIndex()
			continue
		}
		if ctx.Err() != nil || time.Since(lastProgress) < limit {
			continue
		}

		t.log.Error("this leader could not commit anything for too long: failing over",
			"for", roundedSince(lastProgress), "error", err)
		if target, _ := t.terms.Successor(); target != "" {
			handoverCtx, cancel := context.WithTimeout(ctx, lead.HandoverTimeout)
			err = t.terms.RequestHandover(handoverCtx, target, cluster.Reason{
				Cause: cluster.CauseDeliveryFailed,
				Text:  t.cfg.NodeID + " could not commit",
			})
			cancel()
			if err == nil || ctx.Err() != nil {
				return
			}
		}
		t.fail(fmt.Errorf("this leader has committed nothing for %v and could not fail over: %w",
			roundedSince(lastProgress), err))
		return
	}
}

// minSleep is the shortest pause before a check that is due.
const minSleep = 10 * time.Millisecond

// watchLease ends the term when no majority has responded for longer than the lease. Raft checks
// this too, but in the goroutine that writes to the disk. A leader with a hung disk and a cut link
// would keep leading beside a new one. The check runs when the last responses expire, and at every
// tick, because the set of voters may have changed.
func (t *term) watchLease(ctx context.Context) {
	limit := t.cfg.leaseLimit()
	for t.tickOrDeadline(ctx, checkInterval, t.lastQuorumAck().Add(limit)) {
		if time.Since(t.lastQuorumAck()) <= limit {
			continue
		}
		t.log.Warn("this node steps down as leader: no majority has responded, and raft has not noticed", "for", limit)
		t.drop("raft did not notice that its lease had expired")
		return
	}
}

// leaseLimit returns the time without a quorum after which watchLease acts. It lies halfway between
// the end of the lease and the first moment at which another node may lead, so that Raft notices
// first.
func (c Config) leaseLimit() time.Duration {
	lease := c.timing().lease
	if c.isPair() {
		return lease + claimDelay/2
	}
	return lease + (c.minSilenceBeforeVote()-lease)/2
}

// leaseShortfall returns how much sooner the member may vote for another leader than this node's
// Timing assumes. That happens while Timing is changed node by node. It is 0 in a pair, where no
// leader is elected without this node.
func (t *term) leaseShortfall(p *remote) time.Duration {
	theirs := Config{Timing: p.Status().Timing, Members: t.cfg.Members}
	if _, known := timings[theirs.Timing]; !known || t.pair != nil { // a member that has not responded has no Timing
		return 0
	}
	return max(0, t.cfg.leaseLimit()-theirs.leaseLimit())
}

// lastQuorumAck returns when the newest message that a majority has acknowledged was sent, or the
// start of the term. The acknowledgement of a member with a shorter Timing is backdated by its
// leaseShortfall.
func (t *term) lastQuorumAck() time.Time {
	var acks []time.Time
	now := time.Now()
	for _, s := range t.raft.servers() {
		if s.Suffrage != raft.Voter {
			continue
		}
		p := t.peers[string(s.ID)]
		if p == nil { // this node, or a voter that Members does not list
			acks = append(acks, now)
			continue
		}
		acks = append(acks, later(p.lastAck(), t.startedAt).Add(-t.leaseShortfall(p)))
	}
	if len(acks) == 0 {
		return t.startedAt
	}
	slices.SortFunc(acks, func(a, b time.Time) int { return b.Compare(a) })
	return acks[len(acks)/2]
}

func later(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }
