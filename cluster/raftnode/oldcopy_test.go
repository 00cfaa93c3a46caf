package raftnode_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/test/testmain"
)

// The older copy knows the other one as it was then.
func TestOlderCopyForgetsWhatItKnewOfOthers(t *testing.T) {
	bubble(t, clustertest.Pair, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		b.PairTakeover = "operator"
		copyOf := func(id string) *clustertest.Disk {
			c.Crash(id)
			old := b.Disk(id).Clone()
			c.Start(id)
			return old
		}
		replace := func(id string, old *clustertest.Disk) {
			c.Crash(id)
			b.SetDisk(id, old)
			c.Start(id)
			c.AwaitVoters(2, time.Minute)
			c.AwaitSameState(10 * time.Second)
		}
		c.Start("secondary")
		empty := copyOf("secondary")
		c.Start("primary")
		c.AwaitLeader(20 * time.Second)
		c.AwaitVoters(2, 20*time.Second)
		old := copyOf("primary")
		c.AwaitLeader(20 * time.Second)
		c.AwaitVoters(2, 20*time.Second)
		if c.AwaitLeader(time.Second) == "secondary" {
			mustTransfer(t, c.Node("primary"), "primary")
		}
		replace("secondary", empty)
		mustTransfer(t, c.Node("secondary"), "secondary")
		replace("primary", old)
	})
}

func TestOlderCopyOfASoleVoterDoesNotLeadBesideTheLeader(t *testing.T) {
	for _, timing := range []string{"fast", "lan"} {
		bubble(t, clustertest.Three, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
			b.Timing = timing
			formAlone(c, b)
			c.Crash("primary")
			old := b.Disk("primary").Clone()
			c.Start()
			c.AwaitLeader(20 * time.Second)
			c.AwaitVoters(3, 10*time.Second)
			mustTransfer(t, c.Node("secondary"), "secondary")
			mustSet(t, c.Node("secondary"), "newest")
			c.Crash("primary")
			b.SetDisk("primary", old)
			c.Start("primary")
			c.AwaitVoters(3, 20*time.Second)
			c.AwaitSameState(time.Second)
			wantValue(t, c.Node("primary"), "newest")
		})
	}
}

// The claim of an epoch was this folder's once, but not this copy's.
func TestOlderCopyDoesNotUseAClaimOnceMore(t *testing.T) {
	pair(t, "claim", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		alone := func(epoch uint64) {
			c.Crash("primary")
			awaitEpoch(c, "secondary", epoch, 10*time.Second)
		}
		alone(2)
		c.Crash("secondary")
		old := b.Disk("secondary").Clone()
		c.Start()
		c.AwaitVoters(2, 30*time.Second)
		alone(3)
		mustSet(t, c.Node("secondary"), "newest")
		c.Start("primary")
		c.AwaitVoters(2, 30*time.Second)
		c.AwaitSameState(time.Second)
		c.Crash("primary")
		c.Crash("secondary")
		b.SetDisk("secondary", old)
		c.Start("secondary")
		synctest.Sleep(30 * time.Second)
		if v := c.Node("secondary").View(); v.Leading || !strings.Contains(v.WaitingFor, "older copy") {
			t.Fatalf("the older copy: leading %v, says %q", v.Leading, v.WaitingFor)
		}
		c.Start("primary")
		synctest.Sleep(5 * time.Second)
		requireNoError(t, c.TakeOver(t.Context(), "primary", "alice", true)) // whose vote the other one would need is gone
		c.AwaitVoters(2, 30*time.Second)
		c.AwaitSameState(time.Second)
		wantValue(t, c.Node("secondary"), "newest")
	})
}

// Who led last, and goes on in a higher epoch, may do so on an older copy of its data, noticed or not: what it has lost must not go with
// the node that still has it.
func TestNodeThatYieldsToAnOlderCopyOfItsLeaderHandsOver(t *testing.T) {
	for what, starts := range map[string]int{"at a start number that was another process's": 1, "unnoticed": 2} {
		t.Run(what, func(t *testing.T) {
			pair(t, "operator", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
				mustTransfer(t, c.Node("primary"), "secondary")
				c.AwaitSameState(time.Second)
				c.Crash("secondary")
				old := b.Disk("secondary").Clone()
				c.Start("secondary")
				elected := c.AwaitLeader(20 * time.Second)
				c.AwaitVoters(2, 10*time.Second)
				if elected != "secondary" { // either node may win, and the story needs the secondary to lead last
					mustTransfer(t, c.Node("secondary"), "secondary")
				}
				mustPropose(t, c.Node("secondary"), parkedCommit())
				c.AwaitSameState(time.Second)
				c.Crash("primary")
				c.Crash("secondary")
				b.SetDisk("secondary", old)
				for i := range starts {
					if i > 0 {
						c.Crash("secondary")
					}
					c.Start("secondary")
				}
				c.AllowOverlap(true)
				requireNoError(t, c.TakeOver(t.Context(), "secondary", "alice", true))
				for i := range 10 { // past what the other one has
					mustSet(t, c.Node("secondary"), "alone "+strconv.Itoa(i))
				}
				c.Start("primary")
				c.AwaitVoters(2, time.Minute)
				c.AllowOverlap(false)
				c.AwaitSameState(10 * time.Second)
				wantParked(t, c.Node("secondary"))
				if got := len(c.Node("primary").View().Archives); got != 1 {
					t.Errorf("archives of the node that yielded: got %d", got)
				}
			})
		})
	}
}

// Older copies may need nobody else's vote. The node that was not put back has another history, however long their log becomes.
func TestNodeRejoinsAnOlderCopyThatLeadsWithoutIt(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for name, story := range map[string]struct {
		shape           clustertest.Shape
		restored        []string
		kept            string
		keptRuns        bool
		abandoned, anew int // log entries
	}{
		"the witness":                       {clustertest.Three, []string{"primary", "secondary"}, "witness", true, 300, 0},
		"the witness, with the shorter log": {clustertest.Three, []string{"primary", "secondary"}, "witness", true, 0, 50},
		"the standby":                       {clustertest.Pair, []string{"primary"}, "secondary", true, 300, 0},
		"the standby, which returns later":  {clustertest.Pair, []string{"primary"}, "secondary", false, 0, 50},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, story.shape, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
				b.PairTakeover = "operator"
				write := func(entries int) {
					leader := c.Node(c.AwaitLeader(30 * time.Second))
					for i := range entries {
						mustSet(t, leader, strconv.Itoa(i))
					}
				}
				c.Start()
				c.AwaitVoters(len(story.shape), 30*time.Second)
				c.Crash(story.kept)
				synctest.Sleep(5 * time.Second) // the leader of a pair becomes the only voter
				write(1)
				if story.kept == "witness" { // the longest log wins both elections, so that no term has two names
					c.Crash("secondary")
					ctx := withTimeout(t, time.Second)
					c.Node("primary").Propose(ctx, state.Commit{Pipeline: "p"}) //nolint:errcheck // it has no majority
				}
				c.Crash("primary")
				disks := map[string]*clustertest.Disk{}
				for _, id := range story.restored {
					disks[id] = b.Disk(id).Clone()
				}
				c.Start(story.restored...)
				write(story.abandoned)
				c.Start(story.kept)
				c.AwaitVoters(len(story.shape), 30*time.Second)
				mustPropose(t, c.Node("primary"), parkedCommit())
				c.AwaitSameState(10 * time.Second)

				if !story.keptRuns {
					c.Crash(story.kept)
				}
				back(c, b, disks)
				write(story.anew)
				if !story.keptRuns {
					c.Start(story.kept)
				}
				c.AwaitSameState(30 * time.Second)
				synctest.Sleep(time.Minute)
				c.AwaitVoters(len(story.shape), time.Second)
				if v := c.Node(story.kept).View(); !v.State.HasParked("p", alert.ID{1}) || len(v.Archives) != 1 {
					t.Errorf("got %d parked entries and %d archives, want one of each", len(v.State.ParkedList("p")), len(v.Archives))
				}
				if story.kept == "witness" {
					c.Crash(c.AwaitLeader(time.Second))
					write(1)
				} else if err := c.Node("primary").Transfer(t.Context(), story.kept, askedFor); err != nil {
					t.Error(err)
				}
			})
		})
	}
}

// The longer wait after a start would end together with the shortest wait for the alarm noleader.
func TestPairFromTwoSnapshotsDoesNotWaitForItsPartnerToBoot(t *testing.T) {
	pair(t, "availability", func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
		back(c, b, snapshots(c, b, 2, "secondary", "primary"))
		c.AwaitLeader(20 * time.Second)
		c.AwaitVoters(2, 20*time.Second)
		c.AwaitSameState(time.Second)
	})
}
