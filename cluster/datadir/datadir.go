// Package datadir provides the file operations for a node's data folder: a lock against a second
// process, atomic replacement of files, and messages about an unusable folder. Both cluster
// backends use it. The setup commands also use it to create files and folders for secrets. Start
// with datadir.go; the private_*.go files handle the secrets.
package datadir

import (
	"bufio"
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/gofrs/flock"
)

// lockTimeout is how long Lock waits for an exiting process to release the lock.
const lockTimeout = time.Second

// ErrInUse is returned by Lock if another process holds the lock.
var ErrInUse = errors.New("is in use by another process")

// Owner names the node whose data a folder holds. NodeID is empty if the folder is unused, and
// ClusterID is empty if the node has not joined a cluster.
type Owner struct{ NodeID, ClusterID string }

// RandomID returns 128 random bits in hex, for use as the ID of a cluster, a data folder or a
// process.
func RandomID() string {
	var b [16]byte
	rand.Read(b[:]) //nolint:errcheck // never fails
	return hex.EncodeToString(b[:])
}

// ForeignError means that the folder Dir belongs to the node Owner, and not to NodeID.
type ForeignError struct{ Dir, Owner, NodeID string }

func (f *ForeignError) Error() string {
	return fmt.Sprintf("the data folder %s belongs to node %q, not to %q: correct NodeID or DataDir",
		f.Dir, f.Owner, f.NodeID)
}

// Lock creates the folder if needed, and locks it until the result is closed or the process exits.
// The error says what to do. All backends use this lock, so that two of them never share a folder.
func Lock(dir string) (io.Closer, error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, ExplainUnusable(dir, err)
	}

	// The file is opened for writing, so that a folder that is not writable is reported at once.
	lock := flock.New(filepath.Join(dir, "lock"), flock.SetFlag(os.O_CREATE|os.O_RDWR), flock.SetPermissions(0o600))
	ctx, cancel := context.WithTimeout(context.Background(), lockTimeout)
	defer cancel()
	_, err := lock.TryLockContext(ctx, 50*time.Millisecond)
	_, cannotOpen := errors.AsType[*fs.PathError](err)
	switch {
	case cannotOpen:
		return nil, ExplainUnusable(dir, err)
	case errors.Is(err, context.DeadlineExceeded):
		return nil, fmt.Errorf("the data folder %s %w: is scomconnector already running?", dir, ErrInUse)
	case err != nil:
		return nil, fmt.Errorf("lock the data folder %s: %w", dir, err)
	}
	return lock, nil
}

// ExplainUnusable wraps an error from using the data folder. It adds a remedy if the disk is full
// or the folder is not writable.
func ExplainUnusable(dir string, err error) error {
	switch {
	case IsDiskFull(err):
		return fmt.Errorf("the disk of the data folder %s is full: free some space and start again; nothing is lost: %w",
			dir, err)
	case errors.Is(err, fs.ErrPermission), errors.Is(err, ErrReadOnly):
		return fmt.Errorf(
			"the data folder %s cannot be written to: give the account that runs scomconnector full access to it: %w", dir, err)
	}
	return fmt.Errorf("use the data folder %s: %w", dir, err)
}

// hasNode reports whether dir holds a node.json.
func hasNode(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "node.json"))
	return err == nil
}

// UnfinishedSuffix ends the name of a file while Replace writes it. A crash may leave such a file
// behind.
const UnfinishedSuffix = ".new"

// Replace replaces a file atomically and durably. A reader finds either the old or the new content,
// also after a crash.
func Replace(path string, data []byte) error {
	return ReplaceWith(path, func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	})
}

// ReplaceWith is Replace for content that is streamed.
func ReplaceWith(path string, write func(io.Writer) error) error {
	tmp := path + UnfinishedSuffix
	err := writeSynced(tmp, write)
	if err == nil {
		err = Rename(tmp, path)
	}
	if err != nil {
		os.Remove(tmp)
		return err
	}
	return SyncDir(filepath.Dir(path))
}

// lockedFileTimeout is how long Rename waits for another process to close a file. Reading or
// scanning a file takes much less.
const lockedFileTimeout = 2 * time.Second

// Rename is os.Rename, but on Windows it retries while another process, such as a virus scanner,
// has either file open.
func Rename(from, to string) error {
	for deadline := time.Now().Add(lockedFileTimeout); ; time.Sleep(20 * time.Millisecond) {
		err := os.Rename(from, to)
		if err == nil || !isLocked(err) || time.Now().After(deadline) {
			return err
		}
	}
}

func writeSynced(path string, write func(io.Writer) error) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	buf := bufio.NewWriter(f)
	err = write(buf)
	if err == nil {
		err = buf.Flush()
	}
	if err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

// suspensionThreshold is how late a timer must fire for the process to count as suspended.
const suspensionThreshold = time.Second

// AwaitWrite waits up to limit for the result of a write, and reports whether it came. If the
// process was suspended meanwhile, the disk has not had its time, so the wait starts again.
func AwaitWrite(done <-chan error, limit time.Duration) (finished bool, err error) {
	for {
		began := time.Now()
		select {
		case err := <-done:
			return true, err
		case <-time.After(limit):
		}
		select { // after a suspension, both channels may be ready
		case err := <-done:
			return true, err
		default:
		}
		if time.Since(began) < limit+suspensionThreshold {
			return false, nil
		}
	}
}
