package operator

import (
	"context"
	"errors"
	"fmt"

	"scomconnector/api"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/failover"
)

// RemoveMember implements api.Leadership.
func (l Leadership) RemoveMember(ctx context.Context, id, by string) error {
	_, seen := l.Machines.LastSeen(id) // true even if it was removed from Members by hand
	m, listed := l.View().Member(id)
	switch {
	case !listed && !seen:
		return fmt.Errorf("member %q: %w", id, api.ErrNotFound)
	case id == l.Node.NodeID:
		return rejectRemoval(id, "run this on a Primary or Secondary that stays", "a node cannot remove itself")
	case m.Retired == cluster.Replaced:
		return rejectRemoval(id, "first run scomconnector join here, with this node's file of the last members add",
			"it has another machine by now, which this node.json does not list")
	case m.Retired == cluster.Removed && !m.IsCandidate():
		return nil // needs no leader: another node may be restarting
	}

	if err := l.moveLeadershipFrom(ctx, id, by); err != nil {
		return err
	}
	switch err := l.Members.Remove(ctx, id); {
	case errors.Is(err, cluster.ErrNoLeader):
		return fmt.Errorf("%w: only a leader can remove a member", api.ErrNoLeader)
	case errors.Is(err, cluster.ErrUnknownOutcome), errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("%w: %w", api.ErrUnknownOutcome, err)
	case err != nil:
		return rejectRemoval(id, "correct that, and run this again", err.Error())
	}

	if !l.State.InMaintenance(id) {
		return nil
	}
	// End the member's maintenance. That is impossible later, and the next node of that name would
	// inherit it.
	_, err := l.leaveMaintenance(ctx, id, by)
	return err
}

func rejectRemoval(id, hint, reason string) error {
	return &api.HintedError{
		Err:  failover.WithSentinel(api.ErrNodeUnfit, fmt.Errorf("%s was not removed: %s", id, reason)),
		Hint: hint,
	}
}

// moveLeadershipFrom makes this node the leader if the member leads, unless this node is a witness.
// It fails if this node could not deliver.
func (l Leadership) moveLeadershipFrom(ctx context.Context, id, by string) error {
	if err := l.AwaitLeader(ctx); err != nil || l.View().Leader != id || l.Node.Role == cluster.Witness {
		return err
	}
	if _, seen := l.Machines.LastSeen(id); !seen { // the removal would be refused after the handover
		return rejectRemoval(id, "run this again in a minute, or stop it first", "it has only just joined")
	}
	if _, err := l.Failover.CheckSuccessor(ctx, l.Node.NodeID, false); err != nil {
		return rejectRemoval(id, "correct that, or first run scomconnector transfer --force",
			"it is the leader, and there is "+err.Error())
	}
	reason := cluster.Reason{Cause: cluster.CauseTransfer, Text: fmt.Sprintf("removal of %s, requested by %s", id, by)}
	return l.Failover.HandOver(ctx, l.Node.NodeID, reason)
}
