package etcdnode

import (
	"context"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// A leader whose disk hangs commits as before, and answers, until it gives up; then another node leads.
func TestADiskThatHangsEndsItsNodeAlone(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		r.disks["secondary"].set(nil, true)
		defer r.disks["secondary"].set(nil, false)
		handed(t, c, "secondary")
		began := time.Now()
		for i := range 5 {
			must(t, c.Node("primary"), sent(i))
		}
		if v := c.Node("secondary").View(); !v.Leading || time.Since(began) > time.Second {
			t.Errorf("after %v: it leads: %v", time.Since(began), v.Leading)
		}
		c.Eventually(10*time.Second, "the other node leads", func() bool { return c.Node("primary").View().Leading })
		must(t, c.Node("primary"), sent(5))
		wantErr(t, c.AwaitExit("secondary", 10*time.Second), "etcd.json: the disk has not responded within 5s")
		r.disks["secondary"].set(nil, false)
		c.Start("secondary")
		holds(t, c, 6)
	})
}

// Each commit changes what the folder remembers, and no term depends on that.
func TestADiskThatStallsDuringATermEndsNothing(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		synctest.Sleep(time.Minute)
		leads := len(c.Leads())
		r.disks["primary"].set(nil, true)
		all(t, c, 0, 5)
		synctest.Sleep(3 * saveTimeout)
		r.disks["primary"].set(nil, false)
		if n := len(c.Leads()); n != leads || !c.Node("primary").View().Leading {
			t.Errorf("%d more terms began, or the Primary leads no more", n-leads)
		}
	})
}

// The state is in etcd, so that a node whose disk refuses a write delivers on. It could not start again, which has to be said.
func TestADiskThatRefusesWritesEndsNoTerm(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		r.disks["secondary"].set(syscall.ENOSPC, false)
		handed(t, c, "secondary")
		synctest.Sleep(time.Second)
		leads := len(c.Leads())
		synctest.Sleep(time.Minute)
		all(t, c, 0, 5)
		v := c.Node("secondary").View()
		if n := len(c.Leads()); n != leads || !v.Leading {
			t.Errorf("%d more terms began, and it leads: %v", n-leads, v.Leading)
		}
		if !strings.Contains(v.Alarm, "etcd.json cannot be written") || !strings.Contains(v.Alarm, "free some space") {
			t.Errorf("the alarm is %q", v.Alarm)
		}
		r.disks["secondary"].set(nil, false)
		c.Eventually(time.Minute, "the alarm ends", func() bool { return c.Node("secondary").View().Alarm == "" })
		id, err := loadIdentity(r.dir+"/secondary", "secondary")
		if now := c.Node("secondary").View().Token; err != nil || id.Token != now {
			t.Errorf("the folder knows of term %v, %v; want %v", id.Token, err, now)
		}
		holds(t, c, 5)
	})
}

// The end of the process is the surest end of work that does not end.
func TestANodeThatFailedEndsThoughItsWorkHangs(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		hangs := make(chan struct{})
		defer close(hangs)
		c.SetWork(func(context.Context, string, cluster.Term) error { <-hangs; return nil })
		handed(t, c, "secondary")
		c.SetWork(nil)
		r.disks["secondary"].set(nil, true)
		defer r.disks["secondary"].set(nil, false)
		c.Node("secondary").(*Node).identityFile.update(func(id *identity) { id.Revision++ })
		if err := c.AwaitExit("secondary", 30*time.Second); err == nil {
			t.Error("it ended without an error")
		}
		c.AwaitLeader(time.Minute)
	})
}
