package etcdnode

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/state"
)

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
		// The state was uploaded since, and the handover key written after it.
	case last.Epoch.Number < decodeValue[epochValue](r.epoch).Number:
		return true
	}
	return r.handover.Mod > int64(last.Term)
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
			if err := r.state.Install(state.Stored{
				Part:    state.Part{Kind: state.PartPipeline, Pipeline: name},
				Content: v.content,
			}); err != nil {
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
				"restore etcd from a backup, or continue, in which case the missing alerts may be sent again",
				name, p.Remembered, want)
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
