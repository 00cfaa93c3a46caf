// Package raftnode is the cluster backend that runs Raft among the nodes themselves, and so needs
// no etcd. cmd/daemon uses it as a cluster.Coordinator. Start with Node in node.go, and then read
// supervisor.go and term.go.
//
// Open checks the data folder, opens the store and the port, and starts the node as a follower. Run
// then leads whenever the node is elected. To stop as planned, end Run's context, which hands
// leadership over, and then call Close. Close alone stops the node without a handover.
//
// A Node has five main parts, and each owns the state that it changes:
//
//   - engine runs Raft.
//   - contacts polls and calls the other members.
//   - supervisor is the one goroutine that starts, stops and replaces Raft.
//   - takeover decides whether this node must continue alone.
//   - term is the current period as leader.
//
// To see how a pair fails over, start at takeOverIfDue in takeover.go. claim.go has the variant with
// a file share, and pair.go handles a leader that has lost its follower. olderrelease.go has the rules
// for a rolling upgrade.
//
// Together they are in one of these phases (status.go):
//
//	phase            meaning                                ended by
//	empty            the node has no data                   the supervisor: forms the cluster,
//	                                                        or joins at the leader's request
//	filling          joined, and still receiving the log    the supervisor
//	following        a follower, with or without a vote     an election
//	holding          elected, but first checks the other    Run
//	                 members or the claims
//	leading          the leader; a witness or a node in     Run
//	                 maintenance hands over when it can
//	alone            the leader and only voter              the term, when a follower catches up
//	handing over     another node is about to be elected    Run
//	taking over      beginning an epoch as the only voter   the supervisor, or the next start
//	rejoining        sending its own data to the leader     the supervisor; then empty
//	                 of a newer epoch
//	restored copy    archiving an outdated data folder      the supervisor; then empty
//	restarting raft  restarting Raft on the same data       the supervisor
//	failed           the node cannot continue               the end of the process
//
// Open rejects a folder that is damaged, in use, another node's, or from a newer release.
//
// An epoch is a counter that rises when a node continues without the others. A claim is a file on a
// share that lets one node of a pair begin an epoch. An older copy is a data folder that was set
// back, for example by restoring a snapshot of the machine.
//
// Design decisions:
//
//   - Only cluster.BootstrapNode bootstraps, and it forms a cluster of itself alone. A wiped voter
//     that bootstrapped again could elect a lagging node, which would lose committed requests.
//   - A removed member stays in the leader's Members until the leader restarts. Only the retirement
//     of its machine (package peer) keeps the leader from adding it again.
//   - Pipelining is off (MaxRPCsInFlight is 1). With it, a follower whose store fails slowly for a
//     while never receives entries again, although heartbeats continue.
//   - A write that hangs past its deadline may still complete, so the store is not used again. The
//     process exits, and its service manager restarts it.
//   - A term begins with a committed TermStart, and every command of the term carries its token.
//     Being Raft's leader proves neither that a node is up to date nor that it still leads.
//   - Raft blocks until its notifications are read. One goroutine only reads them and ends the
//     term's context. Another runs the terms, strictly one after the other.
//   - Raft has no epochs. When the link returns after a forced takeover, the old leader could win
//     the same Raft term and keep acknowledging commands. Nodes of different epochs therefore
//     exchange no Raft traffic. A node rejoins as soon as another reports a higher epoch, and a
//     new epoch is saved to disk before it is begun.
//   - The first entries of a log name former members, perhaps only this node. A node that has
//     joined therefore starts no election until it holds all that was committed when it joined.
//   - With PairTakeover "availability", a node takes over even with older data, because waiting for
//     an operator costs more than the duplicates. Its partner sends the rest when it rejoins.
//   - Older copies that need no other vote lead in the same epoch and reuse its term numbers, so
//     Raft cannot distinguish the two histories. A node that detects this, and has no leader of its
//     own, rejoins them as it would a newer epoch.
//   - A claim is used only by the folder that made it, and not by an older copy of that folder.
//     Because the share may respond late, the node first waits until every leader that it has
//     acknowledged or voted for must have stepped down.
//   - A voter votes for another node only when the leader's lease must have ended, but a voter that
//     has just started knows of no lease. It therefore denies its vote until any lease that its
//     previous process renewed has ended.
//   - A member with a shorter Timing votes for another node sooner, so its responses renew the
//     lease only for as long as its own Timing allows.
//   - A pair's leader must demote a lost follower before its own lease ends. Afterwards it cannot.
package raftnode
