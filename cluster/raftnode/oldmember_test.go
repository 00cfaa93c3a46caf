package raftnode

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/test/pipenet"
)

func TestACallerThatIsTooOldIsRefusedOnEveryKindOfConnection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := pipenet.New()
		n, s := inMemory(t, net, "primary", two...), inMemory(t, net, "secondary", two...)
		until(t, 10*time.Second, "both vote", func() bool { return n.Health().Voters == 2 })

		caller := s.greeting()
		for _, kind := range []byte{peer.KindCall, peer.KindRaft} {
			caller.MaxKind = state.PreviousMaxKind
			if got := n.checkCaller(kind, caller); got != "" {
				t.Errorf("kind %c: the previous release is refused: %s", kind, got)
			}
			caller.MaxKind--
			if got := n.checkCaller(kind, caller); !strings.Contains(got, "install release "+peer.PreviousRelease+" on secondary") {
				t.Errorf("kind %c: got %q, want the release to install", kind, got)
			}
		}
	})
}

func TestAStandbyWaitsForARefusedLeaderThatIsBeingUpgraded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := pipenet.New()
		n, s := inMemory(t, net, "primary", two...), inMemory(t, net, "secondary", two...)
		until(t, 10*time.Second, "both vote", func() bool { return n.Health().Voters == 2 })
		synctest.Sleep(5 * time.Second)
		g := n.greeting()
		n.Close()
		g.MaxKind = state.PreviousMaxKind - 1
		for range 10 * s.cfg.TakeoverAfter / peer.StatusInterval {
			synctest.Sleep(peer.StatusInterval)
			s.others.recordGreeting(g) // as from a refused handshake
		}

		synctest.Sleep(s.cfg.TakeoverAfter - time.Second)
		if s.View().Leading {
			t.Error("the standby has taken over before TakeoverAfter")
		}
		until(t, 5*time.Second, "the standby takes over", func() bool { return s.View().Leading })
	})
}
