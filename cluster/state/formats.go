package state

import (
	"fmt"
	"io"
)

// Formats are the format versions that stored data requires, or that a release supports.
type Formats struct {
	Command  byte `json:"Command"`  // the highest kind; 0: there is no command
	Snapshot byte `json:"Snapshot"` // the version; 0: there is no snapshot
}

// SupportedFormats returns the newest formats that this release reads.
func SupportedFormats() Formats { return Formats{Command: MaxKind, Snapshot: snapshotVersion} }

// KindOfEncoded returns the kind of an encoded command without decoding it, or 0 if it is too
// short.
func KindOfEncoded(command []byte) byte {
	if len(command) < 2 {
		return 0
	}
	return command[1]
}

// SnapshotFormat reads the header of a snapshot, and returns its format version.
func SnapshotFormat(r io.Reader) (byte, error) {
	var head [len(snapshotMagic) + 1]byte
	if _, err := io.ReadFull(r, head[:]); err != nil {
		return 0, fmt.Errorf("read the snapshot's header: %w", err)
	}
	return head[len(snapshotMagic)], nil
}

// Format returns the format version that a snapshot of the state would have. A release that
// supports this version can also read the stored parts.
func (s *State) Format() byte { return s.Snapshot().version() }
