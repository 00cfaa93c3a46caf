package cluster

import (
	"strings"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording"
)

// Impasse classifies a situation in which a node sees no leader that delivers. Situations of one
// class have the same remedy. The values are part of the API.
type Impasse string

// The impasses. For each, a test under test/ creates the situation on whole nodes and follows the
// advice.
const (
	ImpasseTransient     Impasse = "passing"      // it ends by itself within seconds
	ImpasseTakeoverDue   Impasse = "takeover-due" // a node takes over by itself at a known time
	ImpasseNodesDown     Impasse = "nodes-down"   // nodes are missing, and this one cannot take over
	ImpasseLeaderLost    Impasse = "leader-lost"  // nodes are missing, and this one can take over
	ImpasseDataLost      Impasse = "data-lost"    // too few nodes have their data; an operator must choose a copy
	ImpasseMaintenance   Impasse = "maintenance"  // commits work, but the only node that could deliver is in maintenance
	ImpasseNoElection    Impasse = "no-election"  // enough nodes are in contact, but none is elected
	ImpasseCutOff        Impasse = "cut-off"      // another node leads, and this one cannot follow it
	ImpasseMembersDiffer Impasse = "members"      // the nodes' node.json files list different members
	ImpasseTwoClusters   Impasse = "two-clusters" // the data folders belong to different clusters
	ImpasseCertificate   Impasse = "certificate"  // a certificate has expired or is not valid yet
	ImpasseOldRelease    Impasse = "old-release"  // a member runs a release that is too old
	ImpasseVoteNeeded    Impasse = "vote-needed"  // a node was taken out of Members while the others needed its vote
	ImpasseRejoining     Impasse = "rejoining"    // this node is rejoining a newer epoch

	ImpasseClaimsUnreadable Impasse = "claims-unread"  // ClaimDir cannot be read
	ImpasseClaimsForeign    Impasse = "claims-foreign" // another cluster uses ClaimDir
	ImpasseClaimOutdated    Impasse = "claim-outdated" // a newer copy of this node's data folder has the claim
	ImpasseClaimLost        Impasse = "claim-lost"     // the other node has the claim

	ImpasseEtcdUnusable Impasse = "etcd-unusable" // no endpoint can be used
	ImpasseEtcdFull     Impasse = "etcd-full"     // etcd's database has reached its quota
	ImpasseEtcdDenied   Impasse = "etcd-denied"   // etcd rejects this user's writes
	ImpasseEtcdForeign  Impasse = "etcd-foreign"  // the keys belong to another cluster
	ImpasseEtcdEmpty    Impasse = "etcd-empty"    // the keys are gone, and this node has no copy
)

// Advice is an Impasse together with the facts that fill in its remedy.
type Advice struct {
	Impasse         Impasse
	DownNodes       []string  // the nodes to start
	ActOn           Member    // the node that must act, or whose page the operator must use
	MaintenanceNode string    // the node in maintenance
	TakeoverAt      time.Time // when an automatic takeover is due
	Detail          string    // text from the backend, such as a waiting time, a file or a fault's remedy
}

// impassePrefix begins the name of each impasse's row in the table of package wording.
const impassePrefix = "impasse: "

// Cause returns the key of the impasse's row in the table of package wording.
func (i Impasse) Cause() alert.Cause { return alert.Cause(impassePrefix + i) }

// String returns the remedy as a clause. It is empty if there is no Impasse.
func (a Advice) String() string {
	return a.Impasse.Cause().Wording().Action.Fill(wording.Facts{
		Subject: a.MaintenanceNode,
		Node:    a.ActOn.NodeID,
		URL:     a.ActOn.Url + "/maintenance",
		Away:    strings.Join(a.DownNodes, " and "),
		Time:    a.TakeoverAt.UTC().Format("15:04:05 UTC"),
		Detail:  a.Detail,
	})
}
