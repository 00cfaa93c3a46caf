package daemon

import (
	"bytes"
	"errors"
	"sync"

	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
)

// settingsInUse reads the settings that the cluster has agreed on, each version once.
type settingsInUse struct {
	state *state.State
	dir   string                  // of node.json, to which paths in the settings are relative
	onNew func(*settings.Cluster) // is called with each version that is read

	mu      sync.Mutex        // guards what follows
	cfg     *settings.Cluster // of the version that was read last
	version uint64
	text    []byte
}

// of returns the settings in use, which must have this version.
func (s *settingsInUse) of(version uint64) (*settings.Cluster, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.state.Config()
	if c.Version != version {
		return nil, errors.New("the settings have just changed")
	}
	// A node that has joined another epoch may find another text under the same number.
	if s.cfg != nil && s.version == version && bytes.Equal(s.text, c.Text) {
		return s.cfg, nil
	}
	cfg, faults := settings.ParseCluster(settings.InUse, c.Text, settings.Options{Dir: s.dir})
	if err := faults.Err(); err != nil {
		return nil, err
	}
	s.cfg, s.version, s.text = cfg, version, c.Text
	s.onNew(cfg)
	return cfg, nil
}

// now returns the settings in use.
func (s *settingsInUse) now() (*settings.Cluster, error) {
	for {
		version := s.state.ConfigNumber()
		if version == 0 {
			return nil, errors.New("this cluster has no settings yet")
		}
		cfg, err := s.of(version)
		if err == nil || s.state.ConfigNumber() == version {
			return cfg, err
		}
	}
}

// earlier are the versions that are kept besides the one in use, newest first, as far as this program can read them.
func (s *settingsInUse) earlier() (all []*settings.Cluster) {
	for i, c := range s.state.ConfigHistory() {
		if i > 0 {
			cfg, _ := settings.ParseCluster(settings.InUse, c.Text, settings.Options{Dir: s.dir})
			all = append(all, cfg)
		}
	}
	return all
}
