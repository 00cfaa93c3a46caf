package raftnode_test

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/clustertest"
)

// A single node is restarted with more Members, which come hours later. It does not wait for nodes that cannot have gone on without it.
func TestASingleNodeLeadsAtOnceWhileItsNewMembersAreMissing(t *testing.T) {
	for name, shape := range map[string]clustertest.Shape{"pair": clustertest.Pair, "three": clustertest.Three} {
		t.Run(name, func(t *testing.T) {
			bubble(t, shape, func(t *testing.T, c *clustertest.Cluster, b *clustertest.Memory) {
				b.Shape = clustertest.One
				c.Start("primary")
				c.AwaitLeader(time.Second)
				b.Shape = shape
				for range 2 {
					mustSet(t, c.Node("primary"), "alone")
					requireNoError(t, c.Stop("primary"))
					c.Start("primary")
					c.AwaitLeader(time.Second)
					synctest.Sleep(time.Minute)
				}
				for _, m := range shape[1:] {
					c.Start(m.NodeID)
				}
				c.AwaitVoters(len(shape), 10*time.Second)
				c.AwaitSameState(time.Second)
				if leads := c.Leads(); len(leads) != 3 {
					t.Errorf("got %d terms, want one for each start: %v", len(leads), leads)
				}
			})
		})
	}
}
