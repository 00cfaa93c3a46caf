// Package daemon starts, wires and stops the parts of one node. The commands run and demo call Run,
// and the command migrate uses Migration. Read daemon.go first, then node.go.
//
// Run opens the cluster's store, assembles the parts, serves the API and joins the cluster. Each
// part is a package that receives its dependencies when it is created, and has no access to the
// node:
//
//   - delivery runs the pipelines while this node leads.
//   - recorder stores the outcome of each alert.
//   - health computes the node's status.
//   - alarm sends the alarms that no pipeline can send.
//   - failover decides when another node should lead.
//   - operator carries out operators' requests.
//   - rpc carries the calls between nodes.
//
// Only the coordinator changes the leader, and it validates each change again.
package daemon
