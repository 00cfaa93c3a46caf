package raftnode

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
)

// maxLagEntries is how far a member may lag and still count as caught up. Raft can send it the
// missing entries at once.
const maxLagEntries = 64

// backend adapts a Node to lead.Backend.
type backend struct{ node *Node }

var _ lead.Backend = backend{}

func (b backend) MayLead() bool { return b.node.mayLead() }

func (b backend) Leader() (nodeID string, known bool) {
	m, ok := b.node.raft.leader()
	return m.NodeID, ok
}

func (b backend) Stall() error { return nil }

// CheckSuccessor returns why the member must not be handed leadership, or nil. Raft itself would
// try any member, and a transfer to one that lags or has no vote can leave the leader rejecting all
// proposals for ever.
func (b backend) CheckSuccessor(nodeID string) error {
	t := b.node.term.Load()
	peerStatus := b.node.peers[nodeID].Status()
	switch {
	case t == nil:
		return cluster.ErrTermOver
	case !peerStatus.IsReachable(): // checked before the vote, which a pair takes from an unreachable member
		return fmt.Errorf("%s is unreachable: start it, or fix the network", nodeID)
	case !b.node.raft.isVoter(nodeID):
		return fmt.Errorf("%s has no vote yet: wait until it has caught up", nodeID)
	case peerStatus.Empty || !peerStatus.Ready: // Raft has not yet noticed that a wiped voter lacks everything
		return fmt.Errorf("%s has lost its data: wait until it has caught up", nodeID)
	}

	if applied := t.inst.raft.AppliedIndex(); peerStatus.Applied+maxLagEntries < applied {
		return fmt.Errorf("%s has applied entry %d of %d: %w", nodeID, peerStatus.Applied, applied, lead.ErrBehind)
	}
	return nil
}

func (b backend) HandOver(ctx context.Context, nodeID string, why cluster.Reason) error {
	n := b.node
	t := n.term.Load()
	m, ok := cluster.FindMember(n.cfg.Members, nodeID)
	if t == nil || !ok {
		return cluster.ErrTermOver
	}
	switch resp, err := n.others.call(ctx, m, request{Op: opSucceed, Reason: why}); {
	case err != nil:
		return err
	case resp.Fault != "":
		return errors.New(resp.Fault)
	}

	// Check again with the status from that response, since the previous one may have been a second
	// old. Raft itself sends the last few entries.
	if err := b.CheckSuccessor(nodeID); err != nil {
		return err
	}

	n.status.setLeader(phaseHandingOver, "", "")
	defer func() {
		if t.ctx.Err() == nil {
			n.status.setLeader(t.phase(), "", "")
		}
	}()

	err := n.transferTo(ctx, t, m)
	// A node that has received TimeoutNow does not wait for this node's lease to end, so it may
	// already lead.
	if err != nil && t.inst.transport.sentTimeoutNow.Load() {
		n.supervisor.dropTerm("it is not known whether " + nodeID + " is already the leader")
	}
	return err
}

// transferTo runs Raft's leadership transfer, and waits until the term has ended.
func (n *Node) transferTo(ctx context.Context, t *term, successor cluster.Member) error {
	t.inst.transport.sentTimeoutNow.Store(false)
	f := t.inst.raft.LeadershipTransferToServer(raft.ServerID(successor.NodeID),
		raft.ServerAddress(successor.ClusterAddress))
	if err := n.raft.awaitFuture(ctx, f); err != nil {
		return err
	}
	// Raft has stepped down, but its notification may not have ended the term yet.
	select {
	case <-t.ctx.Done():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Call sends a request to a member, which may be listed only in Raft's configuration.
func (b backend) Call(ctx context.Context, nodeID string, r peer.Request) (peer.Response, error) {
	if m, known := cluster.FindMember(b.node.raft.allMembers(), nodeID); known && nodeID != b.node.cfg.NodeID {
		return b.node.others.call(ctx, m, request{
			Op:      r.Op,
			Command: r.Command,
			Target:  r.Target,
			Reason:  r.Reason,
			Body:    r.Body,
		})
	}
	return peer.Response{}, errors.Join(peer.ErrNotSent, peer.ErrNoMember)
}
