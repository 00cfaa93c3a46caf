// Package install writes a node's folder in place: the first node's from a draft, any other from a join file or a backup. The command
// line runs doctor and the service manager between its steps.
//
// Every step can be run again, and none deletes a node's data. Between two runs an operator may edit the files, for example to name the
// CA certificate of SCOM's console, so a second run with the same input keeps them, and one with other input keeps a copy.
//
// The join files are collected from the first node's folder only after doctor has passed. They therefore include those edits, and a
// failed run leaves nothing that could be handed out.
package install
