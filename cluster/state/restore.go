package state

import (
	"bufio"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"slices"
)

var (
	errMagic    = errors.New("it is no snapshot of this program")
	errChecksum = errors.New("its checksum is wrong")
	errRecord   = errors.New("a record is not where it belongs")
)

// Restore replaces the whole state by a snapshot that Snapshot.WriteTo wrote. It reads r to its
// end. On an error the state is unchanged. The error wraps ErrUnknownCommand if the snapshot has
// the format of a newer release.
func (s *State) Restore(r io.Reader) error {
	d, err := readSnapshot(r)
	if err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	s.mu.Lock()
	s.replaceContents(d)
	s.mu.Unlock()
	return nil
}

func readSnapshot(r io.Reader) (contents, error) {
	in := &recordReader{src: bufio.NewReaderSize(r, 64<<10)}
	if err := in.readHeader(); err != nil {
		return contents{}, err
	}
	d, err := in.readState()
	if err != nil {
		return contents{}, err
	}
	return d, in.finish()
}

// readState reads all records between the header and the checksum.
func (in *recordReader) readState() (contents, error) {
	d := newContents()
	var counts recordCounts
	err := in.decodeRecord(recordMeta, func(f *codec) {
		f.meta(&d)
		f.counts(&counts, in.version)
	})
	if err != nil {
		return d, err
	}

	var errs [8]error
	d.leaderChanges, errs[0] = readRecords(in, recordLeaderChange, counts.leaderChanges, (*codec).leaderChange)
	d.maintenance, errs[1] = readRecords(in, recordMaintenance, counts.maintenance, (*codec).maintenance)
	d.notes, errs[2] = readRecords(in, recordNote, counts.notes, (*codec).note)
	d.configs, errs[3] = readRecords(in, recordConfig, counts.configs, (*codec).config)
	d.logons, errs[4] = readRecords(in, recordLogon, counts.logons, (*codec).logon)
	d.logons = d.logons.withoutAttempts()
	_, errs[5] = readRecords(in, recordOldPasswordMark, counts.oldPasswordMarks, func(f *codec, _ *struct{}) { f.in.skipRest() })
	d.mutes, errs[6] = readRecords(in, recordMute, counts.mutes, (*codec).storedMute)
	d.records, errs[7] = readRecords(in, recordOfTable, counts.records, (*codec).record)
	if err := cmp.Or(errs[:]...); err != nil {
		return d, err
	}

	if err := in.readOutbox(&d.outbox, &counts); err != nil {
		return d, err
	}

	for range counts.pipelines {
		name, p, err := in.readPipeline()
		if err != nil {
			return d, err
		}
		d.pipelines[name] = p
	}
	return d, nil
}

// decodeRecord reads the next record, which must be of this kind, and decodes it with code. It
// fails if bytes are left over.
func (in *recordReader) decodeRecord(kind byte, code func(*codec)) error {
	r, err := in.readRecord(kind)
	if err != nil {
		return err
	}
	code(&codec{in: r})
	return r.finish()
}

func readRecords[T any](in *recordReader, kind byte, n int, code func(*codec, *T)) (list []T, err error) {
	for range n {
		var x T
		if err := in.decodeRecord(kind, func(f *codec) { code(f, &x) }); err != nil {
			return nil, err
		}
		list = append(list, x)
	}
	return list, nil
}

func (in *recordReader) readPipeline() (name string, p *pipeline, err error) {
	p = newPipeline()
	var entryCount, parkedCount int
	var format byte
	err = in.decodeRecord(recordPipeline, func(f *codec) {
		f.string(&name)
		format = f.position(&p.position, in.version)
		f.size(&entryCount, &parkedCount)
		f.sendRequests(&p.sendRequests, in.version)
	})
	if err != nil {
		return "", nil, err
	}

	if err := in.readEntries(&p.delivered, entryCount, format); err != nil {
		return "", nil, err
	}
	entries, err := readRecords(in, recordParked, parkedCount, (*codec).parked)
	for _, e := range entries {
		p.parked[e.Key] = &e
		p.parkedBytes += e.size()
	}
	return name, p, err
}

// readEntries reads the n entries of a pipeline of the given format into d.
func (in *recordReader) readEntries(d *deliveredMap, n int, format byte) error {
	for d.count < n {
		err := in.decodeRecord(recordVersions, func(f *codec) {
			c := Commit{Forget: minMillis}
			if format == pipelineWithEntries {
				f.mapChanges(&c)
			} else {
				c.Handled = f.in.oldSnapshotVersions(min(oldVersionsPerRecord, n-d.count), format == pipelineWithSeverities)
			}
			d.record(&c)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// recordReader reads the records of a snapshot one at a time, and computes their checksum.
type recordReader struct {
	src      *bufio.Reader
	version  byte // the snapshot's format version
	checksum uint32
	buf      []byte
}

func (in *recordReader) readHeader() error {
	head := make([]byte, len(snapshotMagic)+1)
	if err := in.read(head); err != nil {
		return err
	}
	if string(head[:len(snapshotMagic)]) != snapshotMagic {
		return errMagic
	}
	in.version = head[len(snapshotMagic)]
	if in.version < 1 || in.version > snapshotVersion {
		return fmt.Errorf("version %d: %w", in.version, ErrUnknownCommand)
	}
	return nil
}

// readRecord reads the next record, which must be of this kind. Its body is valid until the next
// call.
func (in *recordReader) readRecord(kind byte) (*reader, error) {
	size, err := in.readLength()
	if err != nil {
		return nil, err
	}
	b := in.buf[:0]
	// Grow the buffer as the data arrives, so that a damaged length cannot cause a huge allocation.
	for want := int(size) + 1; len(b) < want; {
		filled := len(b)
		b = slices.Grow(b, min(want-filled, max(filled, usualRecordBytes)))
		b = b[:min(want, cap(b))]
		if err := in.read(b[filled:]); err != nil {
			return nil, err
		}
	}
	in.buf = b
	if b[0] != kind {
		return nil, errRecord
	}
	return &reader{unread: b[1:]}, nil
}

// usualRecordBytes is larger than any record that holds the fields of one command, except for
// long settings.
const usualRecordBytes = 128 << 10

func (in *recordReader) readLength() (uint64, error) {
	var b [4]byte // a varint of four bytes allows 256 MB, more than any record has
	for i := range b {
		if err := in.read(b[i : i+1]); err != nil {
			return 0, err
		}
		if b[i] < 0x80 {
			r := reader{unread: b[:i+1]}
			n := r.uvarint()
			return n, r.err
		}
	}
	return 0, errNumber
}

func (in *recordReader) read(b []byte) error {
	if _, err := io.ReadFull(in.src, b); err != nil {
		if err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) {
			return errShort
		}
		return err
	}
	in.checksum = crc32.Update(in.checksum, castagnoli, b)
	return nil
}

// finish verifies the checksum, and that no data follows it.
func (in *recordReader) finish() error {
	want := in.checksum
	r, err := in.readRecord(recordChecksum)
	if err != nil {
		return err
	}
	sum := r.raw(4)
	if err := r.finish(); err != nil {
		return err
	}
	if binary.BigEndian.Uint32(sum) != want {
		return errChecksum
	}
	if _, err := in.src.ReadByte(); err != io.EOF {
		if err == nil {
			err = errTrailing
		}
		return err
	}
	return nil
}
