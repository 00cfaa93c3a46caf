package state

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
)

// ErrTooLarge is returned by SplitCommit if a single parked entry does not fit into a command. The
// caller can retry with a shorter payload.
var ErrTooLarge = errors.New("too large for a command")

// SplitCommit splits c into pieces that each fit into a command under token. Propose them in order,
// each after the previous one was accepted. The error is ErrTooLarge, or an error of Encode.
//
// Only the last piece carries Cursor, Start, Forget, Floor and the alarms, so that a crash between
// two pieces cannot leave the cursor past an unrecorded version. Parked entries come first, so that
// no version has been recorded if they are rejected for lack of space.
//
// Accepted pieces stay when a later piece is rejected. Proposing c again is harmless, and counts
// nothing twice.
func SplitCommit(token Token, c Commit) ([]Commit, error) {
	tail := c
	tail.Sent = nil
	tail.Handled = nil
	tail.Parked = nil
	head, err := encodeTo(nil, Command{Token: token, Op: tail})
	if err != nil {
		return nil, fmt.Errorf("split commit: %w", err)
	}

	if len(c.Parked) == 0 &&
		len(head)+2*binary.MaxVarintLen16+maxVersionBytes*(len(c.Sent)+len(c.Handled)) <= MaxCommandBytes {
		return []Commit{c}, nil // the usual case
	}

	// No piece's fixed fields are longer than the last piece's. Each of its three lists adds a
	// length of up to three bytes.
	capacity := MaxCommandBytes - len(head) - 3*binary.MaxVarintLen16
	s := splitter{pipeline: c.Pipeline, rewinds: c.Rewinds, capacity: capacity, remaining: capacity}
	for i := range c.Parked {
		if err := s.addParked(&c.Parked[i]); err != nil {
			return nil, fmt.Errorf("split commit: %w", err)
		}
	}
	for _, v := range c.Sent {
		s.addVersion(&s.piece.Sent, v)
	}
	s.prevModified = 0
	for _, v := range c.Handled {
		s.addVersion(&s.piece.Handled, v)
	}

	tail.Parked = s.piece.Parked
	tail.Sent = s.piece.Sent
	tail.Handled = s.piece.Handled
	return append(s.finished, tail), nil
}

// splitter distributes the lists of a Commit over pieces.
type splitter struct {
	pipeline     string
	rewinds      uint64
	capacity     int          // bytes for the lists of one piece
	remaining    int          // bytes still free in piece
	piece        Commit       // the piece being filled
	prevModified alert.Millis // time of the previous version, to which the next one is delta-encoded
	finished     []Commit
	scratch      []byte
}

func (s *splitter) addParked(p *Parked) error {
	s.scratch = appendEncoded(s.scratch[:0], p, (*codec).parked)
	if len(s.scratch) > s.capacity {
		return fmt.Errorf("parked alert %s has %d bytes, more than the %d there is room for: %w",
			p.Version.ID, len(s.scratch), s.capacity, ErrTooLarge)
	}
	if len(s.scratch) > s.remaining {
		s.startNextPiece()
	}
	s.piece.Parked = append(s.piece.Parked, *p)
	s.remaining -= len(s.scratch)
	return nil
}

// addVersion adds v to list, which is a field of s.piece.
func (s *splitter) addVersion(list *[]alert.Version, v alert.Version) {
	s.scratch = appendVersion(s.scratch[:0], v, s.prevModified)
	if len(s.scratch) > s.remaining {
		s.startNextPiece()
		s.scratch = appendVersion(s.scratch[:0], v, s.prevModified)
	}
	*list = append(*list, v)
	s.remaining -= len(s.scratch)
	s.prevModified = v.LastModified
}

func (s *splitter) startNextPiece() {
	s.piece.Pipeline = s.pipeline
	s.piece.Rewinds = s.rewinds
	s.finished = append(s.finished, s.piece)
	s.piece = Commit{}
	s.remaining = s.capacity
	s.prevModified = 0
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
