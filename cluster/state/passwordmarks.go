package state

import (
	"errors"
	"slices"
	"strings"
	"time"
)

// PasswordMark identifies the password that SCOM last accepted for a domain account. As an Op, it
// replaces the account's mark if its At is later. Only earlier releases use marks; their logs and
// snapshots must still be read.
type PasswordMark struct {
	Account    string // as configured; compared without regard to case
	SecretHash uint16 // as in LogonBlock, but independent of the servers' addresses
	// At is when the mark last changed.
	At time.Time
	// WorkedAt is when SCOM accepted the password. Not every logon is recorded, so there may have
	// been later ones.
	WorkedAt time.Time
	// FailingSince is the time of the first failed logon since the last accepted one, or zero.
	FailingSince time.Time
}

// PasswordMark returns the account's mark, if it has one.
func (s *State) PasswordMark(account string) (m PasswordMark, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	i, ok := s.passwordMarks.find(account)
	if !ok {
		return PasswordMark{}, false
	}
	return s.passwordMarks[i], true
}

// passwordMarks is a list of at most maxPasswordMarks marks, sorted by account. It is copied on
// write, because a snapshot may share it.
type passwordMarks []PasswordMark

func compareMarks(a, b PasswordMark) int {
	return strings.Compare(strings.ToLower(a.Account), strings.ToLower(b.Account))
}

func (ms passwordMarks) find(account string) (int, bool) {
	return slices.BinarySearchFunc(ms, PasswordMark{Account: account}, compareMarks)
}

func (ms *passwordMarks) put(m PasswordMark) (Result, Parts) {
	list := slices.Clone(*ms)
	switch i, known := list.find(m.Account); {
	case !known:
		list = slices.Insert(list, i, m)
	case m.At.After(list[i].At):
		list[i] = m
	default:
		return Result{}, nil
	}

	if len(list) > maxPasswordMarks {
		oldest := slices.MinFunc(list, func(a, b PasswordMark) int { return a.At.Compare(b.At) })
		i, _ := list.find(oldest.Account)
		list = slices.Delete(list, i, i+1)
	}
	*ms = list
	return Result{}, partsOf(Part{Kind: PartPasswordMarks})
}

func validatePasswordMark(m *PasswordMark) error {
	return errors.Join(checkName("account", m.Account), checkTime(m.At), checkTime(m.WorkedAt), checkTime(m.FailingSince))
}

func (f *codec) passwordMark(x *PasswordMark) {
	f.string(&x.Account)
	codeUnsigned(f, &x.SecretHash)
	f.time(&x.At)
	f.time(&x.WorkedAt)
	f.time(&x.FailingSince)
}

// passwordMarksCodec returns the codec of a part that exists only while there is a mark.
func passwordMarksCodec() partCodec {
	code := func(f *codec, s *State) { codeList(f, (*[]PasswordMark)(&s.passwordMarks), 1, (*codec).passwordMark) }
	part := singlePartCodec(PartPasswordMarks, "password-marks", code)
	part.list = func(s *State) []Part {
		if len(s.passwordMarks) == 0 {
			return nil
		}
		return []Part{{Kind: PartPasswordMarks}}
	}
	part.encode = func(s *State, _ Part, b []byte) ([]byte, bool) {
		return appendEncoded(b, s, code), len(s.passwordMarks) > 0
	}
	part.remove = func(s *State, _ Part) { s.passwordMarks = nil }
	return part
}
