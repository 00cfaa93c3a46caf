package etcdnode

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// replica is this node's copy of the data in etcd. It is loaded by a read of all keys, and kept up
// to date by the watch. A leader applies its own transactions as soon as etcd has responded, and
// the watch then skips them. The state may be read at any time, without mu.
type replica struct {
	state *state.State

	mu sync.Mutex // guards all below, and writing to state
	// revision is the revision up to which all changes are applied. It is 0 before the first load.
	revision     int64
	synced       bool  // the watch is running
	partRevision int64 // revision of the newest change of a part
	// The control keys. Each is nil if it does not exist.
	cluster      *keyValue
	epoch        *keyValue
	leader       *keyValue
	leaderSince  time.Time // when the current leader key was first seen
	handover     *keyValue
	commit       *keyValue
	stores       map[string]string         // pipeline -> store
	deltas       map[string]map[uint64]int // store -> sequence number -> size in bytes
	orphanStores map[string]bool           // stores that belong to no pipeline
	// This node's transactions that are applied, and that the watch has yet to deliver.
	localRevisions   map[int64]bool
	vacancy          leaderVacancy       // zero while the leader key exists
	drafts           map[*draft]struct{} // drafts that must also receive new close requests
	changed          chan struct{}       // closed and replaced when a control key or synced changes
	damageText       string              // describes an inconsistency for an operator; empty if there is none
	lastCommitAt     time.Time           // when a commit was last applied
	unknownKey       string              // a key that only a later release supports, or empty
	onExternalChange func(keys []string) // called with the externally changed keys; must not block
}

// leaderVacancy describes a period without a leader key.
type leaderVacancy struct {
	since      time.Time
	resigned   bool // the leader deleted the key itself
	lastLeader leaderValue
	lease      int64 // lease of the deleted key; 0 unless this node saw the key of the last term
}

func newReplica() *replica {
	return &replica{
		state:            state.New(),
		stores:           map[string]string{},
		deltas:           map[string]map[uint64]int{},
		orphanStores:     map[string]bool{},
		localRevisions:   map[int64]bool{},
		drafts:           map[*draft]struct{}{},
		changed:          make(chan struct{}),
		onExternalChange: func([]string) {},
	}
}

// controlKeys is a snapshot of the replica's control keys and its progress. The fields are those of
// replica.
type controlKeys struct {
	revision, partRevision                   int64
	synced                                   bool
	cluster, epoch, leader, handover, commit *keyValue
	leaderSince                              time.Time
	vacancy                                  leaderVacancy
	changed                                  <-chan struct{}
}

func (r *replica) controlKeys() controlKeys {
	r.mu.Lock()
	defer r.mu.Unlock()
	return controlKeys{
		revision:     r.revision,
		partRevision: r.partRevision,
		synced:       r.synced,
		cluster:      r.cluster,
		epoch:        r.epoch,
		leader:       r.leader,
		handover:     r.handover,
		commit:       r.commit,
		leaderSince:  r.leaderSince,
		vacancy:      r.vacancy,
		changed:      r.changed,
	}
}

// notify wakes the waiters on r.changed. The caller holds r.mu.
func (r *replica) notify() {
	close(r.changed)
	r.changed = make(chan struct{})
}

// markUnsynced records that the watch has ended, so that the replica may be stale.
func (r *replica) markUnsynced() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.synced = false
	r.notify()
}

// hasState reports whether the replica holds a cluster's state.
func (r *replica) hasState() bool { return r.state.ClusterID() != "" }

// damage describes an inconsistency in the loaded keys. It returns "" if there is none.
func (r *replica) damage() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.damageText
}

// lastCommit returns when a commit was last applied.
func (r *replica) lastCommit() time.Time {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.lastCommitAt
}

// awaitSynced waits until the replica includes rev and the watch is running, or until ctx ends.
func (r *replica) awaitSynced(ctx context.Context, rev int64) error {
	for {
		k := r.controlKeys()
		if k.revision >= rev && k.synced {
			return nil
		}
		if !retry.Sleep(ctx, 10*time.Millisecond, k.changed) {
			return ctx.Err()
		}
	}
}

func modRevision(k *keyValue) int64 {
	if k == nil {
		return 0
	}
	return k.Mod
}

func leaseOf(k *keyValue) int64 {
	if k == nil {
		return 0
	}
	return k.Lease
}

func (r *replica) setControlKey(key string, v *keyValue) {
	switch key {
	case keyCluster:
		r.cluster = v
	case keyEpoch:
		r.epoch = v
	case keyLeader:
		r.leader = v
	case keyHandover:
		r.handover = v
	case keyCommit:
		r.commit = v
	}
}

func (r *replica) recordDelta(store string, seq uint64, size int) {
	if r.deltas[store] == nil {
		r.deltas[store] = map[uint64]int{}
	}
	r.deltas[store][seq] = size
}

// decodeValue decodes the JSON value of k, which may be nil.
func decodeValue[T any](k *keyValue) (v T) {
	if k != nil {
		json.Unmarshal(k.Value, &v) //nolint:errcheck // an invalid value reads as the zero value, which matches no node
	}
	return v
}
