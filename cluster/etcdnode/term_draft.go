package etcdnode

import (
	"maps"
	"sync"

	"scomconnector/cluster/state"
)

// newDraft returns a draft of the state, and the sequence number of each store's last delta. The
// draft receives new close requests until dropDraft.
func (r *replica) newDraft() (*draft, map[string]uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	clone, err := r.state.Clone()
	if err != nil {
		return nil, nil, err
	}

	lastDeltaSeq := map[string]uint64{}
	for store, seqs := range r.deltas {
		for seq := range seqs {
			lastDeltaSeq[store] = max(lastDeltaSeq[store], seq)
		}
	}

	d := &draft{state: clone, stores: maps.Clone(r.stores), commit: r.commit}
	r.drafts[d] = struct{}{}
	return d, lastDeltaSeq, nil
}

func (r *replica) dropDraft(d *draft) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.drafts, d)
}

// draft is the leader's working copy of the state, one step ahead of etcd. A command is applied to
// the draft first, which yields the parts to write. Only the writer goroutine reads it. If a
// transaction fails, the term ends and the draft is dropped.
type draft struct {
	state  *state.State
	stores map[string]string // pipeline -> store
	commit *keyValue         // the commit key, as of the last transaction

	mu     sync.Mutex     // guards the fields below
	queued []state.Stored // close requests from the watch, not yet in state
}

// queueRequests queues the pending close requests in list for catchUp.
func (d *draft) queueRequests(list []state.Stored) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queued = append(d.queued, pendingRequestParts(list)...)
}

// catchUp installs the queued close requests.
func (d *draft) catchUp() error {
	d.mu.Lock()
	list := d.queued
	d.queued = nil
	d.mu.Unlock()
	return d.state.Install(list...)
}
