package raftnode_test

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/raftnode"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// bootWait is how long a node waits that has met no leader since its start.
const bootWait = 4 * raftnode.DefaultTakeoverAfter

// takesOverAfter checks that the node announces its takeover, and makes it after that time and at most 3 s more.
func takesOverAfter(t *testing.T, c *clustertest.Cluster, id string, want time.Duration) {
	t.Helper()
	begun := time.Now()
	time.Sleep(want - 5*time.Second)
	if at := c.Node(id).View().TakeoverPreview.AutomaticAt; at.Sub(begun.Add(want)).Abs() > time.Second {
		t.Errorf("%s announces its takeover for %v, want %v", id, at.Sub(begun), want)
	}
	c.Eventually(8*time.Second, id+" leads", func() bool { return c.Node(id).View().Leading })
	if took := time.Since(begun); took < want-time.Second {
		t.Errorf("%s took over after %v, want %v", id, took, want)
	}
}

func reunite(c *clustertest.Cluster, returning string) {
	c.Start(returning)
	c.AwaitVoters(2, 20*time.Second)
	c.AwaitSameState(time.Second)
}

func TestPairAvailabilityTakesOverAfterItsOwnRestart(t *testing.T) {
	powerCut := func(c *clustertest.Cluster, id string) error { c.Crash(id); return nil }
	for name, way := range map[string]struct {
		end         func(*clustertest.Cluster, string) error
		back, later string // the one that is back ends first
		between     time.Duration
	}{
		"power cut, the leader is back":     {powerCut, "primary", "secondary", 0},
		"power cut, the follower is back":   {powerCut, "secondary", "primary", 0},
		"the leader was shut down first":    {(*clustertest.Cluster).Stop, "primary", "secondary", 10 * time.Second},
		"the follower was shut down first":  {(*clustertest.Cluster).Stop, "secondary", "primary", 10 * time.Second},
		"the follower lost its power first": {powerCut, "secondary", "primary", 10 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
				mustSet(t, c.Node("primary"), "before")
				for _, id := range []string{way.back, way.later} {
					requireNoError(t, way.end(c, id))
					synctest.Sleep(way.between)
				}
				c.Start(way.back)
				takesOverAfter(t, c, way.back, bootWait)
				if got := c.Node(way.back).View().State.ManagementGroup(); got != "before" {
					t.Errorf("its data: got %q", got)
				}
				reunite(c, way.later)
			})
		})
	}
}

func TestPairMachinesThatBootOneAfterTheOtherNeedNoTakeover(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Crash("primary")
		c.Crash("secondary")
		c.Start("secondary")
		synctest.Sleep(bootWait - 2*time.Second)
		reunite(c, "primary")
		synctest.Sleep(bootWait)
		if got := c.Node("secondary").View().Token.Epoch.Number; got != 1 {
			t.Errorf("epoch: got %d, want 1", got)
		}
	})
}

func TestPairAvailabilityGoesOnAfterBothMachinesWentBackToSnapshots(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.AllowOverlap(true)
		back(c, b, snapshots(c, b, 2, "primary", "secondary"))
		c.AwaitLeader(bootWait + 3*time.Second)
		c.AwaitVoters(2, 20*time.Second)
		c.AwaitSameState(time.Second)
	})
}

// withoutVote has the follower stand still so often that it has to wait for its vote.
func withoutVote(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for range 4 {
		c.AwaitVoters(2, time.Minute)
		c.Pause("secondary")
		time.Sleep(time.Second)
		c.Resume("secondary")
	}
	time.Sleep(3 * time.Second)
	if got := voters(c, "secondary"); got != 1 {
		t.Fatalf("the follower knows of %d voters: this tests nothing", got)
	}
}

func TestPairAvailabilityTakesOverWithoutAVote(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		withoutVote(t, c)
		c.Crash("primary")
		takesOverAfter(t, c, "secondary", raftnode.DefaultTakeoverAfter)
		reunite(c, "primary")
	})
}

func TestPairClaimAndOperatorNeverTakeOverWithAnUncertainCopy(t *testing.T) {
	for _, mode := range []string{"claim", "operator"} {
		t.Run(mode, func(t *testing.T) {
			pair(t, mode, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
				c.Crash("secondary")
				c.Crash("primary")
				c.Start("secondary")
				stays(t, c, "secondary")
			})
		})
	}
}

// The flag is only in the log, which a restarted node has not applied.
func TestPairAvailabilityHeedsMaintenanceAfterARestart(t *testing.T) {
	for name, way := range map[string]struct {
		sticky, crash bool
		after         time.Duration // 0: never
	}{
		"sticky":       {sticky: true},
		"a clean stop": {after: bootWait},
		"a crash":      {crash: true, after: 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
				start := c.Node("secondary").View().StartCount
				mustPropose(t, c.Node("primary"), state.SetMaintenance{Node: "secondary", On: true, Sticky: way.sticky, StartCount: start, At: time.Now()})
				c.Crash("primary")
				if way.crash {
					c.Crash("secondary")
				} else if err := c.Stop("secondary"); err != nil {
					t.Fatal(err)
				}
				c.Start("secondary")
				tookOver := func() bool { return c.Node("secondary").View().Token.Epoch.Number > 1 }
				if way.after == 0 {
					synctest.Sleep(10 * time.Minute)
				}
				synctest.Sleep(way.after - time.Second)
				if tookOver() {
					t.Fatal("it took over in maintenance")
				}
				if way.after > 0 {
					c.Eventually(4*time.Second, "it takes over, since the restart ends its maintenance", tookOver)
				}
			})
		})
	}
}

func TestPairAvailabilityNeverTakesOverWithoutData(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("primary")
		c.Crash("secondary")
		b.Wipe("secondary")
		c.Start("secondary")
		stays(t, c, "secondary")
	})
}

func TestPairAvailabilityNeverTakesOverWhileItsLogNamesAThirdMember(t *testing.T) {
	bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Start()
		c.AwaitVoters(3, 20*time.Second)
		c.AwaitSameState(time.Second)
		for _, m := range clustertest.Three {
			c.Crash(m.NodeID)
		}
		b.Shape = clustertest.Pair
		c.Start("secondary")
		stays(t, c, "secondary")
	})
}

func opened(n byte) state.Commit {
	return state.Commit{Pipeline: "p", Start: true, Sent: clustertest.Sent(alert.Version{ID: alert.ID{n}, LastModified: 1000})}
}

func TestTheReturningPartnerHandsOverWhatTheOlderCopyLacks(t *testing.T) {
	for name, commits := range map[string]int{
		"its log reaches back to the older copy": 0,
		"its log was compacted since":            1500,
	} {
		t.Run(name, func(t *testing.T) {
			pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
				p := c.Node("primary")
				mustPropose(t, p, state.SetConfig{Text: []byte("one"), At: time.Now()})
				mustPropose(t, p, opened(1))
				c.Crash("secondary")
				mustPropose(t, p, opened(2))
				mustPropose(t, p, state.SetConfig{ExpectedVersion: 1, Text: []byte("two"), At: time.Now()})
				request := state.CloseRequest{ID: "0123456789abcdef", Alert: alert.ID{1}, State: alert.StateClosed, Node: "primary", At: time.Now()}
				mustPropose(t, p, state.Accept{Request: request, MaxEntries: 10, MaxBytes: 1 << 20})
				for i := range commits {
					mustPropose(t, p, state.Commit{Pipeline: "p", Cursor: alert.Millis(i)})
				}
				synctest.Sleep(30 * time.Second) // for a snapshot
				c.Crash("primary")

				c.Start("secondary")
				c.AwaitLeader(2 * bootWait)
				s := c.Node("secondary")
				closed := alert.Version{ID: alert.ID{1}, LastModified: 2000, State: alert.StateClosed}
				mustPropose(t, s, state.Commit{Pipeline: "p", Sent: clustertest.Sent(closed), Forget: 100_000})
				reunite(c, "primary")

				st := s.View().State
				if !st.Entry("p", alert.ID{2}).Last.Exists() {
					t.Error("the alert that only the primary sent would never be closed")
				}
				if !st.Entry("p", alert.ID{1}).Last.Exists() {
					t.Error("the primary went on alone and may have repeated the alert that the winner closed, but its close is not sent again")
				}
				if got := st.Outbox(10); len(got) != 1 || got[0].ID != request.ID {
					t.Errorf("close requests: got %+v, want the one that the primary accepted", got)
				}
				if got := string(st.Config().Text); got != "two" {
					t.Errorf("settings: got %q, want those that only the primary changed", got)
				}
			})
		})
	}
}
