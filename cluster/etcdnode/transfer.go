package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
)

// errResigned ends a term that this node has given up itself.
var errResigned = errors.New("planned failover")

// leadBackend implements lead.Backend for etcd.
type leadBackend struct {
	follower *follower
	term     *atomic.Pointer[term]
}

var _ lead.Backend = leadBackend{}

// MayLead is false in maintenance. Such a node holds the leadership only if no other node can, and
// does no work.
func (b leadBackend) MayLead() bool {
	return !b.follower.replica.state.InMaintenance(b.follower.cfg.NodeID)
}

func (b leadBackend) Leader() (nodeID string, known bool) { return b.follower.leader() }

func (b leadBackend) Stall() error {
	if s := b.follower.contact.stall(); s.Text != "" {
		return s
	}
	return nil
}

func (b leadBackend) CheckSuccessor(nodeID string) error {
	switch status := b.follower.members.others[nodeID].Status(); {
	case !status.IsReachable():
		return fmt.Errorf("%s is unreachable: start it, or fix the network", nodeID)
	case !status.Ready:
		return fmt.Errorf("%s cannot reach etcd: fix the network between the two", nodeID)
	}
	return nil
}

func (b leadBackend) HandOver(ctx context.Context, nodeID string, why cluster.Reason) error {
	t := b.term.Load()
	if t == nil {
		return cluster.ErrTermOver
	}
	return t.resign(ctx, nodeID, why)
}

func (b leadBackend) Call(ctx context.Context, nodeID string, r peer.Request) (peer.Response, error) {
	resp, err := b.follower.members.call(ctx, nodeID, r)
	resp.Term = uint64(resp.ResignedRevision)
	return resp, err
}

// resign deletes the leader key, after all earlier proposals are written. to names the successor,
// and may be empty.
func (t *term) resign(ctx context.Context, to string, why cluster.Reason) error {
	handover := handoverValue{
		From:  t.follower.cfg.NodeID,
		To:    to,
		Cause: why.Cause,
		Text:  why.Text,
		Until: time.Now().UTC().Add(successorTimeout),
	}
	p := &proposal{resign: &handover, reply: make(chan proposalResult, 1)}
	select {
	case t.proposals <- p:
	case <-t.deadline.ctx.Done():
		return cluster.ErrTermOver
	case <-ctx.Done():
		return ctx.Err()
	}
	select {
	case reply := <-p.reply:
		return reply.err
	case <-ctx.Done():
		if p.claimed.CompareAndSwap(false, true) {
			return ctx.Err()
		}
	}
	// The writer has begun the resignation. Wait for it, or this node could keep leading alongside
	// its successor.
	reply := <-p.reply
	return reply.err
}

// handOverBeforeStop gives up leadership before this node stops.
func (n *Node) handOverBeforeStop(t *term) {
	ctx, cancel := context.WithTimeout(context.Background(), lead.HandoverTimeout)
	defer cancel()
	why := cluster.Reason{Cause: cluster.CauseStop, Text: n.cfg.NodeID + " was stopped"}
	if n.Failure() != nil {
		why.Text = n.cfg.NodeID + " had to stop"
	}

	target, _ := n.terms.Successor()
	var err error
	if target == "" { // any node that appears may lead at once
		err = t.resign(ctx, "", why)
	} else {
		err = n.terms.HandOver(ctx, target, why)
	}
	if err != nil {
		n.log.Warn("stopping without a planned failover", "to", target, "error", err)
	}
}
