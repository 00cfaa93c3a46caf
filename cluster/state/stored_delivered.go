package state

import (
	"encoding/binary"
	"fmt"
	"slices"

	"scomconnector/poller/alert"
)

// ShardCount is the number of shards in which a delivered map is stored.
const ShardCount = 256

// EncodeDelta encodes the changes that a Commit or Amend makes to the delivered map. Deltas may be
// replayed in order over a base that already includes them: each alert ends with its last version,
// and forgotten versions are forgotten again.
func EncodeDelta(op Op) []byte {
	c, _ := op.(Commit)
	b := appendVersions(appendVersions(appendMillis(nil, c.Forget), c.Sent), c.Handled)
	if a, ok := op.(Amend); ok {
		return appendEncoded(b, &a, (*codec).amendments)
	}
	return b
}

// amendments reads the fields of an Amend that may follow the versions in a delta or a shard.
func (r *reader) amendments() (a Amend) {
	if len(r.unread) > 0 {
		(&codec{in: r}).amendments(&a)
	}
	return a
}

// InstallDelta applies the result of EncodeDelta to the pipeline's delivered map. It does not
// update the totals, which belong to PartPipeline.
func (s *State) InstallDelta(pipeline string, content []byte) error {
	r := &reader{unread: content}
	forget := r.millis()
	versions := slices.Concat(r.versions(), r.versions())
	amended := r.amendments()
	if err := r.finishPart(); err != nil {
		return fmt.Errorf("what was delivered to %s: %w", pipeline, err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pipelines[pipeline]
	if p == nil {
		p = newPipeline()
		s.pipelines[pipeline] = p
	}
	for _, v := range versions {
		p.delivered.put(v)
	}
	p.delivered.forget(forget)
	p.delivered.amend(amended.Replaced, amended.Severities)
	return nil
}

// EncodeShard encodes one shard of the pipeline's delivered map. It returns nil if the shard is
// empty.
func (s *State) EncodeShard(pipeline string, shard uint8) []byte {
	s.mu.RLock()
	defer s.mu.RUnlock()
	p := s.pipelines[pipeline]
	if p == nil || p.delivered.shards[shard] == nil {
		return nil
	}
	lists := p.delivered.shards[shard]
	n := 0
	for _, list := range lists {
		n += len(list)
	}
	if n == 0 {
		return nil
	}

	b := binary.AppendUvarint(make([]byte, 0, 8+20*n), uint64(n))
	var prev alert.Millis
	var severities Amend
	for _, list := range lists {
		for _, e := range list {
			v := e.version()
			b = appendVersion(b, v, prev)
			prev = v.LastModified
			if e.severity() != alert.SeverityUnknown {
				severities.Severities = append(severities.Severities, alert.SeverityUpdate{ID: e.id, Severity: e.severity()})
			}
		}
	}
	if len(severities.Severities) > 0 {
		return appendEncoded(b, &severities, (*codec).amendments)
	}
	return b
}

// InstallShard adds the result of EncodeShard to the pipeline's delivered map.
func (s *State) InstallShard(pipeline string, content []byte) error {
	r := &reader{unread: content}
	list := r.versions()
	amended := r.amendments()
	if err := r.finishPart(); err != nil {
		return fmt.Errorf("what was delivered to %s: %w", pipeline, err)
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	p := s.pipelines[pipeline]
	if p == nil {
		return fmt.Errorf("what was delivered to %s: %w", pipeline, errRecord)
	}
	for _, v := range list {
		p.delivered.put(v)
	}
	p.delivered.amend(nil, amended.Severities)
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
