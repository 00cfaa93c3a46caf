package record

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"fmt"
	"io"
	"slices"

	"scomconnector/poller/alert"
)

// blockDecoder decodes blocks, and reuses its buffers. Decompressing takes most of the time, so it
// can read the titles or the columns alone, which may show that a block is not needed.
type blockDecoder struct {
	block     []byte // as it is on disk
	inflater  io.ReadCloser
	textTable bytes.Buffer
	columns   bytes.Buffer

	texts        [][]byte  // slices of textTable
	interned     []string  // those of texts that the decoded entries use
	selected     []int     // positions of the entries to decode
	selectedRows []textRow // the text indexes of those entries
	spare        []Entry   // if set, the next decoded entries overwrite it
}

// startInflating points d.inflater at a compressed section.
func (d *blockDecoder) startInflating(section []byte) error {
	if d.inflater == nil {
		d.inflater = flate.NewReader(bytes.NewReader(section))
		return nil
	}
	return d.inflater.(flate.Resetter).Reset(bytes.NewReader(section), nil)
}

// inflateUpTo appends at most limit further bytes of the current section to the buffer.
func (d *blockDecoder) inflateUpTo(into *bytes.Buffer, limit int) error {
	_, err := into.ReadFrom(io.LimitReader(d.inflater, int64(min(limit, maxBlockBytes))))
	if err == nil && into.Len() >= maxBlockBytes {
		return errCorruptBlock
	}
	return err
}

// inflate replaces the buffer's content by the first limit bytes of a compressed section.
func (d *blockDecoder) inflate(into *bytes.Buffer, section []byte, limit int) error {
	into.Reset()
	if err := d.startInflating(section); err != nil {
		return err
	}
	return d.inflateUpTo(into, limit)
}

func textSection(h *blockHeader, b []byte) []byte {
	return b[headerBytes+h.count*len(alert.ID{}):][:h.textBytes]
}

// readTitles returns the part of a block's text table that has the hosts, names and objects. The
// caller may modify it.
func (d *blockDecoder) readTitles(h *blockHeader, b []byte) ([]byte, error) {
	if err := d.inflate(&d.textTable, textSection(h, b), titlesHeaderBytes); err != nil {
		return nil, err
	}
	size := maxBlockBytes
	if field, found := bytes.CutPrefix(d.textTable.Bytes(), []byte(titlesMarker)); found && len(field) == 4 {
		size = int(min(binary.LittleEndian.Uint32(field), maxBlockBytes))
	}
	err := d.inflateUpTo(&d.textTable, size)
	return d.textTable.Bytes(), err
}

// readColumns decompresses a block's numbers and text indexes.
func (d *blockDecoder) readColumns(h *blockHeader, b []byte) error {
	return d.inflate(&d.columns, b[headerBytes+h.count*len(alert.ID{})+h.textBytes:], maxBlockBytes)
}

// numbers returns each entry's value in one of the numberColumns, after readColumns.
func (d *blockDecoder) numbers(h *blockHeader, column int) ([]int64, error) {
	rest := skipVarints(d.columns.Bytes(), column*h.count)
	values := make([]int64, h.count)
	value := int64(0)
	for i := range values {
		delta, used := binary.Varint(rest)
		if used <= 0 {
			return nil, fmt.Errorf("%w: its numbers end early", errCorruptBlock)
		}
		value += delta
		values[i] = value
		rest = rest[used:]
	}
	return values, nil
}

// decodeEntries returns the entries of a block, after readColumns. If want is not nil, it decodes
// only the entries that want selects, and skips the others without allocating memory.
func (d *blockDecoder) decodeEntries(h *blockHeader, b []byte, want func(i int, row textRow) bool) ([]Entry, error) {
	if err := d.inflate(&d.textTable, textSection(h, b), maxBlockBytes); err != nil {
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

	entries := slices.Grow(d.spare[:0], len(d.selected))[:len(d.selected)]
	if d.spare != nil {
		clear(entries)
		d.spare = nil
	}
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
	d.interned = append(d.interned[:0], make([]string, len(d.texts))...)
	interned := d.interned
	for k, i := range d.selected {
		e := &entries[k]
		copy(e.ID[:], ids[i*len(e.ID):])
		e.Number = h.first + uint64(i)
		for column, field := range e.texts() {
			index := d.selectedRows[k][column]
			if interned[index] == "" {
				interned[index] = string(d.texts[index])
			}
			*field = interned[index]
		}
	}
}

// fillNumbers decodes the delta-encoded columns into the selected entries.
func (d *blockDecoder) fillNumbers(entries []Entry, h *blockHeader, columns []byte) error {
	for position, column := range numberColumns {
		isZero := len(columns) >= h.count && bytes.Count(columns[:h.count], []byte{0}) == h.count
		if isZero && position != ageColumn { // many columns are unused, and a new entry has their values already
			columns = columns[h.count:]
			continue
		}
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

// splitTexts splits the text table into d.texts. It appends an empty text, which serves as
// Entry.Object in the blocks of earlier releases, which lack that column.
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

// decode verifies a block and returns all its entries.
func (d *blockDecoder) decode(h *blockHeader, b []byte) ([]Entry, error) {
	if err := verifyBlock(h, b); err != nil {
		return nil, err
	}
	if err := d.readColumns(h, b); err != nil {
		return nil, err
	}
	return d.decodeEntries(h, b, nil)
}
