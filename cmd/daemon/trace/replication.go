package trace

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/trace/history"
	"scomconnector/cmd/daemon/trace/journal"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/kit/retry"
)

const (
	// copyInterval is how often new entries are fetched from the other nodes.
	copyInterval = 2 * time.Second
	// catchUpInterval applies while a node has more entries. It limits the rate to 2 MiB a second.
	catchUpInterval = 250 * time.Millisecond
	// historyCopyInterval is how often the other nodes' histories are fetched.
	historyCopyInterval = 30 * time.Second
)

const (
	recordsCall rpc.Call[recordsRequest, recordsResponse] = "records"
	historyCall rpc.Call[historyRequest, history.Chunk]   = "history"
)

// recordsRequest asks for the entries that a node lacks.
type recordsRequest struct {
	Held    map[string]record.Holdings `json:"held"`            // by the names in Recorder.records
	Flushes bool                       `json:"flush,omitempty"` // includes the entries that are not saved yet
}

type recordsResponse struct {
	Parts map[string][]record.Part `json:"parts"`
	More  bool                     `json:"more"`
}

type historyRequest struct {
	After uint64 `json:"after,omitempty"` // the minute since 1970 at which to continue
}

func (r *Recorder) serveRecords(ctx context.Context, req recordsRequest) (recordsResponse, error) {
	if r.record == nil {
		return recordsResponse{}, errRecordOff
	}
	if req.Flushes {
		if err := r.flush(ctx); err != nil {
			return recordsResponse{}, err
		}
	}

	resp := recordsResponse{Parts: map[string][]record.Part{}}
	room := record.MaxExportBytes
	for _, name := range slices.Sorted(maps.Keys(r.records)) {
		resp.Parts[name], resp.More = r.records[name].Export(req.Held[name], &room)
		if resp.More {
			break
		}
	}
	return resp, nil
}

func (r *Recorder) flush(ctx context.Context) (err error) {
	for _, rec := range r.records {
		err = cmp.Or(err, rec.Flush(ctx))
	}
	return err
}

// copyProgress tracks when the copy of each other node's record was last complete. The zero value
// is ready to use.
type copyProgress struct {
	mu         sync.Mutex           // guards completeAt
	completeAt map[string]time.Time // by NodeID
}

// copyRecords copies the other nodes' records until ctx is done, so that their entries can still be
// searched when a node is lost.
func (r *Recorder) copyRecords(ctx context.Context) {
	if r.record == nil {
		return
	}
	for pause := copyInterval; retry.Sleep(ctx, pause); {
		pause = copyInterval
		for _, m := range r.otherRecordingMembers() {
			if !m.InContact() {
				continue
			}
			more, err := r.copyRecord(ctx, m.NodeID, false)
			if err != nil { // unreachable; a search reports the gap
				r.Log.Debug("no copy of a record", "member", m.NodeID, "error", err)
			}
			if more {
				pause = catchUpInterval
			}
		}
	}
}

// copyRecord fetches the next entries that a member has, and reports whether there are more.
func (r *Recorder) copyRecord(ctx context.Context, member string, flushes bool) (more bool, err error) {
	began := time.Now()
	req := recordsRequest{Held: map[string]record.Holdings{}, Flushes: flushes}
	for name, rec := range r.records {
		req.Held[name] = rec.Holdings()
	}
	resp, err := recordsCall.Request(ctx, r.Peers, member, req)
	for name, rec := range r.records {
		for _, part := range resp.Parts[name] {
			err = cmp.Or(err, rec.Import(part))
		}
	}
	if len(resp.Parts[journal.ActionsShelf]) > 0 {
		r.hasNewActions.Store(true)
	}
	if err != nil || resp.More {
		return err == nil, err
	}

	r.copies.mu.Lock()
	defer r.copies.mu.Unlock()
	if r.copies.completeAt == nil {
		r.copies.completeAt = map[string]time.Time{}
	}
	r.copies.completeAt[member] = began
	return false, nil
}

// otherRecordingMembers returns the other members, except witnesses, which keep no record.
func (r *Recorder) otherRecordingMembers() []cluster.MemberView {
	members := slices.Clone(r.Cluster.View().Members)
	return slices.DeleteFunc(members, func(m cluster.MemberView) bool {
		return m.NodeID == r.Node.NodeID || m.Role == cluster.Witness
	})
}

// catchUp brings this node's records up to date for a reader, and returns the nodes whose newest
// entries are missing nevertheless. If first is not nil, it is called for each member beforehand.
func (r *Recorder) catchUp(ctx context.Context, first func(ctx context.Context, member string) error) []record.MissingNode {
	var mu sync.Mutex // guards missing
	var missing []record.MissingNode
	addMissing := func(node string) {
		mu.Lock()
		defer mu.Unlock()
		missing = append(missing, record.MissingNode{Node: node, After: r.completeUntil(node)})
	}

	var wg sync.WaitGroup
	for _, m := range r.otherRecordingMembers() {
		wg.Go(func() {
			var err error
			if !m.InContact() {
				err = errNoContact
			} else if first != nil {
				err = first(ctx, m.NodeID)
			}
			for more := true; more && err == nil; {
				more, err = r.copyRecord(ctx, m.NodeID, true)
			}
			if err != nil {
				addMissing(m.NodeID)
			}
		})
	}
	if r.flush(ctx) != nil {
		addMissing(r.Node.NodeID)
	}
	wg.Wait()
	slices.SortFunc(missing, func(a, b record.MissingNode) int { return cmp.Compare(a.Node, b.Node) })
	return missing
}

var errNoContact = errors.New("no contact")

// completeUntil returns the time up to which this node has all entries of a node.
func (r *Recorder) completeUntil(node string) time.Time {
	r.copies.mu.Lock()
	defer r.copies.mu.Unlock()
	if at, known := r.copies.completeAt[node]; known {
		return at
	}
	return r.record.NewestTime(node) // there was no complete copy since this process started
}

func (r *Recorder) serveHistory(_ context.Context, req historyRequest) (history.Chunk, error) {
	return r.history.ExportFrom(uint32(req.After)), nil //nolint:gosec // a minute
}

// copyHistories copies the other nodes' histories until ctx is done.
func (r *Recorder) copyHistories(ctx context.Context) {
	for range retry.Every(ctx, historyCopyInterval) {
		for _, m := range r.Cluster.View().Members {
			for more := m.NodeID != r.Node.NodeID && m.InContact(); more && ctx.Err() == nil; {
				chunk, err := historyCall.Request(ctx, r.Peers, m.NodeID, historyRequest{uint64(r.history.NewestMinute(m.NodeID))})
				if err == nil {
					err = r.history.Import(m.NodeID, chunk, time.Now())
				}
				more = chunk.More
				if err != nil { // unreachable
					r.Log.Debug("no copy of a history", "member", m.NodeID, "error", err)
					break
				}
			}
		}
	}
}
