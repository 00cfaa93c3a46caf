// Package peer connects the members of a cluster over one port per node. Both backends, raftnode
// and etcdnode, use it. Start with Port in port.go, and then read Contact in contact.go.
//
// Every connection begins with a handshake in which both sides send a Greeting. It must use mutual
// TLS unless all members are on one machine. Either side may reject the other, with a reason for
// the operator, and a rejection still carries the greeting. The caller's first byte selects what
// follows: Raft's own stream, the daemon's own, or alternating requests and responses as JSON frames.
// This package defines the wire format, its limits, and the requests that every member serves. A backend may add
// its own requests.
//
// A member's status is polled over a connection that stays open, but forwarded requests need new
// connections. A Contact therefore also tracks whether a connection can be opened, and
// ExplainUnreachable says why not.
//
// A handshake also lists the retired machines, which were removed or replaced. Rejecting such a
// machine is not enough, because a node of a pair takes over without a majority: it must learn that
// it is retired. The list is not in the replicated state, which a restarted node cannot read until
// there is a leader. It never overrides node.json, which remains the only list of members.
//
// A false retirement is worse than a missed one, so a node accepts the list only from nodes that it
// trusts. See retirement.go.
package peer
