package etcdnode

import (
	"context"
	"slices"
	"sync"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// missingRequests holds accepted close requests that the replica lacks, because the watch has not
// delivered them yet, or etcd has lost them. After a loss, the last leader writes its replica back,
// and that replica may never have had these requests.
type missingRequests struct {
	state *state.State
	added chan struct{} // capacity 1; wakes writeMissingRequests

	mu   sync.Mutex           // guards list
	list []state.CloseRequest // in the order in which they were accepted
}

// isMissing reports whether the replica lacks the request, whether pending, parked or completed.
func (m *missingRequests) isMissing(q state.CloseRequest) bool {
	_, known := m.state.FindRequest(q)
	return !known
}

// addAccepted adds a request that etcd has just accepted, unless the replica has it.
func (m *missingRequests) addAccepted(q state.CloseRequest) {
	if !m.isMissing(q) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = append(m.list, q)
	retry.Wake(m.added)
}

// addLost adds the requests of an earlier replica that the current replica lacks, and returns their
// number. They go first, because they are older than any request that the watch never delivered.
func (m *missingRequests) addLost(oldRequests []state.CloseRequest) int {
	lost := slices.DeleteFunc(oldRequests, func(q state.CloseRequest) bool { return !m.isMissing(q) })

	m.mu.Lock()
	defer m.mu.Unlock()
	m.list = slices.Concat(lost, m.list)
	retry.Wake(m.added)
	return len(lost)
}

// oldest returns the first request that the replica still lacks, and drops the requests before it.
func (m *missingRequests) oldest() (state.CloseRequest, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ; len(m.list) > 0; m.list = m.list[1:] {
		if m.isMissing(m.list[0]) {
			return m.list[0], true
		}
	}
	m.list = nil
	return state.CloseRequest{}, false
}

// writeMissingRequests writes each missing request until the replica has it. It returns when ctx
// ends. Writing a request that etcd already has changes nothing.
func (n *Node) writeMissingRequests(ctx context.Context) {
	m := n.follower.missingRequests
	for ctx.Err() == nil {
		q, ok := m.oldest()
		if !ok {
			select {
			case <-m.added:
			case <-ctx.Done():
			}
			continue
		}

		// The request may have completed so long ago that only its tag in SCOM shows it.
		q.InDoubt = true
		q.SeenModified = 0
		_, err := n.putRequest(ctx, state.Accept{Request: q, MaxEntries: state.MaxOutbox, MaxBytes: state.MaxOutboxBytes})
		if m.isMissing(q) {
			retry.Sleep(ctx, n.cfg.retryDelay(etcdRetryDelay, err))
		}
	}
}
