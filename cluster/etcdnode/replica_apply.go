package etcdnode

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/cluster/state"
)

// apply applies events from the watch, one revision at a time. If reload is true, the caller must
// read all keys again instead.
func (r *replica) apply(events []watchEvent) (reload bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for len(events) > 0 {
		n := 1
		for n < len(events) && events[n].Mod == events[0].Mod {
			n++
		}
		if events[0].Mod > r.revision {
			if reload, err := r.applyRevision(events[:n]); reload || err != nil {
				return reload, err
			}
			r.revision = events[0].Mod
		}
		events = events[n:]
	}
	return false, nil
}

// applyRevision applies the events of one revision. The caller holds r.mu.
func (r *replica) applyRevision(events []watchEvent) (reload bool, err error) {
	rev := events[0].Mod
	oldLeader := r.leader
	controlKeyChanged := false
	byLeader := r.localRevisions[rev] ||
		slices.ContainsFunc(events, func(e watchEvent) bool { return e.Key == keyCommit && !e.Deleted })

	for i := range events {
		e := &events[i]
		isClusterOrEpoch := e.Key == keyCluster || e.Key == keyEpoch
		if !byLeader && isClusterOrEpoch {
			continue // an external change
		}
		if e.Key == keyCommit && e.Mod < modRevision(r.commit) {
			continue // this node has committed since, and must notice if etcd loses that commit
		}
		if isControlKey(e.Key) {
			controlKeyChanged = true
			v := &e.keyValue
			if e.Deleted {
				v = nil
			}
			r.setControlKey(e.Key, v)
		}
	}

	if controlKeyChanged {
		r.recordLeader(oldLeader, r.leader)
		r.recordVacancy(oldLeader, rev)
		r.notify()
	}

	if r.localRevisions[rev] {
		delete(r.localRevisions, rev)
		return false, nil
	}
	if byLeader && slices.ContainsFunc(events, func(e watchEvent) bool { return e.Key == keyCluster && !e.Deleted }) {
		// Another node has uploaded the whole state. Its earlier transactions looked like external
		// changes, and were not applied.
		return true, nil
	}
	return r.applyParts(events, byLeader)
}

// applyParts applies the parts that another node has changed, and reports external changes. The
// caller holds r.mu.
func (r *replica) applyParts(events []watchEvent, byLeader bool) (reload bool, err error) {
	var list []state.Stored
	var externalKeys []string
	for i := range events {
		e := &events[i]
		isExternalControlKey := !byLeader && (e.Key == keyCluster || e.Key == keyEpoch)
		if isControlKey(e.Key) && !isExternalControlKey {
			continue
		}
		isNewRequest := strings.HasPrefix(e.Key, dirOutbox) && !e.Deleted && e.Create == e.Mod
		if !byLeader && !isNewRequest {
			externalKeys = append(externalKeys, e.Key)
			continue
		}
		mustReload, err := r.applyPart(e, &list)
		if mustReload || err != nil {
			return mustReload, err
		}
	}

	if len(externalKeys) > 0 {
		r.onExternalChange(externalKeys)
	}

	if err := r.state.Install(list...); err != nil {
		return false, err
	}
	for d := range r.drafts {
		d.queueRequests(list)
	}
	if byLeader || len(list) > 0 {
		r.partRevision = max(r.partRevision, events[0].Mod) // a later local commit may already be applied
	}
	if byLeader {
		r.lastCommitAt = time.Now()
	}
	return false, nil
}

// applyPart applies a delta directly, and appends any other changed part to list. The caller holds
// r.mu.
func (r *replica) applyPart(e *watchEvent, list *[]state.Stored) (reload bool, err error) {
	switch {
	case strings.HasPrefix(e.Key, dirBase):
		return false, nil // a base only contains deltas that were already applied
	case strings.HasPrefix(e.Key, dirDelta):
		store, seq, err := parseStoreKey(dirDelta, e.Key)
		if err != nil {
			return false, err
		}
		if e.Deleted {
			delete(r.deltas[store], seq)
			return false, nil
		}
		name := pipelineOf(r.stores, store)
		if name == "" {
			return true, nil // its pipeline is new
		}
		r.recordDelta(store, seq, len(e.Value))
		return false, r.state.InstallDelta(name, e.Value)
	case strings.HasPrefix(e.Key, dirPipeline):
		return r.applyPipeline(e, list)
	}

	p, err := state.ParsePart(e.Key)
	if errors.Is(err, state.ErrUnknownCommand) {
		return false, nil // a key of a later release
	}
	if err != nil {
		return false, err
	}
	if p.Kind == state.PartParked {
		p.Pipeline = pipelineOf(r.stores, p.Pipeline)
		if p.Pipeline == "" {
			return false, nil // its pipeline is being rewritten, or was dropped
		}
	}

	st := state.Stored{Part: p, Order: uint64(e.Create)}
	if !e.Deleted {
		st.Content = e.Value
		if st.Content == nil {
			st.Content = []byte{}
		}
	}
	*list = append(*list, st)
	return false, nil
}

func (r *replica) applyPipeline(e *watchEvent, list *[]state.Stored) (reload bool, err error) {
	name := strings.TrimPrefix(e.Key, dirPipeline)
	part := state.Part{Kind: state.PartPipeline, Pipeline: name}
	if e.Deleted {
		delete(r.deltas, r.stores[name])
		delete(r.stores, name)
		*list = append(*list, state.Stored{Part: part})
		return false, nil
	}
	v, err := decodePipelineValue(e.Value)
	if err != nil {
		return false, fmt.Errorf("the key %s: %w", e.Key, err)
	}
	if r.stores[name] == "" && v.store == name {
		r.stores[name] = name // a new pipeline; the watch delivers all its keys
	}
	if r.stores[name] != v.store {
		return true, nil // rewritten by another node
	}
	*list = append(*list, state.Stored{Part: part, Content: v.content})
	return false, nil
}

// pipelineOf returns the name of the pipeline that uses store, or "".
func pipelineOf(stores map[string]string, store string) string {
	for name, s := range stores {
		if s == store {
			return name
		}
	}
	return ""
}

// recordLeader updates leaderSince if the leader key belongs to a new term.
func (r *replica) recordLeader(before, after *keyValue) {
	if after == nil {
		return
	}
	if before == nil || before.Create != after.Create || !bytes.Equal(before.Value, after.Value) {
		r.leaderSince = time.Now()
	}
}

// recordVacancy updates r.vacancy after revision rev. before is the previous leader key.
func (r *replica) recordVacancy(before *keyValue, rev int64) {
	switch {
	case r.leader != nil:
		r.vacancy = leaderVacancy{}
	case before != nil:
		r.vacancy = leaderVacancy{
			since:      time.Now(),
			resigned:   r.handover != nil && r.handover.Mod == rev,
			lastLeader: decodeValue[leaderValue](before),
			lease:      leaseOf(before),
		}
	}
}

// applyLocalCommit calls install, under r.mu, for this node's own transaction, which etcd has
// committed at rev. install's argument is false if the watch has already applied the transaction.
//
// reused means that the watch has passed rev without delivering the transaction, which shows that
// etcd was restored.
func (r *replica) applyLocalCommit(
	rev int64, commit *keyValue, install func(unapplied bool) error,
) (reused bool, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	reused = rev <= r.revision && r.commit != nil && r.commit.Mod < rev
	unapplied := rev > r.revision || reused
	if unapplied {
		r.localRevisions[rev] = true
		r.commit = commit
		r.partRevision = rev
		r.lastCommitAt = time.Now()
	}
	return reused, install(unapplied)
}
