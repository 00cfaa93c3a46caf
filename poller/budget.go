package poller

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Budget is SCOM's time, for all pipelines that read one management group. It joins their queries where it can (share.go, round.go), and
// tells each reader how much of the time the others use, so that the pauses limit the load of all together (cadence.go).
//
// The time is accounted in two lanes. Polls for new alerts wait for nothing in the other lane, and are not paced by it.
//
// The zero value is ready, and safe for concurrent use.
type Budget struct {
	spooled   atomic.Int64 // bytes of rows that wait for slower riders
	ahead     atomic.Int64 // see SCOMAhead
	ends      recentEnds
	vanishing vanishing

	mu      sync.Mutex // guards what follows, and the shares, members and rounds of this budget
	shares  map[string]*share
	rounds  uint64   // begun so far
	backlog []*round // under way in laneBacklog
}

// SCOMAhead is the most that SCOM's clock has been ahead of this node's. An alert keeps its times when that clock is corrected.
func (b *Budget) SCOMAhead() time.Duration { return time.Duration(b.ahead.Load()) }

func (b *Budget) noteAhead(by time.Duration) {
	for most := b.ahead.Load(); int64(by) > most && !b.ahead.CompareAndSwap(most, int64(by)); {
		most = b.ahead.Load()
	}
}

type lane uint8

const (
	laneNew     lane = iota // polls of pipelines that are up to date with the alerts
	laneBacklog             // first reads, catching up, reconciles, and SCOM's events
	lanes
)

// backlogAtOnce is how many long reads SCOM works on at a time. With one, a query that hangs would stop all catching up.
const backlogAtOnce = 2

// charge is what a member's last query of a lane has cost. It counts until the member asks again, or has evidently stopped asking.
type charge struct {
	round uint64
	took  time.Duration
	until time.Time
}

// load is what the other reads of a lane cost. A shared read counts once.
type load struct {
	reads int
	took  time.Duration // by the last query of each
}

// cost is the time by which a query that took so long is paced. Equal queries split the lane evenly. A cheap query pays for the number of
// the others, and not for their size.
func (l load) cost(took time.Duration) time.Duration {
	return min(took+l.took, took*time.Duration(l.reads+1))
}

// charge accounts a query of this member, and of all who shared it. It counts for as long as holds says, given the lane's load.
func (m *member) charge(in lane, t turn, holds func(load) time.Duration) load {
	b := m.budget
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	var others load
	counted := []uint64{t.round}
	for _, s := range b.shares {
		for _, other := range s.members {
			c := other.charges[in]
			if now.Before(c.until) && !slices.Contains(t.members, other) && !slices.Contains(counted, c.round) {
				counted = append(counted, c.round)
				others.reads++
				others.took += c.took
			}
		}
	}
	for _, sharer := range t.members {
		if sharer.charges[in].round < t.round {
			sharer.charges[in] = charge{round: t.round, took: t.took, until: now.Add(holds(others))}
		}
	}
	return others
}

// batchSize is where a batch ends, unless the settings end it earlier.
type batchSize struct{ events, bytes int }

// The batches of all pipelines that take long answers at the same time share these sizes, so that memory does not grow with their number.
// Up to four have the default size.
const (
	sharedBatchEvents = 2000
	sharedBatchBytes  = 4 << 20
)

// batchSizeIn is the size for the riders of a round that begins.
func (b *Budget) batchSizeIn(rd *round) batchSize {
	riders := len(rd.riders)
	for _, other := range b.backlog {
		riders += len(other.riders)
	}
	if riders == 1 {
		return unshared
	}
	return batchSize{events: max(sharedBatchEvents/riders, stormBatch), bytes: sharedBatchBytes / riders}
}

var unshared = batchSize{events: math.MaxInt, bytes: math.MaxInt}

// hasRoom reports whether a long read may begin now.
func (b *Budget) hasRoom() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.hasRoomLocked()
}

// hasRoomLocked leaves out reads that wait for their destinations: SCOM does not work on those, and they may last for minutes.
func (b *Budget) hasRoomLocked() bool {
	working := 0
	for _, rd := range b.backlog {
		if !rd.waitsForDestinations() {
			working++
		}
	}
	return working < backlogAtOnce
}
