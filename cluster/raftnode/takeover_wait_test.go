package raftnode

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/state"
	"scomconnector/test/memdisk"
	"scomconnector/test/pipenet"
)

// The leader came back while the other node asked whether it may take over. The keeper then waited for the whole of a new patience, up to
// an hour: until then no operator could take over, and raft was not restarted.
func TestLeaderThatIsBackWhileItIsAskedDoesNotHoldTheKeeper(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, data := pipenet.New(), memdisk.New()
		asked, back := make(chan struct{}, 100), make(chan struct{})
		primary := Config{NodeID: "primary", Role: cluster.Primary, Members: two, Medium: data}
		p := inMemoryWith(t, net, primary)
		s := inMemoryWith(t, net, Config{
			NodeID: "secondary", Role: cluster.Secondary, Members: two, TakeoverAfter: 10 * time.Minute,
			MayTakeOver: func(ctx context.Context, _ state.ConfigVersion) error {
				asked <- struct{}{}
				select {
				case <-back:
					return nil
				case <-ctx.Done():
					return ctx.Err()
				}
			},
		})
		until(t, 10*time.Second, "both vote", func() bool { return p.term.Load() != nil && p.Health().Voters == 2 })
		synctest.Sleep(time.Second)
		requireNoError(t, p.Close())
		<-asked
		inMemoryWith(t, net, primary)
		until(t, takeoverCheckTimeout, "there is a leader again", s.hasLeader)
		close(back)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := s.supervisor.submit(ctx, func() error { return nil }); err != nil {
			t.Errorf("the keeper does nothing: %v", err)
		}
	})
}

// Raft of the leader hangs, and its node does not: it is no machine that was lost, and its own
// watchdogs end it.
func TestPairAvailabilityDoesNotTakeOverFromANodeThatAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, s := votingPair(t)
		synctest.Sleep(time.Second)
		requireNoError(t, p.raft.inst.Load().raft.Shutdown().Error())
		until(t, 10*time.Second, "the leader has fallen silent", func() bool { return !s.hasLeader() })
		for range 120 {
			synctest.Sleep(time.Second)
			if got := s.identity(); got.Epoch.Number != 1 || got.Forced.Pending() {
				t.Fatalf("it takes over from a node that answers: %+v", got)
			}
		}
		if err := p.Close(); err != nil {
			t.Log(err)
		}
		until(t, 10*time.Second, "it takes over once that one is gone", func() bool { return s.View().Leading })
	})
}
