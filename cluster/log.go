package cluster

import (
	"context"

	"scomconnector/cluster/state"
)

// Log is this node's store of commands and snapshots. A backend that stores only the current state
// has no Log.
type Log interface {
	// Formats returns the formats that a release must support to start on the store, and to
	// replicate its entries to other members.
	Formats(ctx context.Context) (state.Formats, error)
	// Compact takes a snapshot, and then drops the log entries up to the last command whose kind is
	// above maxKind. A release that knows only the kinds up to maxKind can then read the log.
	Compact(ctx context.Context, maxKind byte) error
}
