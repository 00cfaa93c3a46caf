//go:build !windows

package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

const createFlags = os.O_WRONLY | os.O_CREATE | os.O_EXCL

// Create creates a file that must not exist yet. Use it for any file that may hold a secret,
// because Windows ignores the mode and needs an access list.
func Create(path string, mode os.FileMode) (*os.File, error) {
	return os.OpenFile(path, createFlags, mode)
}

// CreateIn is like Create with access for the owner only. It follows no link that leaves root.
func CreateIn(root *os.Root, name string) (*os.File, error) {
	return root.OpenFile(name, createFlags, 0o600)
}

// CreateLike is like Create, but copies the owner and the permissions of the file old.
func CreateLike(path, old string) (*os.File, error) {
	oldInfo, err := os.Stat(old)
	if err != nil {
		return nil, err
	}
	f, err := Create(path, 0o600)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Chmod(oldInfo.Mode().Perm()), copyOwner(f, oldInfo)); err != nil {
		return nil, errors.Join(err, f.Close(), os.Remove(path))
	}
	return f, nil
}

// Mkdir is like Create, for a folder.
func Mkdir(dir string, mode os.FileMode) error { return os.Mkdir(dir, mode) }

// MkdirAll is like Mkdir, for each missing folder of a path.
func MkdirAll(dir string, mode os.FileMode) error { return os.MkdirAll(dir, mode) }

// ChownToNode gives a file that root has created in a node's folder to that folder's owner, because
// the service's account must read it.
func ChownToNode(f *os.File) {
	dir := filepath.Dir(f.Name())
	if folder, err := os.Stat(dir); err == nil && hasNode(dir) && os.Geteuid() == 0 {
		_ = copyOwner(f, folder) // root may lack that right in a container or on a share; the check command reports that
	}
}

// copyOwner gives f the owner and group of old.
func copyOwner(f *os.File, old os.FileInfo) error {
	want, ok := old.Sys().(*syscall.Stat_t)
	if !ok {
		return nil
	}
	info, err := f.Stat()
	if err != nil {
		return err
	}
	if have, ok := info.Sys().(*syscall.Stat_t); ok && have.Uid == want.Uid && have.Gid == want.Gid {
		return nil
	}
	return f.Chown(int(want.Uid), int(want.Gid))
}
