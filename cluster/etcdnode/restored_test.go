package etcdnode

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/state"
)

func TestAnEtcdThatHasLostEverythingGetsItBack(t *testing.T) {
	for name, lose := range map[string]func(r *rig){
		"new data folder": func(r *rig) { r.etcd.wipe() },
		"prefix deleted":  func(r *rig) { r.etcd.hand(txnOp{kind: opDeletePrefix}) },
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				all(t, c, 0, 200)
				before := c.Node("primary").View().Token
				terms := len(c.Leads())
				lose(r)
				c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > terms })
				c.AwaitLeader(time.Minute)
				all(t, c, 200, 50)
				holds(t, c, 250)
				if now := c.Node("primary").View().Token; now.Compare(before) <= 0 || now.Epoch.Number <= before.Epoch.Number {
					t.Errorf("the token was %v and is %v", before, now)
				}
			})
		})
	}
}

// A backup holds the key and the lease of the node that led when it was made, and mostly that node
// still leads: its lease can be renewed again, and its term went on, over keys that had gone back
// to an older state. Other clients that write to that etcd make its revision grow past what was
// seen there before.
func TestAnEtcdRestoredFromABackupGetsWhatIsNewer(t *testing.T) {
	for name, restored := range map[string]func(t *testing.T, r *rig, c *clustertest.Cluster, restore func()){
		"under its leader": func(_ *testing.T, _ *rig, _ *clustertest.Cluster, restore func()) { restore() },
		"others write there": func(_ *testing.T, r *rig, _ *clustertest.Cluster, restore func()) {
			restore()
			r.etcd.change(func() { r.etcd.revision += 10_000 })
		},
		"after it was away": func(t *testing.T, r *rig, c *clustertest.Cluster, restore func()) {
			r.etcd.setDown(true)
			synctest.Sleep(8 * time.Second)
			restore()
			r.etcd.setDown(false)
		},
		"the leader is gone": func(t *testing.T, r *rig, c *clustertest.Cluster, restore func()) {
			c.AwaitSameState(time.Minute)
			c.Crash("primary")
			restore()
			synctest.Sleep(15 * time.Second)
			c.Start("primary")
		},
		"another one has led since": func(t *testing.T, r *rig, c *clustertest.Cluster, restore func()) {
			handed(t, c, "secondary")
			handed(t, c, "primary")
			restore()
		},
		"another one leads": func(t *testing.T, r *rig, c *clustertest.Cluster, restore func()) {
			handed(t, c, "secondary")
			restore()
		},
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				all(t, c, 0, 50)
				restore := r.etcd.backup()
				all(t, c, 50, 100)
				must(t, c.Node("primary"), state.SetConfig{Text: []byte("{}"), Author: "alice", At: time.Now().UTC()})
				accepted := must(t, c.Node("secondary"), closeOfOneAlert("0000000000000001"))
				before := c.Node("primary").View().Token
				restored(t, r, c, restore)
				c.Eventually(time.Minute, "a new epoch", func() bool {
					v := c.Node("primary").View()
					return v.Leader != "" && v.Token.Epoch.Number > before.Epoch.Number && v.Alarm == ""
				})
				txns := r.etcd.count()
				synctest.Sleep(10 * time.Second)
				if n := r.etcd.count() - txns; n > 100 {
					t.Errorf("%d transactions within 10 s afterwards, with nothing to do", n)
				}
				all(t, c, 150, 10)
				holds(t, c, 160)
				for _, id := range []string{"primary", "secondary"} {
					st := c.Node(id).View().State
					if _, waits := st.PendingRequest(accepted.ID); st.Config().Version != 1 || !waits {
						t.Errorf("%s has settings version %d, and that the accepted request waits is %v", id, st.Config().Version, waits)
					}
				}
			})
		})
	}
}

// A backup may be restored with higher revisions than the etcd ever had, as its documentation advises where others watch it. What it lacks is
// told by the keys then, also where that is nothing but a close request, which no leader has to write.
func TestARequestThatABackupLacksIsWrittenBack(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 50)
		restore := r.etcd.backup()
		accepted := must(t, c.Node("secondary"), closeOfOneAlert("0000000000000001"))
		c.AwaitSameState(time.Minute)
		restore()
		r.etcd.bump()
		c.Eventually(time.Minute, "the request is in etcd", func() (there bool) {
			r.etcd.change(func() { _, there = r.etcd.keys[dirOutbox+accepted.ID] })
			return there
		})
		all(t, c, 50, 5)
		holds(t, c, 55)
		if _, waits := c.Node("primary").View().State.PendingRequest(accepted.ID); !waits {
			t.Error("the request is lost")
		}
	})
}

// A node that had not heard of what etcd lost takes the restored one for the same, and what is written back to it for changes by hand.
func TestWhoWasBehindARestoreTakesInWhatIsWrittenBack(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 50)
		c.AwaitSameState(time.Minute)
		restore := r.etcd.backup()
		r.etcd.setCut("secondary", true)
		all(t, c, 50, 100)
		terms := len(c.Leads())
		restore()
		r.etcd.setCut("secondary", false)
		c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > terms })
		c.AwaitLeader(time.Minute)
		holds(t, c, 150)
	})
}

// Nodes that start on an etcd without their keys do not create a new cluster by themselves.
func TestNodesDoNotBeginAnewWhereTheirKeysAreGone(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		c.Crash("primary")
		c.Crash("secondary")
		r.etcd.wipe()
		c.Start()
		synctest.Sleep(time.Minute)
		for _, id := range []string{"primary", "secondary"} {
			if v := c.Node(id).View(); v.Leader != "" || v.Alarm == "" || v.Impasse != cluster.ImpasseEtcdEmpty {
				t.Errorf("%s: leader %q, alarm %q, impasse %q", id, v.Leader, v.Alarm, v.Impasse)
			}
		}
	})
}

// An etcd that was set up again soon reaches the revision it had before, with its keys at the same
// revisions. A node that did not look at it in between took it for the same one, kept what it knew
// of the other, and led with that.
func TestAnEtcdSetUpAgainIsNotTakenForTheOneBefore(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		c.Crash("secondary")
		synctest.Sleep(500 * time.Millisecond)
		c.Start("secondary") // its looks at etcd come half a second after the other's
		c.AwaitVoters(2, time.Minute)
		handed(t, c, "secondary")
		primary, n := c.Node("primary").(*Node), 0
		setUpAnew := func() {
			c.AwaitSameState(time.Minute)
			awaitLook(c, "primary")
			epoch := primary.replica.state.Token().Epoch.Number
			r.etcd.wipe()
			c.Eventually(time.Minute, "the Secondary leads again", func() bool {
				v := c.Node("secondary").View()
				return v.Leading && v.Token.Epoch.Number > epoch
			})
		}
		setUpAnew()
		for ; n < 5; n++ {
			must(t, c.Node("secondary"), sent(n))
		}
		setUpAnew()
		for ; n < 15; n++ { // more than the Primary has seen of the one before
			must(t, c.Node("secondary"), sent(n))
		}
		c.Crash("secondary")
		c.Eventually(time.Minute, "the Primary leads", func() bool { return c.Node("primary").View().Leading })
		c.Start("secondary")
		holds(t, c, n)
	})
}

// A request that was on its way to an etcd reaches the one that was set up in its place, whose leader has a key of the same revision. It was
// deleted, as if it had been given away, and another node led next to one that could not hear of that.
func TestARequestFromAnEarlierHistoryLeavesTheLeaderAlone(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		key := func() (kv keyValue) {
			r.etcd.change(func() { kv = r.etcd.keys[keyLeader] })
			return kv
		}
		before := key()
		r.etcd.wipe()
		c.Eventually(time.Minute, "a new leader", func() bool { return key().Lease != 0 && c.Node("primary").View().Leading })
		if key().Create != before.Create {
			t.Fatal("its key has another revision: this tests nothing")
		}
		requireNoError(t, c.Node("primary").(*Node).deleteLeaderKey(t.Context(), before.Lease))
		if key().Lease == 0 {
			t.Error("the key of the new leader is gone")
		}
	})
}

// The leader's watch shows its own commits later than etcd's answers do. One that it shows after a restore is no proof that the later
// ones are still there.
func TestAnIdleLeaderWithALateWatchNoticesARestore(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		r.etcd.change(func() { r.etcd.blind["primary"] = true })
		all(t, c, 0, 5)
		restore := r.etcd.backup()
		all(t, c, 5, 5)
		before := c.Node("primary").View().Token.Epoch.Number
		restore()
		r.etcd.change(func() { r.etcd.blind["primary"] = false })
		awaitEpochAfter(c, before)
		holds(t, c, 10)
	})
}

// The standby waited to write back its copy, if its watch showed the leader's repair before its own probe had reported the loss.
func TestLateNewsOfARestoreDoesNotHoldUpTheStandby(t *testing.T) {
	overFake(t, func(_ *testing.T, r *rig, c *clustertest.Cluster) {
		standby := c.Node("secondary").(*Node)
		r.etcd.wipe()
		c.Eventually(time.Minute, "a term of the next epoch", func() bool { return standby.View().Token.Epoch.Number == 2 })
		standby.follower.recordRollback(1)
		synctest.Sleep(2 * time.Second)
		c.AwaitVoters(2, time.Second)
	})
}

// The backup lacks only a close request, so the leader's next commit succeeds, at a revision that the watches have passed.
func TestACommitAtAReusedRevisionRevealsARestore(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 5)
		restore, terms := r.etcd.backup(), len(c.Leads())
		acceptOne(t, c)
		c.AwaitSameState(time.Minute)
		restore()
		must(t, c.Node("primary"), sent(5))
		c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > terms })
		r.kill(c, bothNodes...)
		c.Start()
		c.AwaitLeader(time.Minute)
		holds(t, c, 6)
		wantPendingCount(t, c.Node("primary"), 1)
	})
}

// A backup may hold parts that were removed since. A mute that returned would silence alerts.
func TestWhatWasRemovedSinceABackupStaysRemoved(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		n, now := c.Node("primary"), time.Now().UTC()
		must(t, n, state.SetMute{Mute: state.Mute{ID: "a", Until: now.Add(time.Hour)}})
		restore := r.etcd.backup()
		must(t, n, state.SetMute{Mute: state.Mute{ID: "a", Until: now}})
		must(t, n, state.SetMute{ForgetBefore: now.Add(time.Second)})
		epoch := n.View().Token.Epoch.Number

		restore()
		c.Eventually(time.Minute, "a new epoch", func() bool { return n.View().Token.Epoch.Number > epoch })
		if got := n.View().State.Mutes(); len(got) > 0 {
			t.Errorf("got %+v, want no mute", got)
		}
	})
}
