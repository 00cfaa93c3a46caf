package state

import "slices"

// Releases up to 0.7.0 also recorded a mark for each password that SCOM had accepted, and each
// logon before it was attempted. This file skips both.

// obsolete is a stored command that has no effect any more. It cannot be encoded.
type obsolete struct{}

func (obsolete) kind() opKind { return kindOldDowngrade }

func skipObsolete(f *codec) Op {
	f.in.skipRest()
	return obsolete{}
}

// oldLogonBegun is the event that announced an attempt. Its NoteLogon is obsolete.
const oldLogonBegun LogonEvent = 1

// oldLogonAttempts codes a block's number of attempts without an outcome, which is written as zero.
// Two of them paused the logons. That pause stays as a rejection, because it protects the account.
func (f *codec) oldLogonAttempts(x *LogonBlock) {
	var attempts uint64
	f.number(&attempts)
	if attempts >= 2 {
		x.Rejections = max(x.Rejections, 1)
	}
}

// withoutAttempts removes the blocks that only announced an attempt.
func (ls logonBlocks) withoutAttempts() logonBlocks {
	return slices.DeleteFunc(slices.Clone(ls), func(l LogonBlock) bool { return l.Rejections == 0 })
}

// oldPasswordMarksCodec skips the part of the marks, which would otherwise count as the data of a
// newer release. The part never exists in a state, so a backend that rewrites all parts removes it.
var oldPasswordMarksCodec = partCodec{
	kind:   partOldPasswordMarks,
	prefix: "password-marks",
	list:   func(*State) []Part { return nil },
	encode: func(*State, Part, []byte) ([]byte, bool) { return nil, false },
	load: func(_ *State, _ Part, _ uint64, r *reader) error {
		r.skipRest()
		return nil
	},
	remove: func(*State, Part) {},
}
