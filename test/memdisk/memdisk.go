// Package memdisk simulates a Raft node's data folder in memory, for tests inside a synctest
// bubble.
package memdisk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/raftnode/folder"
)

// Disk is a data folder in memory, and implements folder.Medium. Nodes can open it one after
// another, and it keeps its data between them.
type Disk struct {
	log *raft.InmemStore

	mu               sync.Mutex // guards the fields below
	identity         *folder.Identity
	hasBootstrapMark bool
	snapshots        []memorySnapshot // newest first, at most two
	isOpen           bool
	archives         map[string][]byte // by name
}

type memorySnapshot struct {
	meta raft.SnapshotMeta
	data []byte
}

// New returns an empty data folder.
func New() *Disk { return &Disk{log: raft.NewInmemStore()} }

// Clone returns a copy of the folder, like a backup or a snapshot of a virtual machine. No node may
// be using the folder.
func (m *Disk) Clone() *Disk {
	m.mu.Lock()
	defer m.mu.Unlock()
	c := &Disk{
		log:              cloneStore(m.log),
		hasBootstrapMark: m.hasBootstrapMark,
		snapshots:        slices.Clone(m.snapshots),
		archives:         maps.Clone(m.archives),
	}
	if m.identity != nil {
		id := m.identity.Clone()
		c.identity = &id
	}
	return c
}

func cloneStore(from *raft.InmemStore) *raft.InmemStore {
	to := raft.NewInmemStore()
	first, _ := from.FirstIndex() //nolint:errcheck // the in-memory store never fails
	last, _ := from.LastIndex()   //nolint:errcheck // as above
	for i := max(first, 1); i <= last; i++ {
		var l raft.Log
		if from.GetLog(i, &l) == nil {
			to.StoreLog(&l) //nolint:errcheck // as above
		}
	}
	for _, key := range []string{"CurrentTerm", "LastVoteTerm", "LastVoteCand", folder.KeySnapshot} {
		if v, err := from.Get([]byte(key)); err == nil {
			to.Set([]byte(key), v) //nolint:errcheck // as above
		}
	}
	return to
}

// AddBootstrapMark adds the bootstrap mark, which lets a node start a new cluster once.
func (m *Disk) AddBootstrapMark() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hasBootstrapMark = true
}

// HasBootstrapMark reports whether the folder has the bootstrap mark.
func (m *Disk) HasBootstrapMark() (bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hasBootstrapMark, nil
}

func (m *Disk) Load() (folder.Identity, bool, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.identity == nil {
		return folder.Identity{}, false, nil
	}
	return m.identity.Clone(), true, nil
}

func (m *Disk) Save(id folder.Identity) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	id = id.Clone()
	m.identity = &id
	return nil
}

func (m *Disk) RemoveBootstrapMark() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.hasBootstrapMark = false
	return nil
}

func (m *Disk) Open() (raft.LogStore, raft.StableStore, raft.SnapshotStore, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.isOpen {
		return nil, nil, nil, errors.New("the memory is in use: already running?")
	}
	m.isOpen = true
	return m.log, m.log, memorySnapshots{m}, nil
}

func (m *Disk) Close() error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.isOpen = false
	return nil
}

func (m *Disk) Wipe(id folder.Identity) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	id.Wiping = false
	m.identity = &id
	m.snapshots = nil
	m.log = raft.NewInmemStore()
	m.isOpen = false
	return nil
}

func (m *Disk) Archive(name string, write func(io.Writer) error) error {
	var b bytes.Buffer
	if err := write(&b); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.archives == nil {
		m.archives = map[string][]byte{}
	}
	m.archives[name] = b.Bytes()
	return nil
}

func (m *Disk) Archives() ([]string, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Collect(maps.Keys(m.archives)), nil
}

func (m *Disk) DropArchive(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.archives, name)
	return nil
}

// memorySnapshots is a raft.SnapshotStore. Unlike raft's own in-memory store, it lists a snapshot
// only once that is complete.
type memorySnapshots struct{ disk *Disk }

func (s memorySnapshots) Create(
	version raft.SnapshotVersion, index, term uint64, conf raft.Configuration, confIndex uint64, _ raft.Transport,
) (raft.SnapshotSink, error) {
	meta := raft.SnapshotMeta{
		Version:            version,
		ID:                 fmt.Sprintf("%d-%d", term, index),
		Index:              index,
		Term:               term,
		Configuration:      conf,
		ConfigurationIndex: confIndex,
	}
	return &memorySink{disk: s.disk, meta: meta}, nil
}

func (s memorySnapshots) List() ([]*raft.SnapshotMeta, error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	var list []*raft.SnapshotMeta
	for _, snap := range s.disk.snapshots {
		meta := snap.meta
		list = append(list, &meta)
	}
	return list, nil
}

func (s memorySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	i := slices.IndexFunc(s.disk.snapshots, func(snap memorySnapshot) bool { return snap.meta.ID == id })
	if i < 0 {
		return nil, nil, fmt.Errorf("open snapshot %s: not found", id)
	}
	meta := s.disk.snapshots[i].meta
	return &meta, io.NopCloser(bytes.NewReader(s.disk.snapshots[i].data)), nil
}

// memorySink buffers a new snapshot, and stores it on Close.
type memorySink struct {
	bytes.Buffer
	disk      *Disk
	meta      raft.SnapshotMeta
	cancelled bool
}

func (s *memorySink) ID() string { return s.meta.ID }

func (s *memorySink) Cancel() error {
	s.cancelled = true
	return nil
}

func (s *memorySink) Close() error {
	if s.cancelled {
		return nil
	}
	s.meta.Size = int64(s.Len())
	s.disk.mu.Lock()
	defer s.disk.mu.Unlock()
	s.disk.snapshots = slices.DeleteFunc(s.disk.snapshots, func(o memorySnapshot) bool { return o.meta.ID == s.meta.ID })
	s.disk.snapshots = append([]memorySnapshot{{meta: s.meta, data: bytes.Clone(s.Bytes())}}, s.disk.snapshots...)
	s.disk.snapshots = s.disk.snapshots[:min(len(s.disk.snapshots), 2)]
	return nil
}
