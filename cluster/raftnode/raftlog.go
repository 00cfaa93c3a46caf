package raftnode

import (
	"errors"
	"io"
	"net"
	"slices"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// raftLog lowers the levels of Raft's log lines. Its Info and Warn lines are part of any election,
// and the view already shows an unreachable member. Repeated lines are dropped by
// poller/kit/logging.
type raftLog struct{ hclog.Logger }

func newRaftLog(log hclog.Logger) hclog.Logger { return raftLog{log} }

func (l raftLog) Info(msg string, args ...any) { l.Debug(msg, args...) }
func (l raftLog) Warn(msg string, args ...any) { l.Debug(msg, args...) }

// loggedElsewhere holds Raft's errors that this program reports itself, with the member's name and
// a remedy: a member is unreachable, has not joined yet, or is in a newer term.
var loggedElsewhere = map[string]bool{
	"failed to heartbeat to":                    true,
	"failed to appendEntries to":                true,
	"failed to pipeline appendEntries":          true,
	"failed to start pipeline replication to":   true,
	"failed to make requestVote RPC":            true,
	"peer has newer term, stopping replication": true,
}

// expectedErrors result from this node's own actions: it has closed the connection or the
// transport, or has compacted an entry, for which a lagging follower then gets a snapshot.
var expectedErrors = []error{net.ErrClosed, io.ErrClosedPipe, raft.ErrTransportShutdown, raft.ErrLogNotFound}

// isExpected reports whether an error line of Raft's needs no operator's attention.
func isExpected(msg string, args []any) bool {
	return loggedElsewhere[msg] || slices.ContainsFunc(args, func(a any) bool {
		err, ok := a.(error)
		return ok && slices.ContainsFunc(expectedErrors, func(e error) bool { return errors.Is(err, e) })
	})
}

func (l raftLog) Error(msg string, args ...any) {
	if isExpected(msg, args) {
		l.Debug(msg, args...)
		return
	}
	l.Logger.Warn(msg, args...)
}

func (l raftLog) With(args ...any) hclog.Logger  { return raftLog{l.Logger.With(args...)} }
func (l raftLog) Named(name string) hclog.Logger { return raftLog{l.Logger.Named(name)} }
func (l raftLog) ResetNamed(name string) hclog.Logger {
	return raftLog{l.Logger.ResetNamed(name)}
}
