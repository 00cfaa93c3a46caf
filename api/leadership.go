package api

import (
	"context"
	"net/http"

	v1 "scomconnector/api/v1"
)

// Leadership holds the operations on leadership and membership, which an operator may request on
// any node. Its methods may be called concurrently, may block until ctx is done, and return the
// errors of this package. The parameter by names the operator.
type Leadership interface {
	// SetMaintenance puts a node into maintenance, in which it does not lead, or takes it out. If
	// the node was the leader, the method returns once the other node leads.
	SetMaintenance(ctx context.Context, o v1.MaintenanceOrder, by string) (v1.Leadership, error)
	// Transfer makes another node the leader, and returns once that node leads.
	Transfer(ctx context.Context, o v1.TransferOrder, by string) (v1.Leadership, error)
	// TakeOver makes this node the leader without a majority, and returns once it leads.
	TakeOver(ctx context.Context, o v1.TakeoverOrder, by string) (v1.Leadership, error)
	// RemoveMember drops a member that no node.json names any more.
	RemoveMember(ctx context.Context, nodeID, by string) error
}

// Errors of Leadership. A *HintedError wraps them where a more specific hint exists.
var (
	// ErrNodeUnfit means that the intended leader cannot lead. Nothing was changed.
	ErrNodeUnfit = newStatusError(http.StatusConflict, "no failover", "fix the problem named above; /maintenance shows what each node can do")
	// ErrLeaderAlive means that a takeover is pointless because the cluster has a leader.
	ErrLeaderAlive = newStatusError(http.StatusConflict, "the cluster has a leader",
		"no takeover is needed; for a planned failover, use transfer or maintenance")
	// ErrForceRequired means that the request needs force. The wrapping error gives the reasons.
	ErrForceRequired = newStatusError(http.StatusConflict, "force is required", "review the reasons; repeat with --force, or \"force\": true, to accept them")
)

// HintedError replaces the general hint of one of this package's errors with a specific hint.
type HintedError struct {
	Err   error // wraps an error of this package
	Hint  string
	Cause string // copied to v1.Error.Cause
}

func (u *HintedError) Error() string { return u.Err.Error() }
func (u *HintedError) Unwrap() error { return u.Err }
