package peer

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"

	"scomconnector/cluster"
)

// Listen opens a cluster port. It binds to address only if the host is a literal IP address or
// localhost, and otherwise to all addresses. A host name may resolve to an address that this
// machine does not have, or will not keep.
func Listen(ctx context.Context, address string) (net.Listener, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return nil, fmt.Errorf("ClusterAddress %q: %w", address, err)
	}
	if host != "localhost" && net.ParseIP(host) == nil {
		host = ""
	}

	var lc net.ListenConfig
	ln, err := lc.Listen(ctx, "tcp", net.JoinHostPort(host, port))
	if err != nil {
		return nil, fmt.Errorf("open the cluster port: %w", err)
	}
	return ln, nil
}

// allLoopback reports whether all members are on this machine, as far as their addresses show it.
func allLoopback(members []cluster.Member) bool {
	return !slices.ContainsFunc(members, func(m cluster.Member) bool {
		host, _, err := net.SplitHostPort(m.ClusterAddress)
		if err != nil {
			return true
		}
		ip := net.ParseIP(host)
		return host != "localhost" && (ip == nil || !ip.IsLoopback())
	})
}

// CheckSelf validates a node's own entry in members, and that traffic between machines is
// protected. secured is true if TLS is configured or no real network is used.
func CheckSelf(nodeID string, role cluster.Role, members []cluster.Member, secured bool) (faults []error) {
	switch i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.NodeID == nodeID }); {
	case i < 0:
		faults = append(faults, fmt.Errorf("this node, NodeID %q, is not in Members", nodeID))
	case members[i].Role != role:
		faults = append(faults,
			fmt.Errorf("this node's Role is %q, but Members says %q for %q", role, members[i].Role, nodeID))
	}
	if len(members) > 1 && !secured && !allLoopback(members) {
		faults = append(faults,
			errors.New("the members are on several machines, and ClusterTls is not set: anyone who reaches the cluster port could change the cluster; "+
				"issue node-to-node certificates and set ClusterTls"))
	}
	return faults
}

// MembersHash returns a hash of members that does not depend on their order. Url is left out,
// because it is only for people and may be corrected on one node at a time.
func MembersHash(members []cluster.Member) string {
	lines := make([]string, 0, len(members))
	for _, m := range members {
		lines = append(lines, fmt.Sprintf("%q %q %q", m.NodeID, m.Role, m.ClusterAddress))
	}
	slices.Sort(lines)
	sum := sha256.Sum256([]byte(strings.Join(lines, "\n")))
	return hex.EncodeToString(sum[:8])
}
