package raftnode

import (
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// remote is another member: its contact, and the state that this backend tracks about it. It is
// safe for concurrent use.
type remote struct {
	*peer.Contact

	greetingLock   chan struct{} // has one slot; guards newestGreeting, and may be held during a disk write
	newestGreeting greeting      // including those from an older copy

	mu              sync.Mutex  // guards the fields below
	appendFailedAt  time.Time   // when Raft last failed to send the member entries
	ackedSentAt     time.Time   // when Raft sent the last message that the member acknowledged
	revote          revoteDelay // used only in a pair
	duplicate       greeting    // the last call from a second process with the member's name
	duplicateAt     time.Time   // when that call came
	duplicateSince  time.Time   // when that process first called
	original        string      // the process that was in contact when the duplicate called
	olderGreeting   greeting    // the last response from an older copy of the member's folder
	olderSeenAt     time.Time   // when that response came
	olderLeadsSince time.Time   // since when that copy claims to lead; zero if it does not
	suspectedSince  time.Time   // since when the member seems to be an older copy; zero if it does not
	highestApplied  uint64      // the highest applied index of the member's current incarnation
}

func newRemote(m cluster.Member, log hclog.Logger) *remote {
	return &remote{Contact: peer.NewContact(m, log), greetingLock: make(chan struct{}, 1)}
}

// recordGreeting records a response, and tracks the highest index that the member has applied.
func (p *remote) recordGreeting(g greeting) {
	p.mu.Lock()
	if p.Status().Incarnation != g.Incarnation {
		p.highestApplied = 0
	}
	p.highestApplied = max(p.highestApplied, g.Applied)
	p.mu.Unlock()
	p.RecordGreeting(g)
}

// recordAck records that the member has acknowledged a Raft message that was sent at the given
// time.
func (p *remote) recordAck(sent time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ackedSentAt = later(p.ackedSentAt, sent)
}

// lastAck returns when the last acknowledged Raft message was sent, or zero.
func (p *remote) lastAck() time.Time {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.ackedSentAt
}

func (p *remote) recordDemotion(index uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.revote.recordDemotion(time.Now(), index)
}

func (p *remote) recordPromotion() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.revote.promotedAt = time.Now()
}

// mayVoteAgain reports whether the member has applied its demotion and has waited out its backoff.
func (p *remote) mayVoteAgain(applied uint64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return applied >= p.revote.index && p.revote.hasElapsed(time.Now())
}

// recordAppendFailure makes awaitReady wait for the member's next response.
func (p *remote) recordAppendFailure() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.appendFailedAt = time.Now()
}

// awaitReady waits until the member has reported, after the last failed append, that it accepts
// Raft connections. It also returns when done is closed.
func (p *remote) awaitReady(done <-chan struct{}) {
	for {
		peerStatus, changed := p.StatusAndChange()
		p.mu.Lock()
		failedAt := p.appendFailedAt
		p.mu.Unlock()
		if peerStatus.Fault == "" && peerStatus.Ready && peerStatus.LastSeen.After(failedAt) {
			return
		}
		select {
		case <-changed:
		case <-done:
			return
		}
	}
}

// highestAppliedBy returns the highest index that the greeting's data folder is known to have
// applied, or 0 for an unknown incarnation.
func (p *remote) highestAppliedBy(g greeting) uint64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	if g.Incarnation != p.Status().Incarnation {
		return 0
	}
	return p.highestApplied
}

// recordOlderCopy records a response from an older copy of the member's folder. It counts as a
// failure, so the member stays out of contact until the copy is replaced.
func (p *remote) recordOlderCopy(g greeting, why string) {
	p.mu.Lock()
	if g.Leader != g.NodeID {
		p.olderLeadsSince = time.Time{}
	} else if p.olderLeadsSince.IsZero() || g.Process != p.olderGreeting.Process {
		p.olderLeadsSince = time.Now()
	}
	p.olderGreeting = g
	p.olderSeenAt = time.Now()
	p.mu.Unlock()
	p.RecordFailure(fmt.Errorf("its data folder is an older copy that was put back: %s", why))
}

// olderLedFor returns how long an older copy has reported itself as the leader.
func (p *remote) olderLedFor() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.olderLeadsSince.IsZero() {
		return 0
	}
	return p.olderSeenAt.Sub(p.olderLeadsSince)
}

// markSuspected notes that the member seems to be an older copy, and returns how long it has seemed
// so.
func (p *remote) markSuspected() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.suspectedSince.IsZero() {
		p.suspectedSince = time.Now()
	}
	return time.Since(p.suspectedSince)
}

// clearSuspicion accepts a member that was suspected of being an older copy.
func (p *remote) clearSuspicion() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.suspectedSince.IsZero() {
		p.suspectedSince = time.Time{}
		p.olderLeadsSince = time.Time{}
		p.highestApplied = 0
	}
}

// olderCopy returns the last greeting from an older copy, and whether that greeting is fresh.
func (p *remote) olderCopy() (greeting, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.olderGreeting, !p.olderSeenAt.IsZero() && time.Since(p.olderSeenAt) < peer.MaxContactAge
}

func (p *remote) forgetOlderCopy() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.olderSeenAt = time.Time{}
}

// recordDuplicate records a call from a second process with the member's name.
func (p *remote) recordDuplicate(g greeting) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	responding := p.Status().Process
	if g.Process != p.duplicate.Process || responding != p.original || now.Sub(p.duplicateAt) > duplicateAlarmAge {
		p.duplicateSince = now
		p.original = responding
	}
	p.duplicate = g
	p.duplicateAt = now
}

// runningDuplicate reports whether two processes with the member's name run: the original keeps
// responding after the duplicate has called. If a third process responds instead, the node was only
// restarted twice. from is the duplicate's address.
func (p *remote) runningDuplicate() (from string, bothRun bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	peerStatus := p.Status()
	// A restarted process can look like its own duplicate, because its first response may overtake
	// its call.
	calledRecently := !p.duplicateAt.IsZero() && time.Since(p.duplicateAt) < duplicateAlarmAge &&
		p.duplicate.Process != p.original
	return p.duplicate.RemoteAddress, calledRecently && peerStatus.Process == p.original &&
		peerStatus.LastSeen.After(p.duplicateSince.Add(peer.StatusTimeout))
}

func (p *remote) duplicateMachine() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.duplicate.Machine
}

// lacksUsableData reports whether the member responds, but is empty, or is an older copy without a
// leader. Such a member cannot be elected without this node.
func (p *remote) lacksUsableData() bool {
	if g, older := p.olderCopy(); older {
		return g.Leader == ""
	}
	peerStatus := p.Status()
	return peerStatus.IsFresh() && peerStatus.Empty
}
