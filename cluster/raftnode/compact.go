package raftnode

import (
	"context"
	"errors"
	"fmt"

	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

var _ cluster.Log = (*Node)(nil)

// Formats implements cluster.Log. It runs on the supervisor, which could otherwise replace the
// store during the read.
func (n *Node) Formats(ctx context.Context) (state.Formats, error) {
	read := make(chan state.Formats, 1) // the supervisor may still run the function after ctx has ended
	err := n.supervisor.submit(ctx, func() error {
		f, err := n.folder.Formats()
		read <- f
		return err
	})
	if err != nil {
		return state.Formats{}, fmt.Errorf("read the log: %w", err)
	}
	return <-read, nil
}

// Compact implements cluster.Log. A snapshot alone is not enough: Raft keeps trailingEntries, which
// a leader of an earlier release would send to a lagging member.
func (n *Node) Compact(ctx context.Context, maxKind byte) error {
	inst := n.raft.inst.Load()
	if inst == nil {
		return nil // the folder is empty, or is being replaced
	}
	if err := n.raft.awaitFuture(ctx, inst.raft.Snapshot()); err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return fmt.Errorf("take a snapshot: %w", err)
	}
	return n.supervisor.submit(ctx, func() error { return n.folder.DropNewerCommands(maxKind) })
}
