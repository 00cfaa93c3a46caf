package settings

import (
	"errors"
	"sync"

	"scomconnector/cluster/state"
)

// Current provides the parsed form of the settings in the replicated state, and caches it by
// version. It is safe for concurrent use.
type Current struct {
	state *state.State
	dir   string         // node.json's folder, the base of relative paths
	onNew func(*Cluster) // called with each version that AtVersion parses, while mu is held

	mu     sync.Mutex                 // guards the fields below
	cfg    *Cluster                   // the most recently parsed version
	sum    state.ConfigSum            // identifies that version
	parsed map[uint64]func() *Cluster // lazy parsers of the stored versions, by the checksum of their text
}

// NewCurrent returns a Current for the settings in st. dir is the folder of node.json. onNew is
// called whenever Get or AtVersion has parsed a new, valid version.
func NewCurrent(st *state.State, dir string, onNew func(*Cluster)) *Current {
	return &Current{state: st, dir: dir, onNew: onNew}
}

// AtVersion returns the settings in use, or an error if their version is not the given one.
func (s *Current) AtVersion(version uint64) (*Cluster, error) {
	s.mu.Lock()
	defer s.mu.Unlock()

	// Compare the checksum too: a node that has rejoined a cluster with a diverged log may find a
	// different text under the same version number.
	if s.cfg != nil && s.sum.Version == version && s.sum == s.state.ConfigSum() {
		return s.cfg, nil
	}
	c := s.state.Config()
	if c.Version != version {
		return nil, errors.New("the settings have just changed")
	}

	cfg, faults := ParseCluster(InUseName, c.Text, Options{Dir: s.dir})
	if err := faults.Err(); err != nil {
		return nil, err
	}
	s.cfg = cfg
	s.sum = state.ConfigSum{Version: version, Sum: c.Sum()}
	s.onNew(cfg)
	return cfg, nil
}

// Get returns the settings in use.
func (s *Current) Get() (*Cluster, error) {
	for {
		version := s.state.ConfigVersionNumber()
		if version == 0 {
			return nil, errors.New("this cluster has no settings yet")
		}
		cfg, err := s.AtVersion(version)
		if err == nil || s.state.ConfigVersionNumber() == version {
			return cfg, err
		}
	}
}

// History returns the stored versions of the settings, newest first.
func (s *Current) History() History {
	stored := s.state.ConfigHistory()
	h := HistoryOf(stored, s.dir)
	parsed := map[uint64]func() *Cluster{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, c := range stored {
		sum := c.Sum()
		if earlier := s.parsed[sum]; earlier != nil {
			h[i].Settings = earlier
		}
		parsed[sum] = h[i].Settings
	}
	s.parsed = parsed
	return h
}

// OriginsOf returns which stored pipelines the leader would continue if next came into use.
func (s *Current) OriginsOf(next *Cluster) Origins {
	return s.History().With(next).Origins(s.state.Pipelines())
}
