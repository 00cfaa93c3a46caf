package state

import (
	"encoding/binary"
	"fmt"
	"maps"
	"slices"
)

// commandVersion is the first byte of every command.
const commandVersion = 1

// These numbers are stored in logs on disk. Never renumber or reuse them.
const (
	kindTermStart          opKind = 1
	kindOldCommit          opKind = 2
	kindSetConfig          opKind = 3
	kindSetManagementGroup opKind = 4
	kindRewind             opKind = 5
	kindUnpark             opKind = 6
	kindSetPipelines       opKind = 7
	kindSetMaintenance     opKind = 8
	kindOldAdoptPipeline   opKind = 9
	kindAdoptSettings      opKind = 10
	kindAdoptNote          opKind = 11
	kindOldAcceptMerging   opKind = 12
	kindSettle             opKind = 13
	kindRetry              opKind = 14
	kindDiscard            opKind = 15
	kindAdoptOutbox        opKind = 16
	kindOldCommitRewound   opKind = 17
	kindBegin              opKind = 18
	kindNoteLogon          opKind = 19
	kindOldUncheckedLogon  opKind = 20
	kindSend               opKind = 21
	kindCancelSend         opKind = 22
	kindOldRewindKeeping   opKind = 23
	kindOldAmend           opKind = 24
	kindOldDowngrade       opKind = 25
	kindOldPasswordMark    opKind = 26
	kindOldSetMute         opKind = 27
	kindOldSetExtendedMute opKind = 28
	kindAccept             opKind = 29
	kindCommit             opKind = 30
	kindRewindKeeping      opKind = 31 // a Rewind with KeepDelivered
	kindAdoptPipeline      opKind = 32
	kindSetMute            opKind = 33
	kindSetRecord          opKind = 34
)

// MaxKind is the highest kind of op that this release supports.
const MaxKind = byte(kindSetRecord)

// PreviousMaxKind is the MaxKind of the previous release. A node with a lower one is too old to be a
// member. Only package clustertest changes it.
var PreviousMaxKind = byte(kindSetMute)

// KindOf returns the number that identifies op's kind in an encoded command.
func KindOf(op Op) byte { return byte(op.kind()) }

func (TermStart) kind() opKind          { return kindTermStart }
func (SetConfig) kind() opKind          { return kindSetConfig }
func (SetManagementGroup) kind() opKind { return kindSetManagementGroup }
func (Unpark) kind() opKind             { return kindUnpark }
func (SetPipelines) kind() opKind       { return kindSetPipelines }
func (SetMaintenance) kind() opKind     { return kindSetMaintenance }
func (AdoptPipeline) kind() opKind      { return kindAdoptPipeline }
func (AdoptSettings) kind() opKind      { return kindAdoptSettings }
func (AdoptNote) kind() opKind          { return kindAdoptNote }
func (Settle) kind() opKind             { return kindSettle }
func (Retry) kind() opKind              { return kindRetry }
func (Discard) kind() opKind            { return kindDiscard }
func (AdoptOutbox) kind() opKind        { return kindAdoptOutbox }
func (Begin) kind() opKind              { return kindBegin }
func (Send) kind() opKind               { return kindSend }
func (CancelSend) kind() opKind         { return kindCancelSend }
func (Commit) kind() opKind             { return kindCommit }
func (NoteLogon) kind() opKind          { return kindNoteLogon }
func (Accept) kind() opKind             { return kindAccept }
func (SetMute) kind() opKind            { return kindSetMute }
func (SetRecord) kind() opKind          { return kindSetRecord }

func (r Rewind) kind() opKind {
	if r.KeepDelivered {
		return kindRewindKeeping
	}
	return kindRewind
}

// Encode returns c as bytes for the log. It fails if a field is out of bounds, or the command is
// longer than MaxCommandBytes. Decode accepts the result, in all later releases too.
func Encode(c Command) ([]byte, error) {
	if err := validate(c); err != nil {
		return nil, fmt.Errorf("encode command: %w", err)
	}
	size := 256
	maxBytes := MaxCommandBytes
	switch op := c.Op.(type) {
	case Commit:
		size += 20 * (len(op.Sent) + len(op.Handled))
	case SetConfig:
		maxBytes += len(op.Text)
	case AdoptSettings:
		maxBytes += len(op.Text)
	}
	out := appendCommand(make([]byte, 0, size), c)
	if len(out) > maxBytes {
		return nil, fmt.Errorf("encode command: %d bytes are more than the %d a command may have", len(out), maxBytes)
	}
	return out, nil
}

func appendPreviousNames(dst []byte, names map[string]string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(names)))
	for _, name := range slices.Sorted(maps.Keys(names)) {
		dst = appendString(appendString(dst, name), names[name])
	}
	return dst
}

func appendCommand(dst []byte, c Command) []byte {
	f := codec{out: appendToken(append(dst, commandVersion, byte(c.Op.kind())), c.Token)}
	opCodecs[c.Op.kind()](&f, c.Op)
	return f.out
}
