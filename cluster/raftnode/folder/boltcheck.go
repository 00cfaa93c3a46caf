package folder

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/fnv"
	"io"
)

// checkBolt verifies a bbolt file (format 2) without using bbolt, which checks only its two meta
// pages, and crashes on a damaged file. Every page must match its parent, lie within the file, be
// used once, and be packed as bbolt packs it. Every unused page must be on the free list. That
// detects lost, stale, foreign and truncated pages. The caller checks the contents of values.
//
// A power cut causes no false alarm. bbolt syncs the data before it writes the meta page, which is
// smaller than a disk sector.
func checkBolt(r io.ReaderAt, size int64) error {
	w := boltWalk{r: r, size: size}
	if err := w.readMetaPages(); err != nil {
		return err
	}

	w.used = make([]bool, w.pageCount)
	w.used[0] = true
	w.used[1] = true
	if err := w.checkPage(w.root, nil, nil, 0); err != nil {
		return err
	}
	if err := w.markFreePages(); err != nil {
		return err
	}

	for id, used := range w.used {
		if !used {
			return fmt.Errorf("page %d is neither used nor free", id)
		}
	}
	return nil
}

const (
	boltMagic       = 0xED0CDAED
	boltVersion     = 2
	boltHeaderSize  = 16 // bytes in a page's header
	boltElementSize = 16 // bytes in an element of a branch or leaf page
	boltMetaSize    = 64
	boltMaxDepth    = 32 // a tree of that depth would not fit on any disk

	boltBranch   = 0x01
	boltLeaf     = 0x02
	boltMetaPage = 0x04
	boltFreelist = 0x10
	boltBucket   = 0x01 // flag of a leaf's element
)

// boltWalk is the state of one run of checkBolt.
type boltWalk struct {
	r         io.ReaderAt
	size      int64
	pageSize  int64
	pageCount uint64 // allocated pages, including free ones
	root      uint64
	freelist  uint64
	used      []bool // by page ID: the walk has reached the page
}

// readMetaPages reads both meta pages and uses the newer one. Both must be intact. If the newer one
// were damaged, bbolt would silently use the older one and lose the last commit.
func (w *boltWalk) readMetaPages() error {
	first, err := w.readMetaPage(0)
	if err != nil {
		return err
	}
	w.pageSize = int64(binary.NativeEndian.Uint32(first[8:]))
	if w.pageSize < 512 || w.pageSize > 1<<20 || w.pageSize&(w.pageSize-1) != 0 {
		return fmt.Errorf("a page size of %d is impossible", w.pageSize)
	}
	second, err := w.readMetaPage(w.pageSize)
	if err != nil {
		return err
	}

	newer := first
	if binary.NativeEndian.Uint64(second[48:]) > binary.NativeEndian.Uint64(first[48:]) {
		newer = second
	}
	w.root = binary.NativeEndian.Uint64(newer[16:])
	w.freelist = binary.NativeEndian.Uint64(newer[32:])
	w.pageCount = binary.NativeEndian.Uint64(newer[40:])
	if w.pageCount < 4 || w.pageCount > uint64(w.size/w.pageSize) {
		return fmt.Errorf("it is cut off: %d pages of %d bytes are in use, but it has %d bytes",
			w.pageCount, w.pageSize, w.size)
	}
	return nil
}

func (w *boltWalk) readMetaPage(offset int64) ([]byte, error) {
	buf := make([]byte, boltHeaderSize+boltMetaSize)
	if _, err := w.r.ReadAt(buf, offset); err != nil {
		return nil, fmt.Errorf("it is cut off: read its header at byte %d: %w", offset, err)
	}
	meta := buf[boltHeaderSize:]
	sum := fnv.New64a()
	sum.Write(meta[:boltMetaSize-8])
	intact := binary.NativeEndian.Uint16(buf[8:]) == boltMetaPage &&
		binary.NativeEndian.Uint32(meta) == boltMagic &&
		binary.NativeEndian.Uint64(meta[boltMetaSize-8:]) == sum.Sum64()
	switch version := binary.NativeEndian.Uint32(meta[4:]); {
	case intact && version > boltVersion:
		return nil, ErrNewerFormat
	case !intact || version != boltVersion:
		return nil, fmt.Errorf("its header at byte %d is damaged", offset)
	}
	return meta, nil
}

// loadPage reads a page with its overflow pages, and marks them as used.
func (w *boltWalk) loadPage(id uint64) ([]byte, error) {
	if id < 2 || id >= w.pageCount {
		return nil, fmt.Errorf("page %d does not exist", id)
	}
	head := make([]byte, boltHeaderSize)
	if _, err := w.r.ReadAt(head, int64(id)*w.pageSize); err != nil {
		return nil, fmt.Errorf("read page %d: %w", id, err)
	}
	overflow := uint64(binary.NativeEndian.Uint32(head[12:]))
	if binary.NativeEndian.Uint64(head) != id || overflow >= w.pageCount-id {
		return nil, fmt.Errorf("page %d is damaged", id)
	}

	for i := id; i <= id+overflow; i++ {
		if w.used[i] {
			return nil, fmt.Errorf("page %d is used twice", i)
		}
		w.used[i] = true
	}
	buf := make([]byte, int64(overflow+1)*w.pageSize)
	if _, err := w.r.ReadAt(buf, int64(id)*w.pageSize); err != nil {
		return nil, fmt.Errorf("read page %d: %w", id, err)
	}
	return buf, nil
}

// checkPage checks a page and its subtree. Its keys must lie in [low, high), where nil means no
// bound.
func (w *boltWalk) checkPage(id uint64, low, high []byte, depth int) error {
	if depth > boltMaxDepth {
		return errors.New("its tree is too deep")
	}
	p, err := w.loadPage(id)
	if err != nil {
		return err
	}
	if err := w.checkElements(p, low, high, depth); err != nil {
		return fmt.Errorf("page %d: %w", id, err)
	}
	return nil
}

// element is one entry of a branch or leaf page.
type element struct {
	key, value []byte
	child      uint64
	isBucket   bool
}

func (w *boltWalk) checkElements(page, low, high []byte, depth int) error {
	list, isBranch, err := parseElements(page)
	if err != nil {
		return err
	}
	for i, e := range list {
		upper := high
		if i+1 < len(list) {
			upper = list[i+1].key
		}
		// A branch's first key may be greater than a key that was later inserted beneath it.
		lower := e.key
		if i == 0 && isBranch {
			lower = low
		}
		hasLowerBound := low != nil && (!isBranch || i > 0)
		tooLow := hasLowerBound && bytes.Compare(e.key, low) < 0
		tooHigh := upper != nil && bytes.Compare(e.key, upper) >= 0
		if tooLow || tooHigh {
			return errors.New("its keys are out of order")
		}
		switch {
		case isBranch:
			err = w.checkPage(e.child, lower, upper, depth+1)
		case e.isBucket:
			err = w.checkBucket(e.value, depth)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkBucket checks a bucket's tree. value either names the root page, or holds the page inline.
func (w *boltWalk) checkBucket(value []byte, depth int) error {
	if len(value) < 16 {
		return errors.New("a bucket is cut off")
	}
	if root := binary.NativeEndian.Uint64(value); root != 0 {
		return w.checkPage(root, nil, nil, depth+1)
	}
	return w.checkElements(value[16:], nil, nil, depth+1)
}

// parseElements splits a page into its elements. bbolt writes the element headers, and then all
// keys and values in the same order without gaps, so each position can be verified.
func parseElements(page []byte) (list []element, isBranch bool, err error) {
	if len(page) < boltHeaderSize {
		return nil, false, errors.New("it is cut off")
	}
	flags := binary.NativeEndian.Uint16(page[8:])
	count := int(binary.NativeEndian.Uint16(page[10:]))
	if flags != boltBranch && flags != boltLeaf {
		return nil, false, errors.New("it is of another kind than its parent says")
	}
	isBranch = flags == boltBranch
	next := boltHeaderSize + count*boltElementSize
	emptyBranch := isBranch && count == 0
	if next > len(page) || emptyBranch {
		return nil, false, errors.New("its number of entries is wrong")
	}

	for i := range count {
		at := boltHeaderSize + i*boltElementSize
		raw := page[at : at+boltElementSize]
		var e element
		var pos, ksize, vsize int
		if isBranch {
			pos = int(binary.NativeEndian.Uint32(raw))
			ksize = int(binary.NativeEndian.Uint32(raw[4:]))
			e.child = binary.NativeEndian.Uint64(raw[8:])
		} else {
			kind := binary.NativeEndian.Uint32(raw)
			pos = int(binary.NativeEndian.Uint32(raw[4:]))
			ksize = int(binary.NativeEndian.Uint32(raw[8:]))
			vsize = int(binary.NativeEndian.Uint32(raw[12:]))
			e.isBucket = kind == boltBucket
			if kind > boltBucket {
				return nil, false, errors.New("it has an entry of an unknown kind")
			}
		}
		if at+pos != next || ksize == 0 || ksize > len(page)-next || vsize > len(page)-next-ksize {
			return nil, false, errors.New("its entries are not where they must be")
		}
		e.key = page[next : next+ksize]
		e.value = page[next+ksize : next+ksize+vsize]
		next += ksize + vsize
		list = append(list, e)
	}
	return list, isBranch, nil
}

// markFreePages marks the pages on the free list, and the list's own pages, as used.
func (w *boltWalk) markFreePages() error {
	page, err := w.loadPage(w.freelist)
	if err != nil {
		return err
	}
	if binary.NativeEndian.Uint16(page[8:]) != boltFreelist {
		return errors.New("its free list is damaged")
	}
	count := uint64(binary.NativeEndian.Uint16(page[10:]))
	ids := page[boltHeaderSize:]
	if count == 0xFFFF { // the count overflows its field, and is stored in place of the first ID
		count = binary.NativeEndian.Uint64(ids)
		ids = ids[8:]
	}
	if count > uint64(len(ids)/8) {
		return errors.New("its free list is cut off")
	}
	for i := range count {
		id := binary.NativeEndian.Uint64(ids[8*i:])
		if id >= w.pageCount || w.used[id] {
			return fmt.Errorf("page %d is both used and free", id)
		}
		w.used[id] = true
	}
	return nil
}
