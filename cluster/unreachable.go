package cluster

// Unreachable says why this node cannot open a new connection to a member, even if its open
// connections still work. The zero value means that no failure is known.
type Unreachable struct {
	Cause  LinkCause
	Text   string // a clause
	Remedy string
}

// LinkCause classifies why a member is unreachable.
type LinkCause string

// The causes of an unreachable member.
const (
	LinkName        LinkCause = "name"        // the member's host name has no address
	LinkNetwork     LinkCause = "network"     // the member's port times out or refuses connections
	LinkCertificate LinkCause = "certificate" // a node's or the CA's certificate has expired or is not valid yet
	// The member lists this machine as retired, but this node does not trust the list.
	LinkRetired LinkCause = "retired"
	LinkRelease LinkCause = "release" // the member runs a release that is too old
	LinkOther   LinkCause = "other"
)

// LeaderStall returns the Stall that results if the unreachable member is the leader: nothing can
// be committed through this node.
func (u Unreachable) LeaderStall(leader string) Stall {
	return Stall{Text: "this node cannot open a connection to " + leader + ", the leader: " + u.Text, Remedy: u.Remedy}
}
