package folder

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"runtime"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/datadir"
	"scomconnector/poller/kit/retry"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// KeySnapshot is the key under which the store records the index of its newest snapshot, so that a
// missing snapshot is detected.
const KeySnapshot = "SnapshotIndex"

// Store wraps Raft's log store and stable store. It adds a checksum to everything that is written,
// and gives each write a deadline and measures it.
//
// The store fails for good once a write misses its deadline, or a write to the log or the stable
// store fails. That write may still complete or be half done, so nothing more is read or written. A
// full disk is normally tolerated for diskFullGracePeriod. Raft panics on some of these failures,
// in goroutines where nothing can recover. A call that Raft would not survive therefore ends its
// goroutine instead (see exitIfRunning), and onFault makes the node's Run return the reason.
type Store struct {
	// swapMu is held during reads of the log, and while logs and stable are replaced. Raft reads
	// the log for its metrics in a goroutine that briefly outlives it.
	swapMu      sync.RWMutex
	closed      bool // the log can no longer be read; guarded by swapMu
	logs        raft.LogStore
	stable      raft.StableStore
	deadline    time.Duration
	beforeWrite func(op string) error // may be nil
	onFault     func(error)           // called once, when the store fails for good
	onWrite     func(time.Duration)   // called with the duration of each write but those of snapshots and archives

	// SnapshotDue signals that the log has grown enough for a snapshot. It has one slot.
	SnapshotDue chan struct{}

	fatalErr      atomic.Pointer[error] // why the store has failed for good
	diskFullErr   atomic.Pointer[error] // set when an append finds the disk full; nil once one succeeds
	running       atomic.Bool           // Raft has been started on the store; see exitIfRunning
	appendedBytes atomic.Int64          // growth of the log since the last snapshot
	snapshotSize  atomic.Int64          // of the last snapshot that this process has written
	lastWrite     atomic.Int64          // duration of the last small write, in nanoseconds
}

// minSnapshotGrowth is the least growth of the log that triggers a snapshot. Raft itself counts only
// entries, and only every few seconds. The log must also outgrow the last snapshot, or the work of
// writing snapshots would be quadratic while a large state fills.
const minSnapshotGrowth = 4 << 20

// MarkRunning must be called before Raft starts. It cannot be undone, because a goroutine of Raft's
// can outlive its instance in a hung write.
func (s *Store) MarkRunning() { s.running.Store(true) }

// LastWriteLatency returns how long the last small write took.
func (s *Store) LastWriteLatency() time.Duration { return time.Duration(s.lastWrite.Load()) }

// replace swaps the underlying stores for those that open returns. Raft must not be running.
func (s *Store) replace(open func() (raft.LogStore, raft.StableStore, error)) error {
	s.swapMu.Lock()
	defer s.swapMu.Unlock()
	logs, stable, err := open()
	if err != nil {
		return err
	}
	s.logs = logs
	s.stable = stable
	s.appendedBytes.Store(0)
	return nil
}

// close makes later reads of the log fail with raft.ErrLogNotFound. Call it before the underlying
// stores are closed.
func (s *Store) close() {
	s.swapMu.Lock()
	defer s.swapMu.Unlock()
	s.closed = true
}

// diskFullGracePeriod is how long the disk may be full before the store fails. Raft survives a
// failed append, so an operator who frees space in time need do nothing else. A node that stayed up
// for longer would only look alive.
const diskFullGracePeriod = 10 * time.Second

// recordDiskFull takes the result of an append, and tracks a full disk until an append succeeds. It
// uses a timer for the grace period, because a node that cannot append may get no further appends.
func (s *Store) recordDiskFull(err error) {
	if err == nil {
		s.diskFullErr.Store(nil)
		return
	}
	thisErr := &err
	if !datadir.IsDiskFull(err) || !s.diskFullErr.CompareAndSwap(nil, thisErr) {
		return
	}
	time.AfterFunc(diskFullGracePeriod, func() {
		if p := s.diskFullErr.Load(); p == thisErr {
			s.fail(fmt.Errorf(
				"%w: the disk that holds DataDir has been full for %v; free space there and start this node again",
				*p, diskFullGracePeriod))
		}
	})
}

// CurrentFault returns the fatal fault, or the error of a full disk, or nil.
func (s *Store) CurrentFault() error {
	if err := s.FatalFault(); err != nil {
		return err
	}
	if p := s.diskFullErr.Load(); p != nil {
		return *p
	}
	return nil
}

// FatalFault returns why the store has failed for good, or nil.
func (s *Store) FatalFault() error {
	if p := s.fatalErr.Load(); p != nil {
		return *p
	}
	return nil
}

func (s *Store) fail(err error) {
	if s.fatalErr.CompareAndSwap(nil, &err) {
		s.onFault(err)
	}
}

// exitIfRunning ends the calling goroutine once Raft has been started, because Raft would panic on
// err. Before that it returns err.
func (s *Store) exitIfRunning(err error) error {
	if s.running.Load() {
		runtime.Goexit()
	}
	return err
}

// write runs one of Raft's writes. Any error except a full disk fails the store.
func (s *Store) write(op string, f func() error) error {
	err := s.runSmallWrite(op, f)
	if err == nil || s.FatalFault() != nil {
		return err
	}
	err = fmt.Errorf("write to the store (%s): %w", op, err)
	if !datadir.IsDiskFull(err) {
		s.fail(err)
	}
	return err
}

// runSmallWrite runs f with the write deadline, and measures it. f may still be running when it
// returns.
func (s *Store) runSmallWrite(op string, f func() error) error {
	if err := s.FatalFault(); err != nil {
		return err
	}

	start := time.Now()
	err := s.runWithTimeout(op, s.deadline, f)
	if s.FatalFault() != nil {
		s.lastWrite.Store(int64(s.deadline))
		return err
	}
	took := time.Since(start)
	s.lastWrite.Store(int64(took))
	s.onWrite(took)
	return err
}

// minBytesPerSecond is the lowest write speed expected of a disk. It sets the extra time for a
// snapshot or an archive.
const minBytesPerSecond = 1 << 20

// runLargeWrite runs f with a deadline that grows with its size. It is not measured, because its
// duration says little about the disk.
func (s *Store) runLargeWrite(op string, bytes int64, f func() error) error {
	if err := s.FatalFault(); err != nil {
		return err
	}
	return s.runWithTimeout(op, s.deadline+time.Duration(bytes/minBytesPerSecond)*time.Second, f)
}

// runWithTimeout runs f in a goroutine. If f takes longer than limit, the store fails for good.
func (s *Store) runWithTimeout(op string, limit time.Duration, f func() error) error {
	done := make(chan error, 1)
	go func() { // ends when the disk responds
		if s.beforeWrite != nil {
			if err := s.beforeWrite(op); err != nil {
				done <- err
				return
			}
		}
		done <- f()
	}()
	if finished, err := datadir.AwaitWrite(done, limit); finished {
		return err
	}
	s.fail(fmt.Errorf("a write to the store (%s) has not ended within %v: the disk hangs or is far too slow", op, limit))
	return s.FatalFault()
}

func (s *Store) FirstIndex() (uint64, error) {
	return s.readBound(func() (uint64, error) { return s.logs.FirstIndex() })
}

func (s *Store) LastIndex() (uint64, error) {
	return s.readBound(func() (uint64, error) { return s.logs.LastIndex() })
}

// readBound reads the first or last index of the log with f. An error fails the store.
func (s *Store) readBound(f func() (uint64, error)) (uint64, error) {
	if err := s.FatalFault(); err != nil {
		return 0, s.exitIfRunning(err)
	}
	s.swapMu.RLock()
	defer s.swapMu.RUnlock()
	if s.closed {
		return 0, raft.ErrLogNotFound
	}
	i, err := f()
	if err != nil {
		err = fmt.Errorf("read the log's bounds: %w", err)
		s.fail(err)
		return 0, s.exitIfRunning(err)
	}
	return i, nil
}

// GetLog reads one entry, and verifies and removes its checksum.
func (s *Store) GetLog(index uint64, log *raft.Log) error {
	if err := s.FatalFault(); err != nil {
		return s.exitIfRunning(err)
	}
	s.swapMu.RLock()
	defer s.swapMu.RUnlock()
	if s.closed {
		return raft.ErrLogNotFound
	}

	*log = raft.Log{}
	err := s.logs.GetLog(index, log)
	if errors.Is(err, raft.ErrLogNotFound) {
		return raft.ErrLogNotFound // unwrapped, because Raft compares with ==
	}
	if err == nil {
		err = stripChecksum(index, log)
	}
	if err != nil {
		err = fmt.Errorf("read log entry %d: %w", index, err)
		s.fail(err)
		return s.exitIfRunning(err)
	}
	return nil
}

func (s *Store) StoreLog(log *raft.Log) error { return s.StoreLogs([]*raft.Log{log}) }

// StoreLogs appends the entries with checksums. Raft survives its failure: a leader steps down, and
// a follower rejects the entries.
func (s *Store) StoreLogs(logs []*raft.Log) error {
	checksummed := make([]*raft.Log, len(logs))
	size := int64(0)
	for i, l := range logs {
		checksummed[i] = addChecksum(l)
		size += int64(len(l.Data)) + 64
	}
	err := s.write("append", func() error { return s.logs.StoreLogs(checksummed) })
	s.recordDiskFull(err)
	if err == nil && s.appendedBytes.Add(size) > max(minSnapshotGrowth, s.snapshotSize.Load()) {
		retry.Wake(s.SnapshotDue)
	}
	return err
}

func (s *Store) DeleteRange(first, last uint64) error {
	if last == 0 { // a second recovery deletes from an empty log
		return nil
	}
	return s.write("compact", func() error { return s.logs.DeleteRange(first, last) })
}

// Set stores a value of Raft's with a checksum. Raft panics if it cannot store its term, so that
// failure ends the goroutine, even if the disk is merely full.
func (s *Store) Set(key, value []byte) error {
	checksummed := binary.BigEndian.AppendUint32(append([]byte(nil), value...), crcOf(key, value))
	err := s.write("set", func() error { return s.stable.Set(key, checksummed) })
	if err != nil && string(key) == "CurrentTerm" {
		s.fail(err)
		return s.exitIfRunning(err)
	}
	return err
}

func (s *Store) SetUint64(key []byte, v uint64) error {
	return s.Set(key, binary.BigEndian.AppendUint64(nil, v))
}

// errNotFound must keep its text, by which Raft recognizes it.
var errNotFound = errors.New("not found")

func (s *Store) Get(key []byte) ([]byte, error) {
	if err := s.FatalFault(); err != nil {
		return nil, s.exitIfRunning(err)
	}
	checksummed, err := s.stable.Get(key)
	if err != nil {
		if err.Error() == errNotFound.Error() { // each kind of store has its own error with this text
			return nil, errNotFound
		}
		return nil, fmt.Errorf("read %s: %w", key, err)
	}
	if len(checksummed) < 4 ||
		binary.BigEndian.Uint32(checksummed[len(checksummed)-4:]) != crcOf(key, checksummed[:len(checksummed)-4]) {
		return nil, fmt.Errorf("read %s: its checksum is wrong", key)
	}
	return checksummed[:len(checksummed)-4], nil
}

func (s *Store) GetUint64(key []byte) (uint64, error) {
	v, err := s.Get(key)
	if err != nil {
		return 0, err
	}
	if len(v) != 8 {
		return 0, fmt.Errorf("read %s: it has %d bytes, not 8", key, len(v))
	}
	return binary.BigEndian.Uint64(v), nil
}

func crcOf(key, value []byte) uint32 {
	return crc32.Update(crc32.Checksum(key, castagnoli), castagnoli, value)
}

// addChecksum returns a copy of l with a checksum appended to its Extensions.
func addChecksum(l *raft.Log) *raft.Log {
	c := *l
	c.Extensions = binary.BigEndian.AppendUint32(append([]byte(nil), l.Extensions...), crcOfLog(l))
	return &c
}

// stripChecksum verifies the entry that was stored at index, and removes its checksum.
func stripChecksum(index uint64, entry *raft.Log) error {
	n := len(entry.Extensions) - 4
	if n < 0 || entry.Index != index {
		return errors.New("it is damaged")
	}
	sum := binary.BigEndian.Uint32(entry.Extensions[n:])
	entry.Extensions = entry.Extensions[:n]
	if n == 0 {
		entry.Extensions = nil
	}
	if sum != crcOfLog(entry) {
		return errors.New("its checksum is wrong")
	}
	return nil
}

func crcOfLog(l *raft.Log) uint32 {
	var head [17]byte
	binary.BigEndian.PutUint64(head[:], l.Index)
	binary.BigEndian.PutUint64(head[8:], l.Term)
	head[16] = byte(l.Type)
	sum := crc32.Checksum(head[:], castagnoli)
	sum = crc32.Update(sum, castagnoli, l.Data)
	return crc32.Update(sum, castagnoli, l.Extensions)
}
