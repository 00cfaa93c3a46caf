package trace

import (
	"context"
	"fmt"
	"sync"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/cmd/daemon/trace/record"
)

const (
	// minLatestCacheAge is the minimum time for which all callers share one read of the latest
	// alerts.
	minLatestCacheAge = 2 * time.Second
	// latestCacheCostFactor extends that time by a multiple of the read's duration, so that open
	// pages use at most 5 % of a core.
	latestCacheCostFactor = 20
	// These timeouts are short because a page that gets no update for a few seconds reports the
	// node as unreachable.
	latestGatherTimeout = 300 * time.Millisecond
	latestReadTimeout   = 700 * time.Millisecond
)

const latestCall rpc.Call[traceRequest, v1.Trace] = "latest"

// latestCache holds the last read of the latest alerts. The zero value is ready to use.
type latestCache struct {
	mu          sync.Mutex    // guards the fields below
	refreshDone chan struct{} // closed when the refresh in progress ends; nil if there is none
	expires     time.Time
	inputs      explain.Inputs
	result      record.SearchResult
}

// Latest implements api.Records. It does not count towards maxSearches, since an open page calls it
// every few seconds.
func (t *Tracer) Latest(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	if t.Node.Role == cluster.Witness {
		ctx, cancel := context.WithTimeout(ctx, 2*(latestGatherTimeout+latestReadTimeout))
		defer cancel()
		return t.forwardSearch(ctx, latestCall, q)
	}
	if t.record == nil {
		return v1.Trace{}, errRecordOff
	}
	query, err := explain.ParseQuery(q, time.Now(), time.Local)
	if err != nil {
		return v1.Trace{}, fmt.Errorf("%w: %w", api.ErrInvalidQuery, err)
	}

	cache := &t.latest
	cache.mu.Lock()
	refreshDone := cache.refreshDone
	mustRefresh := cache.refreshDone == nil && !time.Now().Before(cache.expires)
	if mustRefresh {
		cache.refreshDone = make(chan struct{})
	}
	cache.mu.Unlock()

	if mustRefresh {
		t.refreshLatest(context.WithoutCancel(ctx)) // other callers share the result
	} else if refreshDone != nil {
		select {
		case <-refreshDone:
		case <-ctx.Done():
			return v1.Trace{}, ctx.Err()
		}
	}

	cache.mu.Lock()
	inputs := cache.inputs
	result := cache.result
	cache.mu.Unlock()
	return explain.Latest(query, inputs, result), nil
}

// refreshLatest reads the latest alerts into the cache, and wakes the callers that wait for them.
func (t *Tracer) refreshLatest(ctx context.Context) {
	inputs := t.traceInputs(ctx)
	gatherCtx, stop := context.WithTimeout(ctx, latestGatherTimeout)
	defer stop()
	inputs.LiveState = t.gatherLiveState(gatherCtx, nil)

	ctx, cancel := context.WithTimeout(ctx, latestReadTimeout)
	defer cancel()
	began := time.Now()
	result := explain.ReadRecent(ctx, t.record)
	result.Coverage.Missing = t.staleCopies()

	cache := &t.latest
	cache.mu.Lock()
	defer cache.mu.Unlock()
	close(cache.refreshDone)
	cache.refreshDone = nil
	cache.inputs = inputs
	cache.result = result
	cache.expires = time.Now().Add(minLatestCacheAge + latestCacheCostFactor*time.Since(began))
}
