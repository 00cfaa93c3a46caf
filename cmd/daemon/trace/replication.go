package trace

import (
	"context"
	"slices"
	"sync"
	"time"

	"scomconnector/cluster"
	"scomconnector/cluster/rpc"
	"scomconnector/cmd/daemon/trace/history"
	"scomconnector/cmd/daemon/trace/record"
	"scomconnector/poller/kit/retry"
)

const (
	// copyInterval is how often new entries are fetched from the other nodes.
	copyInterval = 2 * time.Second
	// catchUpInterval applies while a node has more entries. It limits the rate to 2 MiB a second.
	catchUpInterval = 250 * time.Millisecond
	// maxCopyAge is the age of a copy from which a search warns that entries may be missing.
	maxCopyAge = 5 * copyInterval
	// historyCopyInterval is how often the other nodes' histories are fetched.
	historyCopyInterval = 30 * time.Second
)

const (
	recordCall  rpc.Call[copyRequest, copyResponse]  = "record"
	historyCall rpc.Call[copyRequest, history.Chunk] = "history"
)

type copyRequest struct {
	// Where to continue: an entry's number for the record, or a minute since 1970 for the history.
	After uint64 `json:"after,omitempty"`
}

// copyResponse carries a part of a node's record.
type copyResponse struct {
	Blocks      []byte `json:"blocks"`
	More        bool   `json:"more"`
	KeepsRecord bool   `json:"kept"`
}

func (r *Recorder) serveRecord(_ context.Context, req copyRequest) (copyResponse, error) {
	blocks, more := r.record.ExportFrom(req.After)
	return copyResponse{Blocks: blocks, More: more, KeepsRecord: r.record != nil}, nil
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
			more, err := r.copyRecord(ctx, m.NodeID)
			if err != nil { // unreachable; a search reports the gap
				r.Log.Debug("no copy of a record", "member", m.NodeID, "error", err)
			}
			if more {
				pause = catchUpInterval
			}
		}
	}
}

// copyRecord fetches the next part of a member's record, and reports whether there is more.
func (r *Recorder) copyRecord(ctx context.Context, member string) (more bool, err error) {
	began := time.Now()
	resp, err := recordCall.Request(ctx, r.Peers, member, copyRequest{r.record.NextNumber(member)})
	if err == nil {
		err = r.record.Import(member, resp.Blocks)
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

// staleCopies lists the nodes whose newest entries may be missing from this node's copies.
func (r *Recorder) staleCopies() []record.MissingNode {
	var stale []record.MissingNode
	for _, m := range r.otherRecordingMembers() {
		r.copies.mu.Lock()
		completeAt := r.copies.completeAt[m.NodeID]
		r.copies.mu.Unlock()
		if time.Since(completeAt) < maxCopyAge {
			continue
		}
		if completeAt.IsZero() { // no complete copy since this process started
			completeAt = r.record.NewestTime(m.NodeID)
		}
		stale = append(stale, record.MissingNode{Node: m.NodeID, After: completeAt})
	}
	return stale
}

func (r *Recorder) serveHistory(_ context.Context, req copyRequest) (history.Chunk, error) {
	return r.history.ExportFrom(uint32(req.After)), nil //nolint:gosec // a minute
}

// copyHistories copies the other nodes' histories until ctx is done.
func (r *Recorder) copyHistories(ctx context.Context) {
	for range retry.Every(ctx, historyCopyInterval) {
		for _, m := range r.Cluster.View().Members {
			for more := m.NodeID != r.Node.NodeID && m.InContact(); more && ctx.Err() == nil; {
				chunk, err := historyCall.Request(ctx, r.Peers, m.NodeID, copyRequest{uint64(r.history.NewestMinute(m.NodeID))})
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
