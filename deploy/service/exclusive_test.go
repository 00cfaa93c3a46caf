package service

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
)

func TestAFolderThatOthersUseIsRefused(t *testing.T) {
	for file, refused := range map[string]bool{
		"data/pg/db": true, "log/other.log": true,
		"data/identity.json": false, "data/raft.old/raft.db": false, "data/lost+found/1": false, "data/claims/claim-1": false,
		"log/scomconnector.log": false, "home/notes/plan.txt": false, "log/node.log": false, "log/node-2026-01-31T07-17-04.000.log": false,
	} {
		root := t.TempDir()
		at := func(name string) string { return filepath.Join(root, name) }
		s := Spec{Home: at("home"), DataDir: at("data"), LogFile: at("log/node.log"), Writable: []string{at("log")}, Shared: []string{at("data/claims")}}
		if err := errors.Join(os.MkdirAll(filepath.Dir(at(file)), 0o755), os.WriteFile(at(file), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		var got error
		for _, dir := range []string{s.Home, s.DataDir, at("log")} {
			if err := errors.Join(os.MkdirAll(dir, 0o755), os.Chmod(dir, 0o755)); err != nil {
				t.Fatal(err)
			}
			got = errors.Join(got, s.checkExclusive(dir))
		}
		if (got != nil) != refused {
			t.Errorf("%s: got %v, want an error: %v", file, got, refused)
		}
	}
}
