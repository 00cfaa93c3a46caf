// Package members adds a node to a cluster, or moves a role to another machine.
//
// The members are listed in each node's node.json, which is read at its start. Add changes that file on this machine, and writes a join
// file for each other member. Such a file is complete, so it installs a node that is new or has not joined yet. On a machine that has
// its node already, Update takes only the Members from it. The backends do the rest: the leader admits whom its node.json lists.
//
// Add restarts nothing, because the order of the restarts spans machines. Its Result has that order.
package members
