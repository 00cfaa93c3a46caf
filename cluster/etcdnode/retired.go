package etcdnode

import (
	"context"
	"fmt"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// Remove retires the member's machine; see cluster.MemberAdmin.
//
// Beware of clones: a removal that was made on a copy of a machine retires the real member if that
// copy later becomes leader in the real etcd.
func (n *Node) Remove(_ context.Context, nodeID string) error {
	leader, ok := n.follower.leader()
	switch {
	case !ok:
		return cluster.ErrNoLeader
	case leader == nodeID:
		return fmt.Errorf("%s is the leader", nodeID)
	case leader != n.cfg.NodeID && !n.members.others[leader].Status().IsReachable():
		// Only the leader writes the key of a retired machine.
		return fmt.Errorf("%s, the leader, is unreachable", leader)
	}
	if err := n.cfg.Machines.CheckRemoval(n.members.others[nodeID].Status()); err != nil {
		return err
	}
	return n.cfg.Machines.Remove(nodeID, n.cfg.Members)
}

// retiredKey returns the key that exists once this machine is retired, and then keeps it from
// becoming leader.
func (c Config) retiredKey() string { return dirRetired + c.Machines.ID() }

// writeRetired writes a key for each retired machine, and returns a channel that is closed when
// there may be more. Only the leader may write these keys, because the nodes treat any other write
// as an external change, and revert it.
func (t *term) writeRetired() <-chan struct{} {
	retired, changed := t.follower.cfg.Machines.Retired()
	if len(retired) > 0 {
		t.write(nil, putRetired(retired...))
	}
	return changed
}

func putRetired(retired ...peer.Machine) (ops []txnOp) {
	for _, m := range retired {
		ops = append(ops, put(dirRetired+m.ID, encodeJSON(m)))
	}
	return ops
}
