// Package etcdnode is the cluster backend for sites that run an etcd of three or more members: the
// etcd decides which node leads, and holds the state.
//
// Open starts a node, Run then leads whenever this node can, Close ends it, as with raftnode. kv.go
// is what the package needs from an etcd, and client.go asks it, through endpoints (endpoint.go,
// explain.go). A node has these parts: its identity in the DataDir (identity.go); the contact with
// the etcd, and why there is none (contact.go); the other members (members.go); a copy of
// everything, read once and kept up to date by a watch (follower: follow.go, probe.go, copy.go,
// apply.go), from which lost keys are written back (restore.go); and the term of a leader, by a
// lease and guarded transactions (term.go, lease.go), in which one goroutine writes (draft.go,
// write.go, fold.go). cluster/lead serves the terms and hands them over (transfer.go, propose.go).
// layout.go lists the keys and says how later releases may change them; survey.go and check.go
// report on an etcd for doctor and check; migrate.go carries the state from or to another backend.
//
// Why it is so:
//
//   - There is no concurrency.Election: its Campaign can return success without a key or a lease.
//     The leader's key is created by a transaction that requires that there is none. Its create
//     revision is the term, and a condition of every write of the term.
//   - A lease ends for others when etcd says so, and for the leader earlier: the leader counts on
//     its own monotonic clock, from before the last renewal was sent, and stops a margin before
//     the end, whether or not it can reach etcd then.
//   - A lease may go on after its key was deleted by hand, and a key may be deleted while its
//     leader cannot hear of it. So a renewal only counts if the key is there, and a node that sees
//     the key vanish before the lease could have ended waits for a whole TTL. So does a node that
//     starts, or comes back, and finds that the last term was not given away, unless it was a term
//     of its own folder, whose lock shows that that process has ended.
//   - A leader that does not learn whether it has given its key away ends its term: another node
//     may lead already.
//   - Revisions start again when an etcd is set up again or restored. So a term's token begins
//     with an epoch, which is raised whenever the revision is not higher than one that was seen
//     before. A node that still has a copy writes back what such an etcd has lost. A node
//     that starts has none: it can only report that etcd is behind what its folder remembers
//     (loss.go).
//   - A leader applies a command to a draft, writes the parts that have changed, and applies them
//     to its own copy once etcd has them: what others see of a leader's state is in etcd. After a
//     transaction of unknown outcome it looks for its mark before it goes on.
//   - Every such transaction also writes one key. Changes of parts without it were made by hand:
//     no node applies them, and the leader puts back what it has.
//   - Only close requests are written by any node, without a leader, each as a key of its own;
//     their order is that of revisions. So the leader's copy may lack some, and each node writes
//     back those that only it has (missing.go).
//   - A retired machine (package peer) may reach etcd and no member. So it has a key, which tells it,
//     and whose absence is a condition of the leader's key (retired.go).
//   - Deltas are folded into the base between the commands, a few pieces at a time: they may be
//     applied twice.
//   - Nothing waits for the local disk: the state is in etcd. A disk that hangs when a term is to
//     be recorded ends the process, one that refuses a write is an alarm.
package etcdnode
