package folder

import (
	"errors"
	"fmt"
	"io"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"scomconnector/cluster"
	"scomconnector/cluster/datadir"
	"scomconnector/cluster/peer"
	"scomconnector/cluster/state"
)

// Folder is an open data folder. Its methods may be called concurrently, except those that require
// Raft to be stopped.
type Folder struct {
	Store *Store

	opts         Options
	medium       Medium
	snapshots    raft.SnapshotStore
	identityLock chan struct{} // has one slot; held while the identity is saved, so that mu is never held during I/O

	mu              sync.Mutex // guards the fields below
	identity        Identity
	cachedLastIndex uint64            // see CacheLastIndex
	archives        []cluster.Archive // newest first
}

// Options configure a Folder.
type Options struct {
	Dir    string
	Medium Medium // if not nil, replaces Dir
	NodeID string
	// Address is where the other nodes reach this node. MemberCount includes this node.
	Address     string
	MemberCount int
	// WriteDeadline is how long a small write, which is any but a snapshot or an archive, may take
	// before the store fails for good. OnFault is called once when the store fails.
	WriteDeadline time.Duration
	OnFault       func(error)
	// OnWrite, if not nil, is called with the duration of each small write, unless the store has
	// failed.
	OnWrite func(time.Duration)
	// BeforeWrite, if not nil, is called before each write. See raftnode.Config.
	BeforeWrite func(op string) error
	Log         hclog.Logger
	RaftLog     hclog.Logger
}

// Medium is the storage of a Folder: a disk, or memory in tests.
type Medium interface {
	Load() (id Identity, found bool, err error)
	Save(Identity) error
	HasBootstrapMark() (bool, error)
	RemoveBootstrapMark() error
	Open() (raft.LogStore, raft.StableStore, raft.SnapshotStore, error)
	Close() error
	// Wipe closes the store, removes the log and the snapshots, and saves id as the new identity.
	// The next start finishes an interrupted wipe.
	Wipe(id Identity) error
	Archive(name string, write func(io.Writer) error) error
	Archives() (names []string, err error)
	DropArchive(name string) error
}

// Open locks the folder, finishes an interrupted wipe, and verifies the folder. It fails if the
// folder is damaged, in use, not writable or another node's, with an error that says what to do.
// Call OpenStore before using the store.
func Open(o Options) (*Folder, error) {
	f := &Folder{opts: o, identityLock: make(chan struct{}, 1)}
	if f.opts.OnWrite == nil {
		f.opts.OnWrite = func(time.Duration) {}
	}
	f.Store = &Store{
		deadline:    o.WriteDeadline,
		beforeWrite: o.BeforeWrite,
		onFault:     o.OnFault,
		onWrite:     f.opts.OnWrite,
		SnapshotDue: make(chan struct{}, 1),
	}
	if err := f.open(); err != nil {
		if f.medium != nil {
			f.medium.Close() //nolint:errcheck // the first error is the one to report
		}
		return nil, err
	}
	return f, nil
}

func (f *Folder) open() error {
	f.medium = f.opts.Medium
	if f.medium == nil {
		d, err := openDisk(f.opts.Dir, f.opts.RaftLog)
		if err != nil {
			return err
		}
		f.medium = d
		if err := d.finishWipe(); err != nil {
			return err
		}
		if err := d.verify(); err != nil {
			return explainDamage(err, f.opts.Dir, f.opts.MemberCount)
		}
	}

	id, found, err := f.medium.Load()
	switch {
	case err != nil:
		return err
	case !found:
		id = newIdentity(f.opts.NodeID)
	case id.NodeID != f.opts.NodeID:
		return &datadir.ForeignError{Dir: f.opts.Dir, Owner: id.NodeID, NodeID: f.opts.NodeID}
	}
	f.identity = id
	return nil
}

// OpenStore opens the store for writing.
func (f *Folder) OpenStore() error {
	logs, stable, snaps, err := f.medium.Open()
	if err != nil {
		return err
	}
	f.Store.logs = logs
	f.Store.stable = stable
	f.snapshots = checksummedSnapshots{SnapshotStore: snaps, store: f.Store}
	f.archives, err = f.listArchives()
	return err
}

// Close closes the folder. It gives up after timeout if a write hangs; the lock is then released
// when the process exits.
func (f *Folder) Close(timeout time.Duration) error {
	f.Store.close()
	done := make(chan error, 1)
	go func() { done <- f.medium.Close() }()
	select {
	case err := <-done:
		return err
	case <-time.After(timeout):
		return errors.New("the data folder was not closed: a write to it hangs")
	}
}

// Snapshots returns the store for Raft's snapshots. Wipe replaces it.
func (f *Folder) Snapshots() raft.SnapshotStore { return f.snapshots }

// Identity returns the folder's current identity. The caller must not change its map.
func (f *Folder) Identity() Identity {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.identity
}

// UpdateIdentity applies change to a copy of the identity, and saves it if it differs. The write is
// limited by the write deadline.
func (f *Folder) UpdateIdentity(change func(*Identity)) error {
	f.identityLock <- struct{}{}
	defer func() { <-f.identityLock }()
	before := f.Identity()
	id := before.Clone()
	change(&id)
	if reflect.DeepEqual(id, before) {
		return nil
	}
	return f.saveIdentity(id)
}

// saveIdentity writes the identity. A write that hangs fails the store, like a write to the log.
func (f *Folder) saveIdentity(id Identity) error {
	if err := f.Store.runSmallWrite("identity", func() error { return f.medium.Save(id) }); err != nil {
		return err
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.identity = id
	return nil
}

// RecordStart counts this start, and reports whether the previous process stopped as planned. Call
// it after OpenStore, because an identity without a store looks like lost data.
func (f *Folder) RecordStart() (clean bool, err error) {
	err = f.UpdateIdentity(func(id *Identity) {
		clean = id.CleanStop
		id.StartCount++
		id.CleanStop = false
	})
	return clean, err
}

// SaveEpoch stores the cluster ID and the epoch where a restarted node finds them before it replays
// its log. It reports whether this completes the pending forced epoch.
func (f *Folder) SaveEpoch(clusterID string, epoch state.Epoch) (begun bool, err error) {
	var mismatch error
	err = f.UpdateIdentity(func(id *Identity) {
		if clusterID != "" && id.ClusterID != "" && clusterID != id.ClusterID {
			mismatch = fmt.Errorf(
				"the data folder is of cluster %s, but its log is of cluster %s: parts of two folders were mixed",
				id.ClusterID, clusterID)
			return
		}
		if clusterID != "" {
			id.ClusterID = clusterID
		}
		if epoch.Compare(id.Epoch) > 0 {
			id.Epoch = epoch
		}
		begun = id.Forced.Pending() && epoch.Compare(id.Forced.Epoch) >= 0
		if begun {
			id.Forced = ForcedEpoch{}
		}
	})
	return begun, errors.Join(mismatch, err)
}

// SaveForcedEpoch records the epoch that this node is about to begin. before is the previous epoch,
// and lastIndex is the end of the log in it.
func (f *Folder) SaveForcedEpoch(next ForcedEpoch, before state.Epoch, lastIndex uint64) error {
	return f.UpdateIdentity(func(id *Identity) {
		if next.Recover {
			id.CatchUpIndex = 0
		}
		id.Forced = next
		id.addFork(fork{Epoch: next.Epoch, Before: before, Last: lastIndex})
	})
}

// RecordLastSeen stores what a member's greeting says about its data folder.
func (f *Folder) RecordLastSeen(nodeID string, g peer.Greeting) error {
	return f.UpdateIdentity(func(id *Identity) {
		if id.LastSeen == nil {
			id.LastSeen = map[string]LastSeen{}
		}
		id.LastSeen[nodeID] = id.LastSeen[nodeID].Updated(g)
	})
}

// HasBootstrapMark reports whether the file "bootstrap" exists. It allows a node to form a cluster
// once, although some members are unreachable.
func (f *Folder) HasBootstrapMark() (bool, error) { return f.medium.HasBootstrapMark() }

// RemoveBootstrapMark deletes the bootstrap mark, if there is one.
func (f *Folder) RemoveBootstrapMark() error {
	marked, err := f.medium.HasBootstrapMark()
	if err != nil || !marked {
		return err
	}
	return f.Store.runSmallWrite("mark", f.medium.RemoveBootstrapMark)
}

// CacheLastIndex remembers the last index of the log for the time when Raft does not run. Wipe
// resets it.
func (f *Folder) CacheLastIndex(last uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.cachedLastIndex = last
}

// CachedLastIndex returns the value from CacheLastIndex, or 0.
func (f *Folder) CachedLastIndex() uint64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.cachedLastIndex
}

// Wipe removes the log and the snapshots, and gives the folder a new incarnation. The archives and
// peer.MachineFile stay. Raft must not be running.
func (f *Folder) Wipe() error {
	f.identityLock <- struct{}{}
	defer func() { <-f.identityLock }()
	id := f.Identity().Clone().wiped()
	var snaps raft.SnapshotStore
	err := f.Store.replace(func() (logs raft.LogStore, stable raft.StableStore, err error) {
		if err = f.Store.runSmallWrite("wipe", func() error { return f.medium.Wipe(id) }); err == nil {
			logs, stable, snaps, err = f.medium.Open()
		}
		return logs, stable, err
	})
	if err != nil {
		return fmt.Errorf("start from nothing: %w", err)
	}

	f.snapshots = checksummedSnapshots{SnapshotStore: snaps, store: f.Store}
	f.mu.Lock()
	defer f.mu.Unlock()
	// Change both under one lock, because a greeting reports both.
	f.identity = id
	f.cachedLastIndex = 0
	return nil
}

// Epoch returns the higher of the epochs in the content and in the identity.
func (f *Folder) Epoch(c Content) state.Epoch {
	epoch := c.State.Token().Epoch
	if id := f.Identity(); id.Epoch.Compare(epoch) > 0 {
		return id.Epoch
	}
	return epoch
}

// LastIndex returns the last index in the log or the newest snapshot, or 0 if the store is empty.
func (f *Folder) LastIndex() (last uint64, err error) {
	err = f.RunGuarded(func() error {
		if last, err = f.Store.LastIndex(); err != nil {
			return err
		}
		list, err := f.snapshots.List()
		if err == nil && len(list) > 0 {
			last = max(last, list[0].Index)
		}
		return err
	})
	return last, err
}

// errGoroutineExited means that the store has ended the goroutine. Store.FatalFault has the reason.
var errGoroutineExited = errors.New("it was given up")

// RunGuarded runs do, which uses the store, in a goroutine of its own. It returns do's error, a
// panic as an error, or the store's fatal fault. The guard is needed because Raft panics on some
// bad data, and a failed Store ends its caller's goroutine.
func (f *Folder) RunGuarded(do func() error) error {
	done := make(chan error, 1)
	go func() {
		err := errGoroutineExited
		defer func() {
			if p := recover(); p != nil {
				err = fmt.Errorf("raft: %v", p)
			}
			done <- err
		}()
		err = do()
	}()
	err := <-done
	if fault := f.Store.FatalFault(); fault != nil && errors.Is(err, errGoroutineExited) {
		return fault
	}
	return err
}

// Archives lists the archived states, newest first.
func (f *Folder) Archives() []cluster.Archive {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.archives)
}
