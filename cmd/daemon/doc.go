// Package daemon makes one running node of the parts: it starts, wires and stops them, and is the only place that knows them all.
//
// Run is one straight function: open the cluster's store, assemble the parts (node.go), serve the API, take part in the cluster. Each
// part is a package that gets its inputs when it is made, and never sees the node:
//
//   - delivery runs the pipelines while this node leads, and recorder keeps what became of each alert;
//   - health says how the node is doing, and failover when another node should lead;
//   - operator carries out what people order;
//   - rpc carries their calls to other nodes.
//
// Only the coordinator changes who leads, and checks again. A migration, while no node runs, carries the state from one backend to
// the other.
package daemon
