package raftnode

import (
	"encoding/binary"
	"encoding/json"
	"errors"
	"hash/fnv"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"scomconnector/cluster/raftnode/folder"
)

// An older program that is started on a folder of a newer one says so, and changes nothing. What it says of damage would have people move the
// folder away.
func TestFolderOfANewerVersionIsRefusedAsSuch(t *testing.T) {
	whole, _ := sample(t)
	for name, c := range map[string]struct {
		path  string // the one file of that pattern
		newer func(t *testing.T, data []byte) []byte
	}{
		"identity": {"identity.json", func(t *testing.T, data []byte) []byte {
			return changed(t, data, "Format", 2)
		}},
		"store": {"raft/raft.db", func(_ *testing.T, data []byte) []byte {
			const boltHeader, boltMetaSize, boltVersion = 16, 64, 2
			size := int(binary.NativeEndian.Uint32(data[boltHeader+8:]))
			for _, page := range []int{0, size} {
				m := data[page+boltHeader:][:boltMetaSize]
				binary.NativeEndian.PutUint32(m[4:], boltVersion+1)
				sum := fnv.New64a()
				sum.Write(m[:boltMetaSize-8])
				binary.NativeEndian.PutUint64(m[boltMetaSize-8:], sum.Sum64())
			}
			return data
		}},
		"snapshot": {"raft/snapshots/*/meta.json", func(t *testing.T, data []byte) []byte {
			return changed(t, data, "Version", 2)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			dir := copyDir(t, whole)
			paths, err := filepath.Glob(filepath.Join(dir, filepath.FromSlash(c.path)))
			if err != nil || len(paths) != 1 {
				t.Fatal(paths, err)
			}
			data, err := os.ReadFile(paths[0])
			requireNoError(t, err)
			requireNoError(t, os.WriteFile(paths[0], c.newer(t, data), 0o600))
			before := hashes(t, dir)
			if _, err := open(soloConfig(dir)); !errors.Is(err, folder.ErrNewerFormat) ||
				strings.Contains(err.Error(), "damaged") {
				t.Errorf("open: got %v, want %v", err, folder.ErrNewerFormat)
			}
			if !maps.Equal(before, hashes(t, dir)) {
				t.Error("the folder was changed")
			}
		})
	}
}

// changed sets one field of a JSON object.
func changed(t *testing.T, data []byte, field string, value any) []byte {
	t.Helper()
	all := map[string]json.RawMessage{}
	err := json.Unmarshal(data, &all)
	if err == nil {
		all[field], err = json.Marshal(value)
	}
	if err == nil {
		data, err = json.Marshal(all)
	}
	requireNoError(t, err)
	return data
}
