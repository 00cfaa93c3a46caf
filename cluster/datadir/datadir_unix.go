//go:build !windows

package datadir

import (
	"errors"
	"os"
	"syscall"
)

// IsDiskFull reports whether a write failed for lack of space or quota.
func IsDiskFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}

// ErrReadOnly is the error of a write to a read-only file system.
const ErrReadOnly = syscall.EROFS

// isLocked returns false, because Unix can rename open files.
func isLocked(error) bool { return false }

// SyncDir flushes a folder's entries, so that they survive a crash of the machine.
func SyncDir(path string) error {
	d, err := os.Open(path)
	if err != nil {
		return err
	}
	defer d.Close()
	return d.Sync()
}
