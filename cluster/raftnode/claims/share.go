package claims

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"scomconnector/cluster/datadir"
	"scomconnector/poller/kit/retry"
)

// Share is an Arbiter that keeps each claim in a file "claim-EPOCH" on a shared folder.
//
// The file is created with O_CREATE|O_EXCL, the one operation that every file server grants to a
// single caller. It is written under its final name, because a rename could replace another node's
// claim. An incomplete file therefore belongs to an unknown node.
//
// A call to an unreachable share hangs and cannot be cancelled. Each access therefore runs in its
// own goroutine, one at a time, so that at most one is stuck.
type Share struct {
	dir        string
	accessLock chan struct{} // has one slot; held during an access, even if its caller has given up
	checkLock  chan struct{} // has one slot; held during check
}

// NewShare returns the arbiter in dir, which an operator must create. If the node created it while
// the share was not mounted, the other node would never see its claims.
func NewShare(dir string) *Share {
	return &Share{dir: dir, accessLock: make(chan struct{}, 1), checkLock: make(chan struct{}, 1)}
}

// rereadInterval is the pause before an incompletely written file is read again.
const rereadInterval = 20 * time.Millisecond

// maxClaimBytes limits how much of a file is read. A claim has about 200 bytes.
const maxClaimBytes = 4 << 10

func (s *Share) path(epoch uint64) string {
	return filepath.Join(s.dir, fmt.Sprintf("claim-%d", epoch))
}

// Claim implements Arbiter.
func (s *Share) Claim(ctx context.Context, epoch uint64, by Claim) (Claim, error) {
	text, err := json.Marshal(by)
	if err != nil {
		return Claim{}, err
	}
	err = s.access(ctx, func() error { return writeClaim(s.path(epoch), text) })
	switch {
	case err == nil:
		return by, nil
	case !errors.Is(err, fs.ErrExist):
		return Claim{}, fmt.Errorf("make %s: %w", s.path(epoch), err)
	}

	owner, found, err := s.Owner(ctx, epoch)
	switch {
	case err != nil:
		return Claim{}, err
	case !found:
		return Claim{}, fmt.Errorf("%s has disappeared: nothing in this folder may be deleted", s.path(epoch))
	}
	return owner, owner.CheckCluster(by.ClusterID)
}

// Owner implements Arbiter. It rereads an incomplete file until ctx ends.
func (s *Share) Owner(ctx context.Context, epoch uint64) (owner Claim, found bool, err error) {
	for sawIncomplete := false; ; sawIncomplete = true {
		var text []byte
		err := s.access(ctx, func() error {
			var err error
			text, err = readClaim(s.path(epoch))
			return err
		})
		if errors.Is(err, fs.ErrNotExist) {
			return s.confirmUnclaimed(ctx)
		}

		timedOut := ctx.Err() != nil
		if err != nil && (!sawIncomplete || !timedOut) {
			return Claim{}, false, fmt.Errorf("read %s: %w", s.path(epoch), err)
		}
		if err == nil && json.Unmarshal(text, &owner) == nil && owner.ClusterID != "" && owner.NodeID != "" {
			return owner, true, nil
		}
		if timedOut {
			return Claim{}, false, fmt.Errorf("%s is incomplete, because the node that wrote it was interrupted; "+
				"you may delete it while neither node is the leader or is writing it", s.path(epoch))
		}
		retry.Sleep(ctx, rereadInterval)
	}
}

// confirmUnclaimed returns Owner's result for a missing file. That is an error if the folder is
// missing too, because the share may not be mounted.
func (s *Share) confirmUnclaimed(ctx context.Context) (Claim, bool, error) {
	err := s.access(ctx, func() error { return checkFolder(s.dir) })
	return Claim{}, false, err
}

// access runs do, after any earlier access has finished. If ctx ends first it returns, but do may
// still take effect.
func (s *Share) access(ctx context.Context, do func() error) error {
	select {
	case s.accessLock <- struct{}{}:
	case <-ctx.Done():
		return fmt.Errorf("the share of %s hangs: an earlier access has not ended: %w", s.dir, ctx.Err())
	}
	if err := ctx.Err(); err != nil {
		<-s.accessLock
		return err
	}
	return awaitShare(ctx, s.dir, func() error {
		defer func() { <-s.accessLock }()
		return do()
	})
}

// awaitShare runs do, which may hang, and waits for it until ctx ends. The caller may read
// variables that do sets only if do's own result was returned.
func awaitShare(ctx context.Context, dir string, do func() error) error {
	done := make(chan error, 1)
	go func() { done <- do() }() // ends when the share responds
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return fmt.Errorf("the share of %s does not respond: %w", dir, ctx.Err())
	}
}

// writeClaim creates the file, or fails with fs.ErrExist. After any other error the file may or may
// not exist.
func writeClaim(path string, text []byte) error {
	// The other node may run under another account.
	file, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	file.Chmod(0o644) //nolint:errcheck // undoes the service's umask; some shares have no modes
	_, err = file.Write(text)
	if err == nil {
		err = file.Sync()
	}
	if err = errors.Join(err, file.Close()); err != nil {
		return err
	}
	return datadir.SyncDir(filepath.Dir(path))
}

func readClaim(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, _ := io.ReadAll(io.LimitReader(file, maxClaimBytes)) // an error only means that the rest is missing
	return text, nil
}

// Check tests a ClaimDir by writing and removing a small file. The error is worded for an operator.
func Check(ctx context.Context, dir string) error {
	return awaitShare(ctx, dir, func() error {
		if err := checkFolder(dir); err != nil {
			return err
		}
		path := filepath.Join(dir, "check-"+rand.Text())
		err := writeClaim(path, []byte("scomconnector may write here\n"))
		if err != nil {
			os.Remove(path) //nolint:errcheck // the first error is the one to report
			return explainUnwritable(dir, err)
		}
		if err := os.Remove(path); err != nil {
			return fmt.Errorf("remove the file %s, which was only a trial: %w", path, err)
		}
		return nil
	})
}

// explainUnwritable wraps the error of a failed write to dir, and adds a remedy if access is
// lacking.
func explainUnwritable(dir string, err error) error {
	if !errors.Is(err, fs.ErrPermission) && !errors.Is(err, datadir.ErrReadOnly) {
		return fmt.Errorf("write to %s: %w", dir, err)
	}
	host, _ := os.Hostname() //nolint:errcheck // the sentence does without
	return fmt.Errorf(
		"%s cannot be written to: give the account that runs scomconnector the right to make files there%s: %w",
		dir, accountHint(runtime.GOOS, dir, host), err)
}

// accountHint names the account under which a file server sees a Windows service, since the share's
// permissions dialog finds no other name. It is empty unless dir is a UNC path on Windows.
func accountHint(goos, dir, host string) string {
	if goos != "windows" || !strings.HasPrefix(dir, `\\`) {
		return ""
	}
	name, _, _ := strings.Cut(strings.ToUpper(host), ".")
	return fmt.Sprintf(
		` (on a share, a service under a virtual account, LocalSystem or NetworkService is its computer, DOMAIN\%s$)`,
		name[:min(len(name), 15)])
}

// driveHint warns, for a Windows path with a drive letter, that a service does not see a user's
// mapped drives.
func driveHint(goos, dir string) string {
	if goos != "windows" || len(dir) < 2 || dir[1] != ':' {
		return ""
	}
	return fmt.Sprintf(`; a service does not see the drive letters that people have mapped: if %s is one, name the share itself, \\SERVER\SHARE`,
		dir[:2])
}

func checkFolder(dir string) error {
	info, err := os.Stat(dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("the folder %s is not there: mount the share, and make the folder if it is new%s: %w",
			dir, driveHint(runtime.GOOS, dir), err)
	case err != nil:
		return fmt.Errorf("use the folder %s: %w", dir, err)
	case !info.IsDir():
		return fmt.Errorf("%s is not a folder", dir)
	}
	return nil
}
