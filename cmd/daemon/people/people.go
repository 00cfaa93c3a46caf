// Package people keeps those who have a token of their own. Each is a record in the replicated state,
// whose key is the hash of their token. They are not part of the settings, so no rollback and no old file
// brings a removed person back.
//
// A node also keeps a copy in its DataDir, because a backup cannot read a running node's store. The copy is
// read only when a cluster without any state gets its first settings.
package people

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	v1 "scomconnector/api/v1"
	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
	"scomconnector/cmd/settings"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

const table = "people"

// Store implements api.People. It is safe for concurrent use.
type Store struct {
	Cluster cluster.Coordinator
	State   *state.State
	DataDir string // empty if no copy is kept
	// Commit proposes an op for an operator's request, and returns an error of package api.
	Commit func(ctx context.Context, op state.Op) error
	// Journal enters that a person was added or removed.
	Journal func(ctx context.Context, name, why, by string)

	mu    sync.Mutex // guards saved, and is held while the copy is written
	saved []byte
}

// byHash returns the people by the hashes of their tokens.
func (s *Store) byHash() map[string]v1.Person {
	all := map[string]v1.Person{}
	for _, r := range s.State.Records(table) {
		var p v1.Person
		if json.Unmarshal([]byte(r.JSON), &p) == nil { // a record that cannot be read grants nothing
			all[r.Key] = p
		}
	}
	return all
}

// List implements api.People.
func (s *Store) List() []v1.Person {
	return slices.SortedFunc(maps.Values(s.byHash()), func(a, b v1.Person) int {
		return cmp.Or(cmp.Compare(strings.ToLower(a.Name), strings.ToLower(b.Name)), a.AddedAt.Compare(b.AddedAt))
	})
}

// NameOf implements api.People.
func (s *Store) NameOf(hash string) (name string, found bool) {
	var p v1.Person
	r, found := lists.Find(s.State.Records(table), func(r state.Record) bool { return r.Key == hash })
	if !found || json.Unmarshal([]byte(r.JSON), &p) != nil {
		return "", false
	}
	return p.Name, true
}

// Add implements api.People.
func (s *Store) Add(ctx context.Context, p v1.Person, hash string) error {
	text, err := json.Marshal(p)
	if err != nil {
		return err
	}
	defer s.SaveCopy() //nolint:errcheck // the node's next call repeats and reports it
	if err := s.Commit(ctx, state.SetRecord{Table: table, Key: hash, JSON: string(text)}); err != nil {
		return err
	}
	s.Journal(ctx, p.Name, v1.WhyAdded, p.AddedBy)
	return nil
}

// Remove implements api.People. Two people have the same name if both sides of a split pair have added it.
func (s *Store) Remove(ctx context.Context, name, by string) (warning string, _ error) {
	defer s.SaveCopy() //nolint:errcheck // as in Add
	for hash, p := range s.byHash() {
		if !strings.EqualFold(p.Name, name) {
			continue
		}
		if err := s.Commit(ctx, state.SetRecord{Table: table, Key: hash}); err != nil {
			return "", err
		}
		s.Journal(ctx, p.Name, v1.WhyRemoved, by)
	}

	view := s.Cluster.View()
	var unreachable []string
	for _, m := range view.Members {
		if m.NodeID != view.NodeID && m.Retired == "" && !m.InContact() {
			unreachable = append(unreachable, m.NodeID)
		}
	}
	if len(unreachable) == 0 {
		return "", nil
	}
	return "the token works at " + human.List(unreachable, "and") + " until the nodes are in contact again", nil
}

// SaveCopy updates the copy in DataDir, unless this node may not have the cluster's state yet.
func (s *Store) SaveCopy() error {
	if s.DataDir == "" || s.State.ConfigVersionNumber() == 0 || s.Cluster.View().Leader == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	text, err := json.Marshal(s.byHash(), json.Deterministic(true))
	if err != nil || bytes.Equal(text, s.saved) {
		return err
	}
	if err := datadir.Replace(filepath.Join(s.DataDir, settings.PeopleCopyName), text); err != nil {
		return err
	}
	s.saved = text
	return nil
}

// Seed adds the people of the copy in DataDir to a cluster that has no settings yet. It may be repeated.
// A missing or damaged copy adds nobody, because it must not keep the cluster from starting.
func (s *Store) Seed(ctx context.Context) error {
	var saved map[string]jsontext.Value
	text, err := os.ReadFile(filepath.Join(s.DataDir, settings.PeopleCopyName))
	if s.DataDir == "" || err != nil || json.Unmarshal(text, &saved) != nil {
		return nil //nolint:nilerr // see above
	}
	for hash, person := range saved {
		op := state.SetRecord{Table: table, Key: hash, JSON: string(person)}
		if _, err := state.Encode(state.Command{Op: op}); err != nil {
			continue
		}
		if _, err := s.Cluster.Propose(ctx, op); err != nil { // a rejection means that it is there already
			return err
		}
	}
	return nil
}
