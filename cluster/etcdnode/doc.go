// Package etcdnode is the cluster backend for sites that run an etcd of three or more members. etcd
// decides which node leads, and holds the state. cmd/daemon starts the node, and the settings check
// and doctor use Inspect. Start with node.go, and then layout.go, which lists the keys.
//
// As with raftnode, Open starts a node, Run leads whenever the node can, and Close stops it. The
// parts of a node are:
//
//   - the kv interface (kv.go) and its client for a real etcd (client.go, endpoint.go, token.go, explain.go);
//   - the identity file in the DataDir (identity.go);
//   - the state of the contact with etcd (contact.go) and with the other members (members.go);
//   - a replica of all keys (replica*.go), which the follower loads, keeps up to date, and writes
//     back if etcd loses it (follower*.go, upload.go);
//   - the leader's term (term*.go), which rests on a lease and guarded transactions, and in which a
//     single goroutine writes. Package lead runs the terms and hands them over (transfer.go,
//     propose.go).
//
// inspect.go examines an etcd without changing it, and migrate.go moves the state from or to
// another backend.
//
// Design decisions:
//
//   - concurrency.Election is not used, because its Campaign can succeed without a key or a lease.
//     The leader key is created by a transaction that requires its absence. Its create revision is
//     the term's number, and its lease is a condition of every write in the term.
//   - The leader treats its lease as expired earlier than etcd does. It counts on its own monotonic
//     clock from before it sent the last renewal, and stops a margin before the end, whether or not
//     it can reach etcd.
//   - A lease outlives a key that was deleted by hand, and the leader may be unable to learn of the
//     deletion. A renewal therefore counts only if the key exists, and a node that sees the key
//     vanish before the lease could have expired waits for a whole TTL. So does a node that starts
//     or reconnects and finds that the last term was not released. The exception is a term from the
//     node's own data folder, whose lock proves that the earlier process has ended.
//   - A leader that cannot tell whether its resignation was applied ends its term, because another
//     node may already lead.
//   - Revisions start again when etcd is rebuilt or restored. A term's token therefore begins with
//     an epoch, which is raised whenever the revision is not higher than one seen before. A running
//     node writes its replica back to such an etcd. A node that has just started has no replica,
//     and can only report that etcd is behind its identity file (loss.go).
//   - A leader applies a command to a draft of the state, writes the changed parts, and applies
//     them to its replica only once etcd has them. Readers therefore never see uncommitted state.
//     After a transaction with an unknown outcome, the leader checks the commit key before it
//     continues.
//   - Each transaction in which the leader changes the state also writes the commit key. A change
//     to a part without that key is external, that is, made by hand or by another program. A node
//     whose watch reports it does not apply it, and the leader reverts it. A read of all keys
//     cannot recognise it.
//   - Close requests are the exception: any node writes them without a leader, each as its own key,
//     and their revisions give their order. The leader's replica may therefore lack some, so after
//     a loss each node writes back the requests that only it has (missingrequests.go).
//   - A retired machine (see package peer) may reach etcd but no member. It therefore gets a key
//     that informs it, and whose absence is a condition for creating the leader key (retired.go).
//   - A pipeline's delivered map is stored as a base plus deltas. The deltas are folded into the
//     base between commands, a few shards at a time. That is safe, because a delta may be applied
//     twice.
//   - No commit waits for the local disk, since the state is in etcd. A disk that hangs while a
//     term is recorded ends the process, and a disk that rejects the write raises an alarm.
package etcdnode
