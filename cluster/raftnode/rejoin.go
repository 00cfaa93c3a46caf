package raftnode

import (
	"context"
	"errors"
	"fmt"
	"time"

	"scomconnector/cluster/raftnode/folder"
)

const (
	// soleVoterWait is how long after its start or a pause a sole voter waits for the others'
	// epochs before it leads.
	soleVoterWait = 10 * time.Second
	// rejoinRetryInterval is the pause before a rejoining node resends a rejected command, and
	// before a sole voter rereads the claims.
	rejoinRetryInterval = time.Second
	// winnerGracePeriod is how long the winner (see rejoin) may be out of contact while this node
	// sends it data.
	winnerGracePeriod = 15 * time.Second
)

// rejoin gives up this node's history for the winner's. The winner is a node in a higher epoch, or
// an older copy that leads. rejoin stops Raft, archives the state, sends the winner what it lacks,
// and wipes the folder so that the node can join again. After an interruption all steps are
// repeated, which is safe because the merge is idempotent.
func (s *supervisor) rejoin(ctx context.Context, winner greeting) error {
	localEpoch := s.identity().Epoch
	winnerEpoch := winner.Epoch
	s.log.Warn("another node has continued as leader without this one; archiving local state and rejoining",
		"member", winner.NodeID, "epoch", winnerEpoch.Number, "own", localEpoch.Number)
	s.status.setSupervisor(phaseRejoining,
		fmt.Sprintf("rejoining %s, the leader of epoch %d", winner.NodeID, winnerEpoch.Number), transientRemedy)

	if err := s.stopRaft(); err != nil {
		return err
	}
	content, err := s.folder.Read()
	if err != nil {
		return err
	}

	local := content.State
	if s.identity().CatchUpIndex == 0 { // a node that was still catching up has nothing of its own
		spare, err := s.folder.Archive(local)
		if err != nil {
			return err
		}
		if local.Leader() != winnerEpoch.Node ||
			!s.continuedWithLog(ctx, winnerEpoch.Node, local.Token().Epoch, content.Index) {
			spare = ""
			err = s.sendUnreplicated(ctx, local, winner.Settings, s.unsharedAlerts(ctx, winnerEpoch.Node, content))
		}
		if errors.Is(err, errWinnerGone) {
			s.log.Warn("the node of the newer epoch is unreachable: continuing in the old epoch until it is reachable again",
				"member", winner.NodeID)
			return s.raft.start()
		}
		if err == nil && spare != "" {
			err = s.folder.UpdateIdentity(func(id *folder.Identity) { id.SpareArchive = spare })
		}
		if err != nil {
			return err
		}
	}

	if err := s.wipe(); err != nil {
		return err
	}
	// Accept the members that seemed to be older copies now, while this node is empty. It may join
	// before they respond again.
	for _, p := range s.peers {
		if g, older := p.olderCopy(); older {
			s.others.recordGreeting(g)
		}
	}
	s.log.Info("local state is archived; waiting to join", "member", winner.NodeID)
	return nil
}

// archiveAndWipe stops Raft, archives data that cannot be used, offers its close requests to the
// leader, and empties the folder.
func (s *supervisor) archiveAndWipe() error {
	if err := s.stopRaft(); err != nil {
		return err
	}
	content, err := s.folder.Read()
	if err == nil {
		_, err = s.folder.Archive(content.State)
	}
	if err == nil && s.identity().CatchUpIndex == 0 { // a node that was still catching up has nothing of its own
		err = s.offerCloseRequests(content.State)
	}
	if err == nil { // its records of the other members' folders are just as outdated
		err = s.folder.UpdateIdentity(func(id *folder.Identity) { id.LastSeen = nil })
	}
	if err == nil {
		err = s.wipe()
	}
	return err
}

// wipe empties this node and gives it a new incarnation. Raft must not be running.
func (s *supervisor) wipe() error {
	if err := s.folder.Wipe(); err != nil {
		return err
	}
	s.status.setSupervisor(phaseEmpty, "", "")
	s.takeover.reset()
	s.raft.fsm.reset()
	s.raft.diverged.Store(false)
	return nil
}
