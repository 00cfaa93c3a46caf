package etcdnode

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// A leader that cannot learn whether it has given its key away stops working: the other node may
// lead. The watch of clustertest compares the two leads.
func TestAHandoverOfUnknownOutcomeEndsTheTerm(t *testing.T) {
	overFakeWithTTL(t, 20*time.Second, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		r.etcd.change(func() { r.etcd.lose, r.etcd.deafen = 1, true })
		handing := make(chan error, 1)
		go func() { handing <- c.Node("primary").Transfer(t.Context(), "secondary", reasonOfTest) }()
		c.Eventually(time.Minute, "the other node leads", func() bool { return c.Node("secondary").View().Leading })
		if err := <-handing; !errors.Is(err, cluster.ErrUnknownOutcome) {
			t.Errorf("the handover ended with %v", err)
		}
		synctest.Sleep(15 * time.Second)
		r.etcd.change(func() { r.etcd.deafen = false })
		r.etcd.setCut("primary", false)
		all(t, c, 0, 5)
		holds(t, c, 5)
	})
}

// The same holds for a leader whose caller no longer waits.
func TestAHandoverOutlastsItsCaller(t *testing.T) {
	overFakeWithTTL(t, 20*time.Second, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		r.etcd.change(func() { r.etcd.slow, r.etcd.lose, r.etcd.deafen = time.Second, 1, true })
		ctx, cancel := context.WithTimeout(t.Context(), 500*time.Millisecond)
		defer cancel()
		if err := c.Node("primary").Transfer(ctx, "secondary", reasonOfTest); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the handover ended with %v", err)
		}
		c.Eventually(time.Minute, "the other node leads", func() bool { return c.Node("secondary").View().Leading })
		r.etcd.change(func() { r.etcd.slow, r.etcd.deafen = 0, false })
		r.etcd.setCut("primary", false)
		all(t, c, 0, 5)
		holds(t, c, 5)
	})
}

// A handover whose heir is lost before its term begins ends once another node leads, though its caller would wait for ever.
func TestAHandoverEndsWhenAnotherNodeLeads(t *testing.T) {
	for _, asked := range []string{"primary", "secondary"} {
		t.Run("asked at "+asked, func(t *testing.T) {
			overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
				r.etcd.setCut("secondary", true) // the other one has heard a moment ago that it is ready
				time.AfterFunc(15*time.Second, func() { r.etcd.setCut("secondary", false) })
				before := time.Now()
				err := c.Node(asked).Transfer(t.Context(), "secondary", reasonOfTest)
				if err == nil || !strings.Contains(err.Error(), "secondary did not become leader, and primary is the leader now") || time.Since(before) > 20*time.Second {
					t.Errorf("after %v: %v", time.Since(before), err)
				}
				c.AwaitLeader(time.Minute)
			})
		})
	}
}

// One that has not begun within its time is withdrawn, and the leader goes on.
func TestAHandoverThatHasToWaitTooLongIsWithdrawn(t *testing.T) {
	overFakeWithTTL(t, 20*time.Second, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		r.etcd.change(func() { r.etcd.slow = 3 * time.Second })
		leader := c.Node("primary").(*Node)
		var before sync.WaitGroup
		for i := range 3 { // the first is on its way to etcd, and the others are written with what comes next
			before.Go(func() { must(t, leader, sent(i)) })
			synctest.Sleep(10 * time.Millisecond)
		}
		began := time.Now()
		ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
		defer cancel()
		if err := leader.Transfer(ctx, "secondary", reasonOfTest); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("the handover ended with %v", err)
		}
		c.Eventually(time.Second, "the leader goes on", func() bool { return leader.View().Leading })
		if took := time.Since(began); took > 5*time.Second {
			t.Errorf("it goes on after %v", took)
		}
		before.Wait()
		r.etcd.change(func() { r.etcd.slow = 0 })
		synctest.Sleep(10 * time.Second)
		if !leader.View().Leading {
			t.Error("it has handed over all the same")
		}
		holds(t, c, 3)
	})
}
