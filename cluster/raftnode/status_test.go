package raftnode

import (
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/lead"
	"scomconnector/test/memdisk"
	"scomconnector/test/pipenet"
)

func TestANodeNamesItsState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, data := pipenet.New(), memdisk.New()
		is := func(n *Node, want phase) {
			t.Helper()
			until(t, time.Minute, n.cfg.NodeID+" is "+string(want), func() bool { return n.status.current().phase == want })
		}
		secondary := func() *Node {
			return inMemoryWith(t, net, Config{NodeID: "secondary", Role: cluster.Secondary, Members: two, Medium: data})
		}
		s := secondary()
		is(s, phaseEmpty)
		if got := s.View().WaitingFor; got == "" {
			t.Error("an empty node does not say what it waits for")
		}
		p := inMemory(t, net, "primary", two...)
		is(p, phaseLeading)
		is(s, phaseFollowing)
		s.Close() //nolint:errcheck // it is lost
		is(p, phaseAlone)
		s = secondary()
		is(p, phaseLeading)
		synctest.Sleep(time.Second) // the secondary notes that it has a leader, and a vote
		p.fail(lead.ErrClosed)
		is(p, phaseFailed)
		p.Close() //nolint:errcheck // as its process does then
		is(s, phaseAlone)
	})
}
