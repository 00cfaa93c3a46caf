package clustertest

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// RunRetirement runs the tests of retiring machines that every backend must pass. onPair must call
// test in a synctest bubble, with a healthy Site of the shape Pair.
func RunRetirement(t *testing.T, onPair func(t *testing.T, test func(*testing.T, *Site))) {
	for name, test := range map[string]func(*testing.T, *Site){
		"ReplacedMachineStopsAtItsBoot":         testReplacedMachineBoots,
		"MachineWithNobodyToAskIsCalled":        testBothReplaced,
		"RemovedMachineReturnsOnlyAsANewOne":    testRemovedAndAddedAgain,
		"NothingIsRetiredBeforeTheJoin":         testAddedWithoutJoin,
		"RemovalAfterAnUnfinishedReplacement":   testRemovedWithoutJoin,
		"LeaderIsRemovedAfterItsHandover":       testLeaderRemoved,
		"RestoresAndSnapshotsRetireNothing":     testRestoredInPlace,
		"DataDirAtANewAddressIsTheSameMachine":  testDataDirMoved,
		"DeletedMachineFileUndoesTheRetirement": testMachineFileDeleted,
	} {
		t.Run(name, func(t *testing.T) {
			onPair(t, test)
		})
	}
}

// AwaitHealthy waits until the running nodes form one cluster and have all been in contact. It then
// requires that each can commit, and reports no alarm and no retired member.
func (c *Cluster) AwaitHealthy() {
	c.tb.Helper()
	c.AwaitLeader(2 * time.Minute)
	c.AwaitVoters(len(c.nodes), 2*time.Minute)
	time.Sleep(6 * time.Second) // a follower opens a new connection to its leader every 5 s
	for id, r := range c.nodes {
		c.mustCommit(time.Minute, 0, id)
		v := r.View()
		if v.Alarm != "" || c.HasExited(id) {
			c.tb.Errorf("%s: got alarm %q, ended %v", id, v.Alarm, c.HasExited(id))
		}
		for _, m := range v.Members {
			if m.Retired != "" {
				c.tb.Errorf("%s shows %s as %s", id, m.NodeID, m.Retired)
			}
		}
	}
}

// Snapshot stops a running host, copies it to the host to, and starts it again.
func (s *Site) Snapshot(host, to string) {
	s.tb.Helper()
	s.requireNoError(s.Stop(host))
	s.Copy(host, to)
	s.Start(host)
	s.AwaitHealthy()
}

// Replace stops one host of a pair, and lets a new host join the partner under the same NodeID.
func (s *Site) Replace(old, next, partner string) {
	s.tb.Helper()
	s.requireNoError(s.Stop(old))
	time.Sleep(5 * time.Second)
	s.AllowRetirement(old)
	s.AddAt(s.hosts[old].nodeID, next, partner)
	s.AwaitHealthy()
}

// AddAt gives a member of a pair a new host: it restarts the partner with that address, and starts
// the new machine.
func (s *Site) AddAt(nodeID, host, partner string) {
	s.tb.Helper()
	members := s.hosts[partner].members.WithHost(nodeID, host)
	s.Restart(members, partner)
	s.Install(host, nodeID, members)
	s.Start(host)
}

// RequireStaysOut boots a retired machine, which must stop without having led.
func (s *Site) RequireStaysOut(host string, within time.Duration) {
	s.tb.Helper()
	booted := time.Now()
	s.Start(host)
	s.AwaitRetirement(host, within)
	if s.HasLedSince(host, booted) {
		s.tb.Errorf("%s has led", host)
	}
}

// RequireRetiredInView requires that the node viewer shows the member nodeID with the Retirement
// want.
func (c *Cluster) RequireRetiredInView(viewer, nodeID string, want cluster.Retirement) {
	c.tb.Helper()
	c.Eventually(5*time.Second, viewer+" shows "+nodeID+" as retired: "+string(want), func() bool {
		m, listed := c.Node(viewer).View().Member(nodeID)
		return listed && m.Retired == want
	})
}

func testReplacedMachineBoots(t *testing.T, s *Site) {
	s.Snapshot("primary", "snapshot")
	s.Replace("primary", "new", "secondary")
	terms := len(s.Leads())
	s.RequireStaysOut("primary", time.Second)
	s.Copy("snapshot", "primary")
	s.RequireStaysOut("primary", time.Second)
	s.AwaitHealthy()
	if got := len(s.Leads()); got != terms {
		t.Errorf("got %d terms, want still %d", got, terms)
	}
}

func testBothReplaced(_ *testing.T, s *Site) {
	s.Replace("primary", "new1", "secondary")
	s.Copy("primary", "snapshot")
	s.Replace("secondary", "new2", "new1")
	// After a minute, the old machine no longer counts as running.
	for _, pause := range []time.Duration{0, 70 * time.Second} {
		time.Sleep(pause)
		s.Copy("snapshot", "primary")
		s.RequireStaysOut("primary", 7*time.Second)
	}
	s.AwaitHealthy()
}

func testRemovedAndAddedAgain(_ *testing.T, s *Site) {
	s.Crash("secondary")
	time.Sleep(5 * time.Second)
	s.AllowRetirement("secondary")
	s.requireNoError(s.Remove("primary", "secondary"))
	s.Restart(One, "primary")
	s.AwaitHealthy()
	s.Restart(Pair, "primary")
	s.RequireStaysOut("secondary", time.Second)
	s.RequireRetiredInView("primary", "secondary", cluster.Removed)
	s.Install("secondary", "secondary", Pair)
	s.Start("secondary")
	s.AwaitHealthy()
	s.Crash("secondary")
	time.Sleep(5 * time.Second)
	s.RequireRetiredInView("primary", "secondary", "")
}

func testAddedWithoutJoin(_ *testing.T, s *Site) {
	s.Restart(Pair.WithHost("secondary", "new"), "primary")
	time.Sleep(20 * time.Second)
	s.RequireRetiredInView("primary", "secondary", "")
	s.Restart(Pair, "primary")
	s.AwaitHealthy()
}

func testRemovedWithoutJoin(_ *testing.T, s *Site) {
	s.Crash("secondary")
	time.Sleep(5 * time.Second)
	s.Restart(Pair.WithHost("secondary", "new"), "primary")
	s.AwaitLeader(time.Minute)
	s.AllowRetirement("secondary")
	s.requireNoError(s.Remove("primary", "secondary"))
	s.RequireRetiredInView("primary", "secondary", cluster.Removed)
	s.RequireStaysOut("secondary", time.Second)
}

func testLeaderRemoved(t *testing.T, s *Site) {
	for _, through := range []string{"primary", "secondary"} {
		if s.Remove(through, "primary") == nil {
			t.Fatalf("%s has removed the leader", through)
		}
	}
	s.requireNoError(s.Node("secondary").Transfer(t.Context(), "secondary", cluster.Reason{Cause: cluster.CauseTransfer}))
	s.AllowRetirement("primary")
	s.requireNoError(s.Remove("secondary", "primary"))
	s.AwaitRetirement("primary", time.Second)
	s.requireNoError(s.Remove("secondary", "primary"))
	s.RequireRetiredInView("secondary", "primary", cluster.Removed)
	s.Restart(Pair.Without("primary"), "secondary")
	s.AwaitHealthy()
}

func testRestoredInPlace(_ *testing.T, s *Site) {
	s.Snapshot("secondary", "snapshot")
	for _, restore := range []func(){
		func() { s.Copy("snapshot", "secondary") },
		func() { s.Install("secondary", "secondary", Pair) },
		func() { s.Copy("snapshot", "secondary") }, // the original returns after its successor
	} {
		s.Crash("secondary")
		time.Sleep(5 * time.Second)
		restore()
		s.Start("secondary")
		s.AwaitHealthy()
	}
}

func testDataDirMoved(_ *testing.T, s *Site) {
	members := Pair.WithHost("secondary", "new")
	s.requireNoError(s.Stop("secondary"))
	s.Copy("secondary", "new")
	s.Configure(members, "new")
	s.Restart(members, "primary")
	s.Start("new")
	s.AwaitHealthy()
	s.requireNoError(s.Stop("new"))
	time.Sleep(5 * time.Second)
	s.Install("new", "secondary", members) // its address is the new one now, so this is a restore in place
	s.Start("new")
	s.AwaitHealthy()
}

func testMachineFileDeleted(_ *testing.T, s *Site) {
	s.AllowRetirement("secondary")
	s.requireNoError(s.Remove("primary", "secondary"))
	s.AwaitRetirement("secondary", time.Second)
	s.requireNoError(os.Remove(filepath.Join(s.dataDir("secondary"), peer.MachineFile)))
	s.Start("secondary")
	s.AwaitHealthy()
}
