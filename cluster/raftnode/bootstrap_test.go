package raftnode

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/test/memdisk"
	"scomconnector/test/pipenet"
)

// Nodes whose files name other members would form a cluster that one of them does not know.
func TestNobodyFormsAClusterWhileTheFilesDiffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, data := pipenet.New(), memdisk.New()
		p := inMemory(t, net, "primary", two...)
		s := inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: withWitness, Medium: data})
		for range 60 {
			synctest.Sleep(time.Second)
			if p.raft.inst.Load() != nil || p.View().Leading {
				t.Fatal("the primary has formed a cluster")
			}
		}
		for _, n := range []*Node{p, s} {
			if v := n.View(); !strings.Contains(v.WaitingFor, "Members is not the same here and on ") || v.Impasse != cluster.ImpasseMembersDiffer {
				t.Errorf("%s: says %q, to do: %q", v.NodeID, v.WaitingFor, v.Remedy)
			}
		}
		requireNoError(t, s.Close())
		inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: two, Medium: data})
		until(t, 10*time.Second, "the primary leads", func() bool { return p.View().Leading })
	})
}
