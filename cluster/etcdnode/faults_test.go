package etcdnode

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/go-hclog"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"scomconnector/cluster"
	"scomconnector/cluster/clustertest"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
	"scomconnector/poller/alert"
)

// overFake runs f on a pair over the fake, in a bubble, once the Primary leads.
func overFake(t *testing.T, f func(t *testing.T, r *rig, c *clustertest.Cluster)) {
	t.Helper()
	overFakeWithTTL(t, 5*time.Second, f)
}

func overFakeWithTTL(t *testing.T, ttl time.Duration, f func(t *testing.T, r *rig, c *clustertest.Cluster)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, clustertest.Pair)
		r.ttl = map[string]time.Duration{"primary": ttl, "secondary": ttl}
		c := clustertest.NewWithBackend(t, clustertest.Pair, r)
		c.Start()
		c.AwaitLeader(time.Minute)
		c.AwaitVoters(2, time.Minute)
		f(t, r, c)
	})
}

func sent(i int) state.Commit {
	id := alert.ID{byte(i >> 16), byte(i >> 8), byte(i), 7}
	v := alert.Version{ID: id, LastModified: alert.Millis(1000 + i)}
	return state.Commit{Pipeline: "alerts/default", Cursor: v.LastModified, Sent: clustertest.Sent(v)}
}

func must(t *testing.T, n cluster.Coordinator, op state.Op) state.Result {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	res, err := n.Propose(ctx, op)
	if err := errors.Join(err, res.Err); err != nil {
		t.Fatalf("propose %T: %v", op, err)
	}
	return res
}

// all commits n entries, and knows afterwards whether every node has them.
func all(t *testing.T, c *clustertest.Cluster, from, n int) {
	t.Helper()
	for i := range n {
		must(t, c.Node("primary"), sent(from+i))
	}
}

func holds(t *testing.T, c *clustertest.Cluster, n int) {
	t.Helper()
	c.AwaitSameState(time.Minute)
	for _, id := range []string{"primary", "secondary"} {
		if p, _ := c.Node(id).View().State.Pipeline("alerts/default"); p.Remembered != n || p.Accepted != uint64(n) {
			t.Errorf("%s remembers %d of %d sent alerts, and counts %d", id, p.Remembered, n, p.Accepted)
		}
	}
}

// restartBoth crashes and starts both nodes, which then know only what etcd holds.
func restartBoth(c *clustertest.Cluster) {
	c.Crash("primary")
	c.Crash("secondary")
	c.Start()
	c.AwaitLeader(time.Minute)
}

func awaitEpochAfter(c *clustertest.Cluster, number uint64) {
	c.Eventually(time.Minute, "a new epoch", func() bool {
		v := c.Node("primary").View()
		return v.Leader != "" && v.Token.Epoch.Number > number
	})
}

// The lead of a node that hears nothing of etcd any more ends before the lease could be given away; the watch of clustertest holds the
// next lead against it.
func TestLeaderStopsBeforeItsLeaseCanBeGivenAway(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		n := c.Node("primary").(*Node)
		synctest.Sleep(1700 * time.Millisecond) // in the middle between two renewals
		cut := time.Now()
		r.etcd.setCut("primary", true)
		next := c.AwaitLeader(time.Minute, "primary")
		leads := c.Leads()
		old, now := leads[len(leads)-2], leads[len(leads)-1]
		if next != "secondary" || !old.Ended.Before(now.Began) || now.Began.Sub(cut) > 6*time.Second {
			t.Errorf("%s leads %v after the cut, and the old lead ended %v after it", next, now.Began.Sub(cut), old.Ended.Sub(cut))
		}
		if gap := now.Began.Sub(old.Ended); gap < leaseMargin(5*time.Second)-50*time.Millisecond {
			t.Errorf("between the two leads there are %v, want the margin", gap)
		}
		if v := n.View(); v.Leading || v.Leader != "" || v.WaitingFor == "" {
			t.Errorf("the node that is cut off: got leader %q, waiting %q", v.Leader, v.WaitingFor)
		}
		r.etcd.setCut("primary", false)
		c.AwaitVoters(2, time.Minute)
	})
}

func TestWithoutAMajorityNobodyLeadsAndNothingIsLost(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 10)
		r.etcd.setDown(true)
		c.Eventually(time.Minute, "nobody leads", func() bool { return !c.Node("primary").View().Leading && c.Node("secondary").View().Leader == "" })
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := c.Node("secondary").Propose(ctx, sent(99)); !errors.Is(err, cluster.ErrNoLeader) {
			t.Errorf("propose: got %v, want ErrNoLeader", err)
		}
		back := time.Now()
		r.etcd.setDown(false)
		c.AwaitLeader(time.Minute)
		if took := time.Since(back); took > 2*time.Second { // the old leader's key need not wait for its lease to end once more
			t.Errorf("somebody leads %v after etcd was back", took)
		}
		all(t, c, 10, 10)
		holds(t, c, 20)
	})
}

// Deleting the leader's key, or revoking its lease, while the leader cannot hear of it does not
// make two leaders.
func TestLeaderWhoseKeyIsTakenAwayBehindItsBack(t *testing.T) {
	for name, do := range map[string]func(*fake){
		"lease revoked": (*fake).revokeLeaders,
		"key deleted":   func(f *fake) { f.hand(remove(keyLeader)) },
	} {
		for _, deaf := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s, deaf %v", name, deaf), func(t *testing.T) {
				overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
					all(t, c, 0, 5)
					synctest.Sleep(4 * time.Second) // the lease has been looked at
					r.etcd.setCut("primary", deaf)
					before := len(c.Leads())
					do(r.etcd)
					c.Eventually(time.Minute, "a new term", func() bool { return len(c.Leads()) > before })
					r.etcd.setCut("primary", false)
					all(t, c, 5, 5)
					holds(t, c, 10)
				})
			})
		}
	}
}

func TestWhatIsChangedByHandIsPutBack(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 300) // some are folded
		must(t, c.Node("primary"), state.SetConfig{Text: []byte("{}"), Author: "alice", At: time.Now()})
		for _, keys := range [][]txnOp{
			{remove("pipe/alerts/default")}, {remove("meta")}, {remove("config/1")}, {remove(keyCommit)}, {remove(keyEpoch)}, {remove(keyCluster)},
			{{kind: opDeletePrefix, key: dirBase}}, {{kind: opDeletePrefix, key: dirDelta}}, {put("config/7", []byte("x"))}, {put("hologram", []byte("x"))},
		} {
			r.etcd.hand(keys...)
			synctest.Sleep(time.Second)
			all(t, c, 0, 1) // known already: it changes nothing, and is committed
		}
		holds(t, c, 300)
		v := c.Node("primary").View()
		if !strings.Contains(v.Notice, "changed by hand at ") || !strings.Contains(v.Notice, "put back") || v.Alarm != "" {
			t.Errorf("the notice says %q, the alarm %q", v.Notice, v.Alarm)
		}
		r.etcd.setDown(true)
		synctest.Sleep(10 * time.Second)
		if v := c.Node("primary").View(); v.Notice != "" || v.WaitingFor == "" {
			t.Errorf("beside %q it still says %q", v.WaitingFor, v.Notice)
		}
		r.etcd.setDown(false)
		synctest.Sleep(externalChangeNoticeAge)
		c.AwaitLeader(time.Minute)
		if v := c.Node("primary").View(); v.Notice != "" {
			t.Errorf("after %v it still says %q", externalChangeNoticeAge, v.Notice)
		}
		restartBoth(c) // what etcd holds is complete
		holds(t, c, 300)
		for _, id := range []string{"primary", "secondary"} {
			if v := c.Node(id).View(); v.Alarm != "" || v.State.Config().Version != 1 {
				t.Errorf("%s after a restart: alarm %q, settings version %d", id, v.Alarm, v.State.Config().Version)
			}
		}
	})
}

func TestASlowWatcherIsOvertakenByCompaction(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 20)
		r.etcd.setCut("secondary", true)
		all(t, c, 20, 200)
		r.etcd.drop()
		r.etcd.setCut("secondary", false)
		holds(t, c, 220)
	})
}

// A leader whose watch lags, or has been overtaken by a compaction, reads everything again while it goes on writing. What it had put into its own
// copy after that reading began was undone, and its next term wrote the older state back.
func TestALeaderThatReadsEverythingAgainForgetsNothing(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 1000) // more keys than one page has
		r.etcd.change(func() { r.etcd.slow, r.etcd.blind["primary"] = 2*time.Millisecond, true })
		must(t, c.Node("primary"), sent(1000))
		r.etcd.drop()
		for i := range 100 {
			must(t, c.Node("primary"), sent(1001+i))
			if p, _ := c.Node("primary").View().State.Pipeline("alerts/default"); p.Accepted != uint64(1002+i) {
				t.Fatalf("after %d commits it counts %d", 1002+i, p.Accepted)
			}
		}
		r.etcd.change(func() { r.etcd.slow, r.etcd.blind["primary"] = 0, false })
		holds(t, c, 1101)
	})
}

// It does not miss a close request either that another node has accepted since: it could never be
// settled.
func TestALeaderThatReadsEverythingAgainLearnsOfRequests(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 5)
		r.etcd.change(func() { r.etcd.blind["primary"] = true })
		q := state.CloseRequest{ID: "0000000000000001", Alert: alert.ID{9}, State: 255, Node: "secondary", At: time.Now().UTC()}
		must(t, c.Node("secondary"), state.Accept{MaxEntries: 100, MaxBytes: 1 << 20, Request: q})
		all(t, c, 5, 5)
		r.etcd.drop()
		r.etcd.change(func() { r.etcd.blind["primary"] = false })
		c.AwaitSameState(time.Minute)
		must(t, c.Node("primary"), state.Settle{Results: []state.RequestResult{{ID: q.ID, Outcome: state.RequestDone}}, At: time.Now().UTC()})
		holds(t, c, 10)
		wantPendingCount(t, c.Node("secondary"), 0)
	})
}

func TestAnswersThatAreLost(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		for i := range 60 {
			r.etcd.change(func() { r.etcd.lose = i % 3 })
			must(t, c.Node("primary"), sent(i))
		}
		holds(t, c, 60)
	})
}

func TestDeltasAreFolded(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		all(t, c, 0, 1000)
		synctest.Sleep(time.Second)
		deltas, shards := 0, 0
		r.etcd.change(func() {
			for k := range r.etcd.keys {
				if strings.HasPrefix(k, dirDelta) {
					deltas++
				}
				if strings.HasPrefix(k, dirBase) {
					shards++
				}
			}
		})
		if deltas > foldAtDeltas+2*state.ShardCount/maxShardsPerFoldStep || shards < 200 {
			t.Errorf("%d deltas and %d shards stand in etcd", deltas, shards)
		}
		must(t, c.Node("secondary"), state.Rewind{Pipeline: "alerts/default", To: 1500, At: time.Now()})
		c.AwaitSameState(time.Minute)
		must(t, c.Node("secondary"), state.SetPipelines{
			Names:         []string{"alerts/prod"},
			PreviousNames: map[string]string{"alerts/prod": "alerts/default"},
			At:            time.Now(),
		})
		c.AwaitSameState(time.Minute)
		restartBoth(c)
		c.AwaitSameState(time.Minute)
		if p, _ := c.Node("primary").View().State.Pipeline("alerts/prod"); p.Remembered != 500 || p.Cursor != 1500 {
			t.Errorf("after a rewind and a new name: got %+v", p)
		}
	})
}

func TestCloseRequestsAreTakenByAnyNodeWithoutALeader(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		c.Crash("primary")
		for i := 1; i <= 5; i++ { // the lease of the last leader is not over yet
			if id := acceptClose(t, c.Node("secondary"), i); id != fmt.Sprintf("%016x", i) {
				t.Errorf("request %d is done as %s", i, id)
			}
		}
		c.Start("primary")
		c.AwaitLeader(time.Minute)
		wantPendingCount(t, c.Node("primary"), 5)
		var all []state.RequestResult
		for i := 1; i <= 5; i++ {
			all = append(all, state.RequestResult{ID: fmt.Sprintf("%016x", i), Outcome: state.RequestDone})
		}
		must(t, c.Node("primary"), state.Settle{Results: all, At: time.Now()})
		c.AwaitSameState(time.Minute)
		wantPendingCount(t, c.Node("secondary"), 0)
	})
}

func TestAnotherClustersPrefixIsRefused(t *testing.T) {
	overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
		other := newRig(t, clustertest.Shape{
			{NodeID: "primary", Role: cluster.Primary, ClusterAddress: "otherone:8086"}, {NodeID: "secondary", Role: cluster.Secondary, ClusterAddress: "othertwo:8086"},
		})
		other.etcd = r.etcd
		n, err := other.Open("primary")
		requireNoError(t, err)
		defer n.Close()
		synctest.Sleep(5 * time.Second)
		if v := n.View(); !strings.Contains(v.Alarm, "belong to another cluster") || v.State.ClusterID() != "" {
			t.Errorf("got alarm %q, cluster %q", v.Alarm, v.State.ClusterID())
		}
	})
}

func TestMachineThatStoodStillLeadsNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, clustertest.Pair)
		r.wall = func(id string) time.Time {
			ahead, _ := r.ahead.LoadOrStore(id, time.Duration(0))
			return time.Now().Round(0).Add(ahead.(time.Duration))
		}
		c := clustertest.NewWithBackend(t, clustertest.Pair, r)
		c.Start()
		first := c.AwaitLeader(time.Minute)
		c.AwaitVoters(2, time.Minute)
		before := len(c.Leads())
		synctest.Sleep(time.Second)
		r.ahead.Store(first, time.Minute)
		c.Eventually(time.Minute, "the term ends", func() bool { return len(c.Leads()) > before })
	})
}

// What the leader has not begun while the caller waited has changed nothing, and the caller may try it again. It was answered with an error
// of no kind.
func TestForwardedProposalThatRunsOutOfTimeMayBeTriedAgain(t *testing.T) {
	overFake(t, func(t *testing.T, _ *rig, c *clustertest.Cluster) {
		n := c.Node(c.AwaitLeader(time.Minute)).(*Node)
		data, err := state.Encode(state.Command{Op: sent(1)})
		requireNoError(t, err)
		tried := 0
		for range 100 { // whether it is queued at the last moment is chance
			switch got := n.handleRequest(n.greeting(), peer.Request{Op: peer.OpPropose, Command: data}).Fault; got {
			case peer.FaultNotLeader:
				tried++
			case "", peer.FaultUnknownOutcome:
			default:
				t.Fatalf("got %q", got)
			}
		}
		if tried == 0 {
			t.Error("each was queued: this tests nothing")
		}
	})
}

// etcd works on each password that it checks, and a wrong one stays wrong until somebody comes.
func TestWhatEtcdRefusesIsNotAskedForAgainAtOnce(t *testing.T) {
	for _, err := range []error{rpctypes.ErrAuthFailed, rpctypes.ErrPermissionDenied, rpctypes.ErrUserEmpty} {
		overFake(t, func(t *testing.T, r *rig, c *clustertest.Cluster) {
			r.etcd.change(func() { r.etcd.refuse = err })
			r.etcd.revokeLeaders()
			synctest.Sleep(time.Minute) // terms have ended, and their renewals
			before := 0
			r.etcd.change(func() { before = r.etcd.refused })
			synctest.Sleep(time.Minute)
			r.etcd.change(func() {
				if n := r.etcd.refused - before; n > 2*30 {
					t.Errorf("%v: two nodes asked %d times in a minute", err, n)
				}
				r.etcd.refuse = nil
			})
			c.AwaitLeader(15 * time.Second)
		})
	}
}

func TestTheLinesOfWhoLeadsAreMarked(t *testing.T) {
	clustertest.RequireTermLabels(t, clustertest.Pair, func(t *testing.T, log hclog.Logger) clustertest.Backend {
		r := newRig(t, clustertest.Pair)
		r.log = log
		return r
	})
}

// told is a logger that tells what was said.
type told struct {
	hclog.Logger
	said func(msg string)
}

func (l told) Named(name string) hclog.Logger { return told{l.Logger.Named(name), l.said} }

func (l told) Info(msg string, args ...any) {
	l.Logger.Info(msg, args...)
	l.said(msg)
}

// A node that was closed as its term began led on for ever, and Close waited for it.
func TestANodeThatIsClosedAsItsTermBeginsLeadsNoMore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, clustertest.One)
		c := clustertest.NewWithBackend(t, clustertest.One, r)
		closed := make(chan struct{})
		var once sync.Once
		r.log = told{r.log, func(msg string) {
			if msg != "this node is the leader" {
				return
			}
			once.Do(func() {
				go func() { c.Crash("primary"); close(closed) }()
				time.Sleep(time.Second) // it has looked for the term
			})
		}}
		c.Start()
		select {
		case <-closed:
		case <-time.After(time.Minute):
			t.Error("a closed node leads on")
			r.etcd.hand(remove(keyLeader)) // which ends it
		}
	})
}
