package raftnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

var _ cluster.MemberAdmin = (*Node)(nil)

// TakeOver makes this node the leader by force. See cluster.MemberAdmin.
func (n *Node) TakeOver(ctx context.Context, by string, force bool) error {
	preview := n.takeoverPreview()
	if !preview.Possible {
		if n.hasLeader() {
			return fmt.Errorf("%w: %s", cluster.ErrLeaderAlive, preview.Rejection)
		}
		return errors.New(preview.Rejection)
	}
	if len(preview.Warnings) > 0 && !force {
		return fmt.Errorf("%w: %s", cluster.ErrForceRequired, strings.Join(preview.Warnings, "; "))
	}
	if err := n.checkNoLeader(ctx); err != nil {
		return err
	}

	before := n.state.Token()
	err := n.supervisor.submit(ctx, func() error {
		next, err := n.takeover.claimForOperator(ctx, n.others.highestEpoch()+1, force)
		if err != nil {
			return err
		}
		return n.takeover.beginEpoch(next, cluster.Reason{Cause: cluster.CauseTakeover, Text: "requested by " + by})
	})
	if err != nil {
		return err
	}
	return n.awaitLocalTerm(ctx, before)
}

// awaitLocalTerm waits until this node leads a term that is later than before. It ends this node's
// maintenance, since no other node could do the leader's work. On a witness it waits until the
// witness has handed over.
func (n *Node) awaitLocalTerm(ctx context.Context, before state.Token) error {
	ctx, cancel := context.WithTimeout(ctx, leadTimeout)
	defer cancel()
	for {
		t := n.term.Load()
		if n.cfg.Role == cluster.Witness {
			if leader, ok := n.raft.leader(); ok && leader.NodeID != n.cfg.NodeID && n.terms.IsLeader(leader.NodeID) &&
				n.state.Token().Compare(before) > 0 {
				return nil
			}
		} else if t != nil && t.token.Compare(before) > 0 {
			if !n.state.InMaintenance(n.cfg.NodeID) {
				if n.terms.Leading() {
					return nil
				}
			} else if _, err := t.propose(ctx, state.SetMaintenance{
				Node:   n.cfg.NodeID,
				Author: "takeover",
				At:     time.Now().UTC(),
			}); err != nil {
				return fmt.Errorf("end the maintenance of this node: %w", err)
			}
		}

		if err := n.Failure(); err != nil {
			return err
		}
		if !retry.Sleep(ctx, proposeRetryInterval) {
			return fmt.Errorf("this node has taken over but is not the leader yet: %w", ctx.Err())
		}
	}
}

// hasLeader reports whether this node knows of a leader, including itself.
func (n *Node) hasLeader() bool {
	_, ok := n.raft.leader()
	return ok || n.term.Load() != nil
}

// checkNoLeader queries the other members, and returns cluster.ErrLeaderAlive if any of them
// reports a leader.
func (n *Node) checkNoLeader(ctx context.Context) error {
	for _, p := range n.peerList {
		if g, err := n.requestStatus(ctx, p.Member); err == nil && g.Leader != "" {
			return fmt.Errorf("%w: %s reports that %s is the leader", cluster.ErrLeaderAlive, p.NodeID, g.Leader)
		}
	}
	return nil
}

// requestStatus fetches a member's greeting now, since the member may have started or stopped after
// the last poll.
func (n *Node) requestStatus(ctx context.Context, m cluster.Member) (greeting, error) {
	ctx, cancel := context.WithTimeout(ctx, peer.HandshakeTimeout)
	defer cancel()
	resp, err := n.others.call(ctx, m, request{Op: opStatus})
	return resp.Greeting, err
}

// Remove drops a member and retires its machine, and works on any node. See cluster.MemberAdmin.
func (n *Node) Remove(ctx context.Context, nodeID string) error {
	for {
		err := n.tryRemove(ctx, nodeID)
		if !errors.Is(err, cluster.ErrTermOver) {
			return err
		}
		if !retry.Sleep(ctx, proposeRetryInterval) {
			return fmt.Errorf("%w: %w", cluster.ErrNoLeader, ctx.Err())
		}
	}
}

// tryRemove makes one attempt, locally or at the leader. After cluster.ErrTermOver it may be
// retried.
func (n *Node) tryRemove(ctx context.Context, nodeID string) error {
	if t := n.term.Load(); t != nil {
		return n.removeAsLeader(ctx, t, n.cfg.NodeID, nodeID)
	}
	leader, ok := n.raft.leader()
	if !ok || leader.NodeID == n.cfg.NodeID {
		return cluster.ErrTermOver
	}

	resp, err := n.others.call(ctx, leader, request{Op: opRemove, Target: nodeID})
	switch {
	case errors.Is(err, peer.ErrNotSent), resp.Fault == peer.FaultNotLeader:
		return cluster.ErrTermOver
	case err != nil:
		return fmt.Errorf("%w: ask %s to remove %s: %w", cluster.ErrUnknownOutcome, leader.NodeID, nodeID, err)
	case resp.Fault != "":
		return errors.New(resp.Fault)
	}

	if n.cfg.Role == cluster.Witness {
		return nil
	}
	return n.cfg.Machines.Remove(nodeID, n.cfg.Members) // the leader may never have seen the machine
}

// checkRemoval runs on the leader, and returns why the member from may not remove nodeID, or nil.
func (n *Node) checkRemoval(ctx context.Context, from, nodeID string) error {
	target := n.peers[nodeID]
	isActiveMember := func() bool { return target != nil && n.cfg.Machines.RetirementOf(target.Member) == "" }
	switch {
	case n.cfg.Role == cluster.Witness:
		return cluster.ErrTermOver // this node is about to hand over
	case !cluster.MayChangeSettings(n.cfg.Members, from) && (nodeID == n.cfg.NodeID || isActiveMember()):
		return errors.New("a witness cannot remove a member: run this on the Primary or the Secondary first")
	case nodeID == n.cfg.NodeID:
		return fmt.Errorf("%s is the leader", nodeID)
	}

	for id, p := range n.peers {
		if id == nodeID || !n.raft.isVoter(id) || !n.raft.isVoter(nodeID) {
			continue
		}
		if _, err := n.requestStatus(ctx, p.Member); err != nil {
			return fmt.Errorf("delivery would stop, since %s is unreachable: start it, or remove it first", id)
		}
		// A voter that only lags can still commit.
		if err := (backend{n}).CheckSuccessor(id); err != nil && !errors.Is(err, lead.ErrBehind) {
			return fmt.Errorf("delivery would stop, since %w", err)
		}
	}

	if target == nil {
		return nil
	}
	return n.cfg.Machines.CheckRemoval(target.Status())
}

func (n *Node) removeAsLeader(ctx context.Context, t *term, from, nodeID string) error {
	select {
	case n.reconfiguring <- struct{}{}:
		defer func() { <-n.reconfiguring }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if err := n.checkRemoval(ctx, from, nodeID); err != nil {
		return err
	}

	members := n.raft.allMembers()
	n.log.Info("removing a member", "member", nodeID)
	err := n.raft.awaitFuture(ctx, t.inst.raft.RemoveServer(raft.ServerID(nodeID), 0, changeTimeout))
	switch {
	case errors.Is(err, raft.ErrNotLeader): // nothing has changed, so retry with the next leader
		return cluster.ErrTermOver
	case err != nil:
		return fmt.Errorf("remove %s: %w", nodeID, err)
	}
	return n.cfg.Machines.Remove(nodeID, members)
}

var _ cluster.Peers = (*Node)(nil)

// Request sends a request to the member's Config.Serve. See cluster.Peers.
func (n *Node) Request(ctx context.Context, nodeID string, body []byte) ([]byte, error) {
	return peer.SendRequest(ctx, nodeID, body, backend{n}.Call)
}

// Connect opens a connection to the member's Config.Accept. See cluster.Streams.
func (n *Node) Connect(ctx context.Context, nodeID string) (net.Conn, error) {
	m, known := cluster.FindMember(n.raft.allMembers(), nodeID)
	if !known {
		return nil, fmt.Errorf("%s %w", nodeID, peer.ErrNoMember)
	}
	return n.others.connect(ctx, peer.KindStream, m)
}
