package share

import (
	"context"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"scomconnector/poller/kit/lists"
)

// Budget accounts for the time that SCOM spends on the queries of all pipelines that read one SCOM
// management group. It reports to each pipeline (a Member) how much time the others use, so that
// each can pause long enough to limit the total load.
//
// The time is accounted separately for two classes of queries, called lanes: polls for new alerts,
// and the backlog. So a backlog neither blocks the polls for new alerts, nor lengthens the pauses
// between them.
//
// The zero value is ready, and safe for concurrent use.
type Budget struct {
	spooledBytes atomic.Int64 // bytes of shared rows that are buffered for slower pipelines

	mu      sync.Mutex        // guards the fields below, and all groups, members and rounds of this Budget
	groups  map[string]*group // by Config.Selection
	rounds  uint64            // number of rounds (queries, shared or not) that have begun
	backlog []*round          // slow queries that are running in LaneBacklog
}

// Lane is a class of queries whose load on SCOM is accounted separately.
type Lane uint8

const (
	LaneLive    Lane = iota // polls of pipelines that are up to date with the alerts
	LaneBacklog             // first reads, catching up, checks of all open alerts, and SCOM's events
	laneCount
)

// MaxConcurrentBacklog is how many long queries SCOM works on at a time. With a limit of one, a
// query that hangs would stop all catching up.
const MaxConcurrentBacklog = 2

// charge is the cost of a member's last query in a lane. It counts towards the load until the
// member's next query replaces it, or until it expires because no query has followed.
type charge struct {
	round     uint64 // number of the query's round, so that a shared query counts once
	took      time.Duration
	expiresAt time.Time
}

// Load is the cost of the other members' queries in a lane. A shared query counts once.
type Load struct {
	// Reads is the number of the other queries.
	Reads int
	Took  time.Duration // total duration of their last queries
}

// Cost returns the duration from which the pause after a query is computed, given how long the
// query itself took. If all queries take equally long, each gets an equal part of SCOM's time. A
// cheap query's pause grows only with the number of other queries, and not with their duration.
func (l Load) Cost(took time.Duration) time.Duration {
	return min(took+l.Took, took*time.Duration(l.Reads+1))
}

// BatchSize limits a batch, unless the settings have a lower limit.
type BatchSize struct{ Events, Bytes int }

// All pipelines that receive long responses at the same time divide these limits among them, so
// that memory does not grow with their number. Up to four pipelines get the default batch size.
const (
	sharedBatchEvents = 2000
	sharedBatchBytes  = 4 << 20
	minBatchEvents    = 100 // smaller batches slow down a backlog
)

// batchSizeFor returns the batch size for the subscribers of a round that is about to begin.
func (b *Budget) batchSizeFor(rd *round) BatchSize {
	subscribers := len(rd.subscribers)
	for _, other := range b.backlog {
		subscribers += len(other.subscribers)
	}
	if subscribers == 1 {
		return unlimitedBatchSize
	}
	return BatchSize{Events: max(sharedBatchEvents/subscribers, minBatchEvents), Bytes: sharedBatchBytes / subscribers}
}

// unlimitedBatchSize is for a member whose query is not shared, and runs beside no slow backlog
// query. Only the settings limit its batches.
var unlimitedBatchSize = BatchSize{Events: math.MaxInt, Bytes: math.MaxInt}

// HasCapacity reports whether a long query may begin now.
func (b *Budget) HasCapacity() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.hasCapacityLocked()
}

// hasCapacityLocked is HasCapacity for a caller that holds b.mu. It does not count queries that are
// blocked by their destinations: SCOM does not work on them, and they may last for minutes.
func (b *Budget) hasCapacityLocked() bool {
	working := lists.Count(b.backlog, func(rd *round) bool { return !rd.waitsForDestinations() })
	return working < MaxConcurrentBacklog
}

// await waits until done is closed, and calls onTick with b.mu held after each joinTimeout. It
// returns false if ctx is canceled first.
func (b *Budget) await(ctx context.Context, done <-chan struct{}, onTick func()) bool {
	tick := time.NewTicker(joinTimeout)
	defer tick.Stop()
	for {
		select {
		case <-done:
			return true
		case <-ctx.Done():
			return false
		case <-tick.C:
			b.mu.Lock()
			onTick()
			b.mu.Unlock()
		}
	}
}

// finishRound frees the round's place in the backlog lane, once SCOM's response has ended.
func (b *Budget) finishRound(rd *round) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.backlog = slices.DeleteFunc(b.backlog, func(other *round) bool { return other == rd })
}
