package trace

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/trace/explain"
	"scomconnector/cmd/daemon/trace/record"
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

// unrecordedState holds a node's queued changes, which its record does not have yet.
type unrecordedState struct {
	Waiting     []explain.QueuedChange `json:"waiting"`
	MoreWaiting bool                   `json:"moreWaiting"`
}

// localUnrecorded returns this node's unrecorded state for a search.
func (t *Tracer) localUnrecorded(words []string) (state unrecordedState) {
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
	return state
}

// gatherLiveState collects the queued changes of every node. It then brings the record up to date, so
// that the record has any change that has left the queues in the meantime.
func (t *Tracer) gatherLiveState(ctx context.Context, words []string) explain.LiveState {
	ctx, cancel := context.WithTimeout(ctx, gatherTimeout)
	defer cancel()
	var live explain.LiveState
	var mu sync.Mutex // guards live
	add := func(state unrecordedState) {
		mu.Lock()
		defer mu.Unlock()
		live.Waiting = append(live.Waiting, state.Waiting...)
		live.MoreWaiting = live.MoreWaiting || state.MoreWaiting
	}

	add(t.localUnrecorded(words))
	live.Missing = t.catchUp(ctx, func(ctx context.Context, member string) error {
		state, err := unrecordedCall.Request(ctx, t.Peers, member, unrecordedRequest{words})
		add(state)
		return err
	})
	return live
}
