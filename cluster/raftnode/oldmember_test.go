package raftnode

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/test/memdisk"
	"scomconnector/test/pipenet"
)

// The node has never heard from its partner, and knows it only from the stored last greeting.
func TestOnlyANewKindOfCommandWaitsForAMemberThatIsAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, memory := pipenet.New(), memdisk.New()
		open := func() *Node {
			return inMemoryWith(t, net, Config{NodeID: "primary", Role: cluster.Primary, Members: two, Medium: memory})
		}
		n, s := open(), inMemory(t, net, "secondary", two...)
		until(t, 10*time.Second, "both vote", func() bool { return n.Health().Voters == 2 })
		if err := n.others.checkMembersSupport(state.MaxKind + 1); !errors.Is(err, cluster.ErrOldMember) {
			t.Errorf("while the member runs: got %v, want %v", err, cluster.ErrOldMember)
		}
		time.Sleep(5 * time.Second)
		s.Close()
		until(t, 10*time.Second, "the primary goes on alone", func() bool { return n.Health().Voters == 1 })
		n.Close()

		f, err := folder.Open(n.cfg.folderOptions(n.log))
		if err != nil {
			t.Fatal(err)
		}
		err = f.UpdateIdentity(func(id *folder.Identity) {
			seen := id.LastSeen["secondary"]
			if seen.MaxKind != state.MaxKind || seen.Version != "test" {
				t.Errorf("the stored greeting is %+v", seen)
			}
			seen.MaxKind = 1
			seen.Version = "v0.1.0"
			id.LastSeen["secondary"] = seen
		})
		if err := errors.Join(err, f.Close(time.Second)); err != nil {
			t.Fatal(err)
		}

		n = open()
		until(t, 30*time.Second, "the primary leads", func() bool { return n.View().Leading })
		err = n.others.checkMembersSupport(state.MaxKind + 1)
		if !errors.Is(err, cluster.ErrOldMember) || !strings.Contains(err.Error(), "secondary runs v0.1.0") {
			t.Errorf("a new kind: got %v, want a refusal that names the member", err)
		}
		mute := state.SetMute{Mute: state.Mute{ID: "a", Until: time.Now().Add(time.Hour), Object: "Sales"}}
		if res, err := n.Propose(t.Context(), mute); err != nil || res.Err != nil {
			t.Errorf("a kind of the previous release: got %v and %v", err, res.Err)
		}

		// The member would merge the two requests, so this node must too.
		for _, id := range []string{"first", "second"} {
			q := state.CloseRequest{ID: id, Alert: [16]byte{1}, State: 255, Node: "primary", At: time.Now().UTC()}
			if res, err := n.Propose(t.Context(), state.Accept{Request: q, MaxEntries: 9, MaxBytes: 1 << 20}); err != nil || res.ID != "first" {
				t.Errorf("the %s close request: got %+v and %v, want the ID of the first", id, res, err)
			}
		}
	})
}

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
		time.Sleep(5 * time.Second)
		g := n.greeting()
		n.Close()
		g.MaxKind = state.PreviousMaxKind - 1
		for range 10 * s.cfg.TakeoverAfter / peer.StatusInterval {
			time.Sleep(peer.StatusInterval)
			s.others.recordGreeting(g) // as from a refused handshake
		}

		time.Sleep(s.cfg.TakeoverAfter - time.Second)
		if s.View().Leading {
			t.Error("the standby has taken over before TakeoverAfter")
		}
		until(t, 5*time.Second, "the standby takes over", func() bool { return s.View().Leading })
	})
}
