package raftnode

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
	"scomconnector/test/memdisk"
	"scomconnector/test/pipenet"
)

// inMemory runs a node in memory until the test ends; its lead waits for its context.
func inMemory(t *testing.T, net *pipenet.Net, nodeID string, members ...cluster.Member) *Node {
	t.Helper()
	i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.NodeID == nodeID })
	return inMemoryWith(t, net, Config{NodeID: nodeID, Role: members[i].Role, Members: members})
}

func inMemoryWith(t *testing.T, net *pipenet.Net, cfg Config) *Node {
	t.Helper()
	return inMemoryLogged(t, net, cfg, hclog.NewNullLogger())
}

func inMemoryLogged(t *testing.T, net *pipenet.Net, cfg Config, log hclog.Logger) *Node {
	t.Helper()
	m, _ := cluster.FindMember(cfg.Members, cfg.NodeID)
	ln, err := net.Listen(m.ClusterAddress)
	requireNoError(t, err)
	cfg.Version, cfg.Listener = "test", ln
	if cfg.Dial == nil {
		cfg.Dial = net.Dialer(cfg.NodeID)
	}
	if cfg.Medium == nil {
		cfg.Medium = memdisk.New()
	}
	n, err := Open(cfg, log, prometheus.NewRegistry())
	requireNoError(t, err)
	done := make(chan error, 1)
	go func() {
		done <- n.Run(context.Background(), func(ctx context.Context, _ cluster.Term) error {
			<-ctx.Done()
			return nil
		})
	}()
	t.Cleanup(func() {
		n.Close() //nolint:errcheck // the test is over
		<-done
	})
	return n
}

// votingPair runs a pair in memory, and returns once the Primary leads and both nodes vote.
func votingPair(t *testing.T) (primary, secondary *Node) {
	t.Helper()
	net := pipenet.New()
	primary, secondary = inMemory(t, net, "primary", two...), inMemory(t, net, "secondary", two...)
	until(t, 10*time.Second, "both vote", func() bool { return primary.term.Load() != nil && primary.Health().Voters == 2 })
	return primary, secondary
}

// until waits in a bubble. The nanosecond keeps it off the instants of the nodes' timers, when it would see a step half done.
func until(t *testing.T, within time.Duration, what string, cond func() bool) {
	t.Helper()
	for end := time.Now().Add(within); !cond(); time.Sleep(10*time.Millisecond + time.Nanosecond) {
		if time.Now().After(end) {
			t.Fatalf("not within %v: %s", within, what)
		}
	}
}

var (
	alone = []cluster.Member{{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "primary:8086"}}
	two   = append(slices.Clone(alone), cluster.Member{NodeID: "secondary", Role: cluster.Secondary, ClusterAddress: "secondary:8086"})
)

// After a handover that raft never ends (hashicorp/raft#696) it refuses all proposals for ever, and goes on leading.
func TestHandoverThatNeverEndsHasRaftRebuilt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := inMemory(t, pipenet.New(), "primary", alone...)
		until(t, 10*time.Second, "it leads", func() bool { return n.View().Leading })
		term, before := n.term.Load(), n.raft.inst.Load()
		term.observeProposal(raft.ErrLeadershipTransferInProgress)
		synctest.Sleep(2 * n.timing.election)
		term.observeProposal(raft.ErrLeadershipTransferInProgress)
		if n.term.Load() != term {
			t.Fatal("the term was ended before three election timeouts")
		}
		synctest.Sleep(n.timing.election + time.Millisecond)
		term.observeProposal(raft.ErrLeadershipTransferInProgress)
		until(t, 10*time.Second, "it leads with another raft", func() bool { return n.View().Leading && n.raft.inst.Load() != before })
		if now := n.View().Token; now.Compare(term.token) <= 0 {
			t.Errorf("token: got %v, before %v", now, term.token)
		}
	})
}

// raft remembers such a handover over the end of its leadership: elected again, it took not even the start of a term.
func TestHandoverThatOutlastsItsLeadershipHasRaftRebuilt(t *testing.T) {
	InBubble(t, func(t *testing.T) {
		net := pipenet.New()
		n := inMemory(t, net, "primary", withWitness...)
		inMemory(t, net, "secondary", withWitness...)
		inMemory(t, net, "witness", withWitness...)
		until(t, 10*time.Second, "all vote", func() bool { return n.View().Leading && n.Health().Voters == 3 })
		before := n.raft.inst.Load()
		net.Cut("primary", "secondary")
		net.Cut("secondary", "witness")
		synctest.Sleep(5 * time.Second)
		if _, err := n.Propose(t.Context(), state.SetManagementGroup{Name: "what the secondary lacks"}); err != nil {
			t.Fatal(err)
		}
		for range 2 { // the second one waits for the slot that the first has taken
			if err := before.raft.LeadershipTransferToServer("secondary", "secondary:8086").Error(); err == nil {
				t.Fatal("a member that is away was handed leadership")
			}
			synctest.Sleep(time.Second)
		}
		net.Cut("primary", "witness")
		until(t, 10*time.Second, "it leads no more", func() bool { return before.raft.State() != raft.Leader })
		net.Heal("primary", "witness")
		until(t, 10*time.Second, "it is elected again", func() bool { return n.raft.inst.Load() == before && before.raft.State() == raft.Leader })
		until(t, time.Minute, "it leads with another raft", func() bool { return n.View().Leading && n.raft.inst.Load() != before })
	})
}

func TestHandoverThatEndsIsNotTakenForStuck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s stuckTransfer
		for range 10 {
			if s.observe(raft.ErrLeadershipTransferInProgress, time.Second) {
				t.Fatal("stuck, although proposals succeed in between")
			}
			synctest.Sleep(2 * time.Second)
			s.observe(nil, time.Second)
		}
	})
}

// The leader gives a forwarded proposal up a moment before its caller does: it was not appended, and the caller must hear that.
func TestForwardedProposalThatRunsOutOfTimeMayBeTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := inMemory(t, pipenet.New(), "primary", alone...)
		until(t, 10*time.Second, "it leads", func() bool { return n.View().Leading })
		data, err := state.Encode(state.Command{Op: state.SetManagementGroup{Name: "late"}})
		requireNoError(t, err)
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if got := n.terms.HandleRequest(ctx, "secondary", peer.Request{Op: opPropose, Command: data}).Fault; got != peer.FaultNotLeader {
			t.Errorf("got %q, want %q", got, peer.FaultNotLeader)
		}
	})
}

func archiveNow(t *testing.T, n *Node) {
	t.Helper()
	c, err := n.folder.Read()
	if err == nil {
		_, err = n.folder.Archive(c.State)
	}
	requireNoError(t, err)
}

func TestArchivesAreKeptThirtyDaysAndSurviveAWipe(t *testing.T) {
	dir := t.TempDir()
	solo(t, dir, func(n *Node, term cluster.Term) {
		if _, err := term.Propose(t.Context(), state.SetManagementGroup{Name: "old"}); err != nil {
			t.Fatal(err)
		}
		archiveNow(t, n)
		got := n.View().Archives
		if len(got) != 1 || got[0].Epoch != n.View().Token.Epoch || time.Since(got[0].At) > time.Minute {
			t.Fatalf("archives: got %+v", got)
		}
		f, err := os.Open(filepath.Join(dir, "archive", got[0].Name))
		requireNoError(t, err)
		s := state.New()
		if err := errors.Join(s.Restore(f), f.Close()); err != nil || s.ManagementGroup() != "old" {
			t.Errorf("the archive holds %q, %v", s.ManagementGroup(), err)
		}
		for _, age := range []time.Duration{29 * 24 * time.Hour, 31 * 24 * time.Hour} {
			n.folder.PruneArchives(time.Now().Add(age))
			if want := 1; age < 30*24*time.Hour && len(n.View().Archives) != want || age > 30*24*time.Hour && len(n.View().Archives) != 0 {
				t.Errorf("archives after %v: %+v", age, n.View().Archives)
			}
		}
	})
}

// An archive that cannot be removed, as one that is open on Windows, keeps nobody from putting the state aside; it stays in the list.
func TestAnArchiveThatStaysIsNoFault(t *testing.T) {
	dir := t.TempDir()
	solo(t, dir, func(n *Node, _ cluster.Term) {
		stays := "epoch-1-" + time.Now().AddDate(0, 0, -60).UTC().Format("20060102T150405Z") + "-primary.state"
		requireNoError(t, os.MkdirAll(filepath.Join(dir, "archive", stays, "full"), 0o700))
		archiveNow(t, n)
		if got := n.View().Archives; len(got) != 2 || got[1].Name != stays {
			t.Errorf("archives: got %+v", got)
		}
	})
}

func TestStartKnowsWhetherTheOneBeforeEndedAsPlanned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := memdisk.New()
		run := func(planned bool) (start uint64, clean bool) {
			n, err := open(Config{NodeID: "primary", Role: cluster.Primary, Members: alone, Version: "test", Medium: data})
			requireNoError(t, err)
			ctx, stop := context.WithCancel(t.Context())
			done := make(chan error, 1)
			go func() {
				done <- n.Run(ctx, func(ctx context.Context, _ cluster.Term) error { <-ctx.Done(); return nil })
			}()
			time.Sleep(3 * time.Second)
			v := n.View()
			if planned {
				stop()
				<-done
			}
			requireNoError(t, n.Close())
			if !planned {
				<-done
			}
			stop()
			return v.StartCount, v.CleanStart
		}
		for i, step := range []struct{ planned, cleanBefore bool }{{true, false}, {false, true}, {true, false}, {true, true}} {
			if start, clean := run(step.planned); start != uint64(i+1) || clean != step.cleanBefore {
				t.Errorf("start %d: got start %d, clean %v, want clean %v", i+1, start, clean, step.cleanBefore)
			}
		}
	})
}

// raft reads the log for its metrics in a goroutine that outlives it by a moment (found by the race detector).
func TestLateReaderOfTheStoreMeetsNeitherAWipeNorTheEnd(t *testing.T) {
	dir := t.TempDir()
	solo(t, dir, func(n *Node, term cluster.Term) {
		if _, err := term.Propose(t.Context(), state.SetManagementGroup{Name: "x"}); err != nil {
			t.Fatal(err)
		}
		stop, done := make(chan struct{}), make(chan struct{})
		go func() {
			defer close(done)
			for {
				select {
				case <-stop:
					return
				default:
					var l raft.Log
					first, _ := n.folder.Store.FirstIndex()  //nolint:errcheck // what it finds is nobody's business
					n.folder.Store.GetLog(max(first, 1), &l) //nolint:errcheck // as above
				}
			}
		}()
		if err := n.supervisor.submit(t.Context(), func() error {
			if err := n.supervisor.stopRaft(); err != nil {
				return err
			}
			return n.supervisor.wipe()
		}); err != nil {
			t.Error(err)
		}
		if err := n.Close(); err != nil {
			t.Error(err)
		}
		close(stop)
		<-done
		if err := n.folder.Store.FatalFault(); err != nil {
			t.Errorf("the store was given up for a late reader: %v", err)
		}
	})
}

// Not every node has seen each start of the others: one alone may take a member for an older copy, and would keep away from it for ever.
func TestDoubtThatTheLeaderDoesNotShareEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := pipenet.New()
		p := inMemory(t, net, "primary", withWitness...)
		inMemory(t, net, "secondary", withWitness...)
		w := inMemory(t, net, "witness", withWitness...)
		until(t, 20*time.Second, "all vote", func() bool { return p.Health().Voters == 3 })
		if err := w.folder.UpdateIdentity(func(id *folder.Identity) {
			s := id.LastSeen["secondary"]
			s.StartCount += 5
			id.LastSeen["secondary"] = s
		}); err != nil {
			t.Fatal(err)
		}
		until(t, 5*time.Second, "the witness doubts it", func() bool { _, doubts := w.peers["secondary"].olderCopy(); return doubts })
		refusal := func() string { return w.checkCaller(peer.KindRaft, w.peers["secondary"].Status().Greeting) }
		if refusal() == "" {
			t.Error("it takes raft connections of a member that it doubts")
		}
		until(t, time.Minute, "the witness believes it again", func() bool { return refusal() == "" && w.peers["secondary"].Status().IsFresh() })
	})
}

// raft's main loop blocks while nobody reads its notifications (consul#3230, nomad#6977,
// vault#8547): the reader must not wait for anything.
func TestRaftNeverWaitsForItsNotificationsToBeRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := leadership{changed: make(chan struct{}, 1)}
		i := &instance{notify: make(chan bool), watcherDone: make(chan struct{}), done: make(chan struct{})}
		go l.watch(i)
		for n := range 1001 { // no term is served
			i.notify <- n%2 == 0
		}
		synctest.Wait()
		ctx, of := l.current()
		if ctx == nil || ctx.Err() != nil || of != i {
			t.Errorf("after the last one, which said that it leads: %v of %p", ctx, of)
		}
		close(i.done)
		<-i.watcherDone
		if ctx.Err() == nil {
			t.Error("the leadership has not ended with its raft")
		}
	})
}

// Lost and won again within a moment may look like "true, true": the second one is another term.
func TestLeadershipLostAndWonAgainUnnoticedIsAnotherOne(t *testing.T) {
	l, i := leadership{changed: make(chan struct{}, 1)}, &instance{}
	l.set(i, true)
	first, _ := l.current()
	l.set(i, true)
	second, _ := l.current()
	if first.Err() == nil || second.Err() != nil || second == first {
		t.Errorf("first: %v, second: %v", first.Err(), second.Err())
	}
	l.stop()
}

// Who is elected again says whether its process is new, or for how long it did not lead.
func TestReasonOfANodeThatIsElectedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := inMemory(t, pipenet.New(), "primary", alone...)
		until(t, 10*time.Second, "it leads", func() bool { return n.term.Load() != nil })
		if got := n.leaderChangeReason("primary").Text; got != "primary was started again, and elected again" {
			t.Errorf("got %q", got)
		}
		n.raft.leadership.stop()
		until(t, 10*time.Second, "its term has ended", func() bool { return n.term.Load() == nil })
		synctest.Sleep(700 * time.Millisecond)
		if got := n.leaderChangeReason("primary").Text; !strings.Contains(got, "elected again, 7") || !strings.Contains(got, "ms after it was paused") {
			t.Errorf("got %q", got)
		}
	})
}
