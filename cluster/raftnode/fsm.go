package raftnode

import (
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"scomconnector/cluster/raftnode/folder"
	"scomconnector/cluster/state"
)

var errStopped = errors.New("this node has stopped applying")

// fsm applies the committed commands to the replicated state. It implements raft.FSM.
type fsm struct {
	state         *state.State
	fail          func(error)  // called with the reason when the fsm stops applying
	onTermStart   func()       // called after each TermStart and restored snapshot; must not block
	stopped       atomic.Bool  // set after a fatal error; Apply and Snapshot then fail
	lastAppliedAt atomic.Int64 // in Unix nanoseconds; 0 if this process has applied no command
	lastToken     state.Token  // the token after the last command; owned by Raft's FSM goroutine
	// index is the last entry in the state, or 0 after a snapshot was restored. Apply skips entries
	// up to it, because a restarted Raft replays its log. While Raft runs, only its FSM goroutine
	// writes index.
	index atomic.Uint64
}

// applyResult is the value that Apply returns to the proposer.
type applyResult struct {
	result state.Result
	err    error
}

func (f *fsm) Apply(entry *raft.Log) any {
	if f.stopped.Load() {
		return applyResult{err: errStopped}
	}
	if entry.Index <= f.index.Load() {
		return applyResult{}
	}

	res, _, err := f.state.Apply(entry.Term, entry.Index, entry.Data)
	if err != nil {
		f.stopped.Store(true)
		if errors.Is(err, state.ErrUnknownCommand) {
			err = fmt.Errorf("%w: %w", folder.ErrNewerFormat, err)
		}
		f.fail(err)
		return applyResult{err: err}
	}

	f.index.Store(entry.Index)
	f.lastAppliedAt.Store(time.Now().UnixNano())
	if token := f.state.Token(); token != f.lastToken {
		f.lastToken = token
		f.onTermStart()
	}
	return applyResult{result: res}
}

// reset empties the state. Raft must not be running.
func (f *fsm) reset() {
	f.state.Replace(state.New())
	f.lastToken = state.Token{}
	f.index.Store(0)
	f.lastAppliedAt.Store(0)
}

// Snapshot fails once a command could not be applied, because a snapshot would make the gap
// permanent.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.stopped.Load() {
		return nil, errStopped
	}
	return fsmSnapshot{f.state.Snapshot()}, nil
}

func (f *fsm) Restore(r io.ReadCloser) error {
	defer r.Close()
	err := f.state.Restore(r)
	if errors.Is(err, state.ErrUnknownCommand) {
		err = fmt.Errorf("%w: %w", folder.ErrNewerFormat, err)
		f.stopped.Store(true)
		f.fail(err)
	}
	f.index.Store(0) // the entries that follow are newer than the snapshot
	if err == nil {
		f.onTermStart()
	}
	return err
}

// guardedLog is Raft's log store, guarded against the loss of applied entries. Raft replaces
// uncommitted entries with its leader's. If it tries to replace an applied entry, two histories
// have been mixed and the state would match neither. The supervisor then wipes the node.
type guardedLog struct {
	*folder.Store
	fsm      *fsm
	diverged *atomic.Bool
}

var errDiverged = errors.New("the leader has another history than this node has applied")

func (l guardedLog) DeleteRange(first, last uint64) error {
	lastIndex, err := l.LastIndex()
	if err != nil {
		return err
	}
	if last >= lastIndex && first <= l.fsm.index.Load() { // deleting only older entries is compaction
		l.diverged.Store(true)
		return errDiverged
	}
	return l.Store.DeleteRange(first, last)
}

type fsmSnapshot struct{ *state.Snapshot }

func (s fsmSnapshot) Persist(sink raft.SnapshotSink) error { return folder.Persist(s.Snapshot, sink) }

func (s fsmSnapshot) Release() {}
