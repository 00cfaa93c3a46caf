// Package agents spreads SCOM's agents evenly over the management servers.
//
// Make is the plan: pure, and the same for the same input. It moves as few agents as possible, and
// none that would be moved back by something else. Run carries a plan out, some agents at a time,
// and stops when agents fall silent. What it has changed can be undone from a file that is on the
// disk before the first change.
//
// An agent is never without a server that it knows: the new list of servers always has the old
// primary server in it. A server that is to be left out therefore takes two plans: the second one
// removes it from the lists, once the agents have followed.
package agents
