package record

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"slices"
	"sync"

	"scomconnector/poller/alert"
)

const (
	// entriesPerBlock is the usual number of entries in a block.
	entriesPerBlock = 4096
	// maxBlockEntries is the most that a reader accepts.
	maxBlockEntries = 1 << 16
	// headerBytes is the size of a block's header: magic, size, checksum, count, first number,
	// earliest and latest time, and size of the texts.
	headerBytes = 4 + 4 + 4 + 4 + 8 + 8 + 8 + 4
	// maxBlockBytes limits a block's size, both on disk and decompressed.
	maxBlockBytes = 64 << 20
)

var (
	magic           = []byte("SCR1")
	crcTable        = crc32.MakeTable(crc32.Castagnoli)
	errCorruptBlock = errors.New("the block is broken")
)

// blockHeader describes a block. On disk it is followed by the entries' alert IDs, the compressed
// table of their distinct texts, and the compressed columns of numbers and text indexes.
type blockHeader struct {
	size, count int // bytes of the whole block, and number of entries
	checksum    uint32
	first       uint64       // number of the first entry
	from, to    alert.Millis // the time span of the entries
	textBytes   int          // compressed size of the text table
}

// next returns the number after that of the block's last entry.
func (h *blockHeader) next() uint64 { return h.first + uint64(h.count) }

func parseHeader(b []byte) (blockHeader, error) {
	if len(b) < headerBytes || !bytes.Equal(b[:4], magic) {
		return blockHeader{}, errCorruptBlock
	}
	u32 := func(at int) int { return int(binary.LittleEndian.Uint32(b[at:])) }
	u64 := func(at int) uint64 { return binary.LittleEndian.Uint64(b[at:]) }
	h := blockHeader{size: u32(4), checksum: binary.LittleEndian.Uint32(b[8:]), count: u32(12), first: u64(16), from: alert.Millis(u64(24)), to: alert.Millis(u64(32)), textBytes: u32(40)}
	if h.count == 0 || h.count > maxBlockEntries || h.size > maxBlockBytes || h.size < headerBytes+h.count*len(alert.ID{})+h.textBytes {
		return blockHeader{}, errCorruptBlock
	}
	return h, nil
}

// timeSpan returns the period from the change in SCOM to the decision about it.
func (e *Entry) timeSpan() (from, to alert.Millis) {
	if e.LastModified == 0 || e.Reminder { // a reminder has not waited since its alert's last change
		return e.At, e.At
	}
	return min(e.LastModified, e.At), max(e.LastModified, e.At)
}

// blockEncoder encodes blocks, and reuses its buffers.
type blockEncoder struct {
	skipCompression bool              // set during an alert storm, when time matters more than space
	plain           []byte            // the section being encoded, before compression
	textIndex       map[string]uint64 // each text's position in the text table
	rows            []textRow         // the texts of each entry
}

// encode appends a block of the entries to dst. first is the number of the first entry.
func (enc *blockEncoder) encode(dst []byte, entries []Entry, first uint64) []byte {
	if enc.textIndex == nil {
		enc.textIndex = map[string]uint64{}
	}

	start := len(dst)
	dst = append(dst, make([]byte, headerBytes)...)
	header := blockHeader{count: len(entries), first: first}
	header.from, header.to = entries[0].timeSpan()

	clear(enc.textIndex)
	enc.plain = enc.plain[:0]
	enc.rows = enc.rows[:0]
	var previous [len(textRow{})]string
	var row textRow
	for i := range entries {
		e := &entries[i]
		from, to := e.timeSpan()
		header.from = min(header.from, from)
		header.to = max(header.to, to)
		dst = append(dst, e.ID[:]...)
		for column, text := range e.texts() {
			if i > 0 && *text == previous[column] { // most texts repeat those of the previous entry
				continue
			}
			index, known := enc.textIndex[*text]
			if !known {
				index = uint64(len(enc.textIndex))
				enc.textIndex[*text] = index
				enc.plain = append(binary.AppendUvarint(enc.plain, uint64(len(*text))), *text...)
			}
			row[column] = index
			previous[column] = *text
		}
		enc.rows = append(enc.rows, row)
	}
	before := len(dst)
	dst = enc.deflate(dst)
	header.textBytes = len(dst) - before

	enc.plain = enc.plain[:0]
	for _, column := range numberColumns {
		last := int64(0)
		for i := range entries {
			v := column.get(&entries[i])
			enc.plain = binary.AppendVarint(enc.plain, v-last)
			last = v
		}
	}

	for i := range enc.rows {
		for _, index := range enc.rows[i][:objectColumn] {
			enc.plain = binary.AppendUvarint(enc.plain, index)
		}
	}
	for i := range enc.rows {
		enc.plain = binary.AppendUvarint(enc.plain, enc.rows[i][objectColumn])
	}
	dst = enc.deflate(dst)
	header.size = len(dst) - start
	header.writeTo(dst[start:])
	return dst
}

// writeTo fills in the header at the start of the encoded block b, including the checksum.
func (h *blockHeader) writeTo(b []byte) {
	copy(b, magic)
	le := binary.LittleEndian
	le.PutUint32(b[4:], uint32(h.size))
	le.PutUint32(b[12:], uint32(h.count))
	le.PutUint64(b[16:], h.first)
	le.PutUint64(b[24:], uint64(h.from))
	le.PutUint64(b[32:], uint64(h.to))
	le.PutUint32(b[40:], uint32(h.textBytes))
	le.PutUint32(b[8:], crc32.Checksum(b[12:h.size], crcTable))
}

// deflaters is shared by all encoders, since each flate.Writer takes a megabyte.
var deflaters sync.Pool

// deflate appends enc.plain to dst in DEFLATE format.
func (enc *blockEncoder) deflate(dst []byte) []byte {
	if enc.skipCompression {
		return appendStored(dst, enc.plain)
	}
	out := bytes.NewBuffer(dst)
	writer, reused := deflaters.Get().(*flate.Writer)
	if reused {
		writer.Reset(out)
	} else {
		writer, _ = flate.NewWriter(out, flate.BestSpeed) // the level is valid
	}
	defer deflaters.Put(writer)
	_, _ = writer.Write(enc.plain) // writing to a Buffer cannot fail
	_ = writer.Close()
	return out.Bytes()
}

// appendStored appends plain as uncompressed DEFLATE blocks (RFC 1951, 3.2.4). A flate.Writer would
// allocate 700 KB even for that.
func appendStored(dst, plain []byte) []byte {
	le := binary.LittleEndian
	for part := range slices.Chunk(plain, math.MaxUint16) {
		n := uint16(len(part))
		dst = append(le.AppendUint16(le.AppendUint16(append(dst, 0), n), ^n), part...)
	}
	return append(dst, 1, 0, 0, 0xff, 0xff) // the last block, which is empty
}

// blockDecoder decodes blocks, and reuses its buffers.
type blockDecoder struct {
	inflater  io.ReadCloser
	textTable bytes.Buffer
	columns   bytes.Buffer
	lowerCase []byte // scratch space for matching

	texts        [][]byte  // slices of textTable
	termMasks    []uint64  // for each text, a bit for each search term that it contains
	selected     []int     // positions of the entries to decode
	selectedRows []textRow // the text indexes of those entries
}

func (d *blockDecoder) inflate(into *bytes.Buffer, b []byte) error {
	if d.inflater == nil {
		d.inflater = flate.NewReader(bytes.NewReader(b))
	} else if err := d.inflater.(flate.Resetter).Reset(bytes.NewReader(b), nil); err != nil {
		return err
	}
	into.Reset()
	n, err := into.ReadFrom(io.LimitReader(d.inflater, maxBlockBytes))
	if err == nil && n == maxBlockBytes {
		err = errCorruptBlock
	}
	return err
}

// verifyBlock checks a block's size and checksum.
func verifyBlock(h *blockHeader, b []byte) error {
	if len(b) != h.size || crc32.Checksum(b[12:], crcTable) != h.checksum {
		return errCorruptBlock
	}
	return nil
}

// alertIDBytes returns the concatenated alert IDs of a block's entries.
func alertIDBytes(h *blockHeader, b []byte) []byte {
	return b[headerBytes : headerBytes+h.count*len(alert.ID{})]
}

// readTexts decompresses the text table of a block.
func (d *blockDecoder) readTexts(h *blockHeader, b []byte) error {
	start := headerBytes + h.count*len(alert.ID{})
	return d.inflate(&d.textTable, b[start:start+h.textBytes])
}

// decodeEntries returns the entries of a block, after readTexts. If want is not nil, it decodes
// only the entries that want selects. A search spends most of its time here, so the other entries
// are skipped without allocating memory.
func (d *blockDecoder) decodeEntries(h *blockHeader, b []byte, want func(i int, row textRow) bool) ([]Entry, error) {
	if err := d.inflate(&d.columns, b[headerBytes+h.count*len(alert.ID{})+h.textBytes:]); err != nil {
		return nil, err
	}
	if err := d.splitTexts(); err != nil {
		return nil, err
	}
	columns := d.columns.Bytes()
	if err := d.selectRows(h, skipVarints(columns, len(numberColumns)*h.count), want); err != nil {
		return nil, err
	}
	if len(d.selected) == 0 {
		return nil, nil
	}

	entries := make([]Entry, len(d.selected))
	d.fillIDsAndTexts(entries, h, b)
	if err := d.fillNumbers(entries, h, columns); err != nil {
		return nil, err
	}
	return entries, nil
}

// selectRows reads each entry's text indexes, and remembers the entries that want selects.
func (d *blockDecoder) selectRows(h *blockHeader, indexes []byte, want func(i int, row textRow) bool) error {
	d.selected = d.selected[:0]
	d.selectedRows = d.selectedRows[:0]
	objects := skipVarints(indexes, objectColumn*h.count)
	hasObjects := len(objects) > 0

	row := textRow{objectColumn: uint64(len(d.texts) - 1)}
	for i := range h.count {
		for column := range objectColumn {
			v, used := binary.Uvarint(indexes)
			if used <= 0 || v >= uint64(len(d.texts)) {
				return fmt.Errorf("%w: its texts are missing", errCorruptBlock)
			}
			row[column] = v
			indexes = indexes[used:]
		}
		if hasObjects {
			v, used := binary.Uvarint(objects)
			if used <= 0 || v >= uint64(len(d.texts)) {
				return fmt.Errorf("%w: its objects are missing", errCorruptBlock)
			}
			row[objectColumn] = v
			objects = objects[used:]
		}
		if want == nil || want(i, row) {
			d.selected = append(d.selected, i)
			d.selectedRows = append(d.selectedRows, row)
		}
	}
	return nil
}

// fillIDsAndTexts sets the ID, the Number and the texts of the selected entries. Equal texts share
// one string.
func (d *blockDecoder) fillIDsAndTexts(entries []Entry, h *blockHeader, b []byte) {
	ids := alertIDBytes(h, b)
	interned := map[uint64]string{}
	for k, i := range d.selected {
		e := &entries[k]
		copy(e.ID[:], ids[i*len(e.ID):])
		e.Number = h.first + uint64(i)
		for column, field := range e.texts() {
			index := d.selectedRows[k][column]
			text, ok := interned[index]
			if !ok {
				text = string(d.texts[index])
				interned[index] = text
			}
			*field = text
		}
	}
}

// fillNumbers decodes the delta-encoded columns into the selected entries.
func (d *blockDecoder) fillNumbers(entries []Entry, h *blockHeader, columns []byte) error {
	for _, column := range numberColumns {
		value := int64(0)
		next := 0
		for k, i := range d.selected {
			for ; next <= i; next++ {
				delta, used := binary.Varint(columns)
				if used <= 0 {
					return fmt.Errorf("%w: its numbers end early", errCorruptBlock)
				}
				value += delta
				columns = columns[used:]
			}
			column.set(&entries[k], value)
		}
		columns = skipVarints(columns, h.count-next)
	}
	return nil
}

// splitTexts splits the text table into d.texts. It appends an empty text, which serves as the
// object in a block without objects.
func (d *blockDecoder) splitTexts() error {
	d.texts = d.texts[:0]
	for rest := d.textTable.Bytes(); len(rest) > 0; {
		n, used := binary.Uvarint(rest)
		if used <= 0 || n > uint64(len(rest)-used) {
			return fmt.Errorf("%w: its texts end early", errCorruptBlock)
		}
		d.texts = append(d.texts, rest[used:used+int(n)])
		rest = rest[used+int(n):]
	}
	d.texts = append(d.texts, nil)
	return nil
}

// skipVarints returns the part of b that follows the first n varints.
func skipVarints(b []byte, n int) []byte {
	if n == 0 {
		return b
	}
	for i, c := range b {
		if c < 0x80 {
			n--
			if n == 0 {
				return b[i+1:]
			}
		}
	}
	return nil
}
