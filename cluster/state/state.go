package state

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"scomconnector/poller/kit/human"
)

// State is one node's copy of the replicated state. One goroutine applies commands, and any number
// may read concurrently.
type State struct {
	mu sync.RWMutex // guards contents
	contents
	outboxNotifier        notifier // close requests changed; fired after the change, with mu held
	pipelineSetupNotifier notifier // a pipeline was rewound, or the settings changed
	sendRequestNotifier   notifier // a send request was added

	lastSummed atomic.Pointer[summedText]
}

// contents holds all replicated data, so that Restore can replace it at once.
type contents struct {
	token           Token
	leader          string // the node that began the current term
	clusterID       string
	managementGroup string
	leaderChanges   []LeaderChange // oldest first, at most maxLeaderChanges
	configs         configHistory
	maintenance     maintenanceFlags
	notes           noteList
	logons          logonBlocks
	mutes           muteList
	records         recordList
	pipelines       pipelines
	droppedTotals   Totals // totals of the pipelines that were dropped
	outbox          outbox
}

// New returns the state before the first command.
func New() *State { return &State{contents: newContents()} }

func newContents() contents { return contents{pipelines: pipelines{}, outbox: newOutbox()} }

// Apply applies one committed command, and returns the parts that it changed. Calls must not
// overlap. raftTerm is the term of the log entry, or 0 for a backend without terms. index is the
// entry's position in the log, and is used only in the error.
//
// If the state machine rejects the command, Result.Err is set and nothing has changed. An error
// instead means that the command is unknown (ErrUnknownCommand) or damaged. The caller must then
// stop applying, because it cannot tell what effect the command had on other nodes.
func (s *State) Apply(raftTerm, index uint64, data []byte) (Result, Parts, error) {
	c, err := Decode(data)
	if err != nil {
		return Result{}, nil, fmt.Errorf("apply log entry %d: %w", index, err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	res, parts := s.apply(raftTerm, c)
	return res, parts, nil
}

func (s *State) apply(raftTerm uint64, c Command) (Result, Parts) {
	// A log entry keeps the term in which it was appended. If the command's token has another term,
	// the command was stamped by a leader that had already lost leadership.
	if raftTerm != 0 && c.Token.Term != raftTerm {
		return reject(ErrTermOver)
	}
	if op, ok := c.Op.(TermStart); ok {
		return s.startTerm(c.Token, op)
	}
	if s.token.IsZero() || c.Token != s.token {
		return reject(ErrTermOver)
	}

	switch op := c.Op.(type) {
	case Commit:
		return s.pipelines.commit(&op)
	case obsolete:
		return Result{}, nil
	case SetConfig:
		return s.notifyIfSettingsChanged(s.configs.set(op))
	case SetManagementGroup:
		return s.setManagementGroup(op)
	case Rewind:
		res, parts := s.pipelines.rewind(op)
		if res.Err == nil {
			s.notifyRewound()
		}
		return res, parts
	case Unpark:
		return s.pipelines.unpark(op)
	case Send:
		res, parts := s.pipelines.send(&op)
		if len(parts) > 0 {
			s.sendRequestNotifier.notify()
		}
		return res, parts
	case CancelSend:
		return s.pipelines.cancelSend(&op)
	case SetPipelines:
		return s.pipelines.set(op, &s.droppedTotals)
	case SetMaintenance:
		return s.maintenance.set(op)
	case AdoptPipeline:
		return s.pipelines.adopt(&op)
	case AdoptSettings:
		return s.notifyIfSettingsChanged(s.configs.adopt(op))
	case AdoptNote:
		return s.notes.adopt(op)
	case NoteLogon:
		return s.logons.recordEvent(&op)
	case SetMute:
		return s.mutes.set(op)
	case SetRecord:
		return s.records.set(op)
	}

	res, parts := s.outbox.apply(c.Op)
	if len(parts) > 0 {
		s.outboxNotifier.notify()
	}
	return res, partsOf(parts...)
}

// notifyIfSettingsChanged wakes the waiters for new settings if parts is not empty, and passes its
// arguments on.
func (s *State) notifyIfSettingsChanged(res Result, parts []Part) (Result, Parts) {
	if len(parts) > 0 {
		s.pipelineSetupNotifier.notify()
	}
	return res, partsOf(parts...)
}

func reject(err error) (Result, Parts) { return Result{Err: err}, nil }

func (s *State) startTerm(token Token, op TermStart) (Result, Parts) {
	if token.Compare(s.token) <= 0 {
		return reject(ErrTermOver)
	}
	parts := []Part{{Kind: PartMeta}, {Kind: PartLeaders}}
	if token.Epoch != s.token.Epoch {
		if marked := s.outbox.markAllInDoubt(); len(marked) > 0 {
			parts = append(parts, marked...)
			s.outboxNotifier.notify()
		}
	}

	s.token = token
	s.leader = op.Node
	s.clusterID = cmp.Or(s.clusterID, op.ClusterID)
	s.leaderChanges = append(s.leaderChanges, LeaderChange{
		At:     op.At,
		Node:   op.Node,
		Token:  token,
		Cause:  op.Cause,
		Reason: truncateText(op.Reason),
	})
	if n := len(s.leaderChanges) - maxLeaderChanges; n > 0 {
		s.leaderChanges = append([]LeaderChange(nil), s.leaderChanges[n:]...)
	}
	return Result{}, partsOf(parts...)
}

// truncateText shortens a reason or author to maxTextBytes. A long text is not rejected, because it
// must not keep a term from starting.
func truncateText(s string) string { return human.Truncate(s, maxTextBytes) }

func (s *State) setManagementGroup(op SetManagementGroup) (Result, Parts) {
	if s.managementGroup != "" && s.managementGroup != op.Name && !op.Force {
		return reject(ErrStale)
	}
	s.managementGroup = op.Name
	return Result{}, partsOf(Part{Kind: PartMeta})
}
