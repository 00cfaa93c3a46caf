package clustertest

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// Suite configures RunConformance for one backend.
type Suite struct {
	Shape Shape
	// New makes a Backend for one test.
	New func(t *testing.T) Backend
	// Bubble runs each test inside synctest: time is simulated, and faults can be injected.
	Bubble bool
	// HasArbiter means that something outside the nodes decides which one leads, so that a lone
	// node can continue or take over.
	HasArbiter bool
	// Timeout limits each wait. Zero means one minute.
	Timeout time.Duration
}

// RunConformance runs the tests that every implementation of cluster.Coordinator must pass.
func RunConformance(t *testing.T, s Suite) {
	s.Timeout = cmp.Or(s.Timeout, time.Minute)
	for _, tc := range []struct {
		name string
		test func(*testing.T, Suite, *Cluster)
	}{
		{"OneLeaderWhoseTermIsCommitted", testOneLeader},
		{"ProposalsFromEveryNodeReachAll", testProposalsReachAll},
		{"MutesReachAllAndAWitnessOnlyEndsThem", testMutesReachAll},
		{"CommittedStateSurvivesCrashOfAll", testCrashOfAll},
		{"SameNodeLeadsAgainWithGreaterToken", testLeadsAgain},
		{"ProposalOfAnEarlierTermChangesNothing", testStaleProposal},
		{"LeadThatReturnsIsReplacedOrStartedAgain", testLeadReturns},
		{"ProposeWithoutLeaderSaysSo", testNoLeader},
		{"TooLargeACommandIsAnError", testOversizedCommand},
		{"StopHandsOver", testStopHandsOver},
		{"TransferReturnsOnceTheTermIsCommitted", testTransfer},
		{"CutOffLeaderEndsBeforeTheNextBegins", testCutOffLeader},
		{"ReasonOfAHandoverIsKept", testHandoverReasonIsKept},
		{"PlannedHandoverLetsLeadFinish", testLeadFinishes},
		{"LeadThatLosesItsTermIsNotToldToFinish", testLossIsNotPlanned},
		{"NodeInMaintenanceLeadsNotWhileAnotherCan", testMaintenance},
		{"MembersAnswerEachOther", testRequestsBetweenMembers},
		{"LostFollowerStopsNobody", testLostFollower},
	} {
		t.Run(tc.name, func(t *testing.T) {
			body := func(t *testing.T) {
				cl := NewWithBackend(t, s.Shape, s.New(t))
				cl.usesRealTime = !s.Bubble
				cl.Start()
				cl.AwaitLeader(s.Timeout)
				cl.AwaitVoters(len(s.Shape), s.Timeout)
				tc.test(t, s, cl)
			}
			if s.Bubble {
				synctest.Test(t, body)
				return
			}
			t.Parallel() // these tests mostly wait
			body(t)
		})
	}
}

// AwaitSameState waits until all running nodes have the same state, byte for byte.
func (c *Cluster) AwaitSameState(within time.Duration) {
	c.tb.Helper()
	difference := ""
	defer func() {
		if difference != "" {
			c.tb.Logf("the states differ: %s", difference)
		}
	}()
	c.Eventually(within, "the same state on every node", func() bool {
		difference = c.describeStateDifference()
		return difference == ""
	})
}

// haveSameAppliedIndex reports whether all running nodes report the same Health.Applied. That is
// cheaper than comparing their states.
func (c *Cluster) haveSameAppliedIndex() bool {
	var applied []uint64
	for _, r := range c.nodes {
		applied = append(applied, r.Health().Applied)
	}
	return len(applied) == 0 || slices.Min(applied) == slices.Max(applied)
}

// describeStateDifference describes the running nodes' states if they differ, and otherwise returns
// "".
func (c *Cluster) describeStateDifference() string {
	if !c.haveSameAppliedIndex() {
		return "not all have applied as much"
	}

	var first []byte
	same := true
	description := ""
	for id, r := range c.nodes {
		var b bytes.Buffer
		if _, err := r.View().State.Snapshot().WriteTo(&b); err != nil {
			c.tb.Fatal(err)
		}
		if first == nil {
			first = b.Bytes()
		}
		same = same && bytes.Equal(first, b.Bytes())
		h := r.Health()
		description += fmt.Sprintf("; %s: %d bytes, sum %08x, entry %d of %d committed, token %v",
			id, b.Len(), crc32.ChecksumIEEE(b.Bytes()), h.Applied, h.CommitIndex, r.View().Token)
	}
	if same {
		return ""
	}
	return strings.TrimPrefix(description, "; ")
}

// follower returns a running node that is neither the leader nor a witness, or "".
func (c *Cluster) follower() string {
	leader := c.currentLeader()
	for _, m := range c.shape {
		if m.NodeID != leader && m.Role != cluster.Witness && c.nodes[m.NodeID] != nil {
			return m.NodeID
		}
	}
	return ""
}

// handoverReason is the usual reason for a handover in these tests.
var handoverReason = cluster.Reason{Cause: cluster.CauseTransfer, Text: "asked for by the test"}

func testOneLeader(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	if leader != c.shape[0].NodeID {
		t.Errorf("the first leader is %s, want the Primary", leader)
	}
	c.Eventually(s.Timeout, "every node knows the leader and its term", func() bool {
		for _, r := range c.nodes {
			v := r.View()
			if v.Leader != leader || v.State.Leader() != leader || v.Token.IsZero() || v.WaitingFor != "" {
				return false
			}
		}
		return true
	})
	leads := c.Leads()
	if got := c.Node(leader).View().State.Token(); got != leads[len(leads)-1].Token {
		t.Errorf("the state is in term %v, lead was given %v", got, leads[len(leads)-1].Token)
	}
	if h := c.Node(leader).Health(); h.Voters != len(c.shape) || h.StoreFault != "" || h.LeaderSince.IsZero() ||
		h.LastCommit.IsZero() {
		t.Errorf("health of the leader: got %+v", h)
	}
	for _, m := range c.Node(leader).View().Members {
		if !m.IsCandidate() || m.Version == "" || m.LastContact.IsZero() {
			t.Errorf("the leader's view of %s: got %+v", m.NodeID, m)
		}
	}
}

func testProposalsReachAll(t *testing.T, s Suite, c *Cluster) {
	for i, m := range c.shape {
		c.mustCommit(s.Timeout, i, m.NodeID)
	}
	// A rejection must keep its identity when it crosses the network.
	for _, m := range c.shape {
		want := state.ErrStale
		if m.Role == cluster.Witness {
			want = cluster.ErrWitnessSettings
		}
		res, err := c.Node(m.NodeID).Propose(t.Context(), state.SetConfig{
			ExpectedVersion: 7,
			Text:            []byte("x"),
			At:              time.Now(),
		})
		if err != nil || !errors.Is(res.Err, want) {
			t.Errorf("stale settings through %s: got %v, %v, want %v", m.NodeID, res.Err, err, want)
		}
	}
	for want, m := range c.shape {
		if m.Role == cluster.Witness {
			continue
		}
		res, err := c.Node(m.NodeID).Propose(t.Context(), state.SetConfig{
			ExpectedVersion: uint64(want),
			Text:            make([]byte, state.MaxConfigBytes),
			At:              time.Now(),
		})
		if err != nil || res.Err != nil || res.Version != uint64(want)+1 {
			t.Errorf("settings through %s: got %+v, %v, want version %d", m.NodeID, res, err, want+1)
		}
	}
	c.AwaitSameState(s.Timeout)
	for i := range c.shape {
		for _, m := range c.shape {
			if !hasEntry(c.Node(m.NodeID), i) {
				t.Errorf("%s lacks entry %d", m.NodeID, i)
			}
		}
	}
}

func testCrashOfAll(t *testing.T, s Suite, c *Cluster) {
	for i := range 20 {
		c.mustCommit(s.Timeout, i, c.shape[0].NodeID)
	}
	before := c.Node(c.shape[0].NodeID).View().State.ClusterID()
	for _, m := range c.shape {
		c.Crash(m.NodeID)
	}
	c.Start()
	c.AwaitLeader(s.Timeout)
	for _, m := range c.shape {
		c.Eventually(s.Timeout, "all entries on "+m.NodeID, func() bool {
			for i := range 20 {
				if !hasEntry(c.Node(m.NodeID), i) {
					return false
				}
			}
			return true
		})
	}
	if got := c.Node(c.shape[0].NodeID).View().State.ClusterID(); got != before || got == "" {
		t.Errorf("cluster id after the crash: got %q, want %q", got, before)
	}
}

func testLeadsAgain(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	for _, m := range c.shape { // so that no other node can take over
		if m.NodeID != leader {
			c.Crash(m.NodeID)
		}
	}
	switch {
	case len(c.shape) == 1, s.HasArbiter:
	case len(c.shape) == 2:
		c.Eventually(s.Timeout, "the leader goes on alone", func() bool { return c.Node(leader).Health().Voters == 1 })
	default:
		c.Eventually(s.Timeout, "the leader steps down", func() bool { return !c.Node(leader).View().Leading })
	}
	c.Crash(leader)
	c.Start()
	c.AwaitLeader(s.Timeout)
	leads := c.Leads()
	first := leads[0]
	last := leads[len(leads)-1]
	isPairWithoutArbiter := len(c.shape) == 2 && !s.HasArbiter
	wantSameNode := len(c.shape) == 1 || isPairWithoutArbiter
	isWrongNode := wantSameNode && last.Node != leader
	if isWrongNode || last.Token.Compare(first.Token) <= 0 {
		t.Errorf("the later term is %v of %s, the first was %v of %s", last.Token, last.Node, first.Token, leader)
	}
}

func testStaleProposal(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	old := c.Leads()[len(c.Leads())-1].Term
	res, err := old.Propose(t.Context(), entryCommit(0))
	if err != nil || res.Err != nil {
		t.Fatalf("propose in the term: %v, %v", err, res.Err)
	}
	c.Crash(leader)
	c.Start(leader)
	c.AwaitLeader(s.Timeout)
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	if res, err := old.Propose(ctx, entryCommit(1)); !errors.Is(err, cluster.ErrTermOver) &&
		!errors.Is(res.Err, cluster.ErrTermOver) {
		t.Errorf("propose after the term: got %v, %v, want ErrTermOver", err, res.Err)
	}
	c.mustCommit(s.Timeout, 2, leader)
	c.AwaitSameState(s.Timeout)
	if hasEntry(c.Node(leader), 1) {
		t.Error("the late proposal changed the state")
	}
}

func testLeadReturns(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	c.SetWork(func(context.Context, string, cluster.Term) error { return errors.New("a fault in the work") })
	c.Crash(leader)
	c.Start(leader)
	before := len(c.Leads())
	c.Eventually(s.Timeout, "lead is called again and again", func() bool { return len(c.Leads()) >= before+3 })
	c.SetWork(nil)
	c.AwaitLeader(s.Timeout)
	c.mustCommit(s.Timeout, 1, leader)
}

func testNoLeader(t *testing.T, s Suite, c *Cluster) {
	if len(c.shape) < 2 {
		t.Log("a single node always leads")
		return
	}
	survivor := c.follower()
	for _, m := range c.shape {
		if m.NodeID != survivor {
			c.Crash(m.NodeID)
		}
	}
	if s.HasArbiter && !c.Isolate(survivor) { // otherwise it would become the leader
		t.Log("this takes a network that can be cut")
		return
	}
	c.Eventually(s.Timeout, "the last node knows no leader", func() bool {
		leader := c.Node(survivor).View().Leader
		// The survivor of a pair may claim the leadership between two polls.
		continuesAlone := len(c.shape) == 2 && leader == survivor
		return leader == "" || continuesAlone
	})
	// Ends before the survivor of a pair can claim the leadership.
	ctx, cancel := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer cancel()
	err := proposeEntry(ctx, c.Node(survivor), 1)
	if len(c.shape) == 2 && c.Node(survivor).View().Leader != "" {
		return // the survivor of a pair has just claimed the leadership
	}
	if !errors.Is(err, cluster.ErrNoLeader) || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("propose without a leader: got %v, want ErrNoLeader and a deadline", err)
	}
}

func testOversizedCommand(t *testing.T, s Suite, c *Cluster) {
	op := state.Commit{Pipeline: "test"}
	for i := range 5000 {
		op.Sent = append(op.Sent, Sent(alert.Version{ID: alert.ID{byte(i >> 8), byte(i)}})...)
	}
	for _, m := range c.shape {
		if _, err := c.Node(m.NodeID).Propose(t.Context(), op); err == nil {
			t.Errorf("a command above the limit through %s: got no error", m.NodeID)
		}
	}
	if _, err := c.Leads()[0].Term.Propose(t.Context(), op); err == nil {
		t.Error("a command above the limit in the term: got no error")
	}
	c.mustCommit(s.Timeout, 1, c.shape[0].NodeID)
}

func testStopHandsOver(t *testing.T, s Suite, c *Cluster) {
	leader := c.AwaitLeader(s.Timeout)
	if err := c.Stop(leader); err != nil {
		t.Errorf("Run after its context ended: got %v, want nil", err)
	}
	stopped := time.Now()
	if len(c.shape) > 1 {
		next := c.AwaitLeader(s.Timeout)
		c.mustCommit(s.Timeout, 0, next)
		leads := c.Leads()
		if took := leads[len(leads)-1].Began.Sub(leads[len(leads)-2].Ended); s.Bubble && took > 100*time.Millisecond {
			t.Errorf("%s began %v after %s ended, %v after it was gone", next, took, leader, time.Since(stopped))
		}
	}
	c.Start(leader)
	c.AwaitLeader(s.Timeout)
	c.mustCommit(s.Timeout, 1, leader)
	c.AwaitSameState(s.Timeout)
}

func testTransfer(t *testing.T, s Suite, c *Cluster) {
	ctx, cancel := context.WithTimeout(context.Background(), s.Timeout)
	defer cancel()
	if err := c.Node(c.shape[0].NodeID).Transfer(ctx, "nobody", handoverReason); err == nil {
		t.Error("transfer to nobody: got no error")
	}
	if len(c.shape) < 2 {
		if err := c.Node(c.shape[0].NodeID).Transfer(ctx, c.shape[0].NodeID, handoverReason); err != nil {
			t.Errorf("transfer to the leader itself: %v", err)
		}
		return
	}
	for i := range 4 { // back and forth, requested through each node
		to := c.shape[(i+1)%2].NodeID
		via := c.shape[i/2].NodeID
		if err := c.Node(via).Transfer(ctx, to, handoverReason); err != nil {
			t.Fatalf("transfer to %s, asked of %s: %v", to, via, err)
		}
		if got := c.Node(via).View().State.Leader(); got != to {
			t.Errorf("after the transfer to %s the state's leader is %s", to, got)
		}
		c.mustCommit(s.Timeout, i, via)
	}
	for _, m := range c.shape {
		if m.Role != cluster.Witness {
			continue
		}
		if err := c.Node(c.shape[0].NodeID).Transfer(ctx, m.NodeID, handoverReason); err == nil {
			t.Error("transfer to the witness: got no error")
		}
	}
}

func testCutOffLeader(t *testing.T, s Suite, c *Cluster) {
	canFailOver := len(c.shape) >= 3
	if s.HasArbiter {
		canFailOver = len(c.shape) >= 2
	}
	if !canFailOver || !c.Isolate(c.AwaitLeader(s.Timeout)) {
		t.Log("this takes three nodes and a network that can be cut")
		return
	}
	old := c.currentLeader()
	next := c.AwaitLeader(s.Timeout, old)
	c.mustCommit(s.Timeout, 1, next)
	c.Heal(old)
	c.mustCommit(s.Timeout, 2, old)
	c.AwaitSameState(s.Timeout)
	leads := c.Leads() // the monitor has already failed the test if they overlap
	if c.wasSignalledToFinish(old) {
		t.Errorf("%s was told to finish its work as for a planned handover, though it was cut off", old)
	}
	if fmt.Sprint(leads[len(leads)-1].Node) == old {
		t.Errorf("%s leads again although nothing asked for it", old)
	}
}
