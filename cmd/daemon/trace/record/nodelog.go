package record

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	// maxSegmentBytes is the size at which a new segment begins, so that old entries can be deleted
	// in small steps.
	maxSegmentBytes = 8 << 20
	// maxTailEntries limits the entries that wait in memory while the disk cannot be written.
	maxTailEntries = 16 * entriesPerBlock

	segmentSuffix, tailSuffix = ".rec", ".tail"
)

// nodeLog holds the entries that one node wrote: either this node's own, or a copy of another
// node's. Readers use its snapshot and need no lock.
type nodeLog struct {
	dir, node string
	diskFull  func() string // see Config.DiskFull

	mu               sync.Mutex // guards the fields below, and is held while writing to disk
	savedTailEntries int        // how many entries of the tail are in the tail file
	tailFileSize     int64
	interned         map[string]string // the distinct texts of the tail
	encoder          blockEncoder
	blockBuffer      []byte // reused for each block
	lost             int    // entries dropped because the tail was full

	snapshot atomic.Pointer[logSnapshot] // replaced as a whole, never modified
}

// logSnapshot is the content of a nodeLog at one moment.
type logSnapshot struct {
	segments []segment // oldest first
	tail     []Entry   // the entries that are not in a segment yet
	first    uint64    // number of the first entry of the tail
}

// next returns the number that the next entry gets.
func (v *logSnapshot) next() uint64 { return v.first + uint64(len(v.tail)) }

// openNodeLog loads a node's log from disk, and skips anything that cannot be read.
func openNodeLog(cfg Config, node string) *nodeLog {
	l := &nodeLog{dir: cfg.Dir, node: node, diskFull: cfg.DiskFull, interned: map[string]string{}}
	snap := &logSnapshot{}
	paths, _ := filepath.Glob(filepath.Join(l.dir, "*"+segmentSuffix)) // the pattern is valid
	slices.Sort(paths)
	for _, path := range paths {
		if nodeOf(path) != node {
			continue
		}
		s := readSegment(path)
		snap.segments = append(snap.segments, s)
		if n := len(s.blocks); n > 0 {
			snap.first = max(snap.first, s.blocks[n-1].next())
		}
	}
	l.readTail(snap)
	l.snapshot.Store(snap)
	return l
}

func (l *nodeLog) tailPath() string { return filepath.Join(l.dir, l.node+tailSuffix) }

// readTail loads the tail file into snap. It skips entries that a segment already has, which
// happens after a crash.
func (l *nodeLog) readTail(snap *logSnapshot) {
	b, err := os.ReadFile(l.tailPath())
	if err != nil {
		return
	}
	var decoder blockDecoder
	for len(b) > 0 {
		header, err := parseHeader(b)
		if err != nil || header.size > len(b) {
			break // cut off by a crash
		}
		if entries, err := decoder.decode(&header, b[:header.size]); err == nil && header.first >= snap.next() {
			if len(snap.tail) == 0 {
				snap.first = header.first
			}
			if header.first == snap.next() {
				snap.tail = append(snap.tail, entries...)
			}
		}
		l.tailFileSize += int64(header.size)
		b = b[header.size:]
	}
	l.savedTailEntries = len(snap.tail)
}

// add appends entries to the log, and drops those that do not fit into the tail. If the tail is
// empty, their numbers begin no lower than first. Each distinct text is copied once for each block,
// because the given strings may be parts of larger ones.
func (l *nodeLog) add(entries []Entry, first uint64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(entries) >= entriesPerBlock {
		entries = l.writeBulk(entries, first)
	}

	snap := *l.snapshot.Load()
	if len(snap.tail) == 0 {
		snap.first = max(snap.first, first)
	}
	if capacity := max(maxTailEntries-len(snap.tail), 0); len(entries) > capacity {
		l.lost += len(entries) - capacity
		entries = entries[:capacity]
	}

	number := snap.next()
	snap.tail = append(slices.Grow(snap.tail, len(entries)), entries...)
	var previous [len(textRow{})]string
	for i := range entries {
		e := &snap.tail[len(snap.tail)-len(entries)+i]
		e.Number = number + uint64(i)
		e.Node = ""
		for column, text := range e.texts() {
			if *text == previous[column] { // most texts repeat those of the previous entry
				*text = previous[column]
				continue
			}
			interned, known := l.interned[*text]
			if !known {
				interned = strings.Clone(*text)
				l.interned[interned] = interned
			}
			*text = interned
			previous[column] = interned
		}
	}
	l.snapshot.Store(&snap)
}

// save seals the blocks that are due, and appends the other new entries to the tail file. It may be
// called again after an error.
func (l *nodeLog) save() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	for n := l.snapshot.Load().entriesToSeal(); n > 0; n = l.snapshot.Load().entriesToSeal() {
		if err := l.seal(n); err != nil {
			return err
		}
	}

	snap := l.snapshot.Load()
	if l.savedTailEntries == len(snap.tail) {
		return nil
	}
	if err := l.checkDiskSpace(); err != nil {
		return err
	}
	b := l.encoder.encode(nil, snap.tail[l.savedTailEntries:], snap.first+uint64(l.savedTailEntries))
	if err := writeAt(l.tailPath(), l.tailFileSize, b); err != nil {
		return err
	}
	l.tailFileSize += int64(len(b))
	l.savedTailEntries = len(snap.tail)
	return nil
}

// checkDiskSpace returns an error while the disk is too full to write to.
func (l *nodeLog) checkDiskSpace() error {
	if l.diskFull == nil {
		return nil
	}
	if text := l.diskFull(); text != "" {
		return errors.New(text)
	}
	return nil
}

// writeBulk writes many entries directly as blocks, and returns the entries that it could not
// write. During an alert storm, copying them into the tail and compressing them would cost more
// than everything else. The caller holds l.mu.
func (l *nodeLog) writeBulk(entries []Entry, first uint64) []Entry {
	if n := len(l.snapshot.Load().tail); n > 0 && l.seal(min(n, maxBlockEntries)) != nil {
		return entries
	}

	l.encoder.skipCompression = true
	defer func() { l.encoder.skipCompression = false }()
	for len(entries) > 0 {
		n := len(entries)
		if n >= 2*entriesPerBlock {
			n = entriesPerBlock
		}
		number := max(l.snapshot.Load().first, first)
		if l.writeBlock(entries[:n], number) != nil {
			return entries
		}
		v := *l.snapshot.Load()
		v.first = number + uint64(n)
		l.snapshot.Store(&v)
		entries = entries[n:]
	}
	return nil
}

// seal moves the first n entries of the tail into a block. The caller holds l.mu.
func (l *nodeLog) seal(n int) error {
	snap := *l.snapshot.Load()
	if err := l.writeBlock(snap.tail[:n], snap.first); err != nil {
		return err
	}
	snap.segments = l.snapshot.Load().segments
	snap.tail = snap.tail[n:]
	snap.first += uint64(n)
	if len(snap.tail) == 0 {
		snap.tail = nil // frees the sealed entries
	}
	l.snapshot.Store(&snap)

	clear(l.interned)
	l.savedTailEntries = 0
	if l.tailFileSize == 0 {
		return nil
	}
	l.tailFileSize = 0
	// If truncating the tail file fails, the next start skips the entries that the block has.
	return writeAt(l.tailPath(), 0, nil)
}

// writeBlock appends a block to the newest segment, or to a new segment. Entries that fill a hole in
// the log get a segment of their own. The caller holds l.mu.
func (l *nodeLog) writeBlock(entries []Entry, first uint64) error {
	if err := l.checkDiskSpace(); err != nil {
		return err
	}
	snap := *l.snapshot.Load()
	l.blockBuffer = l.encoder.encode(l.blockBuffer[:0], entries, first)
	header, err := parseHeader(l.blockBuffer)
	if err != nil {
		return fmt.Errorf("make a block: %w", err)
	}

	snap.segments = slices.Clone(snap.segments)
	position := len(snap.segments) - 1
	if position < 0 || first < snap.first || snap.segments[position].needsRotation(header.to) {
		path := filepath.Join(l.dir, fmt.Sprintf("%s.%016x%s", l.node, first, segmentSuffix))
		var exists bool // if its first block is damaged
		position, exists = slices.BinarySearchFunc(snap.segments, path, func(s segment, path string) int {
			return strings.Compare(s.path, path)
		})
		if !exists {
			snap.segments = slices.Insert(snap.segments, position, segment{path: path})
		}
	}
	seg := &snap.segments[position]
	if err := writeAt(seg.path, seg.size, l.blockBuffer); err != nil {
		return err
	}

	markers := &markerList{}
	for i := range entries {
		if entries[i].ID.IsZero() {
			e := entries[i]
			e.Node = l.node
			for _, text := range e.texts() {
				*text = strings.Clone(*text)
			}
			markers.list = append(markers.list, e)
		}
	}

	written := block{blockHeader: header, offset: seg.size, markers: new(atomic.Pointer[markerList])}
	written.markers.Store(markers)
	seg.blocks = append(slices.Clone(seg.blocks), written)
	seg.size += int64(len(l.blockBuffer))
	l.snapshot.Store(&snap)
	return nil
}

// dropOldestSegment deletes the oldest segment, and reports whether it did.
func (l *nodeLog) dropOldestSegment() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	v := *l.snapshot.Load()
	if len(v.segments) == 0 {
		return false
	}
	path := v.segments[0].path
	if err := os.Remove(path); err != nil && fileExists(path) {
		return false
	}
	v.segments = slices.Clone(v.segments[1:])
	l.snapshot.Store(&v)
	return true
}

// segmentBytes returns the total size of the segments.
func (v *logSnapshot) segmentBytes() (n int64) {
	for _, s := range v.segments {
		n += s.size
	}
	return n
}
