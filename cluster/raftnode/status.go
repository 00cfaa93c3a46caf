package raftnode

import (
	"sync"

	"github.com/hashicorp/go-hclog"

	"scomconnector/cluster"
	"scomconnector/cluster/peer"
)

// phase is what a node is doing. The table in doc.go explains each phase.
type phase string

const (
	// The supervisor's phases.
	phaseEmpty      phase = "empty"
	phaseCatchingUp phase = "filling"
	phaseFollowing  phase = "following"
	phaseTakingOver phase = "taking over"
	phaseRejoining  phase = "rejoining"
	phaseRestored   phase = "restored copy"
	phaseRestarting phase = "restarting raft"
	// Run's phases, while this node is elected.
	phasePending     phase = "holding"
	phaseLeading     phase = "leading"
	phaseAlone       phase = "alone"
	phaseHandingOver phase = "handing over"

	phaseFailed phase = "failed"
)

// condition is a phase, with what the node waits for and the remedy. Text is empty if it waits for
// nothing.
type condition struct {
	phase phase
	peer.NoLeaderReason
}

// status holds a node's current condition. The supervisor and Run each write their own field. It is
// safe for concurrent use.
type status struct {
	log hclog.Logger

	mu         sync.Mutex // guards the fields below
	supervisor condition
	leader     condition // has no phase unless this node is elected
	failed     bool
}

// current returns the leader's condition if this node is elected and the supervisor waits for
// nothing, and otherwise the supervisor's. After a failure it returns phaseFailed.
func (s *status) current() condition {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case s.failed:
		return condition{phase: phaseFailed}
	case s.leader.phase == "" || s.supervisor.Text != "":
		return s.supervisor
	}
	return s.leader
}

// setSupervisor sets the supervisor's condition.
func (s *status) setSupervisor(p phase, text, remedy string) {
	s.set(&s.supervisor, p.condition(text, remedy))
}

// setEmpty sets the supervisor's condition to phaseEmpty, with the reason why the node waits.
func (s *status) setEmpty(reason peer.NoLeaderReason) {
	s.set(&s.supervisor, condition{phase: phaseEmpty, NoLeaderReason: reason})
}

// setLeader sets Run's condition. An empty phase means that this node does not lead.
func (s *status) setLeader(p phase, text, remedy string) { s.set(&s.leader, p.condition(text, remedy)) }

// setPending records that this node was elected, but may need an operator before it can lead.
func (s *status) setPending(text string, a cluster.Advice) {
	s.set(&s.leader, condition{phase: phasePending, NoLeaderReason: peer.NewNoLeaderReason(text, a)})
}

// condition returns the condition of a phase that ends by itself.
func (p phase) condition(text, remedy string) condition {
	c := condition{phase: p, NoLeaderReason: peer.NoLeaderReason{Text: text, Remedy: remedy}}
	switch {
	case remedy == "":
	case p == phaseRejoining:
		c.Impasse = cluster.ImpasseRejoining
	default:
		c.Impasse = cluster.ImpasseTransient
	}
	return c
}

// set stores next in field, and logs a change.
func (s *status) set(field *condition, next condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	same := next.phase == field.phase && next.Text == field.Text
	*field = next
	switch {
	case same:
	case next.Text != "":
		s.log.Info("this node waits", "state", string(next.phase), "reason", next.Text, "do", next.Remedy)
	case next.phase != "":
		s.log.Debug("this node has another state", "state", string(next.phase))
	}
}

func (s *status) fail() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.failed = true
}

// isPending reports whether this node was elected but is still waiting before it leads.
func (s *status) isPending() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.leader.phase == phasePending
}
