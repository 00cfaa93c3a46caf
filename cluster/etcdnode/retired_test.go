package etcdnode

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
)

// onSite runs a cluster whose machines keep their IDs. Any false retirement fails the test.
func onSite(t *testing.T, shape clustertest.Shape, f func(t *testing.T, s *clustertest.Site, r *rig)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, shape)
		s := clustertest.NewSite(t, shape, r.net, r)
		s.Start()
		s.AwaitHealthy()
		f(t, s, r)
	})
}

func TestRetirement(t *testing.T) {
	clustertest.RunRetirement(t, func(t *testing.T, test func(*testing.T, *clustertest.Site)) {
		onSite(t, clustertest.Pair, func(t *testing.T, s *clustertest.Site, _ *rig) { test(t, s) })
	})
}

func TestRunningLeaderIsReplaced(t *testing.T) {
	onSite(t, clustertest.Pair, func(_ *testing.T, s *clustertest.Site, _ *rig) {
		s.AllowRetirement("primary")
		s.AddAt("primary", "new", "secondary")
		s.AwaitRetirement("primary", 5*time.Second)
		s.AwaitHealthy()
	})
}

func TestRetiredMachineThatReachesNoMemberNeverLeads(t *testing.T) {
	for name, fault := range map[string]func(*fake){
		"as written":          func(*fake) {},
		"key deleted by hand": func(f *fake) { f.hand(txnOp{kind: opDeletePrefix, key: dirRetired}) },
		"etcd wiped":          (*fake).wipe,
	} {
		t.Run(name, func(t *testing.T) {
			onSite(t, clustertest.Pair, func(t *testing.T, s *clustertest.Site, r *rig) {
				s.Replace("primary", "new", "secondary")
				fault(r.etcd)
				s.Eventually(time.Minute, "etcd has the cluster", func() (has bool) {
					r.etcd.change(func() { _, has = r.etcd.keys[keyCluster] })
					return has
				})
				synctest.Wait()
				requireNoError(t, errors.Join(s.Stop("new"), s.Stop("secondary")))
				s.RequireStaysOut("primary", 10*time.Second)
			})
		})
	}
}

func TestKeyOfARetiredMachineIsNoChangeByHand(t *testing.T) {
	onSite(t, clustertest.Pair, func(t *testing.T, s *clustertest.Site, r *rig) {
		s.Replace("primary", "new", "secondary")
		r.etcd.change(func() {
			if key, has := r.etcd.keys[dirRetired+s.Machines("primary").ID()]; !has || key.Mod > r.etcd.keys[keyCommit].Mod {
				t.Errorf("got the key %+v", key)
			}
		})
		for _, host := range []string{"new", "secondary"} {
			if got := s.Node(host).View().Notice; got != "" {
				t.Errorf("%s: got notice %q", host, got)
			}
		}
	})
}

func TestRefusedRemovalsRetireNothing(t *testing.T) {
	three := append(clustertest.Shape{{NodeID: "third", Role: cluster.Secondary, ClusterAddress: "third:8086"}}, clustertest.Pair...)
	onSite(t, three, func(t *testing.T, s *clustertest.Site, r *rig) {
		r.net.Cut("primary", "secondary")
		synctest.Sleep(5 * time.Second)
		for nodeID, want := range map[string]string{"primary": "is the leader", "third": "unreachable"} {
			if err := s.Remove("secondary", nodeID); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("remove %s: got %v, want %q", nodeID, err, want)
			}
		}
		s.Isolate("secondary")
		synctest.Sleep(10 * time.Second)
		if err := s.Remove("secondary", "primary"); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("without etcd: got %v", err)
		}
	})
}

func TestCopyOfTheLeaderCannotRemoveTheSecondary(t *testing.T) {
	onSite(t, clustertest.Pair, func(t *testing.T, s *clustertest.Site, _ *rig) {
		s.Snapshot("primary", "copy")
		requireNoError(t, s.Node("primary").Transfer(t.Context(), "primary", reasonOfTest))
		s.Start("copy")
		synctest.Sleep(10 * time.Second)
		if s.Remove("copy", "secondary") == nil {
			t.Error("got no error")
		}
	})
}

func TestSecondaryFormsAClusterWithoutAPrimary(t *testing.T) {
	onSite(t, clustertest.Pair.Without("primary"), func(t *testing.T, s *clustertest.Site, _ *rig) {
		if waited := s.Leads()[0].Began.Sub(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)); waited >= bootstrapDelay/2 {
			t.Errorf("it has waited %v for a Primary", waited)
		}
	})
}
