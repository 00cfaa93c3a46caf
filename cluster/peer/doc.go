// Package peer connects the members of a cluster, over one port of each node, whichever backend
// they use.
//
// Every connection begins with a greeting, both ways, under mutual TLS if there is more than one
// machine. Each side may refuse the other in words for an operator, and a refusal still carries the
// greeting. The first byte of the caller names what follows: raft's own stream, or requests and
// answers one after the other, as frames of JSON. This package owns the bytes, their limits and the
// requests that every member answers; a backend may add requests of its own.
//
// Contact with a member is judged over a connection that stays open, but requests need new ones. So a
// Contact also knows whether a connection can be opened, and Explain says why not.
//
// A handshake also lists the machines that were removed or replaced. Refusing such a machine is not enough, since a node of a pair
// takes over without a majority: it must be told. The list is not in the replicated state, which a restarted node cannot read before
// there is a leader. It never overrides node.json, which stays the only list of members.
//
// A false retirement is worse than a missed one, so a node takes the list only from those that it believes (retirement.go).
package peer
