package state

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// LogonBlock records that a logon with one secret of an account was rejected. All nodes use it to
// avoid locking the account.
type LogonBlock struct {
	Account string // as configured; compared without regard to case
	// SecretHash distinguishes the account's secrets. It is short on purpose, so that it does not
	// help to guess a password.
	SecretHash uint16
	Rejections uint64    // consecutive rejections
	At         time.Time // time of the last rejection
	Until      time.Time // no node may try before this time; zero if there is no pause
	Reason     string    // the console's response
	Console    string
	Node       string // the node that was rejected
}

// LogonEvent is the outcome of a logon attempt.
type LogonEvent uint8

// These numbers are stored, and must not change. Earlier releases have used 1 and 4.
const (
	LogonRejected LogonEvent = 2 // the console rejected the credentials
	LogonAccepted LogonEvent = 3 // the console accepted the credentials; removes the LogonBlock
)

func (e LogonEvent) isValid() bool { return e == LogonRejected || e == LogonAccepted }

// NoteLogon records a logon event, so that no node retries credentials that SCOM has just rejected.
// A LogonRejected that is no newer than the recorded rejection changes nothing.
type NoteLogon struct {
	Account    string
	SecretHash uint16
	Event      LogonEvent
	At         time.Time
	Until      time.Time // for LogonRejected
	Reason     string
	Console    string
	Node       string
}

// LogonBlocks lists all blocks, sorted by account and secret.
func (s *State) LogonBlocks() []LogonBlock {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return slices.Clone(s.logons)
}

// LogonBlock returns the block for this account and secret, if there is one.
func (s *State) LogonBlock(account string, secret uint16) (l LogonBlock, ok bool) {
	s.mu.RLock()
	defer s.mu.RUnlock()
	i, ok := s.logons.find(account, secret)
	if !ok {
		return LogonBlock{}, false
	}
	return s.logons[i], true
}

func compareLogons(l LogonBlock, m LogonBlock) int {
	return cmp.Or(strings.Compare(strings.ToLower(l.Account), strings.ToLower(m.Account)),
		cmp.Compare(l.SecretHash, m.SecretHash))
}

// logonBlocks is a sorted list of at most maxLogons blocks. It is copied on write, because a
// snapshot may share it.
type logonBlocks []LogonBlock

func (ls logonBlocks) find(account string, secret uint16) (int, bool) {
	return slices.BinarySearchFunc(ls, LogonBlock{Account: account, SecretHash: secret}, compareLogons)
}

func (ls *logonBlocks) recordEvent(op *NoteLogon) (Result, Parts) {
	i, known := ls.find(op.Account, op.SecretHash)
	if op.Event == LogonAccepted {
		if !known {
			return Result{}, nil
		}
		*ls = slices.Delete(slices.Clone(*ls), i, i+1)
		return Result{}, partsOf(Part{Kind: PartLogons})
	}

	var previous LogonBlock
	if known {
		previous = (*ls)[i]
	}
	if known && !op.At.After(previous.At) {
		return Result{}, nil
	}
	ls.put(LogonBlock{
		Account:    op.Account,
		SecretHash: op.SecretHash,
		Rejections: previous.Rejections + 1,
		At:         op.At,
		Until:      op.Until,
		Reason:     truncateText(op.Reason),
		Console:    op.Console,
		Node:       op.Node,
	})
	return Result{}, partsOf(Part{Kind: PartLogons})
}

// put stores block. It drops expired blocks, and the oldest block if the list is full. That is
// rare, because there are few accounts and their secrets seldom change.
func (ls *logonBlocks) put(block LogonBlock) {
	list := slices.DeleteFunc(slices.Clone(*ls), func(o LogonBlock) bool {
		return compareLogons(o, block) == 0 || block.At.Sub(latest(o.At, o.Until)) > logonRetention
	})
	if len(list) >= maxLogons {
		oldest := 0
		for i := range list {
			if list[i].At.Before(list[oldest].At) {
				oldest = i
			}
		}
		list = slices.Delete(list, oldest, oldest+1)
	}

	i, _ := slices.BinarySearchFunc(list, block, compareLogons)
	*ls = slices.Insert(list, i, block)
}

func latest(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

func validateLogon(op *NoteLogon) error {
	if !op.Event.isValid() {
		return fmt.Errorf("%d is nothing that happens to a log-on", op.Event)
	}
	return errors.Join(checkName("account", op.Account), checkOptionalName("console", op.Console),
		checkOptionalName("node", op.Node),
		checkTime(op.At), checkTime(op.Until))
}

// addLogonRejections hands over the rejected logons, because both sides use the same accounts.
func (m *merger) addLogonRejections() {
	for _, l := range m.state.LogonBlocks() {
		m.add(NoteLogon{
			Account:    l.Account,
			SecretHash: l.SecretHash,
			Event:      LogonRejected,
			At:         l.At,
			Until:      l.Until,
			Reason:     l.Reason,
			Console:    l.Console,
			Node:       l.Node,
		})
	}
}
