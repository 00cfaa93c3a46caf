// Package members adds a node to a cluster, or moves a role to another machine. The members and
// join commands use it. Start with Add in add.go.
//
// Each node reads the members from its node.json when it starts. Add changes that file on this
// machine, and normally writes a join file for each other member. A join file is complete, so it
// can install a node that is new or has not joined yet. On a machine whose node has already run,
// Update takes only the Members from it. The backends do the rest: the leader admits the members in
// its node.json.
//
// Add restarts nothing, because the restarts span several machines. Its Result lists them in order.
package members
