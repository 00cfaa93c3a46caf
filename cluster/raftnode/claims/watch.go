package claims

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/poller/kit/retry"
)

const (
	// WatchInterval is how often Watch.Check should be called.
	WatchInterval = 10 * time.Second
	// checkTimeout is how long the share may take to respond to that check.
	checkTimeout = 3 * time.Second
	// dirIDFile holds a random ID that distinguishes the folder from others. The first node to
	// check the folder creates it.
	dirIDFile = "scomconnector-claims"
	// dirIDWriteTimeout is how long the other node may take to write that ID. It is less than
	// checkTimeout, so that an incomplete file is not reported as an unresponsive share.
	dirIDWriteTimeout = time.Second
)

// Watch detects an unusable ClaimDir before a failover needs it. It also reads the folder's ID, so
// that the nodes can check that they see the same folder. With an unmounted share whose mount point
// exists they do not, and each node would win every claim. It is safe for concurrent use.
type Watch struct {
	Share *Share // nil if claims are not in use
	Log   hclog.Logger

	mu           sync.Mutex // guards fault and dirID
	fault, dirID string
}

// Check reads the folder's ID, and updates DirID and Fault. It is also a fault if a cluster other
// than clusterID has claimed nextEpoch, which the next failover needs.
func (w *Watch) Check(ctx context.Context, clusterID string, nextEpoch uint64) {
	if w.Share == nil {
		return
	}
	checkCtx, cancel := context.WithTimeout(ctx, checkTimeout)
	dirID, err := w.Share.check(checkCtx, clusterID, nextEpoch)
	cancel()
	if ctx.Err() != nil {
		return
	}

	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil {
		w.dirID = dirID
		w.fault = ""
		return
	}
	if w.fault == "" {
		w.Log.Error("ClaimDir is unusable: if the other node fails now, there is no automatic failover", "error", err,
			"do", "mount the share of ClaimDir, and let this account write there; if ClaimDir is new in node.json, run scomconnector service install")
	}
	w.fault = fmt.Sprintf("ClaimDir is unusable: %v; if the other node fails now, there is no automatic failover", err)
}

// DirID returns the ID of the folder that this node sees as ClaimDir, or "" if it has not read one.
func (w *Watch) DirID() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.dirID
}

// Fault returns a sentence on why the folder is unusable, or "".
func (w *Watch) Fault() string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.fault
}

// check returns the folder's random ID, and creates it if needed. It does not take accessLock,
// because claims must not wait for a check. While one check hangs, further checks fail at once.
func (s *Share) check(ctx context.Context, clusterID string, nextEpoch uint64) (id string, err error) {
	select {
	case s.checkLock <- struct{}{}:
	default:
		return "", fmt.Errorf("the share of %s hangs: an earlier check has not finished", s.dir)
	}

	found := make(chan string, 1)
	err = awaitShare(ctx, s.dir, func() error {
		defer func() { <-s.checkLock }()
		id, err := s.ensureDirID(ctx)
		found <- id
		if err != nil {
			return err
		}
		return s.checkNotForeign(clusterID, nextEpoch)
	})
	if err != nil {
		return "", err
	}
	return <-found, nil
}

// checkNotForeign returns an error if another cluster has claimed the epoch. clusterID is empty on a
// node that has not joined yet.
func (s *Share) checkNotForeign(clusterID string, epoch uint64) error {
	var owner Claim
	text, _ := readClaim(s.path(epoch)) // the file is normally missing, and may be incomplete
	if isClaimed := json.Unmarshal(text, &owner) == nil; isClaimed && clusterID != "" {
		return owner.CheckCluster(clusterID)
	}
	return nil
}

func (s *Share) ensureDirID(ctx context.Context) (string, error) {
	if err := checkFolder(s.dir); err != nil {
		return "", err
	}
	path := filepath.Join(s.dir, dirIDFile)
	if err := writeClaim(path, []byte(rand.Text())); err != nil && !errors.Is(err, fs.ErrExist) {
		return "", explainUnwritable(s.dir, err)
	}
	id, err := readDirID(ctx, path)
	if err != nil {
		return "", fmt.Errorf("read %s: %w", path, err)
	}
	return id, nil
}

// readDirID waits until the file is complete. If both nodes start together, the other node may
// still be writing it.
func readDirID(ctx context.Context, path string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, dirIDWriteTimeout)
	defer cancel()
	for {
		text, err := readClaim(path)
		if err != nil || len(text) >= len(rand.Text()) {
			return string(text), err
		}
		if !retry.Sleep(ctx, rereadInterval) {
			return "", errors.New("it is not completely written: while neither node writes it, it may be deleted")
		}
	}
}
