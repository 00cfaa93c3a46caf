package etcdnode

import (
	"testing"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// interruptRepair restores a backup of etcd, and kills the Primary when its repair has deleted the
// backup's parts. It returns the function that restores the backup again.
func interruptRepair(t *testing.T, r *rig, c *clustertest.Cluster) (restore func()) {
	t.Helper()
	all(t, c, 0, 5)
	restore = r.etcd.backup()
	all(t, c, 5, 5)
	c.Eventually(time.Minute, "the Secondary has all commits", func() bool {
		p, _ := c.Node("secondary").View().State.Pipeline("alerts/default")
		return p.Remembered == 10
	})
	r.etcd.change(func() { r.etcd.slow = 200 * time.Millisecond })
	restore()
	c.Eventually(time.Minute, "the repair has begun", func() (begun bool) {
		r.etcd.change(func() {
			_, hasCommit := r.etcd.keys[keyCommit]
			begun = !hasCommit
			r.etcd.cut["primary"] = begun
		})
		return begun
	})
	r.kill(c, "primary")
	r.etcd.change(func() { r.etcd.slow = 0 })
	r.etcd.setCut("primary", false)
	return restore
}

func TestTheStandbyFinishesAnInterruptedRepair(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		interruptRepair(t, r, c)
		c.Start("primary")
		c.AwaitLeader(time.Minute)
		holds(t, c, 10)
	})
}

func TestStartingNodesDoNotUseAnInterruptedRepair(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		restore := interruptRepair(t, r, c)
		r.kill(c, "secondary")
		c.Start()
		c.Eventually(time.Minute, "the Primary reports the missing keys", func() bool {
			return c.Node("primary").View().Impasse == cluster.ImpasseEtcdEmpty
		})
		restore()
		c.AwaitLeader(time.Minute)
		holds(t, c, 5)
	})
}
