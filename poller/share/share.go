// Package share merges the queries that several pipelines send to SCOM, and accounts for the time
// that SCOM spends on all of them. Packages pipeline and cmd/daemon/delivery use it. Read share.go
// first.
//
// Each pipeline is a Member of the group of pipelines that select the same alerts. Members
// synchronize at a barrier before each query (share.go). One query serves all members with similar
// requests (round.go), and its rows are decoded once (fanout.go). The Budget adds up the load of
// all queries (budget.go).
package share

import (
	"slices"
	"time"

	"scomconnector/poller/window"
)

// These timeouts limit how long a query waits for other pipelines that may need the same response.
// The query begins as soon as no pipeline is missing.
const (
	// joinTimeout is the wait for pipelines that may be blocked by their destination, and so may
	// not come at all.
	joinTimeout = 50 * time.Millisecond
	// longJoinTimeout replaces joinTimeout before a long query, where sharing saves more.
	longJoinTimeout = 250 * time.Millisecond
	// readyJoinTimeout is the wait for pipelines that are ready to join, and only need CPU time. It
	// is long because on a busy machine each late pipeline would otherwise send its own query.
	readyJoinTimeout = time.Second
)

// group holds the pipelines that have the same Config.Selection.
//
// Each pipeline keeps track of how far it has read, and chooses its own queries, so sharing can
// cost time, but never loses an alert: a member gets either the whole response to its query, or an
// error. The group only aligns their timing. Members that are up to date wait at a barrier before
// each query and agree on its kind, so their queries are simultaneous and similar.
type group struct {
	members    []*Member
	barrier    *barrier      // nil if no barrier is open
	wake       chan struct{} // closed while a barrier is open
	openRounds []*round      // shared queries that have not begun, which members can still join
}

// Proposal describes the next query that a member needs. At a barrier, the proposals are combined
// so that the result covers the needs of all members.
type Proposal struct {
	// Depth is how far back the poll reads.
	Depth        window.Depth
	BeginPass    bool      // a reconcile (the check of all open alerts) begins
	ContinuePass bool      // a running reconcile sends its next query
	AgreedAt     time.Time // when the barrier was released; zero if there was none
}

// barrier is where the members that are up to date wait for each other, to agree on the next query.
type barrier struct {
	openedAt time.Time
	arrived  []*Member
	proposal Proposal
	released chan struct{}
}

// proceed releases the barrier if all expected members have arrived. It also begins each round
// (shared query) that no longer waits for a member.
func (s *group) proceed(b *Budget) {
	isMissing := func(m *Member) bool { return m.inStep && !slices.Contains(s.barrier.arrived, m) }
	if s.barrier != nil && !slices.ContainsFunc(s.members, isMissing) {
		s.releaseBarrier()
	}
	for _, rd := range slices.Clone(s.openRounds) {
		if len(s.members) >= rd.minMembers && !slices.ContainsFunc(s.members, rd.awaits) {
			rd.begin(b)
		}
	}
}

// releaseBarrier lets the waiting members continue without the absent ones. Later barriers do not
// wait for an absent member until it has caught up.
func (s *group) releaseBarrier() {
	for _, m := range s.members {
		m.aboutToJoin = slices.Contains(s.barrier.arrived, m)
		m.inStep = m.aboutToJoin
		if !m.inStep {
			m.charges[LaneLive] = charge{}
		}
	}
	s.barrier.proposal.AgreedAt = time.Now()
	close(s.barrier.released)
	s.barrier = nil
	s.wake = make(chan struct{})
}
