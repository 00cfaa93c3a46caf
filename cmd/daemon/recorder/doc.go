// Package recorder keeps what became of each alert and how each minute went, on every node.
//
// Pipelines write to the Recorder through their Notes. It stores them with the packages record and history, and copies the other
// nodes' entries, so that they can be looked up when a node is lost. The Tracer answers searches: it adds what waits or is in flight
// on any node, and has the package trace put the result into words.
package recorder
