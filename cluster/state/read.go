package state

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// LeaderChange records the start of a term.
type LeaderChange struct {
	At     time.Time
	Node   string
	Token  Token
	Cause  string // a cluster.Cause
	Reason string // for operators
}

// Totals are counters over the whole life of the cluster.
type Totals struct {
	Accepted uint64 // alert versions that destinations have accepted
	Parked   uint64 // entries ever parked
}

// PipelineInfo summarises the state of one pipeline.
type PipelineInfo struct {
	Name          string
	Started       bool // the first read is complete
	Cursor        alert.Millis
	Floor         alert.Millis
	EvaluatedUpTo alert.Millis // see pipeline.Position
	Rewinds       uint64       // number of rewinds; see Commit.Rewinds
	Accepted      uint64       // versions that the destination has ever accepted
	ParkedEver    uint64
	ParkedNow     int
	Remembered    int          // entries in the delivered map
	Raised        []string     // kinds of the raised alarms, sorted; read only
	Unconfirmed   []string     // likewise, of the alarms whose raise or clear may not have arrived
	Flags         ledger.Flags // its lists are read only
	RemovedAt     time.Time    // zero while the settings define the pipeline
}

// OpenAlarms returns the kinds of the alarms that may be open at the destination.
func (p PipelineInfo) OpenAlarms() []string { return ledger.Union(p.Raised, p.Unconfirmed) }

// ActivePipelines lists the pipelines that are not removed.
func (s *State) ActivePipelines() []PipelineInfo {
	return slices.DeleteFunc(s.Pipelines(), func(p PipelineInfo) bool { return !p.RemovedAt.IsZero() })
}

// Token returns the token of the current term. It is zero before the first term.
func (s *State) Token() Token {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.token
}

// Leader returns the node that began the current term, or "" before the first term. That node may
// have lost leadership since.
func (s *State) Leader() string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.leader
}

// ClusterID returns the cluster's ID, or "" before the first term.
func (s *State) ClusterID() string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.clusterID
}

// ManagementGroup returns the name that SetManagementGroup recorded, or "".
func (s *State) ManagementGroup() string {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.managementGroup
}

// LeaderChanges lists the starts of the last 100 terms, newest first.
func (s *State) LeaderChanges() []LeaderChange {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := slices.Clone(s.leaderChanges)
	slices.Reverse(out)
	return out
}

// Pipelines lists all pipelines by name, including removed ones that are still kept.
func (s *State) Pipelines() []PipelineInfo {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]PipelineInfo, 0, len(s.pipelines))
	for _, name := range slices.Sorted(maps.Keys(s.pipelines)) {
		out = append(out, s.pipelines[name].info(name))
	}
	return out
}

// Pipeline returns the summary of the named pipeline, and whether it exists.
func (s *State) Pipeline(name string) (info PipelineInfo, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.pipelines.get(name).info(name), s.pipelines[name] != nil
}

// HasStarted returns PipelineInfo.Started, cheaply enough to be called for each alert.
func (s *State) HasStarted(pipeline string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.pipelines.get(pipeline).started
}

// CountDeliveredSince counts the open alerts whose delivered version was last modified at or after
// to. A Rewind to that time sends them again. It scans the whole delivered map.
func (s *State) CountDeliveredSince(pipeline string, to alert.Millis) (n int) {
	for last := range s.OpenAlerts(pipeline) {
		if last.IsConfirmed() && last.LastModified >= to {
			n++
		}
	}
	return n
}

// SettingsChangedOrRewound returns a channel that is closed when the settings change, a pipeline is
// rewound, or a snapshot replaces the state. Call it before reading the state, so that no change is
// missed.
func (s *State) SettingsChangedOrRewound() <-chan struct{} { return s.pipelineSetupNotifier.changed() }

// notifyRewound must be called after the change, with mu held.
func (s *State) notifyRewound() { s.pipelineSetupNotifier.notify() }

func (p *pipeline) info(name string) PipelineInfo {
	return PipelineInfo{
		Name: name, Started: p.started, Cursor: p.cursor, Floor: p.floor, Rewinds: p.rewinds,
		Accepted: p.accepted, ParkedEver: p.parkedEver, ParkedNow: len(p.parked),
		Remembered: p.delivered.count, Raised: p.raised, Unconfirmed: p.unconfirmed, Flags: p.flags, RemovedAt: p.removedAt,
		EvaluatedUpTo: p.currentEvaluatedUpTo(),
	}
}

// Entry returns the alert's entry in the pipeline's delivered map, or the zero value.
func (s *State) Entry(pipeline string, id alert.ID) ledger.Entry {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.pipelines.get(pipeline).withOldFacts(id)
}

// OpenAlerts yields the versions in the pipeline's delivered map that are not closed, in no
// particular order. The loop runs under the lock, and must not use the State.
func (s *State) OpenAlerts(pipeline string) iter.Seq[ledger.Last] {
	return func(yield func(ledger.Last) bool) {
		s.mu.RLock()
		defer s.mu.RUnlock()
		for _, list := range s.pipelines.get(pipeline).delivered.shards.all {
			for i := range list.entries {
				if last := list.at(i).Last; last.MayBeOpen() && !yield(last) {
					return
				}
			}
		}
	}
}

// Entries yields all entries of the pipeline's delivered map, in no particular order. The loop runs under
// the lock, and must not use the State.
func (s *State) Entries(pipeline string) iter.Seq2[alert.ID, ledger.Entry] {
	return func(yield func(alert.ID, ledger.Entry) bool) {
		s.mu.RLock()
		defer s.mu.RUnlock()
		for _, list := range s.pipelines.get(pipeline).delivered.shards.all {
			for i := range list.entries {
				if !yield(list.entries[i].id, list.at(i)) {
					return
				}
			}
		}
	}
}

// HeldBy returns the alerts that the summary holds. It is empty once the summary has ended.
func (s *State) HeldBy(summary alert.ID) map[alert.ID]bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	held := map[alert.ID]bool{}
	for _, p := range s.pipelines {
		if !slices.ContainsFunc(p.flags.Summaries, func(stored ledger.Summary) bool { return stored.Number.ID() == summary }) {
			continue
		}
		for _, list := range p.delivered.shards.all {
			for _, fields := range list.rare {
				if fields.baseline.HeldBy.ID() == summary {
					held[fields.id] = true
				}
			}
		}
	}
	return held
}

// CountOpen counts the alerts that the destination is known to have had, and whose resolution state
// is below firstEndState. It does not scan the delivered map.
func (s *State) CountOpen(pipeline string, firstEndState uint8) (n int) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	for _, count := range s.pipelines.get(pipeline).delivered.confirmedByState[:firstEndState] {
		n += int(count)
	}
	return n
}

// RemainingCapacity returns how many more alerts fit into the pipeline's delivered map.
func (s *State) RemainingCapacity(pipeline string) int {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return MaxRemembered - s.pipelines.get(pipeline).delivered.count
}

// HasParked reports whether the pipeline has a parked entry with this key.
func (s *State) HasParked(pipeline string, key alert.ID) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.pipelines.get(pipeline).parked[key] != nil
}

// ParkedEntry returns the parked entry with this key. Its Payload is shared with the state, and
// must not be changed.
func (s *State) ParkedEntry(pipeline string, key alert.ID) (Parked, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	e, ok := s.pipelines.get(pipeline).parked[key]
	if !ok {
		return Parked{}, false
	}
	return *e, true
}

// OutdatedParkedKeys returns the keys of the pipeline's parked entries for which delivered has the
// same or a newer version of the alert. Entries whose version has no time are left out.
func (s *State) OutdatedParkedKeys(pipeline string, delivered []alert.Version) (keys []alert.ID) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	parked := s.pipelines.get(pipeline).parked
	if len(parked) == 0 {
		return nil
	}

	newest := make(map[alert.ID]alert.Millis, len(delivered))
	for _, v := range delivered {
		newest[v.ID] = max(newest[v.ID], v.LastModified)
	}
	for key, e := range parked {
		if at, ok := newest[e.Version.ID]; ok && e.Version.LastModified != 0 && e.Version.LastModified <= at {
			keys = append(keys, key)
		}
	}
	slices.SortFunc(keys, compareIDs)
	return keys
}

// ParkedList lists the pipeline's parked entries, newest first. The payloads may total 16 MiB, so
// they are shared with the state, and must not be changed.
func (s *State) ParkedList(pipeline string) []Parked {
	s.mu.RLock()
	defer s.mu.RUnlock()
	var out []Parked
	for _, e := range s.pipelines.get(pipeline).parked {
		out = append(out, *e)
	}
	slices.SortFunc(out, func(a, b Parked) int { return cmp.Or(b.At.Compare(a.At), compareIDs(a.Key, b.Key)) })
	return out
}

// Totals returns the sums over all pipelines, including dropped ones.
func (s *State) Totals() Totals {
	s.mu.RLock()
	defer s.mu.RUnlock()
	t := s.droppedTotals
	for _, p := range s.pipelines {
		t.Accepted += p.accepted
		t.Parked += p.parkedEver
	}
	return t
}
