package clustertest

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
)

// upgradeTimeout limits each wait in the tests of an upgrade. It is simulated time.
const upgradeTimeout = 2 * time.Minute

// upgrade is a cluster in the middle of a rolling upgrade.
type upgrade struct {
	*Cluster
	t     *testing.T
	older *OlderNodes
}

// RunUpgrade tests the middle of a rolling upgrade in simulated time. Each test begins with an older
// leader, and with its standby as the only upgraded node. newBackend returns a Backend, and the set
// with which that Backend disguises its nodes.
func RunUpgrade(t *testing.T, shape Shape, newBackend func(*testing.T) (Backend, *OlderNodes)) {
	for name, test := range map[string]func(upgrade){
		"TheOlderNodeLeadsAfterEachElection": upgrade.testElections,
		"TheUpgradedPrimaryTakesNoFailback":  upgrade.testFailback,
		"TheOlderLeaderCrashes":              func(u upgrade) { u.testLeaderIsLost(func() { u.Crash("primary") }) },
		"TheOlderLeaderIsStopped":            func(u upgrade) { u.testLeaderIsLost(u.stopLeader) },
		"TheOlderLeaderCannotDeliver":        func(u upgrade) { u.testLeaderIsLost(u.stepDown) },
		"TheOlderLeaderEntersMaintenance":    func(u upgrade) { u.testLeaderIsLost(u.enterMaintenance) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				backend, older := newBackend(t)
				for _, m := range shape {
					older.Set(m.NodeID, m.NodeID != "secondary")
				}
				u := upgrade{Cluster: NewWithBackend(t, shape, backend), t: t, older: older}
				u.Start()
				u.awaitAssembled("primary")
				test(u)
			})
		})
	}
}

// awaitAssembled waits until the node leads, and all members vote.
func (u upgrade) awaitAssembled(leader string) {
	u.t.Helper()
	u.AwaitVoters(len(u.shape), upgradeTimeout)
	if got := u.AwaitLeader(upgradeTimeout); got != leader {
		u.t.Fatalf("%s leads, want %s", got, leader)
	}
}

// swapReleases makes the Secondary the older leader, and the Primary the upgraded standby.
func (u upgrade) swapReleases() {
	u.crashAll()
	u.older.Set("primary", false)
	u.older.Set("secondary", true)
	u.startPrimaryLast()
}

// startPrimaryLast starts all nodes at the same instant, but the older ones already listen when the
// upgraded Primary first polls them.
func (u upgrade) startPrimaryLast() {
	for _, m := range slices.Backward(u.shape) {
		u.Start(m.NodeID)
	}
	u.awaitAssembled("secondary")
}

func (u upgrade) crashAll() {
	for _, m := range u.shape {
		u.Crash(m.NodeID)
	}
}

// testElections upgrades the Primary, which an election and a witness would otherwise prefer.
func (u upgrade) testElections() {
	u.swapReleases()
	since := time.Now()
	for range 10 {
		u.crashAll()
		u.startPrimaryLast()
	}
	u.requireNoLeadSince("primary", since)
}

func (u upgrade) testFailback() {
	u.swapReleases()
	since := time.Now()
	ctx, cancel := context.WithTimeout(u.t.Context(), upgradeTimeout)
	defer cancel()
	if err := u.Node("secondary").Transfer(ctx, "primary", cluster.Reason{Cause: cluster.CauseFailback}); err == nil {
		u.t.Error("the failback has succeeded")
	}
	u.awaitAssembled("secondary")
	u.requireNoLeadSince("primary", since)
}

func (u upgrade) requireNoLeadSince(nodeID string, since time.Time) {
	u.t.Helper()
	if u.HasLedSince(nodeID, since) {
		u.t.Errorf("%s has led although an older member could", nodeID)
	}
}

func (u upgrade) stopLeader() {
	if err := u.Stop("primary"); err != nil {
		u.t.Fatal(err)
	}
}

func (u upgrade) stepDown() { u.handOver(cluster.CauseDeliveryFailed) }

func (u upgrade) handOver(cause cluster.Cause) {
	if err := u.Node("primary").Transfer(u.t.Context(), "secondary", cluster.Reason{Cause: cause}); err != nil {
		u.t.Fatal(err)
	}
}

// enterMaintenance hands over first, as the command does.
func (u upgrade) enterMaintenance() {
	u.handOver(cluster.CauseMaintenance)
	op := state.SetMaintenance{Node: "primary", On: true, At: time.Now()}
	if res, err := u.Node("secondary").Propose(u.t.Context(), op); err != nil || res.Err != nil {
		u.t.Fatal(err, res.Err)
	}
}

// testLeaderIsLost ends the older leader's work with lose. The upgraded node must keep committing
// while the older members stop at its commands, return, and are finally upgraded.
func (u upgrade) testLeaderIsLost(lose func()) {
	lose()
	u.AwaitLeader(upgradeTimeout, "primary")
	u.mustCommit(upgradeTimeout, 1, "secondary")
	view := u.Node("secondary").View
	isOlderVoter := func(m cluster.MemberView) bool { return m.IsOlder && m.Suffrage == "voter" }
	if slices.ContainsFunc(view().Members, isOlderVoter) {
		u.t.Errorf("an older member has a vote after a command that stops it: %+v", view().Members)
	}
	u.Eventually(upgradeTimeout, "the alarm advises an upgrade", func() bool {
		return strings.Contains(view().Alarm, "cannot follow this leader: upgrade it")
	})

	older := slices.DeleteFunc(slices.Clone(u.shape), func(m cluster.Member) bool { return !u.older.contains(m.NodeID) })
	for _, m := range older {
		if u.Node(m.NodeID) != nil {
			u.Crash(m.NodeID)
		}
	}
	u.AwaitLeader(upgradeTimeout)
	u.mustCommit(upgradeTimeout, 2, "secondary")

	for _, m := range older {
		u.Start(m.NodeID)
		u.Eventually(upgradeTimeout, m.NodeID+" gets the command", func() bool { return hasEntry(u.Node(m.NodeID), 2) })
		u.Crash(m.NodeID)
		u.mustCommit(upgradeTimeout, 3, "secondary")
	}

	for _, m := range older {
		u.older.Set(m.NodeID, false)
		u.Start(m.NodeID)
	}
	u.awaitAssembled("secondary")
	u.AwaitSameState(upgradeTimeout)
	u.Eventually(upgradeTimeout, "the alarm ends", func() bool { return view().Alarm == "" })
}
