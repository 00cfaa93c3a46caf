package mirror

import (
	"context"
	"maps"
	"sync"
	"time"
)

// Budget accounts for the time that SCOM spends on the queries of all mirrors, so that each can pause
// long enough to limit the total load. The zero value is ready, and safe for concurrent use.
type Budget struct {
	mu      sync.Mutex
	charges map[account]charge
	working int           // slow queries that SCOM is working on
	freed   chan struct{} // closed when working falls; nil if nobody waits for that
}

// maxSlowQueries is how many long queries SCOM works on at a time. With a limit of one, a query that
// hangs would stop all catching up.
const maxSlowQueries = 2

// lane is a class of queries whose load is accounted separately. So a backlog does not lengthen the
// pauses between the polls for new alerts.
type lane uint8

const (
	laneLive    lane = iota // polls for alerts that are up to date
	laneBacklog             // first reads, catching up, passes, refreshes, and SCOM's events
)

// account names a series of queries.
type account struct {
	owner any // a pointer to what sends them
	lane  lane
}

// charge is the cost of an account's last query. It counts until the next query replaces it, or until
// it expires because no query has followed.
type charge struct {
	took      time.Duration
	expiresAt time.Time
}

// load is the cost of the other accounts in a lane.
type load struct {
	queries int
	took    time.Duration // total duration of their last queries
}

// cost returns the duration from which the pause after a query is computed, given how long the
// query itself took. If all queries take equally long, each gets an equal part of SCOM's time. A
// cheap query's pause grows only with the number of other queries, and not with their duration.
func (l load) cost(took time.Duration) time.Duration {
	return min(took+l.took, took*time.Duration(l.queries+1))
}

// charge records a query, and returns the load of the others in its lane. validFor gets that load,
// and returns how long the query counts.
func (b *Budget) charge(own account, took time.Duration, validFor func(load) time.Duration) (others load) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	maps.DeleteFunc(b.charges, func(a account, c charge) bool { return a == own || !now.Before(c.expiresAt) })
	for a, c := range b.charges {
		if a.lane == own.lane {
			others.queries++
			others.took += c.took
		}
	}

	if b.charges == nil {
		b.charges = map[account]charge{}
	}
	b.charges[own] = charge{took: took, expiresAt: now.Add(validFor(others))}
	return others
}

// pauseAfterBacklog charges a query to laneBacklog, and returns the pause after it.
func (m *Mirror) pauseAfterBacklog(owner any, took time.Duration) time.Duration {
	others := m.Budget.charge(account{owner: owner, lane: laneBacklog}, took, func(l load) time.Duration {
		return 2*l.cost(took) + m.cfg.MinCycle
	})
	return m.cfg.pauseAfterQuery(true, took, others)
}

// beginSlow counts a slow query until the caller calls endSlow. With mustQueue it first waits until
// SCOM works on fewer than maxSlowQueries, and returns false if ctx ends before.
func (b *Budget) beginSlow(ctx context.Context, mustQueue bool) bool {
	b.mu.Lock()
	for mustQueue && b.working >= maxSlowQueries {
		if b.freed == nil {
			b.freed = make(chan struct{})
		}
		freed := b.freed
		b.mu.Unlock()
		select {
		case <-freed:
		case <-ctx.Done():
			return false
		}
		b.mu.Lock()
	}
	b.working++
	b.mu.Unlock()
	return true
}

func (b *Budget) endSlow() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.working--
	if b.freed != nil {
		close(b.freed)
		b.freed = nil
	}
}
