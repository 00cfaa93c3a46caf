package history

import (
	"encoding/binary"
	"errors"
	"time"
)

// Chunk is a part of a node's history, as it is sent to other nodes.
type Chunk struct {
	Rows  []byte   `json:"rows"`  // encoded as on disk
	Texts []string `json:"texts"` // the texts whose hashes the rows contain
	More  bool     `json:"more"`  // later rows follow
}

// ExportFrom returns up to maxChunkRows of this node's own rows, from the given minute on. The
// current minute is incomplete, so the receiver requests it again.
func (s *Store) ExportFrom(minute uint32) (chunk Chunk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	oldest := s.local.newest - min(s.local.newest, ringSlots-1)
	minute = max(minute, oldest)

	exported := map[uint32]bool{}
	for ; minute <= s.local.newest; minute++ {
		r := s.local.rowAt(minute)
		if r.minute == 0 {
			continue
		}
		if len(chunk.Rows) >= maxChunkRows*rowBytes {
			chunk.More = true
			break
		}
		chunk.Rows = r.appendTo(chunk.Rows)
		for _, hash := range []uint32{r.leaderHash, r.causeHash} {
			if text := s.local.texts[hash]; text != "" && !exported[hash] {
				exported[hash] = true
				chunk.Texts = append(chunk.Texts, text)
			}
		}
	}
	return chunk
}

// NewestMinute returns the last minute in the copy of a node's history. That minute's row may be
// incomplete.
func (s *Store) NewestMinute(node string) uint32 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.others[node]; r != nil {
		return r.newest
	}
	return 0
}

// Import adds a chunk from another node to the copy of its history. It skips rows that are more
// than an hour in the future.
func (s *Store) Import(node string, chunk Chunk, now time.Time) error {
	if len(chunk.Rows)%rowBytes != 0 || len(chunk.Rows) > ringSlots*rowBytes ||
		len(chunk.Texts) > 2*len(chunk.Rows)/rowBytes {
		return errInvalidChunk
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	nodeCopy := s.others[node]
	if nodeCopy == nil {
		nodeCopy = openRing(s.dir, node)
		s.others[node] = nodeCopy
	}
	for _, text := range chunk.Texts {
		nodeCopy.intern(text)
	}

	maxMinute := minuteOf(now) + 60 // a clock that is far ahead must not hide the rows that follow
	allInFuture := len(chunk.Rows) > 0
	for rows := chunk.Rows; len(rows) > 0; rows = rows[rowBytes:] {
		if binary.LittleEndian.Uint32(rows) > maxMinute {
			continue
		}
		allInFuture = false
		if decoded := decodeRow(rows[:rowBytes]); decoded.minute != 0 {
			nodeCopy.put(decoded)
		}
	}
	if allInFuture { // another request would return the same rows
		return errFutureRows
	}
	return nil
}

var (
	errInvalidChunk = errors.New("what it sent is no history")
	errFutureRows   = errors.New("its minutes are of the future: one of the two clocks is wrong")
)
