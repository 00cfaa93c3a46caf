package record

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"scomconnector/poller/alert"
)

// segment is a file of blocks.
type segment struct {
	path   string
	size   int64
	blocks []block // oldest first
}

// block locates a block in its segment.
type block struct {
	blockHeader
	offset  int64
	markers *atomic.Pointer[markerList] // holds nil until the block's markers have been read
}

// nodeOf returns the node to which a segment file belongs. The file is named NODE.NUMBER.rec.
func nodeOf(path string) string {
	name := strings.TrimSuffix(filepath.Base(path), segmentSuffix)
	return name[:max(strings.LastIndexByte(name, '.'), 0)]
}

// readSegment indexes the blocks of a segment file, and skips corrupt parts.
func readSegment(path string) segment {
	seg := segment{path: path}
	file, err := os.Open(path)
	if err != nil {
		return seg
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return seg
	}

	b := make([]byte, headerBytes)
	for seg.size+headerBytes <= info.Size() {
		_, readErr := file.ReadAt(b, seg.size)
		h, parseErr := parseHeader(b)
		if readErr == nil && parseErr == nil && hasValidEnd(file, &h, seg.size, info.Size()) {
			seg.blocks = append(seg.blocks, block{blockHeader: h, offset: seg.size, markers: new(atomic.Pointer[markerList])})
			seg.size += int64(h.size)
			continue
		}
		next := findNextBlock(file, seg.size+1)
		if next < 0 {
			break
		}
		seg.size = next
	}
	return seg
}

// hasValidEnd reports whether a block ends where its header claims. It verifies the checksum only
// if neither another block nor the end of the file follows.
func hasValidEnd(f io.ReaderAt, h *blockHeader, offset, fileSize int64) bool {
	end := offset + int64(h.size)
	next := make([]byte, len(magic))
	switch n, _ := f.ReadAt(next, end); {
	case end > fileSize:
		return false
	case end == fileSize, n == len(magic) && bytes.Equal(next, magic):
		return true
	}
	b := make([]byte, h.size)
	_, err := f.ReadAt(b, offset)
	return err == nil && verifyBlock(h, b) == nil
}

// findNextBlock returns the offset of the next magic at or after from, or -1.
func findNextBlock(f io.ReaderAt, from int64) int64 {
	b := make([]byte, 1<<20)
	for {
		n, err := f.ReadAt(b, from)
		if i := bytes.Index(b[:n], magic); i >= 0 {
			return from + int64(i)
		}
		if err != nil || n < len(magic) {
			return -1
		}
		from += int64(n - len(magic) + 1)
	}
}

// needsRotation reports whether a block that ends at the given time belongs in a new segment,
// because this segment is full or is from another day.
func (s *segment) needsRotation(at alert.Millis) bool {
	if s.size >= maxSegmentBytes || len(s.blocks) == 0 {
		return s.size > 0
	}
	return dayOf(s.blocks[0].to) != dayOf(at)
}

// writeAt truncates a file at offset and appends b. It does not sync, so a power cut may lose
// entries.
func writeAt(path string, offset int64, b []byte) error {
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if err = f.Truncate(offset); err == nil && len(b) > 0 {
		_, err = f.WriteAt(b, offset)
	}
	return errors.Join(err, f.Close())
}

func fileExists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// newestTime returns the time of the segment's newest entry.
func (s *segment) newestTime() (at alert.Millis) {
	for _, b := range s.blocks {
		at = max(at, b.to)
	}
	return at
}

// firstTime returns the earliest time of an entry in the segment's first block. The header does not tell,
// since its time span begins with a change in SCOM, which can be months older.
func (s *segment) firstTime() alert.Millis {
	var decoder blockDecoder
	first := &s.blocks[0]
	b, err := decoder.readBlock(&entrySource{blockHeader: first.blockHeader, path: s.path, offset: first.offset})
	if err != nil || decoder.readColumns(&first.blockHeader, b) != nil {
		return first.to
	}
	times, err := decoder.numbers(&first.blockHeader, atColumn)
	if err != nil {
		return first.to
	}
	return alert.Millis(slices.Min(times))
}
