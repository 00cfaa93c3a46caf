package state

import (
	"bytes"
	"slices"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/ledger"
)

// Adapt is the leader's half of a merge between the two sides of a split cluster. It turns an op
// that Merge or MergeSentAlerts made on the other, yielding side into an op that has the intended
// effect on this state. It returns nil for an op that would add nothing.
// otherNames are the names that the op's pipeline may have here after a rename.
//
// The leader adapts an op before it proposes it, because the effect of a command in the log must
// never change between releases. If the settings change or the pipeline is rewound in between, the
// op may be rejected with ErrStale or ErrRewound, and can be adapted again.
func (s *State) Adapt(op Op, otherNames []string) Op {
	s.mu.RLock()
	defer s.mu.RUnlock()
	switch op := op.(type) {
	case AdoptSettings:
		return s.configs.adapt(op)
	case SetRecord:
		return s.records.adapt(op)
	case Commit:
		return s.pipelines.adapt(op, otherNames)
	case AdoptPipeline:
		op.Pipeline, _ = s.pipelines.localName(op.Pipeline, otherNames)
		return op
	}
	return op
}

// adapt puts the other side's settings into use if only that side has changed them. If both sides
// have, it only adds them to the history. It does the same if the other side has made so many
// changes that the common version has left its history.
func (c configHistory) adapt(theirs AdoptSettings) Op {
	used := c.current()
	if bytes.Equal(used.Text, theirs.Text) || slices.ContainsFunc(c, theirs.matches) {
		return nil
	}
	if used.Version == 0 || slices.Contains(theirs.KnownVersions, used.configSum()) {
		return SetConfig{ExpectedVersion: used.Version, Text: theirs.Text, Author: theirs.Author, At: theirs.At}
	}
	// AdoptSettings ignores a text that is already in the history, as after a rollback. An extra
	// newline makes it a new version, which State.SettingsConflict can then find.
	for len(theirs.Text) < MaxConfigBytes && c.hasText(theirs.Text) {
		theirs.Text = append(slices.Clip(theirs.Text), '\n')
	}
	return theirs
}

// matches reports whether v is the version in use on the other side. Either both sides had that
// version, or an interrupted merge has already copied it.
func (op AdoptSettings) matches(v ConfigVersion) bool {
	if len(op.KnownVersions) > 0 && op.KnownVersions[len(op.KnownVersions)-1] == v.configSum() {
		return true
	}
	return v.At.Equal(op.At) && bytes.Equal(bytes.TrimRight(v.Text, "\n"), bytes.TrimRight(op.Text, "\n"))
}

// SettingsConflict describes a version of the settings that another node made while this cluster
// made its own. The version is in the history, but not in use.
type SettingsConflict struct {
	Kept    ConfigVersion // without its text
	FoundAt time.Time     // when the two sides merged
}

// SettingsConflict reports whether the last change of the settings was a merge of two sides that
// had both changed them.
func (s *State) SettingsConflict() (SettingsConflict, bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	if len(s.configs) < 3 {
		return SettingsConflict{}, false
	}
	// Only a merge repeats a version with the same text and time.
	last := s.configs[len(s.configs)-3:]
	own := last[0]
	kept := last[1]
	used := last[2]
	if !used.At.Equal(own.At) || used.At.Equal(kept.At) || !bytes.Equal(used.Text, own.Text) {
		return SettingsConflict{}, false
	}
	i := slices.IndexFunc(s.notes, func(n Note) bool { return !n.At.Before(kept.At) })
	if i < 0 {
		return SettingsConflict{}, false
	}
	kept.Text = nil
	return SettingsConflict{Kept: kept, FoundAt: s.notes[i].At}, true
}

// adapt reduces the other side's commit to the alerts that this side does not know to be open at
// the destination. A pipeline that only the other side has is adopted whole. Any other pipeline
// keeps its own position.
func (ps pipelines) adapt(theirs Commit, otherNames []string) Op {
	name, known := ps.localName(theirs.Pipeline, otherNames)
	p := ps.get(name)
	if !known {
		theirs.Rewinds = p.rewinds
		return theirs
	}
	missing := Commit{Pipeline: name, Rewinds: p.rewinds}
	for _, v := range theirs.Handled {
		switch own := p.delivered.get(v.ID).Last; {
		case !own.Exists():
			if p.delivered.count+len(missing.Handled) < MaxRemembered { // a full map must not keep a node from rejoining
				missing.Handled = append(missing.Handled, v)
			}
		case own.IsClosed() && v.LastModified > own.LastModified:
			// The alert was reopened. It is unknown which side posted last, so it is sent again.
			missing.Handled = append(missing.Handled, own.InDoubt(v.Version))
		case own.IsConfirmed() && own.State >= alert.StateResolved && v.State < own.State:
			// The other side may have posted or repeated the alert after this side's close, so the
			// close is sent again.
			missing.Handled = append(missing.Handled, own.InDoubt(own.Version))
		case !own.IsConfirmed() && v.IsConfirmed():
			// The other side has confirmed that the alert is open at the destination, so the Filter
			// must not hold back its updates.
			missing.Handled = append(missing.Handled, own.InDoubt(v.Version))
		}
	}
	if len(missing.Handled) == 0 {
		return nil
	}
	return missing
}

// localName returns the first of name and otherNames under which this side has read or delivered
// anything. If there is none, it returns name and false.
func (ps pipelines) localName(name string, otherNames []string) (_ string, known bool) {
	for _, candidate := range append([]string{name}, otherNames...) {
		if !ps.get(candidate).isBlank() {
			return candidate, true
		}
	}
	return name, false
}

// PipelineOf returns the pipeline's name for an op that Adapt may rename, and "" for other ops.
func PipelineOf(op Op) string {
	switch op := op.(type) {
	case Commit:
		return op.Pipeline
	case AdoptPipeline:
		return op.Pipeline
	}
	return ""
}

// maxVersionsPerCommit limits the versions in one Commit of MergeSentAlerts. It leaves space in the
// command for the longest pipeline name and the longest token.
const maxVersionsPerCommit = (MaxCommandBytes - 2<<10) / maxEntryBytes

// MergeSentAlerts returns the part of a merge that must go through Adapt: each pipeline's position,
// and the alerts that are open at its destination. The winning side may have the older copy of the
// state, and must close these alerts even if its Filter no longer selects them.
//
// The winner repeats the close of each listed alert that it has closed since the split. Therefore
// only the alerts for which unshared returns true are listed.
func MergeSentAlerts(yielded *State, unshared func(alert.ID) bool) (ops []Commit) {
	for _, p := range yielded.Pipelines() {
		c := Commit{Pipeline: p.Name, Start: p.Started, Cursor: p.Cursor, Floor: p.Floor}
		open := slices.DeleteFunc(slices.Collect(yielded.OpenAlerts(p.Name)), func(v ledger.Last) bool { return !unshared(v.ID) })
		if len(open) == 0 && p.Started {
			ops = append(ops, c)
		}
		for c.Handled = range slices.Chunk(open, maxVersionsPerCommit) {
			ops = append(ops, c)
		}
	}
	return ops
}
