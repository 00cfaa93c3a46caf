package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// coordination names this backend in the greeting between nodes.
const coordination = "etcd"

// memberSet holds the connections to the other members, and their last known status.
type memberSet struct {
	cfg          Config
	port         *peer.Port
	hash         string                   // of Config.Members
	others       map[string]*peer.Contact // by NodeID; never changed
	identityFile *identityFile
}

func newMemberSet(cfg Config, log hclog.Logger, file *identityFile) *memberSet {
	m := &memberSet{cfg: cfg, hash: peer.MembersHash(cfg.Members), others: map[string]*peer.Contact{}, identityFile: file}
	for _, o := range cfg.Members {
		if o.NodeID != cfg.NodeID {
			m.others[o.NodeID] = peer.NewContact(o, log)
		}
	}
	return m
}

// tokenOf returns the greatest token that the member has seen.
func tokenOf(status peer.MemberStatus) state.Token {
	return state.Token{Epoch: status.Epoch, Term: status.LastIndex}
}

// memberView returns the view of a member. A member is a candidate if it is ready, that is, in
// contact with etcd and up to date.
func memberView(m cluster.Member, status peer.MemberStatus) cluster.MemberView {
	if status.Ready {
		return status.View(m, "candidate")
	}
	return status.View(m, "none")
}

// checkLeaderProcess compares holder, the process that has held the leader key since the given
// time, with the process that responds at the member's address. If they differ, the holder is gone.
// If its lease still does not expire, two processes use the same name, and cloned is true instead.
func checkLeaderProcess(
	status peer.MemberStatus, holder leaderValue, since time.Time, ttl time.Duration,
) (gone, cloned bool) {
	if !status.IsReachable() || status.Process == "" || status.Process == holder.Process || !status.LastSeen.After(since) {
		return false, false
	}
	cloned = min(time.Since(status.FirstSeen), time.Since(since)) > holder.certainExpiry(ttl)
	return !cloned, cloned
}

// checkCaller returns the reason to reject a caller, worded for the calling node's operator, or ""
// to accept it.
func (m *memberSet) checkCaller(kind byte, theirs peer.Greeting) string {
	_, isMember := cluster.FindMember(m.cfg.Members, theirs.NodeID)
	if rejection := (peer.Greeting{NodeID: m.cfg.NodeID, Coordination: coordination}).RejectionOf(theirs,
		isMember); rejection != "" {
		return rejection
	}
	switch clusterID := m.identityFile.current().ClusterID; {
	case clusterID != "" && theirs.ClusterID != "" && clusterID != theirs.ClusterID:
		return fmt.Sprintf("it belongs to another cluster, %s: give both the same Etcd.Endpoints and Etcd.Prefix", clusterID)
	case kind != peer.KindCall && kind != peer.KindStream:
		return fmt.Sprintf("it knows no connections of kind %q", kind)
	}
	return ""
}

// watch polls the member's status until ctx ends.
func (m *memberSet) watch(ctx context.Context, p *peer.Contact) {
	p.Watch(ctx, m.port, func() bool {
		return retry.Sleep(ctx, peer.StatusInterval)
	}, func(g peer.Greeting, rejected bool) {
		isOlderMember := g.IsTooOld() && g.ClusterID == m.identityFile.current().ClusterID
		if !rejected || isOlderMember {
			p.RecordGreeting(g)
		}
	})
}

// isRefusedButMayLead reports whether the member is refused as too old, runs, and reaches etcd.
func (m *memberSet) isRefusedButMayLead(nodeID string) bool {
	status := m.others[nodeID].Status()
	return status.Unreachable.Cause == cluster.LinkRelease && status.Ready
}

// call sends one request to a member.
func (m *memberSet) call(ctx context.Context, nodeID string, r peer.Request) (peer.Response, error) {
	p := m.others[nodeID]
	if p == nil {
		return peer.Response{}, errors.Join(peer.ErrNotSent, peer.ErrNoMember)
	}
	connect := func() (net.Conn, error) {
		conn, theirs, err := m.port.Call(ctx, peer.KindCall, p.Member)
		if err == nil {
			p.RecordGreeting(theirs)
		}
		return conn, err
	}
	return p.Call(ctx, r.Op, connect, func(conn net.Conn) (peer.Response, error) {
		r.Timeout = peer.CallTimeout(ctx)
		return peer.Exchange[peer.Response](ctx, conn, r, r.Timeout)
	})
}

// highestToken returns the greatest token that any other member has seen.
func (m *memberSet) highestToken() (top state.Token) {
	for _, p := range m.others {
		if t := tokenOf(p.Status()); t.Compare(top) > 0 {
			top = t
		}
	}
	return top
}

// confirmNoneNewer reports whether all other members are reachable, and none has seen a greater
// token.
func (m *memberSet) confirmNoneNewer(token state.Token) bool {
	for _, p := range m.others {
		if k := p.Status(); !k.IsReachable() || tokenOf(k).Compare(token) > 0 {
			return false
		}
	}
	return true
}
