package raftnode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/raftnode/claims"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/retry"
)

const (
	// claimDelay is added to the lease before a follower claims. It gives the leader the chance to
	// claim first, and time to finish its last post.
	claimDelay = time.Second
	// takeoverRetryInterval is the pause between two attempts at an automatic takeover.
	takeoverRetryInterval = time.Second
	// claimCheckInterval is the pause between two reads of a claim whose outcome is unknown.
	claimCheckInterval = 5 * time.Second
	// typicalCheckDuration is how long Config.MayTakeOver usually takes.
	typicalCheckDuration = 3 * time.Second
	// takeoverCheckTimeout limits Config.MayTakeOver.
	takeoverCheckTimeout = 5 * time.Second
	// bootFactor multiplies TakeoverAfter on a node that has seen no leader since its start,
	// because its partner may still be booting.
	bootFactor = 4
	// maxCopyAge is how old this node's data may be before a takeover needs force.
	maxCopyAge = 10 * time.Minute
	// leadTimeout is how long TakeOver waits for this node to lead after it has become the only
	// voter.
	leadTimeout = 15 * time.Second
)

// takeoverWatch holds the supervisor's observations for deciding on a takeover. takeover.mu guards
// it.
type takeoverWatch struct {
	// lastContactAsVoter is the last value of lastContact at which this node had a vote.
	lastContactAsVoter time.Time
	// lastContact is when this process last had contact with a leader, or led itself.
	lastContact  time.Time
	firstContact time.Time // the first value of lastContact
	triedAt      time.Time // the last attempt at an automatic takeover
	skipReason   string    // why that attempt failed; logged when it changes
	// wonEpoch is the epoch whose claim this node has won, or 0. That epoch must be begun, even if
	// the other node has returned.
	wonEpoch uint64
	stored   storedState
}

// storedState is the part of the data folder that a takeover depends on. A restarted node applies
// none of its log until there is a leader, so its applied state may lack the newest settings and
// its maintenance.
type storedState struct {
	index       uint64 // the log's last index at the time of reading; 0 if not read yet
	settings    state.ConfigVersion
	maintenance []state.Maintenance
}

// takeover decides whether this node must continue without the others, and begins an epoch in which
// it is the only voter. The methods that begin an epoch run on the supervisor's goroutine. Terms
// and views also call the methods that read its state or handle claims.
type takeover struct {
	*common
	raft            *engine
	others          *contacts
	claims          claims.Arbiter           // nil unless a claim decides which node continues alone
	leads           func() bool              // reports whether this node is serving a term
	withRaftStopped func(func() error) error // see supervisor.withRaftStopped

	claimResolved  atomic.Bool // the outcome of this node's last claim is known
	claimCheckedAt time.Time   // when resolvePendingClaim last read the claim

	mu       sync.Mutex // guards watching
	watching takeoverWatch
}

// reset drops all observations. It is called when the folder is wiped.
func (o *takeover) reset() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.watching = takeoverWatch{}
}

// takeOverIfDue updates the observations, and attempts an automatic takeover if one is due.
func (o *takeover) takeOverIfDue(ctx context.Context) {
	o.resolvePendingClaim(ctx) //nolint:errcheck // it is tried again
	w := o.observeLeader()
	if o.cfg.Role == cluster.Witness || !o.cfg.isPair() || o.cfg.PairTakeover == takeoverOperator || o.identity().Forced.Pending() {
		return
	}
	if o.cfg.PairTakeover == takeoverAvailability && !w.hasLeader && !o.raft.isSoleVoter() {
		w.stored = o.readStored(w.stored)
	}

	now := time.Now()
	due := !w.hasLeader && o.mayContinueAlone(w) && !now.Before(o.takeoverAt(w).Add(-o.checkLeadTime()))
	mustWait := !due || now.Sub(w.triedAt) < takeoverRetryInterval
	if w.wonEpoch == 0 && mustWait {
		return
	}

	o.mu.Lock()
	o.watching.triedAt = now
	o.mu.Unlock()
	if err := o.tryTakeOver(ctx, w); err != nil && ctx.Err() == nil {
		o.mu.Lock()
		alreadyLogged := o.watching.skipReason == err.Error()
		o.watching.skipReason = err.Error()
		o.mu.Unlock()
		if !alreadyLogged {
			o.log.Warn("not taking over", "reason", err)
		}
	}
}

// observation is a copy of the takeoverWatch, with the current leader and the last pause.
type observation struct {
	takeoverWatch
	hasLeader bool // set only by observeLeader
	pausedAt  time.Time
}

// observeLeader updates the takeoverWatch from Raft, and returns a copy.
func (o *takeover) observeLeader() observation {
	now := time.Now()
	i := o.raft.inst.Load()
	_, id := i.raft.LeaderWithID()
	leads := o.leads()
	voter := o.raft.isVoter(o.cfg.NodeID)
	contact := now
	if !leads {
		contact = i.raft.LastContact()
	}

	o.mu.Lock()
	defer o.mu.Unlock()
	w := &o.watching
	hasLeader := id != "" && (leads || string(id) != o.cfg.NodeID)
	if hasLeader && !contact.Before(w.lastContact) { // also if equal: the last check may have missed a vote that came with this contact
		w.lastContact = contact
		w.firstContact = cmp.Or(w.firstContact, contact)
		if voter {
			w.lastContactAsVoter = contact
		}
		if w.wonEpoch == 0 {
			w.skipReason = ""
		}
	}
	return observation{takeoverWatch: *w, hasLeader: hasLeader, pausedAt: o.pausedAt()}
}

// readStored rereads the data folder if the log has changed since old was read.
func (o *takeover) readStored(old storedState) storedState {
	index := o.raft.lastIndex()
	if old.index == index {
		return old
	}
	content, err := o.folder.Read()
	if err != nil { // Raft may just have compacted the log; the next check retries
		o.log.Debug("the data folder was not read", "error", err)
		return old
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	o.watching.stored = storedState{index: index, settings: content.State.Config(), maintenance: content.State.Maintenance()}
	return o.watching.stored
}

// mayContinueAlone reports whether this node's data and role allow an automatic takeover.
//
// With claims, the node's data must be complete: it is a voter in its own log, and this process was
// a voter at its last contact with a leader, or led itself. With "availability" older data is
// accepted, because the partner sends the rest when it returns.
func (o *takeover) mayContinueAlone(w observation) bool {
	if o.raft.isCatchingUp() || o.raft.unlistedVoter() != "" {
		return false
	}
	if o.cfg.PairTakeover == takeoverClaim {
		return o.raft.isVoter(o.cfg.NodeID) && !w.lastContactAsVoter.IsZero() && w.lastContactAsVoter.Equal(w.lastContact) && !o.state.InMaintenance(o.cfg.NodeID)
	}
	// A third member without a vote may have been given one since. A sole voter leads without a
	// takeover.
	return o.isCurrent(w.stored) && !o.inMaintenance(w.stored) && len(o.raft.allMembers()) == 2 && !o.raft.isSoleVoter()
}

// isCurrent reports whether s was read, and the log has not changed since.
func (o *takeover) isCurrent(s storedState) bool { return s.index > 0 && s.index == o.raft.lastIndex() }

// inMaintenance reports whether s has this node in maintenance, and the node's restart has not
// ended that.
func (o *takeover) inMaintenance(s storedState) bool {
	return slices.ContainsFunc(s.maintenance, func(m state.Maintenance) bool {
		return m.Node == o.cfg.NodeID && !m.ClearedByRestart(o.identity().StartCount, o.cleanStart, time.Since(o.opened))
	})
}

// takeoverAt returns when the wait for a lost leader ends. The wait restarts after a pause, because
// the network may recover later than the process.
func (o *takeover) takeoverAt(w observation) time.Time {
	from := later(w.lastContact, w.pausedAt)
	if o.cfg.PairTakeover == takeoverClaim {
		return from.Add(o.timing.lease + claimDelay)
	}
	if w.lastContact.IsZero() {
		from = later(from, o.opened)
		if len(o.others.olderCopies()) == 0 { // an older copy that responds has finished booting
			return later(o.opened.Add(bootFactor*o.cfg.TakeoverAfter), from.Add(o.cfg.TakeoverAfter))
		}
	}
	return from.Add(o.cfg.TakeoverAfter)
}

// takeoverReason returns the reason for an automatic takeover that begins now.
func (o *takeover) takeoverReason(w observation) cluster.Reason {
	text := fmt.Sprintf("%s was lost for %v", o.partnerName(), time.Since(w.lastContact).Round(time.Second))
	if w.lastContact.IsZero() {
		text = fmt.Sprintf("%s did not become leader within %v of the start of %s", o.partnerName(), time.Since(o.opened).Round(time.Second), o.cfg.NodeID)
	}
	return cluster.Reason{Cause: cluster.CauseTakeover, Text: fmt.Sprintf("%s (%s)", text, o.cfg.PairTakeover)}
}

// tryTakeOver attempts an automatic takeover, and returns why it did not take over.
func (o *takeover) tryTakeOver(ctx context.Context, w observation) error {
	next := o.others.highestEpoch() + 1
	if o.cfg.PairTakeover == takeoverClaim {
		return o.claimAndBegin(ctx, w, o.takeoverReason(w))
	}

	if err := o.checkStillLost(w); err != nil {
		return err
	}

	// A partner that responds without its data cannot lead without this node. It then does not
	// matter whether this node can deliver.
	if !o.peers[o.partnerName()].lacksUsableData() && o.cfg.MayTakeOver != nil {
		checkCtx, cancel := context.WithTimeout(ctx, takeoverCheckTimeout)
		defer cancel()
		if err := o.cfg.MayTakeOver(checkCtx, w.stored.settings); err != nil {
			return err
		}
	}

	// The check began early, and may have been quick. Wait for the rest of the time.
	if err := o.checkStillLost(w); err != nil {
		return err
	}
	if !retry.Sleep(ctx, time.Until(o.takeoverAt(w))) {
		return ctx.Err()
	}
	if err := o.checkStillLost(w); err != nil {
		return err
	}
	return o.beginEpoch(next, o.takeoverReason(w))
}

// checkStillLost returns nil if the leader is still lost, and otherwise why the takeover is called
// off.
func (o *takeover) checkStillLost(before observation) error {
	switch now := o.observeLeader(); {
	case now.hasLeader || now.lastContact.After(before.lastContact):
		return errors.New("there is a leader again")
	case now.pausedAt.After(before.pausedAt):
		return errors.New("this process was suspended; TakeoverAfter restarts")
	}
	if p := o.peers[o.partnerName()]; p.Status().IsFresh() && !p.lacksUsableData() {
		return fmt.Errorf("%s responds on its ClusterAddress", p.NodeID)
	}
	return nil
}

// checkLeadTime returns how long before takeoverAt Config.MayTakeOver is called. That check takes a
// few seconds if an address is silent.
func (o *takeover) checkLeadTime() time.Duration {
	if o.cfg.PairTakeover != takeoverAvailability || o.cfg.MayTakeOver == nil {
		return 0
	}
	return min(typicalCheckDuration, o.cfg.TakeoverAfter/2)
}

// partnerName returns the NodeID of the other member of a pair. In a larger cluster it lists all
// other members.
func (o *takeover) partnerName() string {
	var ids []string
	for _, m := range o.cfg.Members {
		if m.NodeID != o.cfg.NodeID {
			ids = append(ids, m.NodeID)
		}
	}
	return human.List(ids, "and")
}

// beginEpoch makes this node the only voter of a new epoch. The decision is saved before it is
// carried out, so that the next start can finish it after a crash.
func (o *takeover) beginEpoch(number uint64, why cluster.Reason) error {
	i := o.raft.inst.Load()
	if i == nil || i.raft.LastIndex() == 0 {
		return errors.New("this node has no data to continue with")
	}

	epoch := state.Epoch{Number: number, Node: o.cfg.NodeID}
	o.status.setSupervisor(phaseTakingOver, "", "")
	o.log.Warn("taking over: this node is the only voter of a new epoch", "epoch", number, "reason", why.Text)
	err := o.withRaftStopped(func() error {
		if err := o.awaitLeaseEnd(i); err != nil {
			return err
		}
		content, err := o.folder.Read()
		if err != nil {
			return err
		}
		if err := o.folder.SaveForcedEpoch(folder.ForcedEpoch{Epoch: epoch, Reason: why, Recover: true}, o.folder.Epoch(content), content.Index); err != nil {
			return err
		}
		return o.folder.Recover()
	})
	if err != nil {
		return err
	}
	o.setWonEpoch(0)
	return nil
}

// lastObservation returns the observations from the supervisor's last check.
func (o *takeover) lastObservation() observation {
	o.mu.Lock()
	defer o.mu.Unlock()
	return observation{takeoverWatch: o.watching, pausedAt: o.pausedAt()}
}

// automaticTakeoverAt returns when this node will take over by itself if nothing changes, or zero
// if it will not.
func (o *takeover) automaticTakeoverAt(w observation) time.Time {
	if !o.cfg.isPair() || o.cfg.PairTakeover == takeoverOperator || o.cfg.Role == cluster.Witness || !o.mayContinueAlone(w) {
		return time.Time{}
	}
	return o.takeoverAt(w).UTC()
}
