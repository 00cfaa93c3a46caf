package raftnode

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"

	"scomconnector/cluster/raftnode/claims"
	"scomconnector/test/pipenet"
)

// An unmounted share whose mount point exists looks like a good folder, and would give each node every claim.
func TestTwoNodesWithDifferentClaimDirsSaySo(t *testing.T) {
	shared := t.TempDir()
	for name, c := range map[string]struct {
		dirs [2]string
		want string // in both nodes' alarms; empty: there is none
	}{
		"one folder":  {[2]string{shared, shared}, ""},
		"two folders": {[2]string{t.TempDir(), t.TempDir()}, "see different folders as ClaimDir"},
		"none":        {[2]string{filepath.Join(shared, "a"), filepath.Join(shared, "b")}, "mount the share"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				net := pipenet.New()
				var nodes []*Node
				for i, m := range two {
					nodes = append(nodes, inMemoryWith(t, net, Config{NodeID: m.NodeID, Role: m.Role, Members: two, PairTakeover: takeoverClaim, ClaimDir: c.dirs[i]}))
				}
				if c.want == "" {
					synctest.Sleep(3 * claims.WatchInterval)
				}
				for _, n := range nodes {
					until(t, 3*claims.WatchInterval, "the alarm of "+n.cfg.NodeID, func() bool { return (c.want == "") == (n.View().Alarm == "") })
					if got := n.View().Alarm; !strings.Contains(got, c.want) {
						t.Errorf("%s: got %q, want %q", n.cfg.NodeID, got, c.want)
					}
				}
			})
		})
	}
}

// After a restore of all nodes the cluster is a new one, and the share still has the old one's claims.
func TestAClaimOfAnotherClusterIsReportedBeforeAFailoverNeedsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if _, err := claims.NewShare(dir).Claim(t.Context(), 2, claims.Claim{ClusterID: "former", NodeID: "secondary"}); err != nil {
			t.Fatal(err)
		}
		net := pipenet.New()
		var nodes []*Node
		for _, m := range two {
			cfg := Config{NodeID: m.NodeID, Role: m.Role, Members: two, PairTakeover: takeoverClaim, ClaimDir: dir}
			nodes = append(nodes, inMemoryWith(t, net, cfg))
		}
		for _, n := range nodes {
			until(t, 3*claims.WatchInterval, "the alarm of "+n.cfg.NodeID, func() bool {
				return strings.Contains(n.View().Alarm, "used by another cluster, former")
			})
		}

		requireNoError(t, os.Remove(filepath.Join(dir, "claim-2")))
		until(t, 3*claims.WatchInterval, "the end of the alarm", func() bool { return nodes[0].View().Alarm == "" })
	})
}
