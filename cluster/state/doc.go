// Package state is the replicated state machine: the data that every node has after applying the
// same commands in the same order. The backends raftnode and etcdnode apply the commands, and the
// packages under cmd/daemon propose them and read the state. Start with op.go, which defines the
// commands, and then state.go.
//
// The package is deterministic. It has no clock, randomness or I/O. Times and IDs arrive in the
// commands, and no encoding depends on the order of a map. A command carries the token of the term
// in which it was made, and is rejected in any other term, so that a former leader cannot move a
// cursor. In the same way, a Commit carries its pipeline's rewind count. It is rejected after
// another rewind, because it stems from a reader at the old position.
//
// A backend encodes a Command with Encode, orders it in its log, and passes the bytes to Apply on
// every node. A Commit that may be long goes through SplitCommit first. A rejection is part of the
// Result, and changes nothing. An error from Apply is different: this release cannot tell the
// command's effect, so the node must stop applying. If it skipped the command, its copy would
// differ from the others for good.
//
// Commands and snapshots are binary, because every alert waits for the log. A delivered version
// takes about 20 bytes. Equal states have equal bytes, so a test can compare two nodes by their
// snapshots.
//
// A pipeline delivers alerts to one destination. Its delivered map holds a ledger.Entry for each
// alert. The map is keyed by the alert's whole ID, because a hash collision would lose an alert. It
// has 256 shards, which are copied on write after a snapshot, so that a snapshot of half a million
// entries does not delay a commit.
//
// A node that yields its epoch to a higher one hands over the data that only its copy holds. Merge
// turns that data into ops that add to the winning side's state and remove nothing. Repeating any
// of these ops has no effect. Data that cannot be carried over, such as maintenance flags, becomes
// a note for operators. The winning side's leader passes each op through Adapt, which decides whose
// settings win and which sent alerts are missing.
//
// Close requests wait in the outbox in the order of their commits. Two nodes may accept the same
// request at once, so the state machine detects duplicates. It compares the ID, so that a proposal
// with an unknown outcome may be repeated, and the Idempotency-Key.
//
// A backend without snapshots stores the state in parts. Apply returns the parts that changed,
// ExportPart and EncodeDelta encode them, and Install and InstallDelta load them. A new kind of
// part needs a row in partCodecs.
//
// Every release reads the data of all earlier releases (migrate.go), and writes only its own format.
// An older release must stop at that format instead of misreading it. So a change needs a new kind
// of command, a new version of the snapshot, or fields at the end of a stored part. testdata/frozen
// has samples from released versions, and limits.go says which limits may change.
package state
