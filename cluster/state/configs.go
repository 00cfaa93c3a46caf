package state

import (
	"bytes"
	"cmp"
	"hash/crc64"
	"slices"
	"time"
)

// ConfigVersion is one version of the cluster-wide settings. Versions count from 1.
type ConfigVersion struct {
	Version uint64
	Text    []byte
	Author  string
	At      time.Time
}

var sumTable = crc64.MakeTable(crc64.ECMA)

// Sum returns the checksum of the version's text.
func (c ConfigVersion) Sum() uint64 { return crc64.Checksum(c.Text, sumTable) }

func (c ConfigVersion) configSum() ConfigSum { return ConfigSum{Version: c.Version, Sum: c.Sum()} }

// configHistory holds the history of the settings, oldest first and without gaps. It has at most
// MaxConfigVersions entries.
type configHistory []ConfigVersion

// Config returns the current version of the settings. Its Version is 0 if there is none yet.
func (s *State) Config() ConfigVersion {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.configs.current().clone()
}

// ConfigVersions is ConfigHistory without the texts, which are too large to be copied for each status.
func (s *State) ConfigVersions() []ConfigVersion {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]ConfigVersion, 0, len(s.configs))
	for _, c := range slices.Backward(s.configs) {
		c.Text = nil
		out = append(out, c)
	}
	return out
}

// ConfigVersionNumber returns Config().Version, without copying the text.
func (s *State) ConfigVersionNumber() uint64 {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.configs.current().Version
}

// ConfigSum identifies the current version of the settings.
func (s *State) ConfigSum() ConfigSum {
	s.mu.RLock()
	defer s.mu.RUnlock()
	current := s.configs.current()
	last := s.lastSummed.Load()
	if last == nil || !bytes.Equal(last.text, current.Text) { // instant if they are the same slice
		last = &summedText{text: current.Text, sum: current.Sum()}
		s.lastSummed.Store(last)
	}
	return ConfigSum{Version: current.Version, Sum: last.sum}
}

// summedText caches the checksum of the settings, which each pipeline needs several times a second.
type summedText struct {
	text []byte
	sum  uint64
}

// ConfigHistory lists the versions that are kept, newest first.
func (s *State) ConfigHistory() []ConfigVersion {
	s.mu.RLock()
	defer s.mu.RUnlock()
	out := make([]ConfigVersion, 0, len(s.configs))
	for _, c := range slices.Backward(s.configs) {
		out = append(out, c.clone())
	}
	return out
}

func (c ConfigVersion) clone() ConfigVersion {
	c.Text = bytes.Clone(c.Text)
	return c
}

// current returns the newest version, which shares its text with the state. Its Version is 0 if
// there is none.
func (c configHistory) current() ConfigVersion {
	if len(c) == 0 {
		return ConfigVersion{}
	}
	return c[len(c)-1]
}

func (c configHistory) find(version uint64) (int, bool) {
	return slices.BinarySearchFunc(c, version, func(v ConfigVersion, n uint64) int { return cmp.Compare(v.Version, n) })
}

func (c configHistory) hasText(text []byte) bool {
	return slices.ContainsFunc(c, func(v ConfigVersion) bool { return bytes.Equal(v.Text, text) })
}

func (c *configHistory) set(op SetConfig) (Result, []Part) {
	current := c.current().Version
	if op.ExpectedVersion != current {
		return Result{Err: ErrStale, Version: current}, nil
	}
	return Result{Version: current + 1}, c.add(ConfigVersion{
		Text:   bytes.Clone(op.Text),
		Author: truncateText(op.Author),
		At:     op.At,
	})
}

// add appends v as the next version, and drops the oldest version if the history is full.
func (c *configHistory) add(v ConfigVersion) []Part {
	v.Version = c.current().Version + 1
	parts := []Part{{Kind: PartConfig, Version: v.Version}}
	*c = append(*c, v)
	if len(*c) > MaxConfigVersions {
		parts = append(parts, Part{Kind: PartConfig, Version: (*c)[0].Version})
		*c = slices.Clone((*c)[1:])
	}
	return parts
}

// adopt applies an AdoptSettings. It never displaces settings that this cluster has changed itself:
// they stay in use, and the adopted settings go before them in the history.
//
// A version is common to both sides if its number and text agree. The number matters because a
// rollback to an earlier text is a change too. After MaxConfigVersions changes on one side no
// common version is left, which is treated as if both sides had made changes.
func (c *configHistory) adopt(op AdoptSettings) (Result, []Part) {
	used := c.current()
	if c.hasText(op.Text) {
		return Result{Version: used.Version}, nil
	}
	parts := c.add(ConfigVersion{Text: bytes.Clone(op.Text), Author: truncateText(op.Author), At: op.At})
	if used.Version != 0 && !slices.Contains(op.KnownVersions, used.configSum()) {
		parts = append(parts, c.add(used)...)
	}
	return Result{Version: c.current().Version}, parts
}
