package operator

import (
	"context"
	"fmt"
	"net"

	"scomconnector/api"
	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cmd/daemon/failover"
	"scomconnector/poller/kit/human"
)

// Leader implements api.Leader.
type Leader struct {
	Cluster
	Members cluster.Streams
	Version string // of this node
}

// Other implements api.Leader.
func (l Leader) Other() string {
	leader := l.View().Leader
	if leader == l.Node.NodeID || !cluster.MayChangeSettings(l.Node.Members, leader) {
		return ""
	}
	return leader
}

// Connect implements api.Leader. It refuses a leader of another release, so that the requests between
// nodes may change freely.
func (l Leader) Connect(ctx context.Context, node string) (net.Conn, error) {
	m, _ := l.View().Member(node)
	if m.IsOlder || m.Version != "" && m.Version != l.Version {
		return nil, fmt.Errorf("%w, and it runs another release (%s): use %s", api.ErrNotLeader, m.Version, human.Join(" at ", node, m.Url))
	}
	conn, err := l.Members.Connect(ctx, node)
	if err != nil {
		return nil, api.AskAgain(failover.NewStallRejection(peer.ExplainUnreachable(m.Member, err).LeaderStall(node)))
	}
	return conn, nil
}

// StateIndex implements api.Leader.
func (l Leader) StateIndex() uint64 { return l.Health().StateIndex }
