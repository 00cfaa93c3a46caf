// Package lead runs the leader's work during a node's terms, and hands leadership over. Both
// backends, raftnode and etcdnode, use it. Start with Server.Serve in server.go.
//
// A backend wins leadership and commits the start of the term. Serve then starts and stops the
// leader's work, and hands over on request. Propose and Transfer work on any node. A node that does
// not lead forwards them to the leader's HandleRequest.
//
// Design decisions:
//
//   - One goroutine starts and stops the work of all terms, so that the work never runs twice at
//     once. Handover requests are therefore sent to that goroutine.
//   - Work that hangs after its term fails the node, because exiting is the surest way to stop it.
//   - A member's status can be half a second old. A successor that seems to be behind is therefore
//     queried again before it is rejected.
package lead
