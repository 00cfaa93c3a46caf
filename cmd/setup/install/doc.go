// Package install writes a node's folder: the first node's from a draft (package scaffold), and any
// other node's from a join file or a backup. The commands init --install and join call it, and run
// doctor and the service manager between its steps. Package members uses it to make join files.
// Start with firstnode.go or join.go.
//
// Every step can be repeated, and none deletes a node's data. An operator may edit the files
// between two runs, for example to name the CA certificate of SCOM's console. So a second run with
// the same input keeps the edited files, and a run with different input keeps a copy of them.
//
// The join files are collected from the first node's folder only after doctor has passed, or
// --force has overridden it. They therefore include those edits, and a run that doctor stops leaves
// no files that could be passed on to other machines.
package install
