package folder

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"
	"go.etcd.io/bbolt"

	"scomconnector/cluster/datadir"
)

// disk is the Medium of a real DataDir.
type disk struct {
	dir  string
	log  hclog.Logger
	lock io.Closer
	bolt *raftboltdb.BoltStore
}

func (d *disk) identityPath() string { return filepath.Join(d.dir, "identity.json") }
func (d *disk) markPath() string     { return filepath.Join(d.dir, "bootstrap") }
func (d *disk) raftPath() string     { return filepath.Join(d.dir, "raft") }
func (d *disk) boltPath() string     { return filepath.Join(d.dir, "raft", "raft.db") }
func (d *disk) snapshotPath() string { return filepath.Join(d.dir, "raft", "snapshots") }

// openDisk creates the folder if needed, and locks it.
func openDisk(dir string, log hclog.Logger) (*disk, error) {
	lock, err := datadir.Lock(dir)
	if err != nil {
		return nil, err
	}
	d := &disk{dir: dir, log: log, lock: lock}
	if err := os.MkdirAll(d.raftPath(), 0o700); err != nil {
		lock.Close()
		return nil, d.explainUnusable(err)
	}
	return d, nil
}

func (d *disk) explainUnusable(err error) error { return datadir.ExplainUnusable(d.dir, err) }

func (d *disk) Load() (Identity, bool, error) {
	data, err := os.ReadFile(d.identityPath())
	if errors.Is(err, fs.ErrNotExist) {
		return Identity{}, false, nil
	}
	if err != nil {
		return Identity{}, false, d.explainUnusable(err)
	}
	id, err := decodeIdentity(data)
	if err != nil {
		return Identity{}, false, asDamage(d.identityPath(), err)
	}
	return id, true, nil
}

// Save replaces identity.json atomically.
func (d *disk) Save(id Identity) error {
	data, err := id.encode()
	if err != nil {
		return err
	}
	if err := datadir.Replace(d.identityPath(), data); err != nil {
		return d.explainUnusable(err)
	}
	return nil
}

func (d *disk) HasBootstrapMark() (bool, error) { return exists(d.markPath()) }

func exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

func (d *disk) RemoveBootstrapMark() error {
	if err := os.Remove(d.markPath()); err != nil {
		return fmt.Errorf("delete the one-time bootstrap mark: %w", err)
	}
	return datadir.SyncDir(d.dir)
}

// Open opens the store for writing, and creates it if needed. The folder must have been verified.
func (d *disk) Open() (raft.LogStore, raft.StableStore, raft.SnapshotStore, error) {
	if _, err := os.Stat(d.boltPath()); errors.Is(err, fs.ErrNotExist) {
		if err := d.createStore(); err != nil {
			return nil, nil, nil, d.explainUnusable(err)
		}
	}

	store, err := openBolt(d.boltPath(), false)
	if err != nil {
		return nil, nil, nil, d.explainUnusable(err)
	}
	snaps, err := raft.NewFileSnapshotStoreWithLogger(d.raftPath(), 2, d.log)
	if err != nil {
		store.Close() //nolint:errcheck // nothing was written
		return nil, nil, nil, d.explainUnusable(err)
	}
	if err := d.dropUnfinished(); err != nil { // not fatal: leftovers only cost space, and may be open elsewhere
		d.log.Error("unfinished snapshots or archives were not removed", "error", err)
	}
	d.bolt = store
	return store, store, fileSnapshots{FileSnapshotStore: snaps, dir: d.snapshotPath()}, nil
}

// createStore creates an empty store under a temporary name and renames it, so that a crash leaves
// nothing that looks like a damaged store.
func (d *disk) createStore() error {
	tmp := d.boltPath() + ".new"
	os.Remove(tmp)
	b, err := openBolt(tmp, false)
	if err != nil {
		os.Remove(tmp)
		return err
	}
	if err := b.Close(); err != nil {
		return err
	}
	if err := datadir.Rename(tmp, d.boltPath()); err != nil {
		return err
	}
	return datadir.SyncDir(d.raftPath())
}

func openBolt(path string, readOnly bool) (*raftboltdb.BoltStore, error) {
	return raftboltdb.New(raftboltdb.Options{
		Path:        path,
		BoltOptions: &bbolt.Options{Timeout: time.Second, ReadOnly: readOnly},
	})
}

func (d *disk) Close() error {
	var err error
	if d.bolt != nil {
		err = d.bolt.Close()
	}
	d.lock.Close()
	return err
}

// Wipe first saves id with Wiping set, so that the next start can finish an interrupted wipe.
func (d *disk) Wipe(id Identity) error {
	wiping := id
	wiping.Wiping = true
	if err := d.Save(wiping); err != nil {
		return err
	}
	if d.bolt != nil {
		if err := d.bolt.Close(); err != nil {
			return err
		}
		d.bolt = nil
	}
	return d.finishWipe()
}

// finishWipe replaces the store with an empty one if the identity has Wiping set.
func (d *disk) finishWipe() error {
	id, found, err := d.Load()
	if err != nil || !found || !id.Wiping {
		return nil //nolint:nilerr // verify says what is wrong with it
	}

	if err := os.RemoveAll(d.raftPath()); err != nil {
		return d.explainUnusable(err)
	}
	if err := os.MkdirAll(d.raftPath(), 0o700); err != nil {
		return d.explainUnusable(err)
	}
	if err := datadir.SyncDir(d.dir); err != nil {
		return d.explainUnusable(err)
	}
	if err := d.createStore(); err != nil {
		return d.explainUnusable(err)
	}
	id.Wiping = false
	return d.Save(id)
}
