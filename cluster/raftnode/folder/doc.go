// Package folder manages the data folder of a Raft node: its identity, Raft's log and snapshots,
// and archives of earlier states. raftnode uses it, and some commands inspect the folder of a
// stopped node. Start with Folder in folder.go, and then read store.go.
//
// Open locks the folder and verifies all of it before anything is opened for writing, because wrong
// data is worse than none. A node that finds damage changes nothing and does not start. Store adds
// a checksum to everything that Raft writes, and fails for good when a write hangs. A node saves
// each decision in identity.json before acting on it, so that the next start can finish it.
//
// bbolt checks only its two meta pages, and crashes on a damaged file, so boltcheck.go verifies the
// file first. migrate.go moves the state of a stopped node to or from another backend.
package folder
