package daemon

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/api"
	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cmd/daemon/operator"
	"scomconnector/cmd/daemon/trace"
	"scomconnector/cmd/settings"
	"scomconnector/poller/alert"
	"scomconnector/poller/record"
)

const (
	// maxSearches run at a time, for at most searchTime each.
	maxSearches = 2
	searchTime  = 2 * time.Second
	// maxRequests bounds the waiting close requests that a search looks through, the oldest first.
	maxRequests = 1000
)

// trace says what became of alerts, from this node's record. A witness has none, and asks another node.
func (n *node) trace(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	if n.opts.Node.Role == cluster.Witness {
		return n.traceElsewhere(ctx, q)
	}
	if n.record == nil {
		return v1.Trace{}, fmt.Errorf("%w: RecordDays is 0 in its node.json", api.ErrNoRecord)
	}
	question, err := trace.Read(q, time.Now(), time.Local)
	if err != nil {
		return v1.Trace{}, fmt.Errorf("%w: %w", api.ErrQuestion, err)
	}
	select {
	case n.searches <- struct{}{}:
		defer func() { <-n.searches }()
	default:
		return v1.Trace{}, api.ErrBusy
	}
	known := n.known(ctx)
	known.Live = n.gather(ctx, question.Words())
	looking, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	return trace.Answer(question, known, func(q record.Query) record.Found {
		found := n.record.Search(looking, q)
		found.Extent.Missing = n.missing()
		return found
	}), nil
}

// traceElsewhere has the first node answer that can.
func (n *node) traceElsewhere(ctx context.Context, q v1.TraceQuery) (v1.Trace, error) {
	var others []string
	for _, m := range n.coord.View().Members {
		if m.NodeID == n.opts.Node.NodeID || m.Role == cluster.Witness {
			continue
		}
		if m.Present() {
			if t, err := ask[v1.Trace](ctx, n, m.NodeID, question{Ask: askTrace, Trace: &q}); err == nil {
				return t, nil
			}
		}
		others = append(others, m.NodeID)
	}
	return v1.Trace{}, fmt.Errorf("%w, and is a witness. Ask %s", api.ErrNoRecord, strings.Join(others, " or "))
}

func (n *node) serveTrace(ctx context.Context, q *v1.TraceQuery) ([]byte, error) {
	if q == nil {
		return nil, errors.New("the request has no question")
	}
	t, err := n.trace(ctx, *q)
	if err != nil {
		return nil, err
	}
	return json.Marshal(t)
}

// known is what the words of an answer need besides the record.
func (n *node) known(ctx context.Context) trace.Known {
	s := n.status()
	k := trace.Known{
		Group: n.live.ManagementGroup(), Away: s.NextTries, Handled: n.live.Sent, Renames: n.renames.in(n.live.ConfigHistory(), n.opts.Node.Dir),
		Parked: func(pipeline string, id alert.ID) (string, bool) { return parkedKey(n.live, pipeline, id) },
		Ask: func(id alert.ID) trace.Shown {
			q := question{Ask: askShown, Errand: operator.Errand{Key: id.String()}}
			a, err := askLeader(ctx, n, q, func(e operator.Errand) trace.Shown { return n.shown.ask(ctx, n, e.Key, false) })
			if err != nil {
				return trace.Shown{Why: "the leader cannot be asked: " + err.Error()}
			}
			return a
		},
	}
	for _, r := range n.live.Outbox(maxRequests) {
		k.Requests = append(k.Requests, requestEntry(r))
	}
	cfg, err := n.settings.Now()
	if err != nil {
		return k
	}
	k.Account, k.Repeats, k.Reconcile = account(cfg), cfg.SendRepeatCounts, cfg.ReconcileMinutes
	for _, d := range cfg.Pipelines() {
		name := d.Pipeline()
		position, _ := n.live.Pipeline(name)
		k.Destinations = append(k.Destinations, trace.Destination{
			Pipeline: name, LAM: d.Type == settings.TypeLAM, Mapped: d.Mapping["signature"] != "", Groups: d.Groups, Selection: d.Selection(),
			Cursor: position.Cursor, Floor: position.Floor,
			Behind: slices.ContainsFunc(s.Pipelines, func(p v1.Pipeline) bool { return p.Name == name && p.Flow.Waiting > 0 && p.Flow.MoreWaiting }),
		})
	}
	return k
}

// account is with what SCOM is read; empty: the service's own, or not the same on all servers.
func account(cfg *settings.Cluster) string {
	if len(cfg.ScomServers) == 0 || cfg.ScomServers[0].UserId == "" {
		return ""
	}
	s := cfg.ScomServers[0]
	for _, other := range cfg.ScomServers {
		if other.UserId != s.UserId || other.Domain != s.Domain {
			return ""
		}
	}
	return strings.TrimPrefix(cmp.Or(s.Domain, "")+`\`+s.UserId, `\`)
}

const (
	// askAgain is how soon SCOM is asked for another alert that somebody searches, keepShown how long its answer is kept.
	askAgain  = 5 * time.Second
	keepShown = time.Minute
)

// shown asks SCOM for alerts that the record does not have. Searching needs no right to change anything, so it
// must cost SCOM little. The zero value is ready.
type shown struct {
	mu    sync.Mutex // guards what follows
	asked time.Time
	known map[string]answer
}

type answer struct {
	trace.Shown
	at time.Time
}

// ask answers from memory, or from SCOM. now is for people who may change things: SCOM is asked at once.
func (s *shown) ask(ctx context.Context, n *node, key string, now bool) trace.Shown {
	id, err := alert.ParseID(key)
	f := n.currentFeed()
	switch {
	case err != nil:
		return trace.Shown{Why: err.Error()}
	case f == nil || !n.coord.View().Leading:
		return trace.Shown{Why: "the node that was asked does not read SCOM at present"}
	case len(n.refusedAccounts()) > 0:
		return trace.Shown{Why: "SCOM refuses the log-on, and another one could lock the account"}
	}
	at := time.Now()
	s.mu.Lock()
	for other, a := range s.known {
		if now || at.Sub(a.at) >= keepShown {
			delete(s.known, other)
		}
	}
	a, known := s.known[key]
	soon := !now && !s.asked.IsZero() && at.Sub(s.asked) < askAgain
	if !known && !soon {
		s.asked = at
	}
	s.mu.Unlock()
	switch {
	case known:
		return a.Shown
	case soon:
		return trace.Shown{Why: "SCOM was asked for an alert less than 5 seconds ago; try again"}
	}
	ctx, cancel := context.WithTimeout(ctx, askTime-time.Second)
	defer cancel()
	out := trace.Shown{Known: true}
	if _, err := f.scom.Poll(ctx, alert.Query{IDs: []alert.ID{id}}, func(row alert.Row) error {
		out.Found = out.Found || row.ID == id
		if row.ID == id && row.Alert != nil {
			out.Version, out.Facts = row.Alert.Version(), factsOf(row.Alert)
		}
		return nil
	}); err != nil {
		return trace.Shown{Why: "asking SCOM failed: " + v1.Clip(err.Error(), 200)}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.known == nil {
		s.known = map[string]answer{}
	}
	s.known[key] = answer{out, at}
	return out
}
