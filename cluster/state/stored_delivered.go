package state

import (
	"cmp"
	"fmt"

	"scomconnector/poller/ledger"
)

// ShardCount is the number of shards in which a delivered map is stored.
const ShardCount = 256

// A delta and a shard begin with the empty lists of the format of 0.7.0. Only the bytes that follow
// those lists tell the two formats apart.
const (
	deltaPrefix = "\x00\x00\x00\x00\x00"
	shardPrefix = "\x00\x00\x00"
)

// EncodeDelta encodes the changes that a Commit makes to the delivered map. Deltas may be replayed in
// order over a base that already includes them: each alert ends with its last version, and forgotten
// versions are forgotten again.
func EncodeDelta(op Op) []byte {
	c, _ := op.(Commit)
	return appendEncoded([]byte(deltaPrefix), &c, (*codec).mapChanges)
}

// InstallDelta applies the result of EncodeDelta to the pipeline's delivered map, and creates the
// pipeline if necessary. It does not update the totals, which belong to PartPipeline.
func (s *State) InstallDelta(pipeline string, content []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	f := &codec{in: &reader{unread: content}}
	p := cmp.Or(s.pipelines[pipeline], newPipeline())
	if err := p.delivered.install(f, f.oldMapChanges(f.in.millis(), 2)); err != nil {
		return fmt.Errorf("what was delivered to %s: %w", pipeline, err)
	}
	s.pipelines[pipeline] = p
	return nil
}

// install records the changes in the old format that were read from f, and those that follow them.
// After an error it has changed nothing.
func (d *deliveredMap) install(f *codec, changes []Commit) error {
	if len(f.in.unread) > 0 {
		changes = make([]Commit, 1)
		f.mapChanges(&changes[0])
	}
	if err := f.in.finishPart(); err != nil {
		return err
	}
	for i := range changes {
		d.record(&changes[i])
	}
	return nil
}

// EncodeShard encodes one shard of the pipeline's delivered map. It returns nil if the shard is
// empty.
func (s *State) EncodeShard(pipeline string, shard uint8) []byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.pipelines.get(pipeline).delivered.shards.appendShard([]byte(shardPrefix), shard, new(Commit))
}

// appendShard appends the entries of a shard to dst. It returns nil if there are none. It overwrites
// c, whose lists a snapshot reuses for all shards.
func (a *shards) appendShard(dst []byte, shard uint8, c *Commit) []byte {
	*c = Commit{Forget: minMillis, Handled: c.Handled[:0], Baselines: c.Baselines[:0]}
	for i := range slicesPerShard {
		list := a.slice(int(shard)*slicesPerShard + i)
		for j, packed := range list.entries {
			e := list.at(j)
			if e.Last.Exists() {
				c.Handled = append(c.Handled, e.Last)
			}
			if e.Baseline.Kind != ledger.NoBaseline {
				c.Baselines = append(c.Baselines, ledger.BaselineUpdate{ID: packed.id, Baseline: e.Baseline})
			}
		}
	}
	if len(c.Handled)+len(c.Baselines) == 0 {
		return nil
	}
	return appendEncoded(dst, c, (*codec).mapChanges)
}

// InstallShard adds the result of EncodeShard to the pipeline's delivered map.
func (s *State) InstallShard(pipeline string, content []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	err := errRecord
	if p := s.pipelines[pipeline]; p != nil {
		f := &codec{in: &reader{unread: content}}
		err = p.delivered.install(f, f.oldMapChanges(minMillis, 1))
	}
	if err != nil {
		return fmt.Errorf("what was delivered to %s: %w", pipeline, err)
	}
	return nil
}

// DropPipeline removes the pipeline and all its data, so that it can be installed afresh.
func (s *State) DropPipeline(pipeline string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.pipelines, pipeline)
}

// Clone returns a deep copy. It goes through the stored parts, so that the copy's requests keep
// their sequence numbers.
func (s *State) Clone() (*State, error) {
	clone := New()
	for _, p := range s.StoredParts() {
		if err := clone.Install(s.ExportPart(p)); err != nil {
			return nil, err
		}
	}
	for _, info := range s.Pipelines() {
		for shard := range ShardCount {
			if b := s.EncodeShard(info.Name, uint8(shard)); b != nil {
				if err := clone.InstallShard(info.Name, b); err != nil {
					return nil, err
				}
			}
		}
	}
	return clone, nil
}

// Replace replaces the state by other, which must not be used afterwards.
func (s *State) Replace(other *State) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.replaceContents(other.contents)
}

// replaceContents wakes all waiters, because anything may have changed. The caller holds s.mu.
func (s *State) replaceContents(c contents) {
	s.contents = c
	s.outboxNotifier.notify()
	s.pipelineSetupNotifier.notify()
	s.sendRequestNotifier.notify()
}
