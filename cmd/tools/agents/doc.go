// Package agents spreads SCOM's agents evenly over its management servers. The agents command in
// cmd/cli uses it. Read plan.go first, and then run.go.
//
// MakePlan computes a plan. It does no I/O, and returns the same plan for the same input. The plan
// moves as few agents as possible, and none that Active Directory would move back. Run applies a
// plan in batches, and stops if several agents of a batch lose their heartbeat. PlanUndo reverses a
// plan's moves, which the command saves to a file before the first change.
//
// MakePlan leaves each agent a server that it can reach, by keeping its old primary server in its
// new list of servers. Emptying a server therefore takes two plans. The second removes the server
// from the failover lists, once the agents have moved.
package agents
