package etcdnode

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/lead"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/retry"
	"scomconnector/test/testmain"
)

var (
	schedules = flag.Int("schedules", 0, "how many random fault schedules are run; 0: 6, in CI 30, or 5 with -race")
	seedFlag  = flag.Uint64("seed", 0, "run only the schedule of this seed; with -schedules that many from it on; 0: from 1 on")
)

func seeds() (first uint64, n int) {
	switch {
	case *seedFlag != 0:
		return *seedFlag, max(*schedules, 1)
	case testmain.Race:
		return 1, cmp.Or(*schedules, testmain.Size(5, 20))
	case !testmain.RequiresReal() && !testmain.IsFullSize():
		return 1, cmp.Or(*schedules, 6)
	}
	return 1, cmp.Or(*schedules, testmain.Size(30, 100))
}

// schedule is one run of random faults over the fake.
type schedule struct {
	t     *testing.T
	rng   *rand.Rand
	r     *rig
	c     *clustertest.Site
	ids   []string
	down  map[string]bool
	next  int
	wg    sync.WaitGroup
	quiet atomic.Bool // lead moves no cursor

	turnover *clustertest.Turnover
	copies   map[string]string // the host that keeps a snapshot of the node

	saved   func() // restores the last backup; nil: there is none of this history
	savedAt int64  // last revision of the commit's key in it

	mu    sync.Mutex // guards what follows
	live  map[string]clustertest.Node
	acked map[string]func(*state.State) bool
	moved uint64 // the furthest acknowledged cursor
}

func newSchedule(t *testing.T, rng *rand.Rand) *schedule {
	shape := clustertest.Pair
	if rng.IntN(8) == 0 {
		shape = clustertest.One
	}
	r := newRig(t, shape)
	s := &schedule{
		t: t, rng: rng, r: r, c: clustertest.NewSite(t, shape, r.net, r), down: map[string]bool{}, copies: map[string]string{},
		live: map[string]clustertest.Node{}, acked: map[string]func(*state.State) bool{},
	}
	s.turnover = &clustertest.Turnover{Site: s.c, Rand: rng, NeverLeads: true, Restart: func(id string) {
		s.stop(id)
		s.restart(id)
	}}
	for _, m := range shape {
		s.ids = append(s.ids, m.NodeID)
	}
	return s
}

func (s *schedule) begin() {
	for _, id := range s.ids {
		s.down[id] = true
		s.restart(id)
	}
	s.c.AwaitLeader(time.Minute)
}

// fault is one thing that befalls a node, or the etcd.
type fault struct {
	name string
	do   func(*schedule, string)
}

// gentle faults lose nothing that was committed; each is as likely as it is often here.
var gentle = []fault{
	{"crash", (*schedule).crash}, {"crash", (*schedule).crash}, {"stop", (*schedule).stop},
	{"restart", (*schedule).restart}, {"restart", (*schedule).restart}, {"restart", (*schedule).restart},
	{"isolate", func(s *schedule, id string) { s.c.Isolate(id) }},
	{"cut from etcd", func(s *schedule, id string) { s.r.etcd.setCut(id, true) }},
	{"heal", (*schedule).heal}, {"heal", (*schedule).heal}, {"heal", (*schedule).heal},
	{"transfer", (*schedule).transfer}, {"transfer", (*schedule).transfer}, {"maintenance", (*schedule).toggleMaintenance},
	{"majority lost", func(s *schedule, _ string) { s.r.etcd.setDown(true) }},
	{"answers lost", func(s *schedule, _ string) { n := 1 + s.rng.IntN(3); s.r.etcd.change(func() { s.r.etcd.lose = n }) }},
	{"writes land late", func(s *schedule, _ string) {
		n, by := 1+s.rng.IntN(3), time.Duration(s.rng.Int64N(int64(10*time.Second)))
		s.r.etcd.change(func() { s.r.etcd.late, s.r.etcd.lateBy = n, by })
	}},
	{"watch lags", func(s *schedule, id string) { s.r.etcd.change(func() { s.r.etcd.blind[id] = true }) }},
	{"etcd elects", func(s *schedule, _ string) { // its leases start again
		s.r.etcd.setDown(true)
		time.Sleep(time.Duration(s.rng.Int64N(int64(2 * time.Second))))
		s.r.etcd.setDown(false)
	}},
	{"lease revoked", func(s *schedule, _ string) { s.r.etcd.revokeLeaders() }},
	{"leader's key deleted", func(s *schedule, _ string) { s.r.etcd.hand(remove(keyLeader)) }},
	{"compaction", func(s *schedule, _ string) { s.r.etcd.drop() }},
	{"disk hangs", func(s *schedule, id string) { s.r.disks[id].set(nil, true) }},
}

// rough is all there is: what etcd loses, the nodes write back.
var rough = append(append([]fault{}, gentle...),
	fault{"wipe", func(s *schedule, _ string) { s.loses((*fake).wipe) }},
	fault{"backup", (*schedule).backup}, fault{"backup restored", (*schedule).restoreBackup},
	fault{"keys deleted", func(s *schedule, _ string) { s.loses(func(f *fake) { f.hand(txnOp{kind: opDeletePrefix}) }) }},
	fault{"retire", (*schedule).retire}, fault{"an old machine boots", (*schedule).bootOld}, fault{"an old machine boots", (*schedule).bootOld},
	fault{"another DataDir", (*schedule).swapDataDir},
)

// step does one thing, and lets the cluster be for a while.
func (s *schedule) step(faults []fault, atMost time.Duration) {
	id, f := s.ids[s.rng.IntN(len(s.ids))], faults[s.rng.IntN(len(faults))]
	s.t.Logf("%v %s: %s", time.Since(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)), id, f.name)
	f.do(s, id)
	time.Sleep(time.Duration(s.rng.Int64N(int64(atMost))))
}

func (s *schedule) restart(id string) {
	if !s.down[id] && s.c.Node(id).(*Node).Failure() != nil { // by its disk
		s.ends(id, func() { s.c.AwaitExit(id, time.Minute) }) //nolint:errcheck // it has said so
	}
	if !s.down[id] {
		return
	}
	s.r.disks[id].set(nil, false)
	s.c.Start(id)
	s.down[id] = false
	s.mu.Lock()
	defer s.mu.Unlock()
	s.live[id] = s.c.Node(id)
}

func (s *schedule) crash(id string) { s.ends(id, func() { s.c.Crash(id) }) }

func (s *schedule) stop(id string) {
	s.ends(id, func() {
		if err := s.c.Stop(id); err != nil && !errors.Is(err, errDiskHangs) {
			s.t.Errorf("stop %s: %v", id, err)
		}
	})
}

func (s *schedule) ends(id string, end func()) {
	if s.down[id] {
		return
	}
	s.mu.Lock()
	delete(s.live, id)
	s.mu.Unlock()
	s.r.disks[id].set(nil, false)
	end()
	s.down[id] = true
}

func (s *schedule) heal(id string) {
	s.c.Heal(id)
	s.r.disks[id].set(nil, false)
	s.r.etcd.change(func() { s.r.etcd.blind[id] = false })
	s.r.etcd.setDown(false)
}

func (s *schedule) transfer(to string) {
	n := s.anyLive()
	if n == nil {
		return
	}
	s.wg.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		n.Transfer(ctx, to, reasonOfTest) //nolint:errcheck // it may well be impossible
	})
}

func (s *schedule) anyLive() clustertest.Node {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.live[s.ids[s.rng.IntN(len(s.ids))]]
}

func (s *schedule) toggleMaintenance(id string) {
	n, on := s.anyLive(), s.rng.IntN(2) == 0
	if n == nil {
		return
	}
	op := state.SetMaintenance{Node: id, On: on, Author: "the test", At: time.Now().UTC()}
	if on {
		for _, o := range s.ids {
			if o != id {
				op.UnlessInMaintenance = append(op.UnlessInMaintenance, o)
			}
		}
	}
	s.wg.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
		defer cancel()
		n.Propose(ctx, op) //nolint:errcheck // there may be no leader
	})
}

// repair heals and starts all nodes, and waits until the cluster works.
func (s *schedule) repair() {
	s.wg.Wait()
	for _, id := range s.ids {
		s.heal(id)
		synctest.Wait() // the deadline of a hung write can pass in this very instant, which ends the node
		s.restart(id)
	}
	for _, id := range s.ids { // one alone would go on without working
		s.endMaintenance(id)
	}
	s.c.AwaitLeader(time.Minute)
	s.c.AwaitVoters(len(s.ids), time.Minute)
	s.turnover.AwaitOldMachineStop()
	s.agree()
}

// endMaintenance repeats its command, since writes that land late outlast a repair and can end one more term.
func (s *schedule) endMaintenance(id string) {
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute)
	defer cancel()
	for {
		res, err := s.c.Node(s.ids[0]).Propose(ctx, state.SetMaintenance{Node: id, Author: "the test", At: time.Now().UTC()})
		if err = errors.Join(err, res.Err); err == nil {
			return
		}
		if !errors.Is(err, cluster.ErrUnknownOutcome) || ctx.Err() != nil {
			s.t.Fatalf("end the maintenance of %s: %v", id, err)
		}
	}
}

// retire removes or replaces the node's machine. A new one takes its place.
func (s *schedule) retire(id string) {
	if len(s.ids) < 2 {
		return
	}
	s.repair()
	s.c.Eventually(time.Minute, "the other node has met "+id, func() bool { return s.turnover.IsKnownToAll(id) })
	s.crash(id)
	s.c.AwaitLeader(time.Minute)
	if s.rng.IntN(2) == 0 {
		s.turnover.Remove(id, func() { s.ends(id, func() {}) })
	} else {
		s.turnover.Replace(id)
	}
	clear(s.copies) // they have the old Members
}

func (s *schedule) bootOld(string) { s.turnover.BootOldMachine() }

// swapDataDir empties the node's DataDir, and the next time puts the original back.
func (s *schedule) swapDataDir(id string) {
	if len(s.ids) < 2 {
		return
	}
	s.repair()
	s.crash(id)
	if original := s.copies[id]; original != "" {
		s.c.Copy(original, id)
		delete(s.copies, id)
	} else {
		s.copies[id] = id + "-snapshot"
		s.c.Copy(id, s.copies[id])
		s.c.Wipe(id)
	}
	s.repair()
	s.turnover.AwaitRetirementLists()
}

func (s *schedule) agree() {
	s.quiet.Store(true)
	defer s.quiet.Store(false)
	s.c.Eventually(time.Minute, "every node has seen all that etcd holds", func() bool {
		newest := int64(0)
		s.r.etcd.change(func() { newest = s.r.etcd.revision })
		return !slices.ContainsFunc(s.ids, func(id string) bool { return s.c.Node(id).(*Node).replica.controlKeys().revision < newest })
	})
	s.c.AwaitSameState(time.Minute)
}

func (s *schedule) backup(string) {
	s.saved = s.r.etcd.backup()
	s.r.etcd.change(func() { s.savedAt = s.r.etcd.keys[keyCommit].Mod })
}

// restoreBackup has the etcd go back to the last backup of this history.
func (s *schedule) restoreBackup(string) {
	if s.saved == nil {
		return
	}
	s.repair()
	var epoch uint64
	older := false
	s.r.etcd.change(func() { epoch, older = s.r.etcd.epoch(), s.r.etcd.keys[keyCommit].Mod > s.savedAt })
	s.saved()
	switch s.rng.IntN(4) {
	case 0: // others write there
		s.r.etcd.change(func() { s.r.etcd.revision += 10_000 })
		s.saved = nil
	case 1: // restored with higher revisions than there ever were
		s.r.etcd.bump()
		s.saved = nil
	}
	s.c.Eventually(time.Minute, "what is newer is written back", func() (back bool) {
		s.r.etcd.change(func() { back = !older || s.r.etcd.epoch() > epoch })
		return back
	})
	s.c.AwaitLeader(time.Minute)
}

// epoch is the epoch's number. f.mu is held.
func (f *fake) epoch() uint64 {
	k := f.keys[keyEpoch]
	return decodeValue[epochValue](&k).Number
}

// loses has the etcd lose what it holds once all nodes have it; they write it back.
func (s *schedule) loses(how func(*fake)) {
	s.repair()
	s.saved = nil
	how(s.r.etcd)
	s.c.Eventually(time.Minute, "the keys are written back", func() (back bool) {
		s.r.etcd.change(func() { _, back = s.r.etcd.keys[keyCluster] })
		return back
	})
	s.c.AwaitLeader(time.Minute)
}

// propose asks every node for something new.
func (s *schedule) propose() {
	for _, id := range s.ids {
		n := s.c.Node(id)
		if n == nil {
			continue
		}
		s.next++
		i, key := s.next, alert.ID{byte(s.next >> 8), byte(s.next)}
		op := state.Op(state.Commit{Pipeline: "p", Sent: clustertest.Sent(alert.Version{ID: key, LastModified: alert.Millis(i)})})
		has := func(st *state.State) bool { return st.Entry("p", key).Last.Exists() }
		switch s.rng.IntN(5) {
		case 0:
			a := state.Accept{
				MaxEntries: 1000,
				MaxBytes:   1 << 20,
				Request:    state.CloseRequest{ID: fmt.Sprintf("%016x", i), Alert: key, State: 255, Node: id, At: time.Now().UTC()},
			}
			op = a
			has = func(st *state.State) bool { _, known := st.FindRequest(a.Request); return known } // it waits or was settled
		case 1:
			op = state.Commit{Pipeline: "p", Parked: []state.Parked{{Key: key, At: time.Now().UTC(), Reason: "refused", Payload: []byte("x")}}}
			has = func(st *state.State) bool { return st.HasParked("p", key) }
		}
		s.wg.Go(func() {
			ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
			defer cancel()
			res, err := n.Propose(ctx, op)
			switch {
			case err == nil && res.Err == nil:
				s.mu.Lock()
				defer s.mu.Unlock()
				s.acked[fmt.Sprint("entry ", i)] = has
			case err != nil && !errors.Is(err, cluster.ErrNoLeader) && !errors.Is(err, cluster.ErrUnknownOutcome) && ctx.Err() == nil && !errors.Is(err, lead.ErrClosed):
				s.t.Errorf("propose: an error of no kind: %v", err)
			}
		})
	}
}

// work is the lead: it moves a cursor, from where the term before has left it.
func (s *schedule) work(ctx context.Context, nodeID string, term cluster.Term) error {
	var n clustertest.Node
	for n == nil {
		s.mu.Lock()
		n = s.live[nodeID]
		s.mu.Unlock()
		if !retry.Sleep(ctx, time.Millisecond) {
			return ctx.Err()
		}
	}
	info, _ := n.View().State.Pipeline("w")
	at := uint64(info.Cursor)
	s.mu.Lock()
	if at < s.moved {
		s.t.Errorf("%s begins term %v at cursor %d, and %d was acknowledged", nodeID, term.Token, at, s.moved)
	}
	s.mu.Unlock()
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-term.Finish:
			return nil
		case <-time.After(500 * time.Millisecond):
		}
		if s.quiet.Load() {
			continue
		}
		for _, q := range n.View().State.Outbox(10) {
			term.Propose(ctx, state.Settle{
				Results: []state.RequestResult{{ID: q.ID, Outcome: state.RequestDone}},
				At:      time.Now().UTC(),
			}) //nolint:errcheck // it is tried again while it waits
		}
		at++
		if res, err := term.Propose(ctx, state.Commit{Pipeline: "w", Cursor: alert.Millis(at)}); err == nil && res.Err == nil {
			s.mu.Lock()
			s.moved = max(s.moved, at)
			s.mu.Unlock()
		}
	}
}

// TestRandomFaultsLoseNothing: under any faults a token has one owner, no two nodes lead at once, no cursor goes back, what was
// acknowledged is on every node in the end, no close request waits for ever, and all nodes agree byte for byte and go on. Only a
// machine that was removed or replaced is retired. It never leads again, and it stops.
func TestRandomFaultsLoseNothing(t *testing.T) {
	first, n := seeds()
	acked, terms, booted := 0, 0, 0
	for seed := first; seed < first+uint64(n); seed++ {
		ok := t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSchedule(t, rand.New(rand.NewPCG(seed, seed)))
				s.c.SetWork(s.work)
				s.begin()
				for range 30 {
					s.step(rough, 3*time.Second)
					s.propose()
				}
				s.repair()
				s.c.Eventually(time.Minute, "all close requests are settled", func() bool {
					n, _, _ := s.c.Node(s.ids[0]).View().State.OutboxInfo()
					return n == 0
				})
				s.agree()
				for _, id := range s.ids {
					for what, has := range s.acked {
						if !has(s.c.Node(id).View().State) {
							t.Errorf("%s was acknowledged and is not on %s", what, id)
						}
					}
				}
				acked, terms, booted = acked+len(s.acked), terms+len(s.c.Leads()), booted+s.turnover.Booted
			})
		})
		if !ok {
			t.Fatalf("run it again with: go test ./cluster/etcdnode -run TestRandomFaults -seed %d", seed)
		}
	}
	t.Logf("%d schedules: %d acknowledged, %d terms, %d boots of old machines", n, acked, terms, booted)
	if n > 10 && (acked < 10*n || terms < 2*n || booted == 0) {
		t.Error("the faults leave too little to be acknowledged: this tests nothing")
	}
}
