package recorder

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/cmd/daemon/recorder/trace"
	"scomconnector/cmd/daemon/rpc"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/redact"
)

const (
	// maxLookupsPerMinute limits the queries to SCOM that searches can cause.
	maxLookupsPerMinute = 12
	// maxLookupAge is how long a result is cached.
	maxLookupAge = time.Minute
	// maxDescriptionLength is how much of an alert's description a search shows, in characters.
	maxDescriptionLength = 2000
)

const lookupCall rpc.Call[lookupRequest, trace.LookupResult] = "shown"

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
	trace.LookupResult
	queriedAt time.Time
}

// Lookup makes the leader query SCOM for an alert at once. It bypasses the rate limit, so it is
// only for operators.
func (t *Tracer) Lookup(ctx context.Context, id alert.ID) trace.LookupResult {
	return t.lookup(ctx, lookupRequest{Key: id.String(), BypassCache: true})
}

func (t *Tracer) lookup(ctx context.Context, req lookupRequest) trace.LookupResult {
	result, err := lookupCall.RequestFromLeader(ctx, t.Peers, req)
	if err != nil {
		return trace.LookupResult{FailureReason: "the leader is unreachable: " + err.Error()}
	}
	return result
}

// serveLookup serves a lookup on the leader, from the cache or from SCOM.
func (t *Tracer) serveLookup(ctx context.Context, req lookupRequest) trace.LookupResult {
	id, err := alert.ParseID(req.Key)
	if err != nil {
		return trace.LookupResult{FailureReason: err.Error()}
	}
	scom, err := t.delivery.SCOMClient()
	if err != nil {
		return trace.LookupResult{FailureReason: err.Error()}
	}
	alerts, err := t.delivery.AlertSource()
	if err != nil {
		return trace.LookupResult{FailureReason: err.Error()}
	}
	s := &t.alertLookups
	at := time.Now()
	if req.WithRule {
		s = &t.ruleLookups
	}
	s.mu.Lock()
	maps.DeleteFunc(s.results, func(_ string, a cachedLookup) bool { return req.BypassCache || at.Sub(a.queriedAt) >= maxLookupAge })
	a, known := s.results[req.Key]
	s.queriedAt = slices.DeleteFunc(s.queriedAt, func(asked time.Time) bool { return at.Sub(asked) >= time.Minute })
	soon := !req.BypassCache && len(s.queriedAt) >= maxLookupsPerMinute
	if !known && !soon && !req.BypassCache {
		s.queriedAt = append(s.queriedAt, at)
	}
	s.mu.Unlock()
	switch {
	case known:
		return a.LookupResult
	case soon:
		return trace.LookupResult{FailureReason: "too many other alerts were searched just now; repeat the search in a minute"}
	}
	ctx, cancel := context.WithTimeout(ctx, rpc.Timeout-time.Second)
	defer cancel()
	out := trace.LookupResult{Responded: true}
	var ref alert.WorkflowRef
	if _, err := alerts.Poll(ctx, alert.Query{IDs: []alert.ID{id}}, func(row alert.Row) error {
		out.Found = out.Found || row.ID == id
		if row.ID == id && row.Alert != nil {
			out.Version, out.Facts, ref = row.Alert.Version(), factsOf(row.Alert), row.Alert.WorkflowRef()
			out.Description = displayDescription(row.Alert)
		}
		return nil
	}); err != nil {
		return trace.LookupResult{FailureReason: "the query to SCOM failed: " + human.Clip(err.Error(), 200)}
	}
	if req.WithRule && !ref.ID.IsZero() {
		if err := scom.LookUpWorkflows(ctx, []alert.WorkflowRef{ref}, false); err != nil {
			return trace.LookupResult{FailureReason: human.Clip(err.Error(), 200), Description: out.Description}
		}
		out.Workflow = scom.Workflow(id, false)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.results == nil {
		s.results = map[string]cachedLookup{}
	}
	s.results[req.Key] = cachedLookup{LookupResult: out, queriedAt: at}
	return out
}

// displayDescription returns an alert's description for a page or a terminal. The result is a copy,
// so that a cached result does not keep a long description in memory.
func displayDescription(a *alert.Alert) string {
	text := redact.URLPasswords(strings.TrimSpace(a.Description))
	return strings.Clone(v1.Harmless(human.Clip(text, maxDescriptionLength)))
}
