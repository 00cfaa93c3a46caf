package folder

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// Persist writes a snapshot of the state to sink, and closes or cancels sink.
func Persist(s *state.Snapshot, sink raft.SnapshotSink) error {
	w := bufio.NewWriterSize(sink, 256<<10) // each write to the sink is costly
	_, err := s.WriteTo(w)
	if err == nil {
		err = w.Flush()
	}
	if err != nil {
		sink.Cancel() //nolint:errcheck // the write's error is the one to report
		return err
	}
	return sink.Close()
}

// checksummedSnapshots starts each snapshot with a checksum of its metadata, which Raft stores
// unprotected. A wrong digit in an index or a member would otherwise go unnoticed. It also records
// the newest snapshot's index in the store before the log behind it is dropped.
type checksummedSnapshots struct {
	raft.SnapshotStore
	store *Store
}

// headerBytes is the size of the checksum at the start of a snapshot.
const headerBytes = 8

var errSnapshotMismatch = errors.New("the snapshot's description does not belong to its content")

func metadataChecksum(index, term uint64, conf raft.Configuration, confIndex uint64) []byte {
	var b []byte
	for _, v := range []uint64{index, term, confIndex} {
		b = binary.BigEndian.AppendUint64(b, v)
	}
	for _, srv := range conf.Servers {
		b = fmt.Appendf(b, "%d %q %q\n", srv.Suffrage, srv.ID, srv.Address)
	}
	return binary.BigEndian.AppendUint64(nil, crc64.Checksum(b, crc64.MakeTable(crc64.ECMA)))
}

func (s checksummedSnapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	conf raft.Configuration,
	confIndex uint64,
	trans raft.Transport,
) (raft.SnapshotSink, error) {
	var inner raft.SnapshotSink
	err := s.store.runLargeWrite("snapshot", 0, func() (err error) {
		inner, err = s.SnapshotStore.Create(version, index, term, conf, confIndex, trans)
		return err
	})
	if err != nil {
		return nil, err
	}
	sink := &deadlineSink{SnapshotSink: inner, store: s.store, index: index}
	if _, err := sink.Write(metadataChecksum(index, term, conf, confIndex)); err != nil {
		sink.Cancel() //nolint:errcheck // the write's error is the one to report
		return nil, err
	}
	return sink, nil
}

func (s checksummedSnapshots) List() ([]*raft.SnapshotMeta, error) {
	list, err := s.SnapshotStore.List()
	for _, m := range list {
		m.Size -= headerBytes
	}
	return list, err
}

func (s checksummedSnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, r, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	var got [headerBytes]byte
	if _, err := io.ReadFull(r, got[:]); err != nil {
		r.Close()
		return nil, nil, fmt.Errorf("%w: %w", errSnapshotMismatch, err)
	}
	if string(got[:]) != string(metadataChecksum(meta.Index, meta.Term, meta.Configuration, meta.ConfigurationIndex)) {
		r.Close()
		return nil, nil, errSnapshotMismatch
	}
	m := *meta
	m.Size -= headerBytes
	return &m, r, nil
}

// deadlineSink gives each write of a snapshot a deadline. A follower does nothing else while it
// receives a snapshot, so a hung disk would silence it while its process keeps running.
type deadlineSink struct {
	raft.SnapshotSink
	store *Store
	index uint64
	size  int64
}

func (s *deadlineSink) Write(b []byte) (int, error) {
	data := bytes.Clone(b) // the write may outlive this call
	err := s.store.runLargeWrite("snapshot", int64(len(b)), func() error {
		_, err := s.SnapshotSink.Write(data)
		return err
	})
	if err != nil {
		return 0, err
	}
	s.size += int64(len(b))
	return len(b), nil
}

func (s *deadlineSink) Cancel() error {
	return s.store.runLargeWrite("snapshot", s.size, s.SnapshotSink.Cancel)
}

func (s *deadlineSink) Close() error {
	if err := s.store.runLargeWrite("snapshot", s.size, s.SnapshotSink.Close); err != nil {
		return err
	}
	s.store.appendedBytes.Store(0)
	s.store.snapshotSize.Store(s.size)
	return s.store.SetUint64([]byte(KeySnapshot), s.index)
}

// unfinishedSuffix ends the name of a snapshot while Raft writes it. At a start, Raft skips such
// snapshots but does not remove them.
const unfinishedSuffix = ".tmp"

// dropUnfinished removes the snapshots and archives that a crash or a full disk has left
// unfinished. The folder must be locked, and Raft must not be running.
func (d *disk) dropUnfinished() error {
	return errors.Join(removeBySuffix(d.snapshotPath(), unfinishedSuffix),
		removeBySuffix(d.archivePath(), datadir.UnfinishedSuffix))
}

func removeBySuffix(dir, suffix string) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(dir, e.Name())))
		}
	}
	return err
}

// fileSnapshots wraps Raft's snapshot store so that a failed snapshot leaves no files behind.
type fileSnapshots struct {
	*raft.FileSnapshotStore
	dir string
}

func (s fileSnapshots) Create(
	version raft.SnapshotVersion,
	index, term uint64,
	conf raft.Configuration,
	confIndex uint64,
	trans raft.Transport,
) (raft.SnapshotSink, error) {
	sink, err := s.FileSnapshotStore.Create(version, index, term, conf, confIndex, trans)
	if err != nil {
		return nil, err
	}
	return &fileSink{SnapshotSink: sink, path: filepath.Join(s.dir, sink.ID())}, nil
}

// fileSink is the sink of fileSnapshots.
type fileSink struct {
	raft.SnapshotSink
	path string // the final path of the snapshot
}

func (s *fileSink) Close() error {
	if err := s.SnapshotSink.Close(); err != nil {
		return s.recoverFailedClose(err)
	}
	return nil
}

func (s *fileSink) Cancel() error {
	return errors.Join(s.SnapshotSink.Cancel(), os.RemoveAll(s.path+unfinishedSuffix))
}

// recoverFailedClose renames a snapshot that is complete except for its name. On Windows, Raft's
// single attempt at the rename fails while a virus scanner has one of the files open. An incomplete
// snapshot is removed, since the next one starts from scratch.
func (s *fileSink) recoverFailedClose(closeErr error) error {
	unfinished := s.path + unfinishedSuffix
	if _, err := os.Stat(unfinished); err != nil {
		return closeErr // the rename succeeded, and a later step failed
	}
	if meta, err := verifySnapshot(unfinished); err != nil || meta.ID != filepath.Base(s.path) {
		return errors.Join(closeErr, os.RemoveAll(unfinished))
	}
	if err := datadir.Rename(unfinished, s.path); err != nil {
		return errors.Join(err, os.RemoveAll(unfinished))
	}
	return datadir.SyncDir(filepath.Dir(s.path))
}
