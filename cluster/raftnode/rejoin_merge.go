package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
)

// This file holds the merge: before a rejoining node wipes its data, it sends the data that only it
// has to the winner, the node whose history it is about to adopt. Each part of the merge is one
// command.

// continuedWithLog reports whether nodeID confirms that it held the log up to lastIndex when it
// left the given epoch. It returns false if that node does not respond, does not know, or runs on
// an older copy. Raft must not be running.
func (s *supervisor) continuedWithLog(ctx context.Context, nodeID string, from state.Epoch, lastIndex uint64) bool {
	p := s.peers[nodeID]
	if p == nil {
		return false
	}
	// Retry, because a restarted node is rejected while its previous process still counts as in
	// contact.
	ctx, cancel := context.WithTimeout(ctx, lead.HandoverTimeout)
	defer cancel()
	for {
		resp, err := s.others.call(ctx, p.Member, request{Op: opReached, Epoch: from, Last: lastIndex})
		if err == nil {
			return resp.Fault == ""
		}
		if !retry.Sleep(ctx, termRetryInterval) {
			return false
		}
	}
}

// unsharedAlerts returns a predicate for the alerts whose delivery the winner may not know of. In a
// pair, the winner's log is a prefix of this node's, so these are the alerts in the later entries.
// It matches all alerts if those entries are gone or the logs may differ. It also does if this node
// continued alone: it may then have delivered any alert again, and a repeat adds no entry.
func (s *supervisor) unsharedAlerts(ctx context.Context, winner string, local folder.Content) func(alert.ID) bool {
	all := func(alert.ID) bool { return true }
	winnerHas := func(last uint64) bool { return s.continuedWithLog(ctx, winner, local.State.Token().Epoch, last) }
	first, err := s.folder.Store.FirstIndex()
	if err != nil || first == 0 || s.pair == nil || !winnerHas(first-1) {
		return all
	}

	// Search for the last entry that the winner has.
	shared := first - 1
	for missing := local.Index + 1; missing-shared > 1; {
		if middle := shared + (missing-shared)/2; winnerHas(middle) {
			shared = middle
		} else {
			missing = middle
		}
	}

	ids, alone, err := s.folder.AlertsIn(shared+1, local.Index)
	if err != nil {
		s.log.Debug("the end of the log cannot be read: passing all open alerts to the leader", "error", err)
		return all
	}
	return func(id alert.ID) bool { return alone || ids[id] }
}

// sendUnreplicated makes the winner's cluster commit the data that only this node has. It skips a
// mute that the winner will never accept. Otherwise it retries until ctx ends, and returns
// errWinnerGone if the winner stays out of contact.
func (s *supervisor) sendUnreplicated(
	ctx context.Context, local *state.State, theirSettings state.ConfigSum, unshared func(alert.ID) bool,
) error {
	// Send the alerts first. The settings may rename the alerts' pipelines, and the state.AdoptNote
	// commands from state.Merge make the winner reconcile.
	var ops []state.Op
	for _, c := range state.MergeSentAlerts(local, unshared) {
		ops = append(ops, c)
	}
	ops = append(ops, state.MergeEarlierSettings(s.cfg.NodeID, local, theirSettings)...)

	loggedErr := ""
	winnerSeenAt := time.Now()
	for _, op := range append(ops, state.Merge(s.cfg.NodeID, local, time.Now().UTC())...) {
		data, err := state.Encode(state.Command{Op: op})
		if err != nil {
			return fmt.Errorf("send what only this node has: %w", err)
		}
		r := request{Op: opAdopt, Command: data}
		if pipeline := state.PipelineOf(op); pipeline != "" {
			r.Names = s.cfg.OtherPipelineNames(local.ConfigHistory(), pipeline)
		}

		for {
			err := s.sendMergePart(ctx, r, op)
			if err == nil {
				break
			}
			if mute, ok := op.(state.SetMute); ok && errors.Is(err, cluster.ErrWitnessSettings) {
				s.log.Warn("a mute was not passed to the leader: set it again if it is missing", "mute", mute.ID, "reason", err)
				break
			}
			if _, ok := op.(state.SetRecord); ok && errors.Is(err, cluster.ErrWitnessSettings) {
				break // the leader has logged it
			}

			_, higher := s.others.higherEpoch()
			if _, older := s.others.olderLeader(); higher || older {
				winnerSeenAt = time.Now()
			} else if time.Since(winnerSeenAt) > winnerGracePeriod {
				return errWinnerGone
			}
			if err.Error() != loggedErr {
				loggedErr = err.Error()
				s.status.setSupervisor(phaseRejoining, "sending what only this node has: "+loggedErr, s.capacityRemedy(err))
				s.log.Warn("what only this node has cannot be sent yet; it stays here until then", "reason", err)
			}
			if !retry.Sleep(ctx, rejoinRetryInterval) {
				return ctx.Err()
			}
		}
	}
	return nil
}

// transientRemedy is the advice for a situation that ends by itself.
var transientRemedy = cluster.Advice{Impasse: cluster.ImpasseTransient}.String()

// capacityRemedy returns what an operator can do if the winner rejects a part of the merge with
// err.
func (s *supervisor) capacityRemedy(err error) string {
	switch {
	case errors.Is(err, cluster.ErrOldMember):
		return "upgrade the leader now, although upgrade-check waits for this node: alerts wait in SCOM meanwhile"
	case errors.Is(err, state.ErrParkedFull):
		return "retry or remove parked alerts on the leader's Destinations page: there is no room for this node's"
	case errors.Is(err, state.ErrOutboxFull):
		return "wait until SCOM has processed the leader's pending close requests: there is no room for this node's"
	case errors.Is(err, state.ErrFull):
		return "remove pipelines that are not used from the settings: there is no room for this node's"
	}
	return transientRemedy
}

// errWinnerGone means that the winner has been out of contact for winnerGracePeriod.
var errWinnerGone = errors.New("the node of the higher epoch is unreachable")

// errWinnerHasNoLeader means that no member of a higher epoch could commit a part of the merge.
var errWinnerHasNoLeader = errors.New("the higher epoch has no leader at the moment")

// sendMergePart offers r, which carries op, to each member of a higher epoch, one of which leads,
// and to an older copy that leads.
func (s *supervisor) sendMergePart(ctx context.Context, r request, op state.Op) error {
	lastErr := errWinnerHasNoLeader
	localEpoch := s.identity().Epoch
	older, _ := s.others.olderLeader()
	for _, p := range s.peers {
		theirs := p.Status()
		hasHigherEpoch := theirs.IsFresh() && theirs.Epoch.Compare(localEpoch) > 0
		if !hasHigherEpoch && p.NodeID != older.NodeID {
			continue
		}

		callCtx, cancel := context.WithTimeout(ctx, lead.HandoverTimeout)
		resp, err := s.others.call(callCtx, p.Member, r)
		cancel()
		switch {
		case err != nil:
			lastErr = peer.RootCause(err)
		case resp.Fault != "" && resp.Fault != peer.FaultNotLeader:
			lastErr = cmp.Or(resp.Greeting.CheckSupports(op), errors.New(resp.Fault))
		case resp.Fault == "" && resp.Rejection != "":
			lastErr = peer.RejectionFromWire(resp.Rejection)
		case resp.Fault == "":
			return nil
		}
	}
	return lastErr
}

// handleAdopt runs on the leader. It commits a part of a rejoining node's merge, as far as this
// cluster lacks it.
func (n *Node) handleAdopt(ctx context.Context, from string, r request) response {
	t := n.term.Load()
	if t == nil {
		return response{Fault: peer.FaultNotLeader}
	}
	return n.terms.ProposeForwarded(ctx, from, r.Command, func(ctx context.Context, op state.Op) (state.Result, error) {
		names := r.Names
		if pipeline := state.PipelineOf(op); pipeline != "" {
			for _, name := range append([]string{pipeline}, r.Names...) {
				names = append(names, n.cfg.OtherPipelineNames(n.state.ConfigHistory(), name)...)
			}
		}
		if mute, ok := op.(state.SetMute); ok {
			return n.adoptMute(ctx, t, mute)
		}
		op = n.state.Adapt(op, names)
		if op == nil {
			return state.Result{}, nil
		}
		return t.propose(ctx, op)
	})
}

// adoptMute commits a rejoining node's mute, unless it is unknown here and began long ago. This
// side may have ended and forgotten such a mute while the other node was away, and it must not
// return.
func (n *Node) adoptMute(ctx context.Context, t *term, op state.SetMute) (state.Result, error) {
	if _, known := n.state.Mute(op.ID); !known && time.Since(op.From) > state.MuteRetention {
		return state.Result{}, nil
	}
	return t.propose(ctx, op)
}
