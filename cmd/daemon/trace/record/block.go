package record

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"hash/crc32"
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

// A text table begins with the titles: the hosts, names and objects. A search needs only these, and
// with many destinations the reasons of their Filters are far larger.
//
// The size of the titles follows titlesMarker. Together they have the form of a text of 11 bytes
// that no entry uses, which tells the block from those of releases up to 0.7.0. Their blocks have no
// such header, and mix the titles with the other texts.
const (
	titlesMarker      = "\x0b\x00titles"
	titlesHeaderBytes = len(titlesMarker) + 4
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
	h := blockHeader{
		size:      u32(4),
		checksum:  binary.LittleEndian.Uint32(b[8:]),
		count:     u32(12),
		first:     u64(16),
		from:      alert.Millis(u64(24)),
		to:        alert.Millis(u64(32)),
		textBytes: u32(40),
	}
	if h.count == 0 || h.count > maxBlockEntries || h.size > maxBlockBytes ||
		h.size < headerBytes+h.count*len(alert.ID{})+h.textBytes {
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
	start := len(dst)
	dst = append(dst, make([]byte, headerBytes)...)
	header := blockHeader{count: len(entries), first: first}
	header.from, header.to = entries[0].timeSpan()
	for i := range entries {
		e := &entries[i]
		from, to := e.timeSpan()
		header.from = min(header.from, from)
		header.to = max(header.to, to)
		dst = append(dst, e.ID[:]...)
	}

	enc.buildTextTable(entries)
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

// buildTextTable puts the entries' distinct texts into enc.plain, and their positions into enc.rows.
func (enc *blockEncoder) buildTextTable(entries []Entry) {
	if enc.textIndex == nil {
		enc.textIndex = map[string]uint64{}
	}
	clear(enc.textIndex)
	enc.rows = slices.Grow(enc.rows[:0], len(entries))[:len(entries)]

	enc.plain = append(enc.plain[:0], titlesMarker...)
	enc.plain = append(enc.plain, 0, 0, 0, 0) // the size of the titles
	enc.addTexts(entries, titleColumns[:])
	binary.LittleEndian.PutUint32(enc.plain[len(titlesMarker):], uint32(len(enc.plain)-titlesHeaderBytes))
	enc.addTexts(entries, otherColumns[:])
}

func (enc *blockEncoder) addTexts(entries []Entry, columns []int) {
	var previous [len(textRow{})]string
	for i := range entries {
		texts := entries[i].texts()
		for _, column := range columns {
			text := *texts[column]
			if i > 0 && text == previous[column] { // most texts repeat those of the previous entry
				enc.rows[i][column] = enc.rows[i-1][column]
				continue
			}
			index, known := enc.textIndex[text]
			if !known {
				index = uint64(len(enc.textIndex)) + 1 // the header of the titles is text 0
				enc.textIndex[text] = index
				enc.plain = append(binary.AppendUvarint(enc.plain, uint64(len(text))), text...)
			}
			enc.rows[i][column] = index
			previous[column] = text
		}
	}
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
