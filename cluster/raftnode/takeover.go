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
	// claim first, and time to finish its last delivery.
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
	// maxCopyAge is how long ago a node without a vote may have had contact with a leader before a
	// takeover warns of the age of its data.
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
func (tk *takeover) reset() {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	tk.watching = takeoverWatch{}
}

// takeOverIfDue updates the observations, and attempts an automatic takeover if one is due.
func (tk *takeover) takeOverIfDue(ctx context.Context) {
	tk.resolvePendingClaim(ctx) //nolint:errcheck // it is tried again
	observed := tk.observeLeader()
	if tk.cfg.Role == cluster.Witness || !tk.cfg.isPair() || tk.cfg.PairTakeover == takeoverOperator ||
		tk.identity().Forced.Pending() {
		return
	}
	if tk.cfg.PairTakeover == takeoverAvailability && !observed.hasLeader && !tk.raft.isSoleVoter() {
		observed.stored = tk.readStored(observed.stored)
	}

	now := time.Now()
	due := !observed.hasLeader && tk.mayContinueAlone(observed) &&
		!now.Before(tk.takeoverAt(observed).Add(-tk.checkLeadTime()))
	mustWait := !due || now.Sub(observed.triedAt) < takeoverRetryInterval
	if observed.wonEpoch == 0 && mustWait {
		return
	}

	tk.mu.Lock()
	tk.watching.triedAt = now
	tk.mu.Unlock()
	if err := tk.tryTakeOver(ctx, observed); err != nil && ctx.Err() == nil {
		tk.mu.Lock()
		alreadyLogged := tk.watching.skipReason == err.Error()
		tk.watching.skipReason = err.Error()
		tk.mu.Unlock()
		if !alreadyLogged {
			tk.log.Warn("not taking over", "reason", err)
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
func (tk *takeover) observeLeader() observation {
	now := time.Now()
	inst := tk.raft.inst.Load()
	_, id := inst.raft.LeaderWithID()
	leads := tk.leads()
	voter := tk.raft.isVoter(tk.cfg.NodeID)
	contact := now
	if !leads {
		contact = inst.raft.LastContact()
	}

	tk.mu.Lock()
	defer tk.mu.Unlock()
	w := &tk.watching
	hasLeader := id != "" && (leads || string(id) != tk.cfg.NodeID)
	// Also if equal: the last check may have missed a vote that came with this contact.
	if hasLeader && !contact.Before(w.lastContact) {
		w.lastContact = contact
		w.firstContact = cmp.Or(w.firstContact, contact)
		if voter {
			w.lastContactAsVoter = contact
		}
		if w.wonEpoch == 0 {
			w.skipReason = ""
		}
	}
	return observation{takeoverWatch: *w, hasLeader: hasLeader, pausedAt: tk.pausedAt()}
}

// readStored rereads the data folder if the log has changed since old was read.
func (tk *takeover) readStored(old storedState) storedState {
	index := tk.raft.lastIndex()
	if old.index == index {
		return old
	}
	content, err := tk.folder.Read()
	if err != nil { // Raft may just have compacted the log; the next check retries
		tk.log.Debug("the data folder was not read", "error", err)
		return old
	}
	tk.mu.Lock()
	defer tk.mu.Unlock()
	tk.watching.stored = storedState{
		index:       index,
		settings:    content.State.Config(),
		maintenance: content.State.Maintenance(),
	}
	return tk.watching.stored
}

// mayContinueAlone reports whether this node's data and maintenance allow an automatic takeover.
// The caller checks the node's role.
//
// With claims, the node's data must be complete: it is a voter in its own log, and this process was
// a voter at its last contact with a leader, or led itself. With "availability" older data is
// accepted, because the partner sends the rest when it returns.
func (tk *takeover) mayContinueAlone(observed observation) bool {
	if tk.raft.isCatchingUp() || tk.raft.unlistedVoter() != "" {
		return false
	}
	if tk.cfg.PairTakeover == takeoverClaim {
		return tk.raft.isVoter(tk.cfg.NodeID) && !observed.lastContactAsVoter.IsZero() &&
			observed.lastContactAsVoter.Equal(observed.lastContact) && !tk.state.InMaintenance(tk.cfg.NodeID)
	}
	// If Raft's configuration lists a third member, that member may have a vote by now, and could
	// elect the partner. A sole voter leads without a takeover.
	return tk.isCurrent(observed.stored) && !tk.inMaintenance(observed.stored) && len(tk.raft.allMembers()) == 2 &&
		!tk.raft.isSoleVoter()
}

// isCurrent reports whether s was read, and the log has not changed since.
func (tk *takeover) isCurrent(s storedState) bool {
	return s.index > 0 && s.index == tk.raft.lastIndex()
}

// inMaintenance reports whether s has this node in maintenance, and the node's restart has not
// ended that.
func (tk *takeover) inMaintenance(s storedState) bool {
	return slices.ContainsFunc(s.maintenance, func(m state.Maintenance) bool {
		return m.Node == tk.cfg.NodeID && !m.ClearedByRestart(tk.identity().StartCount, tk.cleanStart, time.Since(tk.opened))
	})
}

// takeoverAt returns when the wait for a lost leader ends. The wait restarts after a pause, because
// the network may recover later than the process.
func (tk *takeover) takeoverAt(observed observation) time.Time {
	from := later(observed.lastContact, observed.pausedAt)
	// A refused partner leads without contact. Wait for it as usual while it is upgraded, because this
	// node would repeat all that the partner has sent since the refusal.
	for _, p := range tk.peers {
		if partner := p.Status(); partner.IsTooOld() {
			from = later(from, partner.LastSeen)
		}
	}
	if tk.cfg.PairTakeover == takeoverClaim {
		return from.Add(tk.timing.lease + claimDelay)
	}
	if observed.lastContact.IsZero() {
		from = later(from, tk.opened)
		if len(tk.others.olderCopies()) == 0 { // an older copy that responds has finished booting
			return later(tk.opened.Add(bootFactor*tk.cfg.TakeoverAfter), from.Add(tk.cfg.TakeoverAfter))
		}
	}
	return from.Add(tk.cfg.TakeoverAfter)
}

// takeoverReason returns the reason for an automatic takeover that begins now.
func (tk *takeover) takeoverReason(observed observation) cluster.Reason {
	text := fmt.Sprintf("%s was lost for %v", tk.partnerName(), time.Since(observed.lastContact).Round(time.Second))
	if observed.lastContact.IsZero() {
		text = fmt.Sprintf("%s did not become leader within %v of the start of %s",
			tk.partnerName(), time.Since(tk.opened).Round(time.Second), tk.cfg.NodeID)
	}
	return cluster.Reason{Cause: cluster.CauseTakeover, Text: fmt.Sprintf("%s (%s)", text, tk.cfg.PairTakeover)}
}

// tryTakeOver attempts an automatic takeover, and returns why it did not take over.
func (tk *takeover) tryTakeOver(ctx context.Context, observed observation) error {
	next := tk.others.highestEpoch() + 1
	if tk.cfg.PairTakeover == takeoverClaim {
		return tk.claimAndBegin(ctx, observed, tk.takeoverReason(observed))
	}

	if err := tk.checkStillLost(observed); err != nil {
		return err
	}

	// A partner that responds without its data cannot lead without this node. It then does not
	// matter whether this node can deliver.
	if !tk.peers[tk.partnerName()].lacksUsableData() && tk.cfg.MayTakeOver != nil {
		checkCtx, cancel := context.WithTimeout(ctx, takeoverCheckTimeout)
		defer cancel()
		if err := tk.cfg.MayTakeOver(checkCtx, observed.stored.settings); err != nil {
			return err
		}
	}

	// MayTakeOver was called ahead of takeoverAt, and may have been quick. Wait for the rest of the
	// time.
	if err := tk.checkStillLost(observed); err != nil {
		return err
	}
	if !retry.Sleep(ctx, time.Until(tk.takeoverAt(observed))) {
		return ctx.Err()
	}
	if err := tk.checkStillLost(observed); err != nil {
		return err
	}
	return tk.beginEpoch(next, tk.takeoverReason(observed))
}

// checkStillLost returns nil if the leader is still lost, and otherwise why the takeover is called
// off.
func (tk *takeover) checkStillLost(before observation) error {
	switch now := tk.observeLeader(); {
	case now.hasLeader || now.lastContact.After(before.lastContact):
		return errors.New("there is a leader again")
	case now.pausedAt.After(before.pausedAt):
		return errors.New("this process was suspended; TakeoverAfter restarts")
	}
	if p := tk.peers[tk.partnerName()]; p.Status().IsFresh() && !p.lacksUsableData() {
		return fmt.Errorf("%s responds on its ClusterAddress", p.NodeID)
	}
	return nil
}

// checkLeadTime returns how long before takeoverAt Config.MayTakeOver is called. That check takes a
// few seconds if an address is silent.
func (tk *takeover) checkLeadTime() time.Duration {
	if tk.cfg.PairTakeover != takeoverAvailability || tk.cfg.MayTakeOver == nil {
		return 0
	}
	return min(typicalCheckDuration, tk.cfg.TakeoverAfter/2)
}

// partnerName returns the NodeID of the other member of a pair. In a larger cluster it lists all
// other members.
func (tk *takeover) partnerName() string {
	var ids []string
	for _, p := range tk.peerList {
		ids = append(ids, p.NodeID)
	}
	return human.List(ids, "and")
}

// beginEpoch makes this node the only voter of a new epoch. The decision is saved before it is
// carried out, so that the next start can finish it after a crash.
func (tk *takeover) beginEpoch(number uint64, why cluster.Reason) error {
	inst := tk.raft.inst.Load()
	if inst == nil || inst.raft.LastIndex() == 0 {
		return errors.New("this node has no data to continue with")
	}

	epoch := state.Epoch{Number: number, Node: tk.cfg.NodeID}
	tk.status.setSupervisor(phaseTakingOver, "", "")
	tk.log.Warn("taking over: this node is the only voter of a new epoch", "epoch", number, "reason", why.Text)
	err := tk.withRaftStopped(func() error {
		if err := tk.awaitLeaseEnd(inst); err != nil {
			return err
		}
		content, err := tk.folder.Read()
		if err != nil {
			return err
		}
		if err := tk.folder.SaveForcedEpoch(folder.ForcedEpoch{
			Epoch:   epoch,
			Reason:  why,
			Recover: true,
		}, tk.folder.Epoch(content), content.Index); err != nil {
			return err
		}
		return tk.folder.Recover()
	})
	if err != nil {
		return err
	}
	tk.setWonEpoch(0)
	return nil
}

// lastObservation returns the observations from the supervisor's last check.
func (tk *takeover) lastObservation() observation {
	tk.mu.Lock()
	defer tk.mu.Unlock()
	return observation{takeoverWatch: tk.watching, pausedAt: tk.pausedAt()}
}

// automaticTakeoverAt returns when this node is due to take over by itself, or zero if it will not.
// The checks in tryTakeOver may still prevent that takeover.
func (tk *takeover) automaticTakeoverAt(observed observation) time.Time {
	if !tk.cfg.isPair() || tk.cfg.PairTakeover == takeoverOperator || tk.cfg.Role == cluster.Witness ||
		!tk.mayContinueAlone(observed) {
		return time.Time{}
	}
	return tk.takeoverAt(observed).UTC()
}
