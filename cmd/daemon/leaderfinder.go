package daemon

import (
	"context"
	"slices"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/health"
)

const (
	// leaderSearchInterval is how often a node without a leader checks whether another node leads
	// anyway.
	leaderSearchInterval = time.Second
	// firstSearchTimeout is how long the first search after the loss of a leader may take. Until
	// then, the loss is not reported as an outage.
	firstSearchTimeout = 2500 * time.Millisecond
)

// leaderFinder finds a leader that this node is cut off from, for example by a closed cluster port
// or an expired certificate. Without it, this node would wrongly report that no node delivers.
type leaderFinder struct {
	view func() cluster.View
	// findByHTTP returns the ID of a member whose API reports that it leads, or "".
	findByHTTP func(ctx context.Context) string
	// queryReport fetches the health report of a reachable member.
	queryReport func(ctx context.Context, nodeID string) (health.Report, error)

	mu           sync.Mutex // guards the fields below
	leaderSeenAt time.Time  // when this node last had a leader; zero once a search has finished
	leader       string     // result of the last search
}

func newLeaderFinder(n *node) *leaderFinder {
	return &leaderFinder{
		view:       n.coord.View,
		findByHTTP: n.failover.FindLeaderByHTTP,
		queryReport: func(ctx context.Context, id string) (health.Report, error) {
			return reportCall.Request(ctx, n.peers, id, rpc.None{})
		},
	}
}

// result returns the result of the last search.
func (l *leaderFinder) result() health.LeaderSearch {
	l.mu.Lock()
	defer l.mu.Unlock()
	return health.LeaderSearch{Leader: l.leader, InProgress: time.Since(l.leaderSeenAt) < firstSearchTimeout}
}

// run searches whenever this node has no working leader, until ctx ends.
func (l *leaderFinder) run(ctx context.Context) {
	tick := time.NewTicker(leaderSearchInterval)
	defer tick.Stop()
	for {
		leaderSeenAt := time.Now()
		leader := ""
		if v := l.view(); !v.Leading && !health.HasWorkingLeader(v) {
			leaderSeenAt = time.Time{}
			leader = l.search(ctx, v)
		}

		l.mu.Lock()
		l.leaderSeenAt = leaderSeenAt
		l.leader = leader
		l.mu.Unlock()

		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
}

// search returns the first leader that another member names, or "". It sends all queries
// concurrently, because a query to a lost machine takes seconds to fail.
func (l *leaderFinder) search(ctx context.Context, view cluster.View) (leader string) {
	if view.Stall.Text != "" {
		return "" // no leader can deliver
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var first sync.Once
	offer := func(id string) {
		if id != "" && id != view.NodeID {
			first.Do(func() {
				leader = id
				cancel()
			})
		}
	}

	var wg sync.WaitGroup
	wg.Go(func() { offer(l.findByHTTP(ctx)) })
	for _, m := range view.Members {
		if m.NodeID == view.NodeID || !m.InContact() {
			continue
		}
		wg.Go(func() {
			report, err := l.queryReport(ctx, m.NodeID)
			if err == nil && showsActiveLeader(report) {
				offer(report.Leader)
			}
		})
	}
	wg.Wait()
	return leader
}

// showsActiveLeader reports whether a member's report shows that its leader is active. The level
// Stopped does not rule that out, because a member repeats its leader's level. In that case the
// report lists the leader's running pipelines.
func showsActiveLeader(report health.Report) bool {
	isRunning := func(p v1.Pipeline) bool { return p.Phase != "" }
	return report.Level != v1.Stopped || slices.ContainsFunc(report.Pipelines, isRunning)
}
