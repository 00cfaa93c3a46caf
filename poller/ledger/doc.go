// Package ledger defines what the nodes remember of a pipeline across restarts and failovers: an
// Entry for each alert, and the pipeline's Flags. Package decide derives the next Entry from a row,
// package pipeline commits it, and cluster/state replicates it. Read entry.go first.
//
// A new field must also be encoded, in cluster/state/codec_ledger.go.
package ledger
