package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// Impasse is a kind of state in which a node knows no leader that delivers. States of one kind have the same remedy.
// The names are part of the API.
type Impasse string

// The kinds. For each of them, a test in package test builds the state on whole nodes and follows the advice.
const (
	ImpassePassing     Impasse = "passing"      // it ends by itself within seconds
	ImpasseTakeoverDue Impasse = "takeover-due" // a node takes over by itself at a known time
	ImpasseNodesDown   Impasse = "nodes-down"   // nodes are missing, and this one cannot take over
	ImpasseLeaderLost  Impasse = "leader-lost"  // nodes are missing, and this one can take over
	ImpasseDataLost    Impasse = "data-lost"    // too few nodes have their data: a person decides which copy counts
	ImpasseMaintenance Impasse = "maintenance"  // changes can be committed, and the only node that could deliver is in maintenance
	ImpasseNoElection  Impasse = "no-election"  // enough nodes are in contact, and none is elected
	ImpasseCutOff      Impasse = "cut-off"      // another node leads, and this one cannot follow it
	ImpasseMembers     Impasse = "members"      // the nodes' files name different members
	ImpasseTwoClusters Impasse = "two-clusters" // the data folders belong to different clusters
	ImpasseRejoining   Impasse = "rejoining"    // this node hands its data to a newer epoch

	ImpasseClaimsUnread  Impasse = "claims-unread"  // ClaimDir does not answer
	ImpasseClaimsForeign Impasse = "claims-foreign" // another cluster uses ClaimDir
	ImpasseClaimOutdated Impasse = "claim-outdated" // a newer copy of this node's data folder has the claim
	ImpasseClaimLost     Impasse = "claim-lost"     // the other node has the claim

	ImpasseEtcdUnusable Impasse = "etcd-unusable" // no endpoint can be used
	ImpasseEtcdFull     Impasse = "etcd-full"     // its database is at its quota
	ImpasseEtcdDenied   Impasse = "etcd-denied"   // it takes no writes of this user
	ImpasseEtcdForeign  Impasse = "etcd-foreign"  // the keys belong to another cluster
	ImpasseEtcdEmpty    Impasse = "etcd-empty"    // the keys are gone, and this node has no copy
)

// Advice is an Impasse with the facts that its remedy names.
type Advice struct {
	Impasse Impasse
	Away    []string  // the nodes to start
	On      Member    // the node that is to act, or at whose page a person does
	Barred  string    // the node in maintenance
	At      time.Time // of a takeover that is due
	Detail  string    // what only the backend knows: how long to wait, which file, or the remedy for the cause of a fault
}

// Impasses lists all kinds.
func Impasses() []Impasse { return slices.Sorted(maps.Keys(Advice{}.remedies())) }

// String says in a clause what to do; empty without an Impasse.
func (a Advice) String() string { return a.remedies()[a.Impasse] }

// remedies words the remedy of every kind with these facts.
func (a Advice) remedies() map[Impasse]string {
	page := a.On.Url + "/maintenance"
	away := strings.Join(a.Away, " and ")
	orStart, reconnect := "", ""
	if away != "" {
		orStart = "start " + away + ", or, if that takes too long, "
		reconnect = "; if a node runs and is out of contact, restore the connection, which `scomconnector doctor` tests"
	}
	force := "take over by force: " + page
	return map[Impasse]string{
		ImpassePassing:     "nothing yet: " + cmp.Or(a.Detail, "that takes some seconds; if it lasts, look at the pages and logs of the other nodes"),
		ImpasseTakeoverDue: fmt.Sprintf("nothing yet: %s takes over by itself at %s%s", a.On.NodeID, a.At.UTC().Format("15:04:05 UTC"), a.Detail),
		ImpasseNodesDown:   "start " + away + reconnect,
		ImpasseLeaderLost:  orStart + "take over at " + page + reconnect,
		ImpasseDataLost:    orStart + "take over on " + a.On.NodeID + ", whose data is the newest: " + page,
		ImpasseMaintenance: "have " + a.Barred + " leave maintenance at " + page,
		ImpasseNoElection:  "check that the nodes reach each other's ClusterAddress, and look at their pages and logs: one may wait for something, or be too slow",
		ImpasseCutOff:      cmp.Or(a.Detail, "restore the connection to the ClusterAddress of "+a.On.NodeID+": `scomconnector doctor` on both nodes names the fault"),
		ImpasseMembers:     "write the same Members into every node.json, and restart the nodes",
		ImpasseTwoClusters: "stop the node whose data is not wanted, move its data folder away, and start it again",
		ImpasseRejoining:   a.Detail,

		ImpasseClaimsUnread:  "make the share of ClaimDir answer, or, if " + away + " is off, " + force,
		ImpasseClaimsForeign: "name a folder of its own as ClaimDir in every node.json, and restart the nodes",
		ImpasseClaimOutdated: "put the newer folder back, or start " + away + ", or, if neither is possible, " + force,
		ImpasseClaimLost:     "start " + away + ", or, if it never comes back, " + force + reconnect,

		ImpasseEtcdUnusable: cmp.Or(a.Detail, "`scomconnector doctor` on this node tries each step on the way to the etcd"),
		ImpasseEtcdFull:     a.Detail,
		ImpasseEtcdDenied:   a.Detail,
		ImpasseEtcdForeign:  a.Detail,
		ImpasseEtcdEmpty:    "restore the etcd from a backup, or stop all nodes, delete " + a.Detail + " on each, and start them again with nothing",
	}
}
