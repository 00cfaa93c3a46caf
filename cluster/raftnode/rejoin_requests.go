package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/cluster/lead"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// offerCloseRequests sends the leader the close requests in local, because an older copy may have
// led and accepted them. The leader ignores those that it knows. If no leader takes them in time,
// they remain only in the archive: this node must not run Raft on its data again, and the cluster
// may need the node back in order to commit anything. Raft must not be running.
func (s *supervisor) offerCloseRequests(local *state.State) error {
	for _, op := range state.Merge(s.cfg.NodeID, local, time.Now().UTC()) {
		if _, carriesRequests := op.(state.AdoptOutbox); !carriesRequests {
			continue
		}
		err := s.proposeToOtherLeader(op)
		if retry.IsClosed(s.Closed) {
			return errClosed // the data stays, so the next start repeats the offer
		}
		if err != nil {
			s.log.Error("the close requests of this node were not passed to the leader, and may be lost",
				"reason", err, "do", "look in SCOM for alerts that were closed at a destination, and close them")
			break
		}
	}
	return nil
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
