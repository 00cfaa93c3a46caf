package etcdnode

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
	cluster          *keyValue
	epoch            *keyValue
	leader           *keyValue
	leaderSince      time.Time // when the current leader key was first seen
	handover         *keyValue
	commit           *keyValue
	stores           map[string]string         // pipeline -> store
	deltas           map[string]map[uint64]int // store -> sequence number -> size in bytes
	orphanStores     map[string]bool           // stores that belong to no pipeline
	localRevisions   map[int64]bool            // this node's transactions that are applied, and that the watch has yet to deliver
	vacancy          leaderVacancy             // zero while the leader key exists
	drafts           map[*draft]struct{}       // drafts that must also receive new close requests
	changed          chan struct{}             // closed and replaced when a control key or synced changes
	damageText       string                    // describes an inconsistency for an operator; empty if there is none
	lastCommitAt     time.Time                 // when a commit was last applied
	unknownKey       string                    // a key that only a later release supports, or empty
	onExternalChange func(parts []string)      // called with the externally changed keys; must not block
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
		state: state.New(), stores: map[string]string{}, deltas: map[string]map[uint64]int{}, orphanStores: map[string]bool{},
		localRevisions: map[int64]bool{}, drafts: map[*draft]struct{}{}, changed: make(chan struct{}), onExternalChange: func([]string) {},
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

// load replaces the replica's content by items, which were read at revision.
func (r *replica) load(revision int64, items []keyValue) error {
	fresh := newReplica()
	if err := fresh.fill(items); err != nil {
		return err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	vacancy := r.vacancyAfterLoad(fresh)
	r.recordLeader(r.leader, fresh.leader)
	if err := r.queueUnseenRequests(items); err != nil {
		return err
	}

	r.state.Replace(fresh.state)
	r.revision = revision
	r.synced = true
	r.cluster = fresh.cluster
	r.epoch = fresh.epoch
	r.leader = fresh.leader
	r.handover = fresh.handover
	r.commit = fresh.commit
	r.stores = fresh.stores
	r.deltas = fresh.deltas
	r.orphanStores = fresh.orphanStores
	r.damageText = fresh.damageText
	r.unknownKey = fresh.unknownKey
	r.localRevisions = map[int64]bool{}
	r.partRevision = newestPartRevision(items)
	r.vacancy = vacancy
	r.notify()
	return nil
}

// queueUnseenRequests passes to the drafts the close requests in items that the watch has not
// delivered. The caller holds r.mu.
func (r *replica) queueUnseenRequests(items []keyValue) error {
	if len(r.drafts) == 0 {
		return nil
	}
	var list []state.Stored
	for _, item := range items {
		id, ok := strings.CutPrefix(item.Key, dirOutbox)
		if !ok {
			continue
		}
		if _, known := r.state.PendingRequest(id); known {
			continue
		}
		st, err := r.toStoredPart(item, nil)
		if err != nil {
			return err
		}
		list = append(list, st)
	}

	for d := range r.drafts {
		d.queueRequests(list)
	}
	return nil
}

// vacancyAfterLoad returns the vacancy that applies once fresh is loaded. Whole terms may have
// passed since the last watch event. The caller holds r.mu.
func (r *replica) vacancyAfterLoad(fresh *replica) leaderVacancy {
	lastToken := fresh.state.Token()
	sameTerm := lastToken == r.state.Token()
	switch {
	case fresh.leader != nil:
		return leaderVacancy{}
	case r.leader == nil && !r.vacancy.since.IsZero() && sameTerm:
		return r.vacancy
	}

	v := leaderVacancy{since: time.Now(), resigned: fresh.lastTermReleased()}
	oldKey := r.leader
	if oldKey == nil {
		return v
	}
	if sameTerm || uint64(oldKey.Create) == lastToken.Term {
		v.lastLeader = decodeValue[leaderValue](oldKey)
		v.lease = oldKey.Lease
	}
	return v
}

// lastTermReleased reports whether the last term is certainly over: there was none, or its leader
// wrote the handover key when it left.
func (r *replica) lastTermReleased() bool {
	last := r.state.Token()
	switch {
	case last == state.Token{}:
		return true
	case r.handover == nil:
		return false
	case last.Epoch.Number < decodeValue[epochValue](r.epoch).Number: // the state was uploaded since, and the handover key written after it
		return true
	}
	return r.handover.Mod > int64(last.Term)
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

// newestPartRevision returns the revision of the newest change of a part.
func newestPartRevision(items []keyValue) (newest int64) {
	for _, item := range items {
		if item.Key == keyCommit || strings.HasPrefix(item.Key, dirOutbox) {
			newest = max(newest, item.Mod)
		}
	}
	return newest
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

// fill builds a new replica from all keys. It loads the pipelines first, because other keys belong
// to them.
func (r *replica) fill(items []keyValue) error {
	pipelineByStore := map[string]string{} // store -> pipeline
	expectedCounts := map[string]int{}
	for _, item := range items {
		if name, ok := strings.CutPrefix(item.Key, dirPipeline); ok {
			v, err := decodePipelineValue(item.Value)
			if err != nil {
				return fmt.Errorf("the key %s: %w", item.Key, err)
			}
			if err := r.state.Install(state.Stored{Part: state.Part{Kind: state.PartPipeline, Pipeline: name}, Content: v.content}); err != nil {
				return err
			}
			pipelineByStore[v.store] = name
			expectedCounts[name] = v.deliveredCount
			r.stores[name] = v.store
		}
	}

	// Install the close requests in the order of their creation, not of their keys. Inserting a
	// request before existing ones is expensive.
	var requests []keyValue
	for _, item := range items {
		if strings.HasPrefix(item.Key, dirOutbox) {
			requests = append(requests, item)
		} else if err := r.fillKey(item, pipelineByStore); err != nil {
			return err
		}
	}
	slices.SortFunc(requests, func(a, b keyValue) int { return cmp.Compare(a.Create, b.Create) })
	for _, item := range requests {
		if err := r.fillKey(item, pipelineByStore); err != nil {
			return err
		}
	}

	for _, item := range items {
		if strings.HasPrefix(item.Key, dirDelta) { // apply the deltas in order, on top of the complete base
			store, seq, _ := parseStoreKey(dirDelta, item.Key)
			if pipelineByStore[store] == "" {
				continue
			}
			if err := r.state.InstallDelta(pipelineByStore[store], item.Value); err != nil {
				return err
			}
			r.recordDelta(store, seq, len(item.Value))
		}
	}

	for name, want := range expectedCounts {
		if p, _ := r.state.Pipeline(name); p.Remembered != want {
			r.damageText = fmt.Sprintf("the keys of pipeline %s list %d sent alerts instead of %d: some were changed or deleted by hand; "+
				"restore etcd from a backup, or continue, in which case the missing alerts may be sent again", name, p.Remembered, want)
		}
	}
	return nil
}

func (r *replica) fillKey(item keyValue, pipelineByStore map[string]string) error {
	switch {
	case isControlKey(item.Key):
		r.setControlKey(item.Key, &item)
		return nil
	case strings.HasPrefix(item.Key, dirPipeline), strings.HasPrefix(item.Key, dirRetired):
		return nil
	case strings.HasPrefix(item.Key, dirBase), strings.HasPrefix(item.Key, dirDelta):
		dir := item.Key[:strings.IndexByte(item.Key, '/')+1]
		store, _, err := parseStoreKey(dir, item.Key)
		if err != nil {
			return fmt.Errorf("the key %s: %w", item.Key, err)
		}
		if pipelineByStore[store] == "" {
			r.orphanStores[store] = true
			return nil
		}
		if dir == dirDelta {
			return nil
		}
		return r.state.InstallShard(pipelineByStore[store], item.Value)
	}

	st, err := r.toStoredPart(item, pipelineByStore)
	if errors.Is(err, state.ErrUnknownCommand) {
		r.unknownKey = item.Key
		return nil
	}
	if err != nil {
		return err
	}
	if st.Part.Kind == state.PartParked && st.Part.Pipeline == "" {
		return nil // it belongs to an orphaned store
	}
	return r.state.Install(st)
}

// toStoredPart converts a key into a part. For a parked entry whose store has no pipeline, it
// records the store as an orphan, and leaves Part.Pipeline empty.
func (r *replica) toStoredPart(item keyValue, pipelineByStore map[string]string) (state.Stored, error) {
	p, err := state.ParsePart(item.Key)
	if err != nil {
		return state.Stored{}, err
	}
	if p.Kind == state.PartParked {
		store := p.Pipeline
		p.Pipeline = pipelineByStore[store]
		if p.Pipeline == "" {
			r.orphanStores[store] = true
		}
	}
	content := item.Value
	if content == nil {
		content = []byte{}
	}
	return state.Stored{Part: p, Content: content, Order: uint64(item.Create)}, nil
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
		json.Unmarshal(k.Value, &v) //nolint:errcheck // a value that is none reads as the zero value, which fits nobody // //nolint:errcheck // an invalid value reads as the zero value, which matches no node
	}
	return v
}
