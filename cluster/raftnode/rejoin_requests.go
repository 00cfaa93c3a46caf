package raftnode

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

const (
	// maxOfferedAge is the age from which a close request is no longer offered. The leader forgets
	// a completed request after that time. It would then carry the request out again, and could
	// close an alert that has since been reopened.
	maxOfferedAge = state.CompletedRetention
	// lossNoticeAge is how long the status reports that an offer has failed.
	lossNoticeAge = time.Hour
)

// offerCloseRequests sends the leader the recent close requests in local, because an older copy may
// have led and accepted them. The leader ignores those that it knows. If no leader takes them in
// time, they remain only in the archive, and the status says so. The offer cannot wait longer: this
// node must not run Raft on its data again, and the cluster may need the node back in order to
// commit anything. Raft must not be running.
func (s *supervisor) offerCloseRequests(local *state.State) error {
	for _, op := range recentRequestOps(s.cfg.NodeID, local, time.Now().UTC()) {
		err := s.proposeToOtherLeader(op)
		if retry.IsClosed(s.Closed) {
			return lead.ErrClosed // the data stays, so the next start repeats the offer
		}
		if err != nil {
			s.log.Error("the close requests of this node were not passed to the leader, and may be lost",
				"reason", err, "do", lossRemedy)
			s.offerFailedAt.Store(new(time.Now()))
			break
		}
	}
	return nil
}

// recentRequestOps returns the ops that hand over local's pending and parked close requests,
// without those that have reached maxOfferedAge.
func recentRequestOps(nodeID string, local *state.State, now time.Time) []state.AdoptOutbox {
	isOld := func(q state.CloseRequest) bool { return now.Sub(q.At) >= maxOfferedAge }
	var ops []state.AdoptOutbox
	for _, mergeOp := range state.Merge(nodeID, local, now) {
		op, carriesRequests := mergeOp.(state.AdoptOutbox)
		if !carriesRequests {
			continue
		}
		op.Requests = slices.DeleteFunc(op.Requests, isOld)
		op.Parked = slices.DeleteFunc(op.Parked, func(p state.ParkedRequest) bool { return isOld(p.Request) })
		if len(op.Requests)+len(op.Parked) > 0 {
			ops = append(ops, op)
		}
	}
	return ops
}

const lossRemedy = "look in SCOM for alerts that were closed at a destination, and close them"

// describeFailedOffer returns the report about a recent failure of offerCloseRequests, or the zero
// value.
func (s *supervisor) describeFailedOffer() cluster.DataLoss {
	failedAt := s.offerFailedAt.Load()
	if failedAt == nil || time.Since(*failedAt) >= lossNoticeAge {
		return cluster.DataLoss{}
	}
	return cluster.DataLoss{
		Text: fmt.Sprintf("this node's outdated data was archived at %s: close requests that were waiting in it may be lost",
			failedAt.UTC().Format("15:04 UTC")),
		Remedy: lossRemedy,
	}
}

// proposeToOtherLeader offers op to the other members until one commits it, for at most
// lead.HandoverTimeout. Without Raft, this node does not know which member leads.
func (s *supervisor) proposeToOtherLeader(op state.Op) error {
	data, err := state.Encode(state.Command{Op: op})
	if err != nil {
		return err
	}
	ctx, cancel := peer.CallContext(lead.HandoverTimeout, s.Closed)
	defer cancel()

	// Call all members at once, so that an unreachable member does not use up the time.
	results := make(chan error, len(s.peers))
	for _, p := range s.peers {
		go func() { results <- s.proposeToMember(ctx, p, data) }() // ends with ctx
	}
	var faults []error
	for range s.peers {
		err := <-results
		if err == nil {
			return nil
		}
		faults = append(faults, err)
	}
	return errors.Join(faults...)
}

// proposeToMember retries until the member has committed the command, or ctx ends.
func (s *supervisor) proposeToMember(ctx context.Context, p *remote, command []byte) error {
	for {
		resp, err := s.others.call(ctx, p.Member, request{Op: opPropose, Command: command})
		switch {
		case err != nil:
			err = peer.RootCause(err)
		case resp.Fault != "":
			err = errors.New(resp.Fault)
		case resp.Rejection != "":
			err = peer.RejectionFromWire(resp.Rejection)
		default:
			return nil
		}
		if !retry.Sleep(ctx, rejoinRetryInterval) {
			return fmt.Errorf("%s: %w", p.NodeID, err)
		}
	}
}
