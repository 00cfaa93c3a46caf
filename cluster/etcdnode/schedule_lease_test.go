package etcdnode

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
	"scomconnector/test/testmain"
)

// What the schedules have found: a lease that is revoked under a leader that is cut off, before anybody has looked at it, or in the last
// seconds of it, which etcd tells in whole ones, was taken for one that had ended.
func TestLeaseOfADeafLeaderRevokedAtAnyMoment(t *testing.T) {
	testmain.SkipUnlessReal(t)
	for after := time.Duration(0); after < 4*time.Second; after += 500 * time.Millisecond {
		for deaf := time.Duration(0); deaf < 4*time.Second; deaf += 500 * time.Millisecond {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				synctest.Sleep(after)
				terms := len(c.Leads())
				r.etcd.setCut("primary", true)
				synctest.Sleep(deaf)
				r.etcd.revokeLeaders()
				c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > terms })
			})
		}
	}
}
