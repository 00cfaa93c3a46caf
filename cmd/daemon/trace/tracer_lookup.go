package trace

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/redact"
)

const (
	// maxLookupsPerMinute limits the lookups in SCOM that searches can cause, for each lookupCache.
	maxLookupsPerMinute = 12
	// maxLookupAge is how long a result is cached.
	maxLookupAge = time.Minute
	// maxDescriptionLength is how much of an alert's description a search shows, in characters.
	maxDescriptionLength = 2000
)

const lookupCall rpc.Call[lookupRequest, explain.LookupResult] = "shown"

type lookupRequest struct {
	Key         string `json:"key,omitempty"`  // the alert's id
	BypassCache bool   `json:"now,omitempty"`  // query SCOM regardless of the cache and the rate limit
	WithRule    bool   `json:"rule,omitempty"` // look up the alert's rule too
}

// lookupCache caches and rate-limits queries to SCOM for single alerts. A search needs only read
// access, so it must put little load on SCOM. The zero value is ready to use.
type lookupCache struct {
	mu        sync.Mutex              // guards the fields below
	queriedAt []time.Time             // the queries of the last minute
	results   map[string]cachedLookup // by alert id
}

type cachedLookup struct {
	explain.LookupResult
	queriedAt time.Time
}

// Lookup makes the leader query SCOM for an alert at once. It bypasses the rate limit, so it is
// only for operators.
func (t *Tracer) Lookup(ctx context.Context, id alert.ID) explain.LookupResult {
	return t.lookup(ctx, lookupRequest{Key: id.String(), BypassCache: true})
}

func (t *Tracer) lookup(ctx context.Context, req lookupRequest) explain.LookupResult {
	result, err := lookupCall.RequestFromLeader(ctx, t.Peers, req)
	if err != nil {
		return explain.LookupResult{FailureReason: "the leader is unreachable: " + err.Error()}
	}
	return result
}

// serveLookup serves a lookup on the leader, from the cache or from SCOM.
func (t *Tracer) serveLookup(ctx context.Context, req lookupRequest) explain.LookupResult {
	id, err := alert.ParseID(req.Key)
	if err != nil {
		return explain.LookupResult{FailureReason: err.Error()}
	}
	scom, err := t.delivery.SCOMClient()
	if err != nil {
		return explain.LookupResult{FailureReason: err.Error()}
	}
	alerts, err := t.delivery.AlertSource()
	if err != nil {
		return explain.LookupResult{FailureReason: err.Error()}
	}

	cache := &t.alertLookups
	if req.WithRule {
		cache = &t.ruleLookups
	}
	now := time.Now()
	cached, isCached, isLimited := cache.getOrReserve(req, now)
	switch {
	case isCached:
		return cached
	case isLimited:
		return explain.LookupResult{FailureReason: "too many other alerts were searched just now; repeat the search in a minute"}
	}

	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout-time.Second)
	defer cancel()
	result := explain.LookupResult{Responded: true}
	var ref alert.WorkflowRef
	_, err = alerts.Poll(ctx, alert.Query{IDs: []alert.ID{id}}, func(row alert.Row) error {
		result.Found = result.Found || row.ID == id
		if row.ID == id && row.Alert != nil {
			result.Version = row.Alert.Version()
			result.Facts = factsOf(row.Alert)
			result.Description = displayDescription(row.Alert)
			ref = row.Alert.WorkflowRef()
		}
		return nil
	})
	if err != nil {
		return explain.LookupResult{FailureReason: "the query to SCOM failed: " + human.Clip(err.Error(), 200)}
	}

	if req.WithRule && !ref.ID.IsZero() {
		if err := scom.LookUpWorkflows(ctx, []alert.WorkflowRef{ref}, false); err != nil {
			return explain.LookupResult{FailureReason: human.Clip(err.Error(), 200), Description: result.Description}
		}
		result.Workflow = scom.Workflow(id, false)
	}

	cache.put(req.Key, result, now)
	return result
}

// getOrReserve returns the cached result for a request. Without one, it counts a query against the
// rate limit, or reports that the limit is reached. BypassCache empties the cache and is not counted.
func (c *lookupCache) getOrReserve(req lookupRequest, now time.Time) (_ explain.LookupResult, isCached, isLimited bool) {
	c.mu.Lock()
	defer c.mu.Unlock()

	maps.DeleteFunc(c.results, func(_ string, cached cachedLookup) bool {
		return req.BypassCache || now.Sub(cached.queriedAt) >= maxLookupAge
	})
	cached, isCached := c.results[req.Key]

	c.queriedAt = slices.DeleteFunc(c.queriedAt, func(at time.Time) bool { return now.Sub(at) >= time.Minute })
	isLimited = !req.BypassCache && len(c.queriedAt) >= maxLookupsPerMinute
	if !isCached && !isLimited && !req.BypassCache {
		c.queriedAt = append(c.queriedAt, now)
	}
	return cached.LookupResult, isCached, isLimited
}

func (c *lookupCache) put(key string, result explain.LookupResult, queriedAt time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.results == nil {
		c.results = map[string]cachedLookup{}
	}
	c.results[key] = cachedLookup{LookupResult: result, queriedAt: queriedAt}
}

// displayDescription returns an alert's description for a page or a terminal. The result is a copy,
// so that a cached result does not keep a long description in memory.
func displayDescription(a *alert.Alert) string {
	text := redact.URLPasswords(strings.TrimSpace(a.Description))
	return strings.Clone(v1.Harmless(human.Clip(text, maxDescriptionLength)))
}
