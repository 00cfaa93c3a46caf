package install

import (
	"testing"

	"scomconnector/cmd/settings"
	"scomconnector/cmd/setup/joinfile"
)

// The author of the first settings decides whether skipped alerts make the status degraded.
func TestJoinTellsARebuiltPrimaryFromANewOne(t *testing.T) {
	const nodeFile = `{"NodeID": "n", "Role": "Primary", "ClusterAddress": "127.0.0.1:8086", "ListenAddress": "127.0.0.1:8085", "DataDir": "data",
		"Members": [{"NodeID": "n", "Role": "Primary", "ClusterAddress": "127.0.0.1:8086", "Url": "http://127.0.0.1:8085"}]}`
	for name, c := range map[string]struct {
		joinfile.Manifest
		want string
	}{
		"backup":                      {joinfile.Manifest{Kind: joinfile.Backup}, "backup of n"},
		"backup before the first run": {joinfile.Manifest{Kind: joinfile.Backup, Stopped: true}, "file of n"},
		"join file of members add":    {joinfile.Manifest{Kind: joinfile.Node, NewMembers: true}, "backup of n"},
	} {
		t.Run(name, func(t *testing.T) {
			folder := Folder{Dir: t.TempDir(), Protect: func(string) error { return nil }, Tell: t.Logf}
			node, err := folder.Join(&joinfile.File{Manifest: c.Manifest, Files: map[string][]byte{joinfile.NodeFile: []byte(nodeFile)}})
			if err != nil {
				t.Fatal(err)
			}
			if got := settings.SeedAuthor(node); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
