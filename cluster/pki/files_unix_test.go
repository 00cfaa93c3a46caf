//go:build unix

package pki

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

// A renewal as root leaves a file that the service's account can read: it stays the account's own.
func TestRenewKeepsTheOwner(t *testing.T) {
	a := authority(t, start)
	dir := issue(t, a, "primary", "", start)
	file := filepath.Join(dir, NodeCertFile)
	if os.Geteuid() == 0 {
		requireNoError(t, os.Chown(file, 4711, 4712))
	}
	owner := func() [2]uint32 {
		info, err := os.Stat(file)
		requireNoError(t, err)
		s := info.Sys().(*syscall.Stat_t)
		return [2]uint32{s.Uid, s.Gid}
	}
	before := owner()
	if _, err := renew(a, dir, "primary", "", start.AddDate(1, 0, 0)); err != nil {
		t.Fatal(err)
	}
	if after := owner(); after != before {
		t.Errorf("it belongs to %v, before to %v", after, before)
	}
}

// What root writes into a node's folder is for the service's account. Elsewhere it stays root's own, such as a CA's key.
func TestANewFileInANodesFolderGetsItsOwner(t *testing.T) {
	self := uint32(os.Geteuid())
	service := self
	if self == 0 {
		service = 4711
	}
	for other, want := range map[string]uint32{"node.json": service, "notes.txt": self} {
		dir := t.TempDir()
		err := errors.Join(os.WriteFile(filepath.Join(dir, other), nil, 0o600), os.Chown(dir, int(service), -1), Write(dir, []File{{Name: "secret.key"}}))
		info, statErr := os.Stat(filepath.Join(dir, "secret.key"))
		if err != nil || statErr != nil {
			t.Fatal(err, statErr)
		}
		if got := info.Sys().(*syscall.Stat_t).Uid; got != want || info.Mode().Perm() != 0o600 {
			t.Errorf("next to %s it belongs to %d with mode %v, want %d and 0600", other, got, info.Mode(), want)
		}
	}
}
