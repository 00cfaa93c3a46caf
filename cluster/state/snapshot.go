package state

import (
	"encoding/binary"
	"hash/crc32"
	"io"
	"maps"
	"slices"
)

// A snapshot is a header followed by records, each with a length, a kind and a body. An earlier
// record holds the length of each list, and each shard of a delivered map is one record. So Restore
// holds only one record in memory. The last record is the checksum of all preceding bytes.
const (
	snapshotMagic   = "scomconnector state\n"
	snapshotVersion = 8

	// Earlier versions are only read. Version 1 had no rewind counts, no SeenModified and no logon
	// blocks. Version 5 added the mutes.
	withoutSendRequests  = 2
	withSendRequests     = 3
	withAmendments       = 4
	withoutRecords       = 7
	oldVersionsPerRecord = 1024
)

// The kinds of records, in the order in which they appear.
const (
	recordMeta             = 'M'
	recordLeaderChange     = 'L'
	recordMaintenance      = 'F'
	recordNote             = 'N'
	recordConfig           = 'C'
	recordLogon            = 'G'
	recordOldPasswordMark  = 'W'
	recordMute             = 'U'
	recordOfTable          = 'T'
	recordRequest          = 'O'
	recordParkedRequest    = 'Q'
	recordCompletedRequest = 'E'
	recordPipeline         = 'P'
	recordVersions         = 'V'
	recordParked           = 'R'
	recordChecksum         = 'S'
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Snapshot is the state at one moment. It may be written while commands are applied.
type Snapshot struct {
	contents  // without the pipelines and the outbox
	outbox    outboxSnapshot
	pipelines []pipelineSnapshot
}

type pipelineSnapshot struct {
	position
	name       string
	entryCount int
	shards     *shards
	parked     []*Parked
}

// Snapshot captures the current state. It shares the delivered maps, which are copied on write. It
// blocks readers for about 10 µs per pipeline, and about 50 µs per 100,000 pending requests.
func (s *State) Snapshot() *Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()
	snap := &Snapshot{contents: contents{
		token:           s.token,
		leader:          s.leader,
		clusterID:       s.clusterID,
		managementGroup: s.managementGroup,
		droppedTotals:   s.droppedTotals,
		leaderChanges:   slices.Clone(s.leaderChanges),
		configs:         slices.Clone(s.configs),
		maintenance:     slices.Clone(s.maintenance),
		notes:           slices.Clone(s.notes),
		logons:          s.logons,
		mutes:           s.mutes,
		records:         s.records,
	}, outbox: s.outbox.snapshot()}
	for _, name := range slices.Sorted(maps.Keys(s.pipelines)) {
		snap.pipelines = append(snap.pipelines, s.pipelines[name].snapshot(name))
	}
	return snap
}

func (p *pipeline) snapshot(name string) pipelineSnapshot {
	s := pipelineSnapshot{position: p.position, name: name, entryCount: p.delivered.count, shards: p.delivered.share()}
	s.parked = slices.SortedFunc(maps.Values(p.parked), func(a, b *Parked) int { return compareIDs(a.Key, b.Key) })
	return s
}

// recordCounts holds the number of records of each kind that follow the first record.
type recordCounts struct {
	leaderChanges, maintenance, notes, configs, logons, oldPasswordMarks, mutes int
	records, requests, parkedRequests, completed, pipelines                     int
}

func (f *codec) counts(x *recordCounts, version byte) {
	f.size(&x.leaderChanges, &x.maintenance, &x.notes, &x.configs)
	if version > 1 {
		f.size(&x.logons)
	}
	if version > withAmendments {
		f.size(&x.oldPasswordMarks, &x.mutes)
	}
	if version > withoutRecords {
		f.size(&x.records)
	}
	f.size(&x.requests, &x.parkedRequests, &x.completed, &x.pipelines)
}

// WriteTo writes the snapshot. Two states that have applied the same commands write the same bytes.
func (s *Snapshot) WriteTo(w io.Writer) (int64, error) {
	out := &recordWriter{dst: w}
	out.write(append([]byte(snapshotMagic), snapshotVersion))

	f := codec{out: out.body()}
	f.meta(&s.contents)
	f.counts(&recordCounts{
		leaderChanges:  len(s.leaderChanges),
		maintenance:    len(s.maintenance),
		notes:          len(s.notes),
		configs:        len(s.configs),
		logons:         len(s.logons),
		mutes:          len(s.mutes),
		records:        len(s.records),
		requests:       s.outbox.pendingCount,
		parkedRequests: len(s.outbox.parked),
		completed:      len(s.outbox.completed),
		pipelines:      len(s.pipelines),
	}, snapshotVersion)
	out.writeRecord(recordMeta, f.out)

	writeRecords(out, recordLeaderChange, s.leaderChanges, (*codec).leaderChange)
	writeRecords(out, recordMaintenance, s.maintenance, (*codec).maintenance)
	writeRecords(out, recordNote, s.notes, (*codec).note)
	writeRecords(out, recordConfig, s.configs, (*codec).config)
	writeRecords(out, recordLogon, s.logons, (*codec).logon)
	writeRecords(out, recordMute, s.mutes, (*codec).storedMute)
	writeRecords(out, recordOfTable, s.records, (*codec).record)
	s.outbox.write(out)
	for i := range s.pipelines {
		s.pipelines[i].write(out)
	}

	out.writeRecord(recordChecksum, binary.BigEndian.AppendUint32(out.body(), out.checksum))
	return out.written, out.err
}

func (p *pipelineSnapshot) write(out *recordWriter) {
	f := codec{out: out.body()}
	parkedCount := len(p.parked)
	f.string(&p.name)
	f.position(&p.position, snapshotVersion)
	f.size(&p.entryCount, &parkedCount)
	f.sendRequests(&p.sendRequests, snapshotVersion)
	out.writeRecord(recordPipeline, f.out)
	var scratch Commit
	for shard := range ShardCount {
		if body := p.shards.appendShard(out.body(), uint8(shard), &scratch); body != nil {
			out.writeRecord(recordVersions, body)
		}
	}
	for _, e := range p.parked {
		out.writeRecord(recordParked, appendEncoded(out.body(), e, (*codec).parked))
	}
}

// recordWriter writes the records of a snapshot, and computes their checksum. After the first error
// it writes nothing more.
type recordWriter struct {
	dst      io.Writer
	written  int64
	checksum uint32
	err      error
	buf      []byte // the last record's body, kept for reuse
}

func writeRecords[T any](out *recordWriter, kind byte, list []T, code func(*codec, *T)) {
	for i := range list {
		out.writeRecord(kind, appendEncoded(out.body(), &list[i], code))
	}
}

// body returns an empty buffer for the body of the next record.
func (o *recordWriter) body() []byte { return o.buf[:0] }

func (o *recordWriter) writeRecord(kind byte, body []byte) {
	var head [binary.MaxVarintLen64 + 1]byte
	h := append(binary.AppendUvarint(head[:0], uint64(len(body))), kind)
	o.write(h)
	o.write(body)
	o.buf = body
}

func (o *recordWriter) write(b []byte) {
	if o.err != nil {
		return
	}
	n, err := o.dst.Write(b)
	o.written += int64(n)
	o.err = err
	o.checksum = crc32.Update(o.checksum, castagnoli, b)
}
