package etcdnode

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
	"scomconnector/poller/kit/retry"
)

// identity is the content of the node's identity file: its name, and the newest positions that it
// has seen in etcd. With these the node notices that etcd has lost its data or reverted to an older
// state. The JSON names must not change.
type identity struct {
	NodeID      string      `json:"NodeID"`
	Incarnation string      `json:"Incarnation"` // random; created with the folder
	StartCount  uint64      `json:"Start"`       // incremented at each start of the process
	CleanStop   bool        `json:"Clean"`       // the previous process ended as planned
	ClusterID   string      `json:"ClusterID"`
	Revision    int64       `json:"Revision"` // the highest revision seen; saved only occasionally
	Token       state.Token `json:"Token"`    // of the last term that this node led
	// Progress is the state's progress. In the file it normally lags by about a second at most.
	Progress stateProgress `json:"Progress,omitzero"`
	// Restored is when this node last started on an etcd that was behind Progress.
	Restored time.Time `json:"Restored,omitzero"`
}

func identityPath(dir string) string { return filepath.Join(dir, "etcd.json") }

// loadIdentity reads the identity from the folder, or makes a new one if there is none.
func loadIdentity(dir, nodeID string) (identity, error) {
	data, err := os.ReadFile(identityPath(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return identity{NodeID: nodeID, Incarnation: datadir.RandomID()}, nil
	}
	var id identity
	if err == nil {
		err = json.Unmarshal(data, &id)
	}
	if err != nil {
		return id, fmt.Errorf("read %s: %w; without that file this node starts as a new one", identityPath(dir), err)
	}
	if id.NodeID != nodeID {
		return id, &datadir.ForeignError{Dir: dir, Owner: id.NodeID, NodeID: nodeID}
	}
	return id, nil
}

// Owner returns the node and cluster that the folder belongs to. It changes nothing and takes no
// lock, so the node may be running.
func Owner(dir string) (datadir.Owner, error) {
	data, err := os.ReadFile(identityPath(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return datadir.Owner{}, nil
	}
	if err != nil {
		return datadir.Owner{}, err
	}
	var id identity
	if err := json.Unmarshal(data, &id); err != nil {
		return datadir.Owner{}, fmt.Errorf("%s is damaged: %w", identityPath(dir), err)
	}
	return datadir.Owner{NodeID: id.NodeID, ClusterID: id.ClusterID}, nil
}

// identityFile holds the identity in memory, and writes it to the DataDir in the background. It is
// safe for concurrent use.
type identityFile struct {
	path       string
	save       func(path string, data []byte) error
	log        hclog.Logger
	fail       func(error)   // stops the node
	changed    chan struct{} // capacity 1; wakes saveChanges
	progressed chan struct{} // capacity 1; wakes saveProgress
	writeLock  chan struct{} // capacity 1; held during a write, and guards written
	written    []byte        // the content that this process last wrote

	mu       sync.Mutex // guards the fields below
	identity identity
	fault    string // why the file cannot be written, or empty
}

func (f *identityFile) current() identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.identity
}

// update changes the identity, without waiting for the disk. A leader that waited for a hung disk
// could commit nothing, but would keep renewing its lease.
func (f *identityFile) update(modify func(*identity)) {
	f.mu.Lock()
	modify(&f.identity)
	f.mu.Unlock()
	retry.Wake(f.changed)
}

// setProgress changes the identity's Progress, which saveProgress writes later.
func (f *identityFile) setProgress(to stateProgress) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.identity.Progress != to {
		f.identity.Progress = to
		retry.Wake(f.progressed)
	}
}

const (
	// minProgressSaveInterval limits the writes for Progress alone, which changes with each commit.
	minProgressSaveInterval = time.Second
	// saveTimeout is how long the disk may take to write the identity, as for every write to a
	// DataDir.
	saveTimeout = 5 * time.Second
	// saveRetryDelay is the pause after a failed write.
	saveRetryDelay = 10 * time.Second
)

// saveChanges writes the identity after each update, until ctx ends. A failed write does not keep
// the node from leading, because the state is in etcd. A write that hangs stops the node.
func (f *identityFile) saveChanges(ctx context.Context) {
	for {
		select {
		case <-f.changed:
		case <-ctx.Done():
			return
		}
		for err := f.write(); ; err = f.write() {
			if errors.Is(err, errDiskHangs) {
				f.fail(err)
				return
			}
			f.recordWriteError(err)
			if err == nil || !retry.Sleep(ctx, saveRetryDelay) {
				break
			}
		}
	}
}

// saveProgress writes the identity after its Progress has changed, until ctx ends. Its writes have
// no timeout, so a node whose disk stalls for a while keeps delivering, unless saveChanges must
// write in the meantime.
func (f *identityFile) saveProgress(ctx context.Context) {
	for {
		select {
		case <-f.progressed:
		case <-ctx.Done():
			return
		}
		select {
		case err := <-f.startWrite():
			if err != nil {
				retry.Wake(f.changed) // saveChanges retries the write, and reports a failure
			}
		case <-ctx.Done():
		}
		retry.Sleep(ctx, minProgressSaveInterval)
	}
}

// startWrite writes the identity in the background, after any write in progress. It skips the write
// if the file is up to date. The channel receives the result.
func (f *identityFile) startWrite() <-chan error {
	done := make(chan error, 1)
	go func() { // ends when the disk responds
		f.writeLock <- struct{}{}
		defer func() { <-f.writeLock }()
		var err error
		if data := encodeJSON(f.current()); !bytes.Equal(data, f.written) {
			if err = f.save(f.path, data); err == nil {
				f.written = data
			}
		}
		done <- err
	}()
	return done
}

// errDiskHangs means that a write has timed out. A further write would only wait behind the hung
// one.
var errDiskHangs = errors.New("the disk has not responded")

// write writes the identity, and waits for at most saveTimeout.
func (f *identityFile) write() error {
	if finished, err := datadir.AwaitWrite(f.startWrite(), saveTimeout); finished {
		return err
	}
	return fmt.Errorf("write %s: %w within %v", f.path, errDiskHangs, saveTimeout)
}

// recordWriteError records the result of a write, and logs when the result changes.
func (f *identityFile) recordWriteError(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	previous := f.fault
	f.fault = ""
	if err != nil {
		f.fault = fmt.Sprintf("%s cannot be written, and this node could not start again: free some space there, or give the account that runs scomconnector "+
			"full access (%v)", f.path, err)
	}

	switch {
	case f.fault != "" && f.fault != previous:
		f.log.Error("the data folder cannot be written", "reason", f.fault)
	case f.fault == "" && previous != "":
		f.log.Info("the data folder can be written again")
	}
}

// alarm returns why the file cannot be written, or "".
func (f *identityFile) alarm() string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.fault
}
