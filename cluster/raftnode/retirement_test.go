package raftnode_test

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/raftnode"
	"scomconnector/cluster/state"
	"scomconnector/test/testmain"
)

// onSite runs a cluster whose machines keep their IDs. Any false retirement fails the test.
func onSite(t *testing.T, shape clustertest.Shape, takeover string, f func(t *testing.T, s *clustertest.Site, b *clustertest.Memory)) {
	t.Helper()
	raftnode.InBubble(t, func(t *testing.T) {
		b := clustertest.NewMemory(shape)
		b.PairTakeover = takeover
		if testing.Verbose() {
			b.Log = hclog.New(&hclog.LoggerOptions{Output: testLog{t}})
		}
		s := clustertest.NewSite(t, shape, b.Net, b)
		s.Start()
		s.AwaitHealthy()
		f(t, s, b)
	})
}

func mustRemove(t *testing.T, s *clustertest.Site, through, nodeID string) {
	t.Helper()
	s.AllowRetirement(nodeID)
	if err := s.Remove(through, nodeID); err != nil {
		t.Fatalf("remove %s through %s: %v", nodeID, through, err)
	}
}

func mustNotRemove(t *testing.T, s *clustertest.Site, through, nodeID, want string) {
	t.Helper()
	wantErr(t, s.Remove(through, nodeID), want)
}

func TestRetirement(t *testing.T) {
	for _, takeover := range []string{"availability", "claim"} {
		t.Run(takeover, func(t *testing.T) {
			clustertest.RunRetirement(t, func(t *testing.T, test func(*testing.T, *clustertest.Site)) {
				onSite(t, clustertest.Pair, takeover, func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) { test(t, s) })
			})
		})
	}
}

func TestHalvesThatRemoveEachOtherBothContinueAndSaySo(t *testing.T) {
	onSite(t, clustertest.Pair, "availability", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.AllowOverlap(true)
		s.Isolate("secondary")
		s.AwaitLeader(time.Minute, "primary")
		mustRemove(t, s, "primary", "secondary")
		mustRemove(t, s, "secondary", "primary")
		s.Heal("secondary")
		synctest.Sleep(30 * time.Second)
		for _, id := range []string{"primary", "secondary"} {
			if v := s.Node(id).View(); !v.Leading || !strings.Contains(v.Alarm, "keeps running") {
				t.Errorf("%s: got leading %v, alarm %q", id, v.Leading, v.Alarm)
			}
		}
		s.Crash("secondary")
		s.Eventually(20*time.Second, "the alarm ends", func() bool { return s.Node("primary").View().Alarm == "" })
	})
}

func TestCopyOfThePrimaryDoesNotStopTheSecondary(t *testing.T) {
	onSite(t, clustertest.Pair, "availability", func(t *testing.T, s *clustertest.Site, b *clustertest.Memory) {
		s.Snapshot("primary", "copy")
		lab := s.SeparateCluster()
		lab.Isolate("copy")
		lab.Start("copy")
		lab.AwaitLeader(2 * time.Minute)
		s.AllowRetirement("secondary")
		requireNoError(t, lab.Remove("copy", "secondary"))
		continues := func(when string) {
			time.Sleep(40 * time.Second)
			if s.KnowsRetired("secondary", "secondary") || s.KnowsRetired("primary", "secondary") {
				t.Fatalf("the copy is believed %s", when)
			}
		}
		lab.Heal("copy")
		continues("beside the real Primary")
		b.Net.SetRoundTrip("primary", "secondary", 200*time.Millisecond) // so the copy is heard first
		s.Restart(clustertest.Pair, "secondary")
		continues("after a restart")
		s.Crash("primary")
		continues("without the real Primary")
		s.AwaitLeader(time.Minute)
	})
}

func TestNobodyYieldsToTheEpochOfARetiredMachine(t *testing.T) {
	onSite(t, clustertest.Pair, "availability", func(t *testing.T, s *clustertest.Site, b *clustertest.Memory) {
		s.AllowOverlap(true)
		s.Isolate("secondary")
		s.AwaitLeader(time.Minute, "primary")
		mustRemove(t, s, "primary", "secondary")
		before := s.Node("primary").View().Token
		b.Net.BlockDials("secondary", "primary") // it learns by the call that it answers with its epoch
		b.Net.Heal("secondary", "primary")
		s.AwaitRetirement("secondary", 10*time.Second)
		synctest.Sleep(10 * time.Second)
		if v := s.Node("primary").View(); !v.Leading || v.Token != before {
			t.Errorf("got leading %v in term %v, want term %v", v.Leading, v.Token, before)
		}
	})
}

func TestWitnessThatWasLeftOutOfARollbackIsNamed(t *testing.T) {
	onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		for _, host := range []string{"primary", "secondary"} {
			s.Crash(host)
			s.Copy(host, host+"'s snapshot")
		}
		s.Start("primary", "secondary")
		s.AwaitHealthy()
		s.Crash("primary")
		s.AllowRetirement("primary")
		s.Restart(clustertest.Three.WithHost("primary", "new"), "witness")
		s.AddAt("primary", "new", "secondary")
		s.AwaitHealthy()
		for _, host := range []string{"new", "secondary", "witness"} {
			s.Crash(host)
		}
		s.Copy("primary's snapshot", "primary")
		s.Copy("secondary's snapshot", "secondary")
		s.Configure(clustertest.Three, "witness")
		restored := s.SeparateCluster() // its terms go back
		restored.Start("primary", "secondary", "witness")
		synctest.Sleep(15 * time.Second) // later, the witness may be elected with its log from the abandoned history, as the manual warns
		for host, want := range map[string]string{"primary": "stop witness, empty its DataDir", "witness": "empty this witness's DataDir"} {
			// A single handshake may end without a reason, since the witness closes a retired machine's connections every 5 s.
			restored.Eventually(2*time.Second, host+" advises: "+want, func() bool { return strings.Contains(restored.Node(host).View().Alarm, want) })
		}
		restored.Crash("witness")
		s.Wipe("witness")
		restored.Start("witness")
		restored.AwaitHealthy()
	})
}

func TestMachineKeepsItsIDWhenItRejoins(t *testing.T) {
	onSite(t, clustertest.Pair, "availability", func(_ *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.Crash("primary")
		s.Copy("primary", "snapshot")
		s.AwaitLeader(time.Minute)
		s.Start("primary") // it yields, and gets another Incarnation
		s.AwaitHealthy()
		s.Replace("primary", "new", "secondary")
		s.Copy("snapshot", "primary")
		s.RequireStaysOut("primary", time.Second)
	})
}

func TestRemovedRunningMemberIsNotAddedAgain(t *testing.T) {
	for after := time.Duration(0); after < time.Second; after += 330 * time.Millisecond { // anywhere between two questions to it
		onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
			synctest.Sleep(after)
			mustRemove(t, s, "secondary", "witness")
			s.AwaitRetirement("witness", time.Second)
			synctest.Sleep(3 * time.Second)
			if m, _ := s.Node("primary").View().Member("witness"); m.Suffrage != "none" {
				t.Errorf("its suffrage is %q", m.Suffrage)
			}
		})
	}
}

func TestNodesRestartInAnyOrderAfterARemoval(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for _, m := range clustertest.Three {
		stay := clustertest.Three.Without(m.NodeID)
		for first := range stay {
			onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
				s.Crash(m.NodeID)
				s.AwaitLeader(time.Minute)
				for _, through := range stay {
					mustRemove(t, s, through.NodeID, m.NodeID)
				}
				s.Restart(stay, stay[first].NodeID, stay[1-first].NodeID)
				s.RequireStaysOut(m.NodeID, time.Second)
				s.AwaitHealthy()
			})
		}
	}
}

func TestRefusedRemovalsRetireNothing(t *testing.T) {
	onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		mustNotRemove(t, s, "witness", "secondary", "a witness cannot")
		mustNotRemove(t, s, "witness", "primary", "a witness cannot")
		mustNotRemove(t, s, "secondary", "primary", "is the leader")
		s.Crash("witness")
		synctest.Sleep(3 * time.Second)
		mustNotRemove(t, s, "primary", "secondary", "witness is unreachable")
		s.Crash("secondary")
		synctest.Sleep(3 * time.Second)
		mustNotRemove(t, s, "primary", "secondary", cluster.ErrNoLeader.Error())
	})
}

// If it showed the member as removed, its status would advise a removal, which would retire the new machine.
func TestNodeThatWasLeftOutShowsAMemberThatWasAddedAgainAsReplaced(t *testing.T) {
	onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		mustRemove(t, s, "primary", "witness")
		s.AwaitRetirement("witness", time.Second)
		members := clustertest.Three.WithHost("witness", "new")
		s.Restart(members, "primary")
		mustTransfer(t, s.Node("primary"), "primary")
		s.Install("new", "witness", members)
		s.Start("new")
		s.AwaitVoters(3, time.Minute)
		synctest.Sleep(3 * time.Second)
		s.RequireRetiredInView("secondary", "witness", cluster.Replaced)
	})
}

func TestNewMachineThatCannotJoinRetiresNothing(t *testing.T) {
	onSite(t, clustertest.Pair, "operator", func(_ *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.Crash("primary")
		s.AddAt("primary", "new", "secondary")
		synctest.Sleep(20 * time.Second)
		s.RequireRetiredInView("secondary", "primary", "")
	})
}

func TestRunningLeaderIsReplaced(t *testing.T) {
	eachTakeover(t, func(t *testing.T, takeover string) {
		onSite(t, clustertest.Pair, takeover, func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
			s.AllowOverlap(takeover == "availability")
			s.AllowRetirement("primary")
			s.AddAt("primary", "new", "secondary")
			if takeover != "availability" { // the old machine continues alone, so nobody adds the new one
				synctest.Sleep(20 * time.Second)
				s.AllowOverlap(true)
				requireNoError(t, s.TakeOver(t.Context(), "secondary", "alice", true))
			}
			s.AwaitRetirement("primary", 30*time.Second)
			s.AwaitHealthy()
		})
	})
}

func TestAnotherConnectorAtTheOldAddressIsLeftAlone(t *testing.T) {
	onSite(t, clustertest.Pair, "availability", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.Replace("primary", "new1", "secondary")
		s.Replace("secondary", "new2", "new1")
		other, members := s.SeparateCluster(), clustertest.Pair.WithHost("secondary", "other")
		s.Install("primary", "primary", members)
		s.Install("other", "secondary", members)
		other.Start("primary")
		synctest.Sleep(15 * time.Second) // it is called while it belongs to no cluster
		other.Start("other")
		other.AwaitHealthy()
		s.AwaitHealthy()
		if got, _ := s.Machines("primary").Retired(); len(got) > 0 {
			t.Errorf("the other connector has taken the list: %v", got)
		}
	})
}

// The list is only in the DataDirs. This is a documented exception.
func TestTotalLossForgetsTheRetiredMachines(t *testing.T) {
	onSite(t, clustertest.Pair, "availability", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.Crash("secondary")
		synctest.Sleep(5 * time.Second)
		mustRemove(t, s, "primary", "secondary")
		s.Crash("primary")
		s.Install("primary", "primary", clustertest.Pair)
		s.Start()
		s.AwaitLeader(2*time.Minute, "primary")
	})
}

var withoutPrimary = clustertest.Shape{
	{NodeID: "a", Role: cluster.Witness, ClusterAddress: "a:8086"},
	{NodeID: "c", Role: cluster.Secondary, ClusterAddress: "c:8086"},
	{NodeID: "b", Role: cluster.Secondary, ClusterAddress: "b:8086"},
}

func TestFirstSecondaryFormsAClusterWithoutAPrimary(t *testing.T) {
	onSite(t, withoutPrimary, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		if got := s.Leads()[0].Node; got != "b" {
			t.Errorf("the first leader is %s, want b", got)
		}
	})
}

func TestFirstSecondaryImportsWithoutAPrimary(t *testing.T) {
	t.Parallel()
	cfg := stoppedPrimary(t)
	cfg.Role, cfg.Members = cluster.Secondary, withoutPrimary.Without("a").WithHost("b", "127.0.0.1").WithHost("c", "127.0.0.2")
	for _, cfg.NodeID = range []string{"c", "b"} {
		err := raftnode.Import(cfg, hclog.NewNullLogger(), clustertest.FilledState(t), state.Epoch{Number: 2, Node: cfg.NodeID})
		if (err == nil) != (cfg.NodeID == "b") {
			t.Errorf("import on %s: got %v", cfg.NodeID, err)
		}
	}
}

func TestRemovalIsRefusedRightAfterTheOtherVoterCrashed(t *testing.T) {
	onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.Crash("secondary")
		mustNotRemove(t, s, "primary", "witness", "secondary is unreachable")
	})
}

func TestRemovalIsAcceptedRightAfterTheOtherVoterStarted(t *testing.T) {
	onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
		s.Crash("secondary")
		synctest.Sleep(time.Second)
		s.Start("secondary")
		mustRemove(t, s, "primary", "witness")
		s.AwaitRetirement("witness", 10*time.Second)
		s.AwaitVoters(2, 10*time.Second)
	})
}

func TestRemovalIsRefusedRightAfterTheOtherVoterLostData(t *testing.T) {
	for name, lose := range map[string]func(*clustertest.Site){
		"wiped":    func(s *clustertest.Site) { s.Wipe("witness") },
		"restored": func(s *clustertest.Site) { s.Copy("snapshot", "witness") },
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, clustertest.Three, "", func(t *testing.T, s *clustertest.Site, _ *clustertest.Memory) {
				s.Snapshot("witness", "snapshot")
				s.AwaitHealthy()
				s.Crash("witness")
				synctest.Sleep(time.Second)
				s.AllowRetirement("witness")
				lose(s)
				s.Start("witness")
				mustNotRemove(t, s, "primary", "secondary", "delivery would stop, since witness")
				s.AwaitHealthy()
			})
		})
	}
}
