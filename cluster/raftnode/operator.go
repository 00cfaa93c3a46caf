package raftnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

var _ cluster.Members = (*Node)(nil)

// TakeOver makes this node lead by force; see cluster.Members.
func (n *Node) TakeOver(ctx context.Context, by string, force bool) error {
	if o := n.outlook(); !o.Possible {
		if n.leaderAlive() {
			return fmt.Errorf("%w: %s", cluster.ErrLeaderAlive, o.Refusal)
		}
		return errors.New(o.Refusal)
	} else if len(o.Warnings) > 0 && !force {
		return fmt.Errorf("%w: %s", cluster.ErrWarned, strings.Join(o.Warnings, "; "))
	}
	if err := n.askForLeader(ctx); err != nil {
		return err
	}
	before := n.state.Token()
	err := n.keeper.change(ctx, func() error {
		next, err := n.takeover.claimForOperator(ctx, n.others.highestEpoch()+1, force)
		if err != nil {
			return err
		}
		return n.takeover.begin(next, cluster.Reason{Cause: cluster.CauseTakeover, Text: "requested by " + by})
	})
	if err != nil {
		return err
	}
	return n.awaitOwnTerm(ctx, before)
}

// awaitOwnTerm waits until this node leads a term after before. It ends its own maintenance, since
// no other node could. A witness is done once it has handed over.
func (n *Node) awaitOwnTerm(ctx context.Context, before state.Token) error {
	ctx, cancel := context.WithTimeout(ctx, leadTimeout)
	defer cancel()
	for {
		t := n.term.Load()
		if n.cfg.Role == cluster.Witness {
			if leader, ok := n.raft.leader(); ok && leader.NodeID != n.cfg.NodeID && n.terms.Leads(leader.NodeID) && n.state.Token().Compare(before) > 0 {
				return nil
			}
		} else if t != nil && t.token.Compare(before) > 0 {
			if !n.state.InMaintenance(n.cfg.NodeID) {
				if n.terms.Leading() {
					return nil
				}
			} else if _, err := t.propose(ctx, state.SetMaintenance{Node: n.cfg.NodeID, Author: "takeover", At: time.Now().UTC()}); err != nil {
				return fmt.Errorf("end the maintenance of this node: %w", err)
			}
		}
		if err := n.Failure(); err != nil {
			return err
		}
		if !retry.Sleep(ctx, retryPropose) {
			return fmt.Errorf("this node has taken over but is not the leader yet: %w", ctx.Err())
		}
	}
}

// leaderAlive: there is a leader as far as this node knows.
func (n *Node) leaderAlive() bool {
	_, ok := n.raft.leader()
	return ok || n.term.Load() != nil
}

// askForLeader asks each member that can be reached whether it knows a leader.
func (n *Node) askForLeader(ctx context.Context) error {
	for _, m := range n.cfg.Members {
		if n.peers[m.NodeID] == nil {
			continue
		}
		try, cancel := context.WithTimeout(ctx, peer.HandshakeTimeout)
		resp, err := n.others.ask(try, m, request{Op: opStatus})
		cancel()
		if err == nil && resp.Greeting.Leader != "" {
			return fmt.Errorf("%w: %s reports that %s is the leader", cluster.ErrLeaderAlive, m.NodeID, resp.Greeting.Leader)
		}
	}
	return nil
}

// Remove drops a member that no node.json names any more, from any node; see cluster.Members.
func (n *Node) Remove(ctx context.Context, nodeID string) error {
	for {
		err := n.tryRemove(ctx, nodeID)
		if !errors.Is(err, cluster.ErrTermOver) {
			return err
		}
		if !retry.Sleep(ctx, retryPropose) {
			return fmt.Errorf("%w: %w", cluster.ErrNoLeader, ctx.Err())
		}
	}
}

func (n *Node) tryRemove(ctx context.Context, nodeID string) error {
	if t := n.term.Load(); t != nil {
		return n.removeHere(ctx, t, nodeID)
	}
	leader, ok := n.raft.leader()
	if !ok || leader.NodeID == n.cfg.NodeID {
		return cluster.ErrTermOver
	}
	resp, err := n.others.ask(ctx, leader, request{Op: opRemove, Target: nodeID})
	switch {
	case errors.Is(err, peer.ErrNotSent), resp.Fault == peer.FaultNotLeader:
		return cluster.ErrTermOver
	case err != nil:
		return fmt.Errorf("%w: ask %s to remove %s: %w", cluster.ErrUnknownOutcome, leader.NodeID, nodeID, err)
	case resp.Fault != "":
		return errors.New(resp.Fault)
	}
	return nil
}

func (n *Node) removeHere(ctx context.Context, t *term, nodeID string) error {
	if _, named := cluster.FindMember(n.cfg.Members, nodeID); named {
		return fmt.Errorf("%s is still in Members of the leader, %s", nodeID, n.cfg.NodeID)
	}
	if suffrage(n.raft.servers(), nodeID) == "none" {
		return fmt.Errorf("%s is not a member: `scomconnector members` lists them", nodeID)
	}
	n.log.Info("removing a member", "member", nodeID)
	err := n.raft.settle(ctx, t.inst.raft.RemoveServer(raft.ServerID(nodeID), 0, changeTimeout))
	switch {
	case errors.Is(err, raft.ErrNotLeader): // nothing has happened: the next leader is asked
		return cluster.ErrTermOver
	case err != nil:
		return fmt.Errorf("remove %s: %w", nodeID, err)
	}
	return nil
}

var _ cluster.Peers = (*Node)(nil)

// Ask sends a request to the member's Config.Serve; see cluster.Peers.
func (n *Node) Ask(ctx context.Context, nodeID string, body []byte) ([]byte, error) {
	return peer.Ask(ctx, nodeID, body, backend{n}.Call)
}
