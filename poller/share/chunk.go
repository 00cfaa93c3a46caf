package share

import (
	"hash/maphash"
	"slices"
	"sync"
	"sync/atomic"

	"scomconnector/poller/alert"
)

const (
	// A chunk is full when it reaches either limit.
	maxChunkRows  = 128
	maxChunkBytes = 256 << 10
	// rowOverhead is the approximate size of a row in bytes, without its long texts.
	rowOverhead = 1 << 10
)

// chunk holds decoded rows for all subscribers of a shared query. They must not modify it.
type chunk struct {
	rows         []spooledRow
	bytes        int
	readers      atomic.Int32  // subscribers that have not released the chunk yet
	spooledBytes *atomic.Int64 // total size of all chunks in use; this one counts until its last release
}

// spooledRow is a copy of an alert.Row that stays valid while it is buffered.
type spooledRow struct {
	alert    alert.Alert
	id       alert.ID
	raw      []byte
	err      error
	checksum uint64
}

var checksumSeed = maphash.MakeSeed()

var chunkPool = sync.Pool{New: func() any { return &chunk{rows: make([]spooledRow, 0, maxChunkRows)} }}

func newChunk() *chunk {
	c, _ := chunkPool.Get().(*chunk) // the pool holds only chunks
	return c
}

func (c *chunk) add(row alert.Row) {
	c.rows = append(c.rows, spooledRow{id: row.ID, raw: slices.Clone(row.Raw), err: row.Err})
	c.bytes += rowOverhead + len(row.Raw)
	if row.Alert == nil {
		return
	}
	spooled := &c.rows[len(c.rows)-1]
	a := &spooled.alert
	*a = *row.Alert
	if !a.Closed() {
		spooled.checksum = maphash.Comparable(checksumSeed, *a)
	}
	c.bytes += a.TextBytes()
	if a.LogEntry != nil {
		a.LogEntry = new(*a.LogEntry)
	}
}

func (c *chunk) full() bool { return len(c.rows) >= maxChunkRows || c.bytes >= maxChunkBytes }

// seal marks the chunk as complete, and adds its size to spooledBytes. Each of the readers must call
// release.
func (c *chunk) seal(readers int, spooledBytes *atomic.Int64) {
	c.readers.Store(int32(readers))
	c.spooledBytes = spooledBytes
	spooledBytes.Add(int64(c.bytes))
}

// release ends one reader's use of the chunk. The last release returns the chunk to the pool.
func (c *chunk) release() {
	if c.readers.Add(-1) > 0 {
		return
	}
	c.spooledBytes.Add(-int64(c.bytes))
	clear(c.rows)
	c.rows = c.rows[:0]
	c.bytes = 0
	c.spooledBytes = nil
	chunkPool.Put(c)
}
