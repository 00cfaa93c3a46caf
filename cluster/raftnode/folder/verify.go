package folder

import (
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/datadir"
	"scomconnector/cluster/state"
)

// ErrNewerFormat stops a node that reads data from a newer release. If it continued, its state
// would differ from the other nodes'.
var ErrNewerFormat = errors.New("this log was written by a newer scomconnector: upgrade this node")

// damageError reports a damaged file that was found before the start.
type damageError struct {
	path string
	err  error
}

func (d *damageError) Error() string { return fmt.Sprintf("%s is damaged: %v", d.path, d.err) }
func (d *damageError) Unwrap() error { return d.err }

// asDamage wraps err in a damageError, unless the data is merely from a newer release.
func asDamage(path string, err error) error {
	if errors.Is(err, ErrNewerFormat) {
		return err
	}
	return &damageError{path: path, err: err}
}

// explainDamage adds the remedy to a damageError. The remedy depends on whether other members have
// the data too.
func explainDamage(err error, dir string, members int) error {
	if _, ok := errors.AsType[*damageError](err); !ok {
		return err
	}
	if members > 1 {
		return fmt.Errorf("%w; nothing was changed; move the folder %s away and start: the node rejoins from the others",
			err, dir)
	}
	return fmt.Errorf("%w; nothing was changed; move the folder %s away and start: the node begins again with its settings file; "+
		"parked entries, pending close requests and settings that are not in that file are lost; "+
		"pagers and chats skip the alerts of the outage until you run scomconnector cursors rewind", err, dir)
}

// CheckDamage returns the damage that Open would find in dir, and changes nothing. It returns nil
// if the store is in use, if permission to read it is denied, or if identity.json is unreadable,
// which Owner reports.
func CheckDamage(dir string, members int) error {
	d := &disk{dir: dir}
	if id, _, err := d.Load(); err != nil || id.Wiping {
		return nil //nolint:nilerr // Owner reports the identity, and Open finishes a wipe
	}
	err := d.verify()
	if err == nil || errors.Is(err, fs.ErrPermission) || d.inUse() { // a running node's store looks damaged
		return nil
	}
	return explainDamage(err, dir, members)
}

// inUse reports whether the folder cannot be locked. It creates no lock file, because the node's
// account could not open a file that root has created.
func (d *disk) inUse() bool {
	if _, err := os.Stat(filepath.Join(d.dir, "lock")); err != nil {
		return false
	}
	lock, err := datadir.Lock(d.dir)
	if err == nil {
		lock.Close()
	}
	return err != nil
}

// verify reads the whole folder without changing it. It detects a truncated copy, a flipped bit,
// and deleted files.
func (d *disk) verify() error {
	_, hasIdentity, err := d.Load()
	if err != nil {
		return err
	}
	snaps, err := d.verifySnapshots()
	if err != nil {
		return err
	}

	hasEntries, err := d.verifyLog(snaps)
	if errors.Is(err, fs.ErrNotExist) {
		if hasIdentity || snaps != (snapshotScan{}) {
			return &damageError{path: d.boltPath(), err: errors.New("it is missing")}
		}
		return nil
	}
	if err != nil {
		return err
	}
	hasData := hasEntries || snaps != (snapshotScan{})
	if !hasIdentity && hasData {
		return &damageError{path: d.identityPath(), err: errors.New("it is missing")}
	}
	return nil
}

// verifyLog checks the store's file, and that no entry after the newest snapshot is missing.
func (d *disk) verifyLog(snaps snapshotScan) (hasEntries bool, err error) {
	f, err := os.Open(d.boltPath())
	if err != nil {
		return false, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return false, err
	}
	if err := checkBolt(f, info.Size()); err != nil {
		return false, asDamage(d.boltPath(), err)
	}

	hasEntries, err = d.readLog(snaps.newestIndex)
	if err != nil && snaps.broken != nil {
		return false, fmt.Errorf("%w, and %w", snaps.broken, err)
	}
	if err != nil {
		return false, &damageError{path: d.boltPath(), err: err}
	}
	return hasEntries, nil
}

// readLog runs checkLog on the store. bbolt maps the file into memory, so an unreadable page would
// kill the process without SetPanicOnFault.
func (d *disk) readLog(snapshotIndex uint64) (hasEntries bool, err error) {
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("it cannot be read: %v", p)
		}
	}()
	b, err := openBolt(d.boltPath(), true)
	if err != nil {
		return false, err
	}
	defer b.Close() //nolint:errcheck // only read
	s := &Store{logs: b, stable: b, onFault: func(error) {}}
	return checkLog(s, snapshotIndex)
}

// checkLog reads and verifies everything that Raft would read. snapshotIndex is the index of the
// newest intact snapshot.
func checkLog(s *Store, snapshotIndex uint64) (hasEntries bool, err error) {
	term, err := getOptionalUint64(s, "CurrentTerm")
	_, voteErr := getOptionalUint64(s, "LastVoteTerm")
	recordedIndex, snapshotErr := getOptionalUint64(s, KeySnapshot)
	if _, e := s.Get([]byte("LastVoteCand")); e != nil && !errors.Is(e, errNotFound) {
		err = errors.Join(err, e)
	}
	if err := errors.Join(err, voteErr, snapshotErr); err != nil {
		return false, err
	}
	if recordedIndex > snapshotIndex {
		return false, fmt.Errorf("the snapshot up to entry %d is missing, the newest one there ends at %d",
			recordedIndex, snapshotIndex)
	}

	first, err := s.FirstIndex()
	if err != nil {
		return false, err
	}
	last, err := s.LastIndex()
	if err != nil {
		return false, err
	}
	for i := first; i <= last && last > 0; i++ {
		var entry raft.Log
		err := s.GetLog(i, &entry)
		if errors.Is(err, raft.ErrLogNotFound) && i <= snapshotIndex {
			continue // a snapshot was installed over older entries
		}
		if err != nil {
			return false, fmt.Errorf("entry %d: %w", i, err)
		}
		if entry.Term > term {
			return false, fmt.Errorf("entry %d is of term %d, but the newest term is %d", i, entry.Term, term)
		}
	}
	if last > snapshotIndex && first > snapshotIndex+1 {
		return false, fmt.Errorf("entries %d to %d are missing", snapshotIndex+1, first-1)
	}
	return last > 0, nil
}

func getOptionalUint64(s *Store, key string) (uint64, error) {
	v, err := s.GetUint64([]byte(key))
	if errors.Is(err, errNotFound) {
		return 0, nil
	}
	return v, err
}

// snapshotScan is the result of verifySnapshots.
type snapshotScan struct {
	newestIndex uint64 // the index of the newest intact snapshot, or 0
	newestPath  string
	broken      error // the damage of a broken snapshot, if there is one
}

// verifySnapshots checks every finished snapshot. A broken one is not an error by itself, because a
// crash while Raft removes an old snapshot leaves half of it. checkLog decides whether the newest
// intact snapshot is new enough. Raft itself would skip a broken snapshot and continue with an
// older state.
func (d *disk) verifySnapshots() (found snapshotScan, err error) {
	entries, err := os.ReadDir(d.snapshotPath())
	if errors.Is(err, fs.ErrNotExist) {
		return found, nil
	}
	if err != nil {
		return found, d.explainUnusable(err)
	}

	for _, e := range entries {
		if !e.IsDir() || strings.HasSuffix(e.Name(), unfinishedSuffix) {
			continue // see dropUnfinished
		}
		path := filepath.Join(d.snapshotPath(), e.Name())
		meta, err := verifySnapshot(path)
		if err == nil && meta.ID != e.Name() {
			err = fmt.Errorf("it describes itself as %s", meta.ID)
		}
		if errors.Is(err, ErrNewerFormat) {
			return found, err
		}
		if err != nil {
			found.broken = &damageError{path: path, err: err}
			continue
		}
		if meta.Index > found.newestIndex {
			found.newestIndex = meta.Index
			found.newestPath = path
		}
	}

	if found.newestIndex == 0 {
		return found, nil
	}
	if err := restoreSnapshot(state.New(), found.newestPath); err != nil {
		if errors.Is(err, state.ErrUnknownCommand) {
			return found, ErrNewerFormat
		}
		return found, &damageError{path: found.newestPath, err: err}
	}
	return found, nil
}

// verifySnapshot checks the version and both checksums of the snapshot in the folder path.
func verifySnapshot(path string) (raft.SnapshotMeta, error) {
	var meta struct {
		raft.SnapshotMeta
		CRC []byte
	}
	data, err := os.ReadFile(filepath.Join(path, "meta.json"))
	if err != nil {
		return meta.SnapshotMeta, err
	}
	if err := json.Unmarshal(data, &meta); err != nil {
		return meta.SnapshotMeta, err
	}
	if meta.Version > raft.SnapshotVersionMax {
		return meta.SnapshotMeta, ErrNewerFormat
	}
	if meta.Version < raft.SnapshotVersionMin {
		return meta.SnapshotMeta, fmt.Errorf("its format %d is unknown", meta.Version)
	}

	f, err := os.Open(filepath.Join(path, "state.bin"))
	if err != nil {
		return meta.SnapshotMeta, err
	}
	defer f.Close()
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	head := make([]byte, headerBytes)
	n, err := io.Copy(sum, f)
	if err != nil {
		return meta.SnapshotMeta, err
	}
	if n != meta.Size || !slices.Equal(sum.Sum(nil), meta.CRC) {
		return meta.SnapshotMeta, errors.New("the checksum of state.bin is wrong")
	}
	if _, err := f.ReadAt(head, 0); err != nil {
		return meta.SnapshotMeta, err
	}
	m := meta.SnapshotMeta
	if string(head) != string(metadataChecksum(m.Index, m.Term, m.Configuration, m.ConfigurationIndex)) {
		return m, errSnapshotMismatch
	}
	return m, nil
}

// restoreSnapshot reads the snapshot in the folder path into s.
func restoreSnapshot(s *state.State, path string) error {
	f, err := os.Open(filepath.Join(path, "state.bin"))
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err := f.Seek(headerBytes, io.SeekStart); err != nil {
		return err
	}
	return s.Restore(f)
}
