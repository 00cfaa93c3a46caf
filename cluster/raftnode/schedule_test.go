package raftnode_test

import (
	"bytes"
	"cmp"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/raftnode"
	"scomconnector/test/testmain"
)

var (
	schedules = flag.Int("schedules", 0, "how many random fault schedules are run; 0: SCOMCONNECTOR_SCHEDULES, else 6, in CI 40, or 5 with -race")
	seedFlag  = flag.Uint64("seed", 0, "run only the schedule of this seed, with all that the nodes log; with -schedules that many from it on, without")
	keepGoing = flag.Bool("keep-going", false, "go on after a schedule that failed, and list all of them in the end")
)

// scheduleCount is how many schedules are run, and their first seed.
func scheduleCount(t *testing.T) (first uint64, n int) {
	first, n = 1, testmain.Size(40, 200)
	if *seedFlag != 0 {
		return *seedFlag, max(*schedules, 1)
	}
	switch {
	case *schedules > 0:
		n = *schedules
	case os.Getenv("SCOMCONNECTOR_SCHEDULES") != "":
		var err error
		if n, err = strconv.Atoi(os.Getenv("SCOMCONNECTOR_SCHEDULES")); err != nil || n <= 0 {
			t.Fatalf("SCOMCONNECTOR_SCHEDULES is %q: it must be a number above 0", os.Getenv("SCOMCONNECTOR_SCHEDULES"))
		}
	case testmain.Race:
		n = testmain.Size(5, 20) // each takes more than ten times as long
	case !testmain.RequiresReal() && !testmain.IsFullSize():
		n = 6
	}
	return first, n
}

// TestRandomFaultsLoseNothing: whatever happens, a token has one owner, no two nodes lead at once but where that was chosen, no cursor
// goes back, what was acknowledged is on every node in the end, and all nodes agree byte for byte and go on. Only a machine
// that was removed or replaced is retired, and it stops once it is in contact.
func TestRandomFaultsLoseNothing(t *testing.T) {
	first, n := scheduleCount(t)
	t.Logf("%d schedules from seed %d on", n, first)
	total := runSchedules(t, first, n)
	t.Logf("%+v", total)
	if *seedFlag == 0 && !t.Failed() && (total.Acked < 10*n || total.Terms < 2*n || total.Excused > total.Acked/5) {
		t.Error("the faults leave too little to be acknowledged, or too much of it is excused: this tests nothing")
	}
	if n >= 40 && !t.Failed() && total.Booted == 0 {
		t.Error("no old machine boots: retirement is not tested")
	}
}

// runSchedules runs as many schedules at a time as there are processors: each is a world of its own, and none looks at a real clock.
func runSchedules(t *testing.T, first uint64, n int) (total tally) {
	var mu sync.Mutex // guards total and failed
	var failed []uint64
	var next atomic.Uint64
	var workers sync.WaitGroup
	for range runtime.GOMAXPROCS(0) {
		workers.Go(func() {
			for i := next.Add(1) - 1; i < uint64(n); i = next.Add(1) - 1 {
				seed, did := first+i, tally{}
				ok := t.Run(fmt.Sprintf("seed=%d", seed), func(t *testing.T) {
					raftnode.InBubble(t, func(t *testing.T) { did = runSchedule(t, seed) })
				})
				mu.Lock()
				total.add(did)
				if !ok {
					failed = append(failed, seed)
				}
				stop := len(failed) > 0 && !*keepGoing
				mu.Unlock()
				if stop {
					return
				}
			}
		})
	}
	workers.Wait()
	for _, seed := range failed {
		t.Errorf("run it again with: go test ./cluster/raftnode -run TestRandomFaults -seed %d", seed)
	}
	return total
}

// tally is what the schedules have done, to see that they do something.
type tally struct {
	Schedules, Acked, Excused, Terms, Takeovers, Wiped, Restored, ReturnedAlone, Removed, Replaced, Booted int
}

func (t *tally) add(o tally) {
	t.Schedules += o.Schedules
	t.Acked += o.Acked
	t.Excused += o.Excused
	t.Terms += o.Terms
	t.Takeovers += o.Takeovers
	t.Wiped += o.Wiped
	t.Restored += o.Restored
	t.ReturnedAlone += o.ReturnedAlone
	t.Removed += o.Removed
	t.Replaced += o.Replaced
	t.Booted += o.Booted
}

// askedFor is the reason of every handover that a test asks for.
var askedFor = cluster.Reason{Cause: cluster.CauseTransfer, Text: "asked for by the test"}

// schedule is one run of random faults.
type schedule struct {
	t        *testing.T
	rng      *rand.Rand
	c        *clustertest.Site
	turnover *clustertest.Turnover
	b        *clustertest.Memory
	shape    clustertest.Shape
	ids      []string
	down     map[string]bool
	resume   map[string]time.Time       // when a suspended node goes on
	copies   map[string]string          // the host that keeps a snapshot of the node
	forgot   map[string]map[string]bool // by copy: who has lost what it knew of that node since
	next     int
	wg       sync.WaitGroup
	tally    tally
	newest   uint64      // the newest settings that were to be replaced
	quiet    atomic.Bool // lead moves no cursor

	mu    sync.Mutex                  // guards all below
	live  map[string]clustertest.Node // that run
	all   map[string]clustertest.Node // the last ones of each name, also those that have ended
	acked []ack
	moved map[string]uint64 // by epoch: the furthest acknowledged cursor
}

func runSchedule(t *testing.T, seed uint64) tally {
	s := newSchedule(t, seed)
	s.c.AllowOverlap(s.b.PairTakeover == "availability")
	s.c.SetWork(s.work)
	s.begin()
	for range 30 {
		s.step(rough)
		s.propose()
		s.rest(3 * time.Second)
	}
	s.wg.Wait()
	s.repair()
	s.turnover.AwaitOldMachineStop()
	s.check()
	s.tally.Removed, s.tally.Replaced, s.tally.Booted = s.turnover.Removed, s.turnover.Replaced, s.turnover.Booted
	s.tally.Schedules = 1
	s.tally.Terms = len(s.c.Leads())
	return s.tally
}

// newSchedule is a cluster of the seed's shape, which does not run yet.
func newSchedule(t *testing.T, seed uint64) *schedule {
	rng := rand.New(rand.NewPCG(seed, seed))
	shape, takeover := clustertest.Three, ""
	if i := rng.IntN(10); i == 0 {
		shape = clustertest.One
	} else if i < 7 {
		shape, takeover = clustertest.Pair, takeovers[i%3]
	}
	return newScheduleOf(t, rng, shape, takeover)
}

func newScheduleOf(t *testing.T, rng *rand.Rand, shape clustertest.Shape, takeover string) *schedule {
	b := clustertest.NewMemory(shape)
	c := clustertest.NewSite(t, shape, b.Net, b)
	b.PairTakeover = takeover
	timings := []string{"lan", "relaxed", "fast"}
	if takeover != "" {
		timings = timings[:2]
	}
	b.Timing = timings[rng.IntN(len(timings))]
	if *seedFlag != 0 && *schedules <= 1 {
		b.Log = hclog.New(&hclog.LoggerOptions{Level: hclog.Debug, Output: testLog{t}, TimeFormat: "04:05.000", TimeFn: func() time.Time { return time.Now().UTC() }})
	}
	if b.Log == nil {
		b.Log = hclog.New(&hclog.LoggerOptions{Level: hclog.Error, Output: testLog{t}})
	}
	s := &schedule{
		t: t, rng: rng, c: c, b: b, shape: shape,
		down: map[string]bool{}, resume: map[string]time.Time{}, copies: map[string]string{}, forgot: map[string]map[string]bool{},
		live: map[string]clustertest.Node{}, all: map[string]clustertest.Node{}, moved: map[string]uint64{},
	}
	s.turnover = &clustertest.Turnover{Site: c, Rand: rng, Restart: func(id string) {
		s.stop(id)
		s.start(id)
	}}
	for _, m := range shape {
		s.ids = append(s.ids, m.NodeID)
	}
	t.Logf("%d nodes, timing %s, takeover %s", len(shape), b.Timing, cmp.Or(takeover, "none"))
	return s
}

// begin starts all nodes, and waits until one leads.
func (s *schedule) begin() {
	for _, id := range s.ids {
		s.start(id)
	}
	s.c.AwaitLeader(time.Minute)
}

// rest lets the cluster be for a while.
func (s *schedule) rest(atMost time.Duration) {
	time.Sleep(time.Duration(s.rng.Int64N(int64(atMost))))
	s.wake()
	s.bury()
}

// testLog writes the nodes' lines among the test's own.
type testLog struct{ t *testing.T }

func (l testLog) Write(p []byte) (int, error) {
	if bytes.Contains(p, []byte("has applied what its leader does not have")) {
		l.t.Error("two histories were mixed")
	}
	l.t.Log(strings.TrimSuffix(string(p), "\n"))
	return len(p), nil
}

func (s *schedule) node() string { return s.ids[s.rng.IntN(len(s.ids))] }

// start starts a node, and lets its lead find it.
func (s *schedule) start(id string) {
	s.mu.Lock()
	delete(s.live, id)
	s.mu.Unlock()
	s.c.Start(id)
	s.mu.Lock()
	s.live[id], s.all[id] = s.c.Node(id), s.c.Node(id)
	s.mu.Unlock()
	s.down[id] = false
}

func (s *schedule) crash(id string) {
	if s.down[id] {
		return
	}
	s.c.Crash(id)
	s.ended(id)
}

func (s *schedule) ended(id string) {
	s.down[id] = true
	delete(s.resume, id)
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.live, id)
}

// bury notices nodes that have given up by themselves.
func (s *schedule) bury() {
	for _, id := range s.ids {
		if !s.down[id] && s.c.HasExited(id) {
			err := s.c.AwaitExit(id, time.Second)
			if err == nil {
				s.t.Errorf("%s ended without a reason", id)
			}
			s.t.Logf("%v %s has given up: %v", s.now(), id, err)
			s.ended(id)
		}
	}
}

// now is how long the bubble has run.
func (s *schedule) now() time.Duration {
	return time.Since(time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)).Round(time.Millisecond)
}

// wake has nodes go on that were suspended long enough; half of them find that the wall clock has
// gone on.
func (s *schedule) wake() {
	for _, id := range slices.Clone(s.ids) {
		at, paused := s.resume[id]
		if !paused || time.Now().Before(at) {
			continue
		}
		if s.rng.IntN(2) == 0 {
			s.b.JumpClock(id, time.Duration(s.rng.IntN(60))*time.Second)
		}
		s.c.Resume(id)
		delete(s.resume, id)
	}
}

// repair makes everything whole again, and waits until the cluster is. With -race, where time at
// rest costs as much as all faults, it does not go on once a round was quiet: without, each
// schedule has all the rest.
func (s *schedule) repair() {
	for range 3 { // a hung write may still end a process
		for _, id := range s.ids {
			s.heal(id)
			s.restart(id)
		}
		time.Sleep(20 * time.Second)
		s.bury()
		if quiet := !slices.ContainsFunc(s.ids, func(id string) bool { return s.down[id] }); quiet && testmain.Race {
			break
		}
	}
	for _, m := range s.shape {
		if m.Role != cluster.Witness {
			s.maintain(m.NodeID, false, time.Minute)
		}
	}
	s.c.AwaitLeader(time.Minute)
	s.c.AwaitVoters(len(s.ids), 3*time.Minute)
	s.agree()
	s.c.AllowOverlap(false)
}

// agree waits until all nodes have the same. A follower may learn of a commit 0.8 s later, which is later than the next one: of three
// nodes that go on being written to, there may be no moment in a minute in which none is an entry behind.
func (s *schedule) agree() {
	s.quiet.Store(true)
	defer s.quiet.Store(false)
	s.c.AwaitSameState(time.Minute)
}
