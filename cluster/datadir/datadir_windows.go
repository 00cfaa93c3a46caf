package datadir

import (
	"errors"

	"golang.org/x/sys/windows"
)

// IsDiskFull reports whether a write failed for lack of space.
func IsDiskFull(err error) bool {
	return errors.Is(err, windows.ERROR_DISK_FULL) || errors.Is(err, windows.ERROR_HANDLE_DISK_FULL)
}

// ErrReadOnly is the error of a write to a write-protected volume.
const ErrReadOnly = windows.ERROR_WRITE_PROTECT

// isLocked reports whether a rename may have failed because another process has a file open. For an
// open target, Windows reports only that access is denied.
func isLocked(err error) bool {
	return errors.Is(err, windows.ERROR_SHARING_VIOLATION) || errors.Is(err, windows.ERROR_ACCESS_DENIED) ||
		errors.Is(err, windows.ERROR_USER_MAPPED_FILE)
}

// SyncDir does nothing: Windows cannot flush a folder, and NTFS journals the names itself.
func SyncDir(string) error { return nil }
