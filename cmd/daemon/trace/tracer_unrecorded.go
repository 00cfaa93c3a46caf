package trace

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

const (
	// gatherTimeout is how long a search waits for the other nodes and for the disk. Together with
	// searchTimeout it stays below rpc.Timeout.
	gatherTimeout = 1500 * time.Millisecond
	// maxWaiting limits the queued changes in a response between nodes.
	maxWaiting = 300
	// maxTitlePartLength limits the host, the name and the object of each of those changes.
	maxTitlePartLength = 200
)

const unrecordedCall rpc.Call[unrecordedRequest, unrecordedState] = "unrecorded"

type unrecordedRequest struct {
	Words []string `json:"words,omitempty"` // the search terms
}

// unrecordedState holds a node's posts and queued changes, which its record does not have yet.
type unrecordedState struct {
	Posts       []explain.Post         `json:"posts"`
	Waiting     []explain.QueuedChange `json:"waiting"`
	MoreWaiting bool                   `json:"moreWaiting"`
	// CompleteFor is how long the record and Posts have been free of gaps. It is zero, or nearly
	// so, if they have a gap now. It is a duration so that the nodes' clocks need not agree.
	CompleteFor time.Duration `json:"complete"`
	SCOMAhead   time.Duration `json:"ahead"` // the most that SCOM's clock has been ahead of this node's
}

// localUnrecorded returns this node's unrecorded state for a search. It flushes the record last, so
// that the record has any change that left the queues in the meantime.
func (t *Tracer) localUnrecorded(ctx context.Context, words []string) unrecordedState {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()

	state := unrecordedState{SCOMAhead: t.delivery.SCOMAhead()}
	query := record.Query{Words: words}
	running, done := t.delivery.AcquirePipelines()
	for _, p := range running {
		status := p.Status()
		waiting := p.Waiting()
		queued := len(waiting)
		for _, c := range status.Lookups.Waiting {
			waiting = append(waiting, *c)
		}
		for i, c := range waiting {
			if query.Matches(&record.Entry{Change: c}) {
				c.Host = human.Clip(c.Host, maxTitlePartLength)
				c.Name = human.Clip(c.Name, maxTitlePartLength)
				c.Object = human.Clip(c.Object, maxTitlePartLength)
				state.Waiting = append(state.Waiting, explain.QueuedChange{
					Pipeline:     status.Name,
					Version:      c.Version,
					Facts:        c.Facts,
					AwaitsLookup: i >= queued,
				})
			}
		}
	}
	done()

	slices.SortFunc(state.Waiting, func(a, b explain.QueuedChange) int {
		return cmp.Or(cmp.Compare(a.Version.LastModified, b.Version.LastModified),
			slices.Compare(a.Version.ID[:], b.Version.ID[:]))
	})
	state.MoreWaiting = len(state.Waiting) > maxWaiting
	if state.MoreWaiting {
		state.Waiting = state.Waiting[:maxWaiting]
	}

	id, err := alert.ParseID(strings.Join(words, " "))
	if err != nil {
		id = alert.ID{}
	}
	var postsCompleteSince time.Time
	state.Posts, postsCompleteSince = t.posts.list(id)
	state.CompleteFor = min(time.Since(t.record.Flush(ctx)), time.Since(postsCompleteSince))
	return state
}

// gatherLiveState collects the unrecorded state of every node that may have delivered, and brings
// the copies of their records up to date.
func (t *Tracer) gatherLiveState(ctx context.Context, words []string) explain.LiveState {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	var live explain.LiveState
	var mu sync.Mutex // guards live
	add := func(node string, state unrecordedState) {
		mu.Lock()
		defer mu.Unlock()
		live.Posts = append(live.Posts, state.Posts...)
		live.Waiting = append(live.Waiting, state.Waiting...)
		live.MoreWaiting = live.MoreWaiting || state.MoreWaiting
		live.SCOMAhead = max(live.SCOMAhead, state.SCOMAhead)
		gap := explain.Gap{Node: node}
		if state.CompleteFor > 0 {
			gap.Until = time.Now().Add(-state.CompleteFor)
		}
		live.Gaps = append(live.Gaps, gap)
	}

	var wg sync.WaitGroup
	for _, m := range t.otherRecordingMembers() {
		if !m.InContact() {
			add(m.NodeID, unrecordedState{})
			continue
		}
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, gatherTimeout*2/3) // the rest is for this node's disk
			defer cancel()
			state, err := unrecordedCall.Request(ctx, t.Peers, m.NodeID, unrecordedRequest{words})
			for more := true; more && err == nil; {
				more, err = t.copyRecord(ctx, m.NodeID)
			}
			if err != nil {
				state.CompleteFor = 0
			}
			add(m.NodeID, state)
		})
	}
	wg.Wait()

	add(t.Node.NodeID, t.localUnrecorded(ctx, words))
	slices.SortFunc(live.Gaps, func(a, b explain.Gap) int { return cmp.Compare(a.Node, b.Node) })
	return live
}
