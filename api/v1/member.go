package v1

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/kit/human"
)

// The values of Member.Part, which says how a member takes part in a cluster that uses etcd.
const (
	PartReady   = "ready"          // the member could lead
	PartWithout = "without etcd"   // the member runs, but cannot use etcd
	PartAway    = "out of contact" // the member is unreachable
)

// Member is one node of the cluster, as seen by the responding node.
type Member struct {
	Node        string    `json:"node"`
	Role        string    `json:"role"` // "Primary", "Secondary" or "Witness"; empty if no node.json lists the member
	URL         string    `json:"url"`
	Host        string    `json:"host,omitempty"` // host of the member's ClusterAddress
	Voter       bool      `json:"voter"`          // the member has a Raft vote; with etcd, it reaches etcd and could lead
	Part        string    `json:"part,omitempty"` // only with etcd: PartReady, PartWithout or PartAway
	Leader      bool      `json:"leader"`
	LastContact time.Time `json:"lastContact,omitzero"`
	Version     string    `json:"version"`
	Maintenance bool      `json:"maintenance"` // the member must not lead
	Sticky      bool      `json:"sticky"`      // the maintenance survives a restart; only an operator can end it
	Behind      uint64    `json:"behind"`      // log entries that the responding node has applied and the member has not
	Fault       string    `json:"fault"`       // why the member is unreachable; empty while it is reachable
	// Slow is set if the member's machine is known to be too slow for the timeouts of the setting
	// Timing. The text completes a sentence that begins with "its machine".
	Slow string `json:"slow"`
	// NotReady is the reason why a planned handover to the member needs force: the member cannot
	// reach SCOM or a destination, lacks a file or a secret, or has a different SCOM password from
	// the leader's.
	NotReady string `json:"notReady,omitempty"`
	// SafeToStop is true if delivery would continue without the member.
	SafeToStop *bool  `json:"safeToStop,omitempty"`
	WhyUnsafe  string `json:"whyUnsafe,omitempty"` // the reason, if SafeToStop is false
	// Unreached lists the members that this member cannot reach, separated by spaces. It is not a
	// slice, because a Member must stay comparable.
	Unreached string `json:"unreached,omitempty"`
	// ClaimFault is the reason why the member cannot use the shared folder in the setting ClaimDir.
	// One node of a pair needs that folder to continue without the other.
	ClaimFault string `json:"claimFault,omitempty"`
	// Retired is "removed" or "replaced" if the member's machine has left the cluster, although the
	// responding node still lists it.
	Retired string `json:"retired,omitempty"`
}

// Machine returns the member's host name, or "" if it is unknown.
func (m Member) Machine() string { return m.Host }

// Label returns the member's display name, such as "secondary (scomc2.contoso.com)".
func (m Member) Label() string { return human.NodeWithHost(m.Node, m.Machine()) }

// Member returns the member with the given NodeID. For an unknown node, only Node is set.
func (s *Status) Member(node string) Member {
	for _, m := range s.Members {
		if m.Node == node {
			return m
		}
	}
	return Member{Node: node}
}

// FindMember returns the member that matches a name typed by a user. The name is a NodeID, or a
// host with or without its domain, in any letter case.
func FindMember(members []Member, name string) (Member, error) {
	labels := func(listed []Member) string {
		var all []string
		for _, m := range listed {
			all = append(all, OneLine(m.Label()))
		}
		return strings.Join(all, ", ")
	}

	for _, matches := range []func(Member) bool{
		func(m Member) bool { return m.Node == name },
		func(m Member) bool { return strings.EqualFold(m.Node, name) },
		func(m Member) bool { return strings.EqualFold(m.Machine(), name) },
		func(m Member) bool {
			_, parseErr := netip.ParseAddr(m.Machine())
			short, _, _ := strings.Cut(m.Machine(), ".")
			return parseErr != nil && strings.EqualFold(short, name)
		},
	} {
		found := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return !matches(m) })
		switch {
		case len(found) == 1:
			return found[0], nil
		case len(found) > 1:
			return Member{}, fmt.Errorf("%q fits several members: %s", human.Clip(name, 64), labels(found))
		}
	}
	return Member{}, fmt.Errorf("no member is called %q; there are %s", human.Clip(name, 64), labels(members))
}

// Members is the response to GET /api/v1/members.
type Members struct {
	Leader  string   `json:"leader"`
	Members []Member `json:"members"`
}
