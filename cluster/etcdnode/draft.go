package etcdnode

import (
	"maps"
	"sync"

	"scomconnector/cluster/state"
)

// newDraft returns a draft of the state, which gets the requests from then on, and the number of
// each store's last delta.
func (r *replica) newDraft() (*draft, map[string]uint64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	c, err := r.state.Clone()
	if err != nil {
		return nil, nil, err
	}
	last := map[string]uint64{}
	for store, seqs := range r.deltas {
		for seq := range seqs {
			last[store] = max(last[store], seq)
		}
	}
	d := &draft{state: c, stores: maps.Clone(r.stores), commit: r.commit}
	r.drafts[d] = struct{}{}
	return d, last, nil
}

func (r *replica) dropDraft(d *draft) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.drafts, d)
}

// draft is the state as the leader makes it, a step ahead of what etcd holds: a command is applied
// to it first, which shows what is to be written. Only the goroutine that writes reads it. When a
// transaction fails the term is over, and the draft is dropped.
type draft struct {
	state  *state.State
	stores map[string]string // pipeline -> store
	commit *keyValue         // the last transaction's

	mu     sync.Mutex // guards what follows
	queued []state.Stored
}

func (d *draft) learn(list []state.Stored) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queued = append(d.queued, requests(list)...)
}

// catchUp adds what other nodes have written.
func (d *draft) catchUp() error {
	d.mu.Lock()
	list := d.queued
	d.queued = nil
	d.mu.Unlock()
	return d.state.Install(list...)
}
