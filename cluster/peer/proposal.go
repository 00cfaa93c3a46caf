package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// The values of Response.Fault that a caller acts on. They must never change. Any other value is an
// error's text.
const (
	FaultNotLeader      = "not the leader" // nothing was changed
	FaultUnknownOutcome = "outcome unknown"
)

// FaultOf converts an error to a Response.Fault. It returns "" for nil.
func FaultOf(err error) string {
	switch {
	case err == nil:
		return ""
	case errors.Is(err, cluster.ErrTermOver):
		return FaultNotLeader
	case errors.Is(err, cluster.ErrUnknownOutcome):
		return FaultUnknownOutcome
	}
	return err.Error()
}

// ProposeForwarded runs on the leader, and proposes a command that a member has forwarded. ctx ends
// when that member stops waiting. A command that was not started by then may be retried.
func ProposeForwarded(
	ctx context.Context, command []byte, propose func(context.Context, state.Op) (state.Result, error),
) Response {
	c, err := state.Decode(command)
	if err != nil {
		return Response{Fault: err.Error()}
	}
	if _, ok := c.Op.(state.TermStart); ok {
		return Response{Fault: "a term is begun by its leader alone"}
	}

	res, err := propose(ctx, c.Op)
	switch {
	case err != nil && ctx.Err() != nil && !errors.Is(err, cluster.ErrUnknownOutcome):
		return Response{Fault: FaultNotLeader}
	case err != nil:
		return Response{Fault: FaultOf(err)}
	}
	return Response{Rejection: rejectionToWire(res.Err), Version: res.Version, ID: res.ID}
}

// Result decodes the leader's response to the forwarded op. It returns cluster.ErrTermOver if op
// may be retried, and cluster.ErrUnknownOutcome if it may have been committed.
func (r Response) Result(leader string, op state.Op) (state.Result, error) {
	switch r.Fault {
	case "":
		return state.Result{Err: RejectionFromWire(r.Rejection), Version: r.Version, ID: r.ID}, nil
	case FaultNotLeader:
		return state.Result{}, cluster.ErrTermOver
	case FaultUnknownOutcome:
		return state.Result{}, fmt.Errorf("%w: %s cannot tell", cluster.ErrUnknownOutcome, leader)
	}
	return state.Result{}, cmp.Or(r.Greeting.CheckSupports(op), fmt.Errorf("forward to %s: %s", leader, r.Fault))
}
