package cluster

import (
	"context"

	"scomconnector/cluster/state"
)

// Log is this node's own store of commands and snapshots. A backend that stores only the present state has none.
type Log interface {
	// Formats is what a program needs to start on the store, and to pass its entries on to other members.
	Formats(ctx context.Context) (state.Formats, error)
	// Compact takes a snapshot, and drops the entries in it up to the last command of a kind above known.
	Compact(ctx context.Context, known byte) error
}
