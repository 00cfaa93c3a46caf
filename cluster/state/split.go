package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"scomconnector/poller/kit/human"
)

// ErrTooLarge is returned by SplitCommit if a single parked entry does not fit into a command. The
// caller can retry with a shorter payload.
var ErrTooLarge = errors.New("too large for a command")

// SplitCommit splits c into pieces that each fit into a command under token. Propose them in order,
// each after the previous one was accepted. The error is ErrTooLarge, or an error of Encode.
//
// Only the last piece carries the position, Forget, the alarms and the flags, so that a crash between
// two pieces cannot leave the cursor past an unrecorded version. Parked entries come first, so that
// no version has been recorded if they are rejected for lack of space.
//
// Accepted pieces stay when a later piece is rejected. Proposing c again is harmless, and counts
// nothing twice.
func SplitCommit(token Token, c Commit) ([]Commit, error) {
	tail := c
	tail.Sent = nil
	tail.Handled = nil
	tail.Baselines = nil
	tail.Parked = nil
	head, err := Encode(Command{Token: token, Op: tail})
	if err != nil {
		return nil, fmt.Errorf("split commit: %w", err)
	}

	// No piece's fixed fields are longer than the last piece's. Each of its four lists adds a length
	// of up to three bytes.
	capacity := MaxCommandBytes - len(head) - 4*binary.MaxVarintLen16
	s := splitter{blank: Commit{Pipeline: c.Pipeline, Rewinds: c.Rewinds, Overwrites: c.Overwrites}, capacity: capacity}
	if len(c.Parked) == 0 && maxEntryBytes*(len(c.Sent)+len(c.Handled)+len(c.Baselines)) <= capacity {
		return []Commit{c}, nil // the usual case
	}

	for _, e := range c.Parked {
		size := len(appendEncoded(nil, &e, (*codec).parked))
		if size > capacity {
			return nil, fmt.Errorf("split commit: parked alert %s has %d bytes, more than the %d there is room for: %w",
				e.Version.ID, size, capacity, ErrTooLarge)
		}
		piece := s.pieceWithRoomFor(size)
		piece.Parked = append(piece.Parked, e)
	}
	for _, last := range c.Sent {
		piece := s.pieceWithRoomFor(maxEntryBytes)
		piece.Sent = append(piece.Sent, last)
	}
	for _, last := range c.Handled {
		piece := s.pieceWithRoomFor(maxEntryBytes)
		piece.Handled = append(piece.Handled, last)
	}
	for _, b := range c.Baselines {
		piece := s.pieceWithRoomFor(maxEntryBytes)
		piece.Baselines = append(piece.Baselines, b)
	}

	final := &s.pieces[len(s.pieces)-1]
	tail.Parked = final.Parked
	tail.Sent = final.Sent
	tail.Handled = final.Handled
	tail.Baselines = final.Baselines
	*final = tail
	return s.pieces, nil
}

// splitter distributes the lists of a Commit over pieces.
type splitter struct {
	blank     Commit // the fields that every piece has
	capacity  int    // bytes for the lists of one piece
	remaining int    // bytes still free in the last piece
	pieces    []Commit
}

// pieceWithRoomFor reserves so many bytes in the last piece or in a new one, and returns that piece.
func (s *splitter) pieceWithRoomFor(size int) *Commit {
	if size > s.remaining {
		s.pieces = append(s.pieces, s.blank)
		s.remaining = s.capacity
	}
	s.remaining -= size
	return &s.pieces[len(s.pieces)-1]
}

// SplitSettle splits s into independent pieces that each fit into a command under any token. It
// truncates the reasons to the length that the state keeps.
func SplitSettle(s Settle) []Settle {
	settled := slices.Clone(s.Results)
	for i := range settled {
		settled[i].Reason = human.Truncate(settled[i].Reason, maxReasonBytes)
	}
	var out []Settle
	for _, piece := range splitBySize(settled, remainingCapacity(Settle{At: s.At}), (*codec).requestResult) {
		out = append(out, Settle{At: s.At, Results: piece})
	}
	return out
}

// remainingCapacity returns how many bytes an empty list in op may grow to, under any token.
func remainingCapacity(op Op) int {
	return MaxCommandBytes - len(appendCommand(nil, Command{Token: longestToken, Op: op})) - binary.MaxVarintLen16
}

// splitBySize splits all into pieces whose encodings have at most maxBytes.
func splitBySize[T any](all []T, maxBytes int, code func(*codec, *T)) (pieces [][]T) {
	remaining := 0
	var scratch []byte
	for i := range all {
		scratch = appendEncoded(scratch[:0], &all[i], code)
		if len(pieces) == 0 || len(scratch) > remaining {
			pieces = append(pieces, nil)
			remaining = maxBytes
		}
		last := &pieces[len(pieces)-1]
		*last = append(*last, all[i])
		remaining -= len(scratch)
	}
	return pieces
}
