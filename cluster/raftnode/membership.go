package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/peer"
)

// changeTimeout is how long a change of membership waits for the previous change.
const changeTimeout = 2 * time.Second

// reconcileMembers adds the leader's configured members to the cluster throughout the term. A
// member gets its vote once it has caught up, because a voter without data would still count
// towards the majority. A wiped member has forgotten its votes, so it is demoted before it may join
// again.
func (t *term) reconcileMembers(ctx context.Context) {
	logged := map[string]string{}
	for len(t.peers) > 0 && t.tick(ctx, checkInterval) {
		for _, p := range t.peerList {
			err := t.reconcileMember(ctx, p)
			if ctx.Err() != nil {
				return
			}

			reason := ""
			if err != nil {
				reason = strings.ReplaceAll(err.Error(), "\n", "; ") // errors.Join puts each error on its own line
			}
			if reason != logged[p.NodeID] && reason != "" {
				t.log.Warn("a member cannot join yet", "member", p.NodeID, "reason", reason)
			}
			logged[p.NodeID] = reason
		}
	}
}

// reconcileMember takes the next step towards making the member a voter.
func (t *term) reconcileMember(ctx context.Context, p *remote) error {
	t.reconfiguring <- struct{}{}
	defer func() { <-t.reconfiguring }()

	if t.pair == nil && t.mustLoseVote(p) { // in a pair, guardPair demotes
		t.log.Warn("a member loses its vote, so that commits do not depend on an older release", "member", p.NodeID)
		return t.awaitMembershipChange(ctx, t.inst.raft.DemoteVoter(raft.ServerID(p.NodeID), 0, changeTimeout), "demote")
	}
	peerStatus := p.Status()
	if t.cfg.Machines.IsRetired(peerStatus.Machine) {
		return nil
	}
	if g, ok := p.olderCopy(); ok {
		return t.replaceOlderCopy(ctx, p, g)
	}
	if !peerStatus.IsReachable() {
		return nil // the view reports that it is unreachable
	}
	if !peerStatus.Empty && peerStatus.Epoch != t.token.Epoch {
		return nil // one of the two nodes must rejoin first
	}

	id := raft.ServerID(p.NodeID)
	address := raft.ServerAddress(p.ClusterAddress)
	currentSuffrage := suffrage(t.raft.servers(), p.NodeID)
	currentAddress := addressOf(t.raft.servers(), p.NodeID)
	r := t.inst.raft
	switch {
	case currentSuffrage == "voter" && !peerStatus.Empty && currentAddress == address:
		return nil
	case t.others.isForeign(peerStatus.Greeting):
		return errForeign
	case currentSuffrage == "none":
		t.log.Info("adding a member", "member", p.NodeID)
		return t.awaitMembershipChange(ctx, r.AddNonvoter(id, address, 0, changeTimeout), "add")
	case currentSuffrage == "voter" && !peerStatus.Empty && !t.demoting.Load():
		t.log.Info("a member has another address", "member", p.NodeID, "address", address, "before", currentAddress)
		return t.awaitMembershipChange(ctx, r.AddVoter(id, address, 0, changeTimeout), "move")
	}

	// The polled status may predate the last step, so fetch a new one before acting.
	resp, err := t.others.call(ctx, p.Member, request{Op: opStatus})
	if err != nil {
		return fmt.Errorf("ask it how far it is: %w", peer.RootCause(err))
	}
	g := resp.Greeting
	switch {
	case g.Empty && currentSuffrage == "voter":
		t.log.Warn("a member came back without its data: it has no vote until it has caught up", "member", p.NodeID)
		return t.awaitMembershipChange(ctx, r.DemoteVoter(id, 0, changeTimeout), "demote")
	case g.Empty && !g.Ready:
		return t.sendJoin(ctx, p)
	case !g.Empty && currentSuffrage == "nonvoter" && !t.demoting.Load() && t.mayPromote(p, g):
		t.log.Info("a member has caught up and votes now", "member", p.NodeID)
		p.recordPromotion()
		err := t.awaitMembershipChange(ctx, r.AddVoter(id, address, 0, changeTimeout), "promote")
		t.status.setLeader(t.phase(), "", "")
		return err
	}
	return nil
}

// mayPromote reports whether a nonvoter has caught up. It must have all but the last few entries,
// and also the start of the term and its own demotion: in an idle cluster, a member whose disk
// accepts nothing is near the end of the log too. A member that considers this node an older copy
// holds another history.
func (t *term) mayPromote(p *remote, g greeting) bool {
	if g.IsOlder() && t.mayLead() { // see mustLoseVote
		return false
	}
	r := t.inst.raft
	return g.Applied+maxLagEntries >= r.LastIndex() && g.Applied >= t.startIndex && p.mayVoteAgain(g.Applied) &&
		!slices.Contains(g.OlderCopies, t.cfg.NodeID)
}

// replaceOlderCopy demotes a member whose data folder is an older copy, and at the next call makes
// it wipe its data. Such a member has forgotten votes and entries.
func (t *term) replaceOlderCopy(ctx context.Context, p *remote, g greeting) error {
	if t.raft.isVoter(p.NodeID) {
		t.log.Warn("a member came back with an older copy of its data: it has no vote until it has caught up",
			"member", p.NodeID)
		return t.awaitMembershipChange(ctx, t.inst.raft.DemoteVoter(raft.ServerID(p.NodeID), 0, changeTimeout), "demote")
	}
	resp, err := t.others.call(ctx, p.Member, request{
		Op:        opRejoin,
		ClusterID: t.identity().ClusterID,
		Epoch:     t.token.Epoch,
		Body:      []byte(g.Incarnation),
	})
	if err != nil {
		return fmt.Errorf("tell it to start from nothing: %w", peer.RootCause(err))
	}
	if resp.Fault != "" {
		return fmt.Errorf("tell it to start from nothing: %s", resp.Fault)
	}
	p.forgetOlderCopy()
	return nil
}

// awaitMembershipChange waits for f. It ignores transient errors, since the next round retries the
// change.
func (t *term) awaitMembershipChange(ctx context.Context, f raft.Future, action string) error {
	err := t.raft.awaitFuture(ctx, f)
	for _, transient := range []error{raft.ErrEnqueueTimeout, raft.ErrNotLeader, raft.ErrLeadershipLost,
		raft.ErrLeadershipTransferInProgress} {
		if errors.Is(err, transient) {
			return nil
		}
	}
	if err != nil {
		return fmt.Errorf("%s: %w", action, err)
	}
	return nil
}

// sendJoin notifies an empty member that it is in the configuration and may start Raft. The member
// must not act on its log until it has all that is committed now, including this configuration.
func (t *term) sendJoin(ctx context.Context, p *remote) error {
	r := t.inst.raft
	// Raft always reports 0 as its configuration's index, so wait for all entries.
	for last := r.LastIndex(); r.CommitIndex() < last; {
		if !t.tick(ctx, checkInterval) {
			return ctx.Err()
		}
	}

	id := t.identity()
	committed := r.CommitIndex()
	resp, err := t.others.call(ctx, p.Member, request{
		Op:           opJoin,
		ClusterID:    id.ClusterID,
		Epoch:        t.state.Token().Epoch,
		CatchUpIndex: committed,
	})
	if err != nil {
		return fmt.Errorf("tell it to join: %w", err)
	}
	if resp.Fault != "" {
		return fmt.Errorf("tell it to join: %s", resp.Fault)
	}
	return nil
}
