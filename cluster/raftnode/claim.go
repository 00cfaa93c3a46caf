package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/raftnode/claims"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// claimOf returns a claim in the name of the data folder with this identity.
func claimOf(id folder.Identity) claims.Claim {
	return claims.Claim{
		ClusterID:   id.ClusterID,
		NodeID:      id.NodeID,
		Incarnation: id.Incarnation,
		ID:          id.ClaimID,
		At:          time.Now().UTC(),
	}
}

// claim tries to win the right to continue alone in the epoch. It returns errClaimLost if the right
// belongs to another node, or to another copy of this node's data folder. timeout limits the write
// of the claim. Twice that limits the whole call, which reads the claim back after an error.
func (tk *takeover) claim(ctx context.Context, epoch uint64, timeout time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout)
	defer cancel()
	writeCtx, cancelWrite := context.WithTimeout(ctx, timeout)
	defer cancelWrite()

	err := tk.folder.UpdateIdentity(func(id *folder.Identity) {
		if id.ClaimEpoch != epoch || id.ClaimID == "" {
			id.ClaimEpoch = epoch
			id.ClaimID = datadir.RandomID()
		}
	})
	if err != nil {
		tk.fail(err)
		return err
	}

	tk.claimResolved.Store(false)
	id := tk.identity()
	owner, err := tk.claims.Claim(writeCtx, epoch, claimOf(id))
	if err != nil { // the claim may have been written anyway
		var found bool
		var readErr error
		owner, found, readErr = tk.claims.Owner(ctx, epoch)
		if readErr != nil {
			return fmt.Errorf("claim epoch %d: %w; read whose it is: %w", epoch, err, readErr)
		}
		if !found {
			return fmt.Errorf("claim epoch %d: %w", epoch, err)
		}
	}

	tk.claimResolved.Store(true)
	if err := owner.CheckCluster(id.ClusterID); err != nil {
		return err
	}
	if !owner.SameOwner(claimOf(id)) {
		return fmt.Errorf("%w: epoch %d is %s's since %s", errClaimLost, epoch, owner.NodeID, owner.At.Format(time.RFC3339))
	}
	return nil
}

// claimAndBegin claims the epoch after the one in this node's own log, and begins it. Because the
// number comes from its own log, a node that was left behind cannot win.
func (tk *takeover) claimAndBegin(ctx context.Context, observed observation, why cluster.Reason) error {
	next, err := tk.nextEpoch()
	if err != nil {
		return err
	}
	if observed.wonEpoch == 0 {
		if err := tk.claim(ctx, next, time.Second); err != nil {
			return err
		}
		tk.setWonEpoch(next)
	} else if observed.wonEpoch != next {
		tk.setWonEpoch(0)
		return fmt.Errorf("the claim of epoch %d can no longer be used: the cluster is past it", observed.wonEpoch)
	}

	// While the share or the disk was slow, this node may have been elected, and have used the same
	// claim in continueAlone.
	if id := tk.identity(); id.Forced.Pending() || id.Epoch.Number >= next {
		tk.setWonEpoch(0)
		return nil
	}
	return tk.beginEpoch(next, why)
}

// setWonEpoch records the epoch whose claim this node has won, so that the supervisor begins it. 0
// means none.
func (tk *takeover) setWonEpoch(epoch uint64) {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	tk.watching.wonEpoch = epoch
}

// nextEpoch returns the number after that of the epoch in this node's log. The applied state can be
// far behind the log: after Raft has started, it is only the last snapshot.
func (tk *takeover) nextEpoch() (uint64, error) {
	epoch, err := tk.storedEpoch()
	return epoch.Number + 1, err
}

func (tk *takeover) storedEpoch() (state.Epoch, error) {
	content, err := tk.folder.Read()
	if err != nil {
		return state.Epoch{}, err
	}
	return tk.folder.Epoch(content), nil
}

// resolvePendingClaim finds out whether this node has won a claim whose outcome is unknown, because
// the process ended or the share did not respond. If it has, no other node can continue alone, so
// this node must. A missing claim stays pending, because a slow share may still write it.
func (tk *takeover) resolvePendingClaim(ctx context.Context) error {
	id := tk.identity()
	if tk.claims == nil || tk.claimResolved.Load() || id.ClaimEpoch <= id.Epoch.Number {
		return nil
	}
	if time.Since(tk.claimCheckedAt) < claimCheckInterval {
		return errClaimsJustRead
	}

	tk.claimCheckedAt = time.Now()
	readCtx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	owner, found, err := tk.claims.Owner(readCtx, id.ClaimEpoch)
	if err != nil || !found {
		return err
	}

	tk.claimResolved.Store(true)
	if owner.SameOwner(claimOf(id)) {
		tk.setWonEpoch(id.ClaimEpoch)
	}
	return nil
}

// errClaimsJustRead means that resolvePendingClaim skipped its read, so the outcome is still
// unknown.
var errClaimsJustRead = errors.New("the claims were read a moment ago")

// mayOwnClaimAfter reports whether this node has, or may have, the claim of a later epoch than the
// given one. A forced takeover can put both nodes into epochs of the same number. The node that
// would rejoin must then use its claim, because the other node waits for that and no node would
// lead.
func (tk *takeover) mayOwnClaimAfter(ctx context.Context, epoch state.Epoch) bool {
	if tk.claims == nil || tk.identity().ClaimEpoch <= epoch.Number {
		return false
	}
	if tk.resolvePendingClaim(ctx) != nil {
		return true
	}
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return tk.watching.wonEpoch > epoch.Number
}

// awaitLeaseEnd waits until any leader that the stopped instance acknowledged or voted for must
// have stepped down. It waits only with claims, which promise that two nodes never lead. A claim
// can be won long after it was requested, and such a leader may lead by then.
func (tk *takeover) awaitLeaseEnd(stopped *instance) error {
	if tk.claims == nil {
		return nil
	}
	expired := make(chan error, 1)
	time.AfterFunc(time.Until(stopped.lastAckOrVote().Add(tk.timing.lease+claimDelay)), func() { expired <- nil })
	return tk.Await(context.Background(), expired)
}

// maxSkippedClaims limits how many claims of other nodes a forced takeover skips.
const maxSkippedClaims = 16

// claimForOperator makes the claim for an operator's takeover, if claims are in use, and returns
// the epoch to begin. With force it skips epochs that another node has claimed, and needs no claim
// if the share is unreachable, since the operator guarantees that the other node is down.
func (tk *takeover) claimForOperator(ctx context.Context, epoch uint64, force bool) (uint64, error) {
	if tk.claims == nil {
		return epoch, nil
	}
	for range maxSkippedClaims {
		err := tk.claim(ctx, epoch, time.Second)
		switch {
		case err == nil:
			return epoch, nil
		case !force:
			return 0, fmt.Errorf("%w: %w; with force this node takes over anyway: make sure that the other one is shut down",
				cluster.ErrForceRequired, err)
		case !errors.Is(err, errClaimLost):
			tk.log.Warn("taking over by force, although the claim could not be made", "epoch", epoch, "error", err)
			return epoch, nil
		}
		epoch++
	}
	return 0, fmt.Errorf("the claims of %d epochs are another node's: look into ClaimDir", maxSkippedClaims)
}

// awaitClaimsAllowLeading keeps a sole voter from leading until it has read that the next epoch is
// unclaimed, or was claimed from this very data folder. It returns false if ctx ends or a higher
// epoch appears.
func (tk *takeover) awaitClaimsAllowLeading(ctx context.Context) bool {
	if tk.claims == nil {
		return true
	}
	self, _ := cluster.FindMember(tk.cfg.Members, tk.cfg.NodeID)
	reportWaiting := func(kind cluster.Impasse, text string) {
		tk.status.setPending(text, cluster.Advice{
			Impasse:   kind,
			DownNodes: []string{tk.peers[tk.partnerName()].Label()},
			ActOn:     self,
		})
	}

	for {
		var owner claims.Claim
		var found bool
		next, err := tk.nextEpoch()
		if err == nil {
			readCtx, cancel := context.WithTimeout(ctx, time.Second)
			owner, found, err = tk.claims.Owner(readCtx, next)
			cancel()
		}

		switch {
		case err != nil:
			reportWaiting(cluster.ImpasseClaimsUnreadable,
				"this node cannot become leader until it has read the claims: "+err.Error())
		case found && owner.CheckCluster(tk.identity().ClusterID) != nil:
			reportWaiting(cluster.ImpasseClaimsForeign,
				"this node cannot become leader: "+owner.CheckCluster(tk.identity().ClusterID).Error())
		case found && owner.NodeID == tk.cfg.NodeID && !owner.SameOwner(claimOf(tk.identity())):
			reportWaiting(cluster.ImpasseClaimOutdated,
				"this node's claim is newer than its data: its data folder is an older copy, or was wiped")
		case found && !owner.SameOwner(claimOf(tk.identity())):
			reportWaiting(cluster.ImpasseClaimLost, owner.NodeID+" holds the claim to continue alone: waiting for it")
		default:
			return true
		}

		if !retry.Sleep(ctx, rejoinRetryInterval) {
			return false
		}
		if _, lost := tk.others.higherEpoch(); lost {
			return false
		}
	}
}
