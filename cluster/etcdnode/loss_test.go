package etcdnode

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
)

var bothNodes = []string{"primary", "secondary"}

// kill ends nodes without the last write to their folders, which Crash leaves them time for.
func (r *rig) kill(c *clustertest.Cluster, ids ...string) {
	for _, id := range ids {
		r.disks[id].set(errors.New("the process was killed"), false)
	}
	for _, id := range ids {
		c.Crash(id)
		r.disks[id].set(nil, false)
	}
}

func acceptOne(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	must(t, c.Node("secondary"), closeOfOneAlert("0000000000000001"))
}

// Nodes that were killed have no copy to write back. All that they can do is to say so.
func TestARestoreWhileNoNodeRanIsReported(t *testing.T) {
	for name, afterwards := range map[string]func(r *rig){
		"as it was":             func(*rig) {},
		"with higher revisions": func(r *rig) { r.etcd.change(func() { r.etcd.revision += 1_000_000_000 }) },
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				all(t, c, 0, 50)
				restore := r.etcd.backup()
				synctest.Sleep(15 * time.Second)
				acceptOne(t, c)
				synctest.Sleep(time.Millisecond)
				r.kill(c, bothNodes...)
				restore()
				afterwards(r)
				for range 2 { // a restart does not hide it
					c.Start()
					c.AwaitLeader(time.Minute)
					for _, id := range bothNodes {
						if loss := c.Node(id).View().Loss; !strings.Contains(loss.Text, "restored to an older state") ||
							!strings.Contains(loss.Text, "may be lost") || loss.Remedy == "" {
							t.Errorf("%s says %+v", id, loss)
						}
					}
					r.kill(c, bothNodes...)
				}
				synctest.Sleep(lossNoticeAge)
				c.Start()
				c.AwaitLeader(time.Minute)
				noLoss(t, c)
			})
		})
	}
}

// The revisions of an earlier epoch may be higher than those of the present one.
func TestARestoreOfAnEarlierEpochIsReported(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 200)
		restore, terms := r.etcd.backup(), len(c.Leads())
		r.etcd.wipe()
		c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > terms })
		synctest.Sleep(15 * time.Second)
		r.kill(c, bothNodes...)
		restore()
		c.Start("primary")
		c.Eventually(time.Minute, "the loss is reported", func() bool { return c.Node("primary").View().Loss.Text != "" })
	})
}

func TestNoLossIsReportedWhereThereIsNone(t *testing.T) {
	for name, happens := range map[string]func(t *testing.T, r *rig, c *clustertest.Cluster){
		"both are killed": func(_ *testing.T, r *rig, c *clustertest.Cluster) {
			r.kill(c, bothNodes...)
			c.Start()
		},
		"the backup has everything": func(_ *testing.T, r *rig, c *clustertest.Cluster) {
			r.kill(c, bothNodes...)
			r.etcd.backup()()
			c.Start()
		},
		"the other node has written back": func(t *testing.T, r *rig, c *clustertest.Cluster) {
			restore, terms := r.etcd.backup(), len(c.Leads())
			all(t, c, 50, 200)
			synctest.Sleep(2 * minProgressSaveInterval)
			r.kill(c, "secondary")
			restore()
			c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > terms })
			c.Start("secondary")
			if v := c.Node("primary").View(); !strings.Contains(v.Notice, "restored to an older state") {
				t.Errorf("the notice is %q", v.Notice)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				all(t, c, 0, 50)
				acceptOne(t, c)
				synctest.Sleep(2 * minProgressSaveInterval)
				happens(t, r, c)
				c.AwaitLeader(time.Minute)
				c.AwaitVoters(2, time.Minute)
				noLoss(t, c)
			})
		})
	}
}

func noLoss(t *testing.T, c *clustertest.Cluster) {
	t.Helper()
	for _, id := range bothNodes {
		if loss := c.Node(id).View().Loss; loss.Text != "" {
			t.Errorf("%s says %q", id, loss.Text)
		}
	}
}
