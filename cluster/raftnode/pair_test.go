package raftnode_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

// leadsNot looks on for a minute.
func leadsNot(t *testing.T, c *clustertest.Cluster, id, how string) {
	t.Helper()
	for range 600 {
		if c.Node(id).View().Leading {
			t.Fatalf("%s leads %s", id, how)
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// errAnswers is what a node says that finds its sibling alive.
var errAnswers = errors.New("the other node answers at its Url")

var takeovers = []string{"operator", "claim", "availability"}

func eachTakeover(t *testing.T, f func(t *testing.T, takeover string)) {
	for _, mode := range takeovers {
		t.Run(mode, func(t *testing.T) { f(t, mode) })
	}
}

func voters(c *clustertest.Cluster, id string) int { return c.Node(id).Health().Voters }

func TestPairFollowerKilledLeaderGoesOnWithinItsLease(t *testing.T) {
	eachTakeover(t, func(t *testing.T, mode string) {
		pair(t, mode, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
			c.Crash("secondary")
			mustSetWithin(t, c.Node("primary"), "alone", 2500*time.Millisecond)
			if got := voters(c, "primary"); got != 1 {
				t.Errorf("voters: got %d, want the leader alone", got)
			}
			c.Start("secondary")
			c.AwaitVoters(2, 5*time.Second)
			c.AwaitSameState(time.Second)
			wantLeader(t, c, "primary", time.Second)
		})
	})
}

func TestPairLinkCutLeaderGoesOnAndTakesTheOtherBack(t *testing.T) {
	eachTakeover(t, func(t *testing.T, mode string) {
		pair(t, mode, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
			c.Isolate("secondary")
			mustSetWithin(t, c.Node("primary"), "alone", 2500*time.Millisecond)
			synctest.Sleep(5 * time.Second) // below availability's patience
			c.Heal("secondary")
			c.AwaitVoters(2, 5*time.Second)
			c.AwaitSameState(time.Second)
			wantLeader(t, c, "primary", time.Second)
		})
	})
}

// Heartbeats go on while the follower can store nothing.
func TestPairFollowersDiskFullLeaderGoesOn(t *testing.T) {
	eachTakeover(t, func(t *testing.T, mode string) {
		pair(t, mode, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Disk("secondary").SetFull(0)
			mustSetWithin(t, c.Node("primary"), "alone", 4*time.Second)
			synctest.Sleep(3 * time.Second)
			mustSetWithin(t, c.Node("primary"), "still alone", 200*time.Millisecond)
			b.Disk("secondary").Heal()
			if c.HasExited("secondary") { // a term could not be kept, which raft does not survive: its service manager restarts it
				c.AwaitExit("secondary", time.Second) //nolint:errcheck // the reason is the disk
				c.Start("secondary")
			}
			c.AwaitVoters(2, time.Minute)
			c.AwaitSameState(time.Second)
		})
	})
}

func TestPairPlannedStopHandsOverAndDemotesTheOneThatStopped(t *testing.T) {
	eachTakeover(t, func(t *testing.T, mode string) {
		pair(t, mode, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
			requireNoError(t, c.Stop("primary"))
			wantLeader(t, c, "secondary", time.Second)
			mustSetWithin(t, c.Node("secondary"), "alone", 2500*time.Millisecond)
			if cause := c.Node("secondary").View().State.LeaderChanges()[0].Cause; mode != "claim" && cause != string(cluster.CauseStop) {
				t.Errorf("cause of the change: got %q, want %q", cause, cluster.CauseStop)
			}
			c.Start("primary")
			c.AwaitVoters(2, 5*time.Second)
			c.AwaitSameState(time.Second)
		})
	})
}

func TestPairOperatorModeLeaderLostStaysDownUntilTakeoverAndTheOldLeaderYields(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		c.Isolate("primary")
		mustSetWithin(t, c.Node("primary"), "old leader alone", 3*time.Second)
		synctest.Sleep(10 * time.Minute)
		s := c.Node("secondary")
		if v := s.View(); v.Leading || v.Leader != "" || !v.TakeoverPreview.Possible || !v.TakeoverPreview.AutomaticAt.IsZero() {
			t.Fatalf("the survivor: leader %q, outlook %+v, want none, and a takeover offered", v.Leader, v.TakeoverPreview)
		}
		c.AllowOverlap(true)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", false))
		mustSetWithin(t, s, "survivor", time.Second)
		change := s.View().State.LeaderChanges()[0]
		if change.Cause != string(cluster.CauseTakeover) || !strings.Contains(change.Reason, "alice") || change.Token.Epoch.Number != 2 {
			t.Errorf("the change: got %+v", change)
		}
		c.Heal("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AllowOverlap(false)
		c.AwaitSameState(time.Second)
		wantLeader(t, c, "secondary", time.Second)
		p := c.Node("primary").View()
		if len(p.Archives) != 1 || p.Archives[0].Epoch.Number != 1 {
			t.Errorf("archives of the node that yielded: got %+v", p.Archives)
		}
		wantValue(t, s, "survivor")
	})
}

func TestPairAvailabilityTakesOverAfterItsPatience(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("primary")
		start := time.Now()
		b.MayTakeOver = func(string) error { return nil } // it is asked ahead, and answers at once
		c.AwaitLeader(20*time.Second, "primary")
		if took := time.Since(start); took < 15*time.Second || took > 18*time.Second {
			t.Errorf("took over after %v, want TakeoverAfter (15 s) and at most 3 s", took)
		}
		reason, lost := c.Node("secondary").View().State.LeaderChanges()[0].Reason, time.Duration(0)
		if _, text, ok := strings.Cut(reason, "primary was lost for "); ok {
			lost, _ = time.ParseDuration(strings.TrimSuffix(text, " (availability)"))
		}
		if lost < 15*time.Second || lost > 18*time.Second {
			t.Errorf("reason %q, want the time that it really took", reason)
		}
		c.Start("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
		wantLeader(t, c, "secondary", time.Second)
	})
}

// A network may return later than the process: what counts is for how long the other one was silent while this one listened.
func TestPairAvailabilityBeginsItsPatienceAnewAfterAPause(t *testing.T) {
	for name, sleep := range map[string]func(c *clustertest.Cluster, b *clustertest.Memory){
		"the machine was suspended": func(_ *clustertest.Cluster, b *clustertest.Memory) { b.JumpClock("secondary", time.Minute) },
		"the process stood still": func(c *clustertest.Cluster, b *clustertest.Memory) {
			c.Pause("secondary")
			b.JumpClock("secondary", 2*time.Second)
			c.Resume("secondary")
		},
	} {
		t.Run(name, func(t *testing.T) {
			pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
				c.AllowOverlap(true)
				c.Isolate("primary")
				synctest.Sleep(10 * time.Second)
				sleep(c, b)
				paused := time.Now()
				c.AwaitLeader(time.Minute, "primary")
				if took := time.Since(paused); took < 15*time.Second || took > 18*time.Second {
					t.Errorf("took over %v after the pause, want TakeoverAfter (15 s) and at most 3 s", took)
				}
				c.Heal("primary")
				c.AwaitVoters(2, 10*time.Second)
			})
		})
	}
}

func TestPairAvailabilityDoesNotTakeOverWhileItMayNot(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.MayTakeOver = func(string) error { return errors.New("reaches no LAM") }
		c.Crash("primary")
		synctest.Sleep(5 * time.Minute)
		if c.Node("secondary").View().Leading {
			t.Error("it leads although it can do nothing")
		}
		b.MayTakeOver = nil
		c.AwaitLeader(5*time.Second, "primary")
	})
}

func TestPairAvailabilityBothPublishWhileTheLinkIsCutAndOneYieldsAfter(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
		mustSet(t, c.Node("primary"), "before")
		c.AllowOverlap(true)
		c.Isolate("secondary")
		c.AwaitLeader(20*time.Second, "primary")
		mustSetWithin(t, c.Node("primary"), "lower", time.Second)
		mustSetWithin(t, c.Node("secondary"), "higher", time.Second)
		c.Heal("secondary")
		c.AwaitVoters(2, 10*time.Second)
		c.AllowOverlap(false)
		c.AwaitSameState(time.Second)
		wantLeader(t, c, "secondary", time.Second)
	})
}

// Killed between its decision and its first term, the node finishes what it has begun.
func TestTakeoverInterruptedByAKillIsFinishedAtTheNextStart(t *testing.T) {
	pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Crash("primary")
		synctest.Sleep(5 * time.Second)
		b.Disk("secondary").SetDelay(2 * time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second) // its decision is kept by then, and no more
		defer cancel()
		if err := c.Node("secondary").(cluster.MemberAdmin).TakeOver(ctx, "alice", false); err == nil {
			t.Fatal("the takeover was done before the kill: this tests nothing")
		}
		c.Crash("secondary")
		b.Disk("secondary").Heal()
		c.Start("secondary")
		wantLeader(t, c, "secondary", 30*time.Second)
		c.Start("primary")
		c.AwaitVoters(2, 10*time.Second)
		c.AwaitSameState(time.Second)
	})
}

// A flag of maintenance carries the start number: had it gone back, the flag would have been taken for one of this process.
func TestStartNumberDoesNotGoBackWhenANodeStartsFromNothing(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		alone := func(lost, other string, epoch uint64) {
			c.Crash(lost)
			awaitEpoch(c, other, epoch, 10*time.Second)
		}
		var old *clustertest.Disk
		for epoch := uint64(2); epoch <= 4; epoch++ {
			alone("primary", "secondary", epoch)
			old = b.Disk("primary").Clone()
			c.Start("primary")
			c.AwaitVoters(2, 10*time.Second)
			c.AwaitSameState(10 * time.Second)
			if got := c.Node("primary").View().StartCount; got != epoch {
				t.Fatalf("start number once it was taken into epoch %d: got %d, want %d", epoch, got, epoch)
			}
		}
		c.Crash("primary")
		b.SetDisk("primary", old) // from before its last start
		c.Start("primary")
		c.AwaitVoters(2, 20*time.Second)
		c.AwaitSameState(10 * time.Second)
		if got := c.Node("primary").View().StartCount; got != 4 {
			t.Errorf("start number of an older copy that was put aside: got %d, want 4", got)
		}
	})
}

// Nobody could have gone on without the node that has just formed the cluster; that is true for its first term only.
func TestNodeThatFormedTheClusterAsksBeforeItLeadsAgain(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		c.Isolate("primary")
		awaitEpoch(c, "primary", 2, 10*time.Second)
		synctest.Sleep(5 * time.Second)
		c.AllowOverlap(true)
		requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true))
		b.JumpClock("primary", time.Hour) // its term ends
		c.Eventually(5*time.Second, "the term ends", func() bool { return !c.Node("primary").View().Leading })
		leadsNot(t, c, "primary", "again beside the node whose claim stands")
		if got := c.Node("primary").View().WaitingFor; !strings.Contains(got, "secondary holds the claim") {
			t.Errorf("it waits for %q", got)
		}
		c.Heal("primary")
		c.AwaitVoters(2, 20*time.Second)
		c.AwaitSameState(10 * time.Second)
	})
}

func TestPairNodeInMaintenanceDoesNotTakeOverByItself(t *testing.T) {
	for _, mode := range byThemselves {
		t.Run(mode, func(t *testing.T) {
			pair(t, mode, func(t *testing.T, c *clustertest.Cluster, _ *clustertest.Memory) {
				mustPropose(t, c.Node("primary"), state.SetMaintenance{Node: "secondary", On: true, StartCount: c.Node("secondary").View().StartCount, At: time.Now()})
				c.AwaitSameState(time.Second)
				c.Crash("primary")
				stays(t, c, "secondary")
			})
		})
	}
}
