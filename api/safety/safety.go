// Package safety decides whether a node can take over as leader, and whether it is safe to stop.
// The commands, the pages and the daemon all use it, so their results agree. Its input is a
// v1.Status, because that is all that a command has. Start with CheckTakeover and CheckStop.
package safety

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
)

// Blocker is the reason why a check failed. The checks return nil if they pass.
type Blocker struct {
	Reason, Remedy string // each is a clause, not a whole sentence
	// Forceable means that an operator can override the blocker with force. Force does not help
	// where no node could take over.
	Forceable bool
}

// maxContactAge is how long a member counts as reachable after the last contact, as in
// cluster.MemberView.InContact.
const maxContactAge = 1500 * time.Millisecond

const roleWitness = "Witness"

// CheckPresent checks that the member is reachable and has a vote.
func CheckPresent(status *v1.Status, m v1.Member) *Blocker {
	startRemedy := "start " + m.Node + " or fix the network between the nodes"
	switch {
	case m.Retired != "":
		return &Blocker{Reason: m.Label() + " was " + m.Retired, Remedy: RetiredRemedy(m)}
	case m.Fault != "":
		return &Blocker{Reason: fmt.Sprintf("%s is unreachable (%s)", m.Label(), m.Fault), Remedy: startRemedy}
	case m.Part == v1.PartAway, m.Node != status.Node && status.Time.Sub(m.LastContact) >= maxContactAge:
		return &Blocker{Reason: m.Label() + " is unreachable", Remedy: startRemedy}
	case m.Part == v1.PartWithout:
		return &Blocker{Reason: m.Label() + " cannot reach etcd", Remedy: "fix the network between " + m.Node + " and etcd"}
	case !m.Voter:
		return &Blocker{
			Reason: m.Label() + " has no vote yet: it is catching up",
			Remedy: "wait until it has a vote, usually for a few seconds",
		}
	}
	return nil
}

// RetiredRemedy returns the remedy for a node that still lists a retired member.
func RetiredRemedy(m v1.Member) string {
	if m.Retired == "replaced" {
		return "run scomconnector join here, with this node's file of the last members add"
	}
	return "run scomconnector members remove " + m.Node + " on each node that stays, and restart those nodes"
}

// CheckLink checks that one member reaches another, according to the first member's own report.
func CheckLink(from, to v1.Member) *Blocker {
	if !slices.Contains(strings.Fields(from.Unreached), to.Node) {
		return nil
	}
	return &Blocker{Reason: from.Label() + " cannot reach " + to.Label(), Remedy: "fix the network between the two"}
}

// CheckTakeover checks that the member could become leader and deliver. A member that lags behind
// passes, because a failover waits for it to catch up.
func CheckTakeover(status *v1.Status, m v1.Member) *Blocker {
	switch absent := CheckPresent(status, m); {
	case m.Role == roleWitness:
		return &Blocker{
			Reason: m.Label() + " is a witness, which cannot become leader",
			Remedy: "name the Primary or the Secondary",
		}
	case m.Maintenance:
		return &Blocker{
			Reason: m.Label() + " is in maintenance",
			Remedy: "end that first: scomconnector maintenance leave " + m.Node,
		}
	case absent != nil:
		return absent
	case m.NotReady != "":
		return &Blocker{
			Reason:    m.Label() + " is not ready for a failover: " + m.NotReady,
			Remedy:    "fix that first",
			Forceable: true,
		}
	}
	return nil
}

// CheckStop checks that delivery would continue if the member were stopped now. It is cautious:
// while a link between two nodes is broken, it can return a Blocker although delivery would
// continue.
func CheckStop(status *v1.Status, m v1.Member) *Blocker {
	next, exists := Successor(status, m.Node)
	switch {
	case !exists:
		return &Blocker{
			Reason: "this cluster has only one node that can be the leader",
			Remedy: "stop it when you must: nothing is delivered until it runs again, and nothing is lost, since SCOM keeps the alerts",
		}
	case status.Leader == "":
		return &Blocker{Reason: "the cluster has no leader", Remedy: "follow the advice of scomconnector status first"}
	}

	unfit := CheckTakeover(status, next)
	if unfit != nil && !unfit.Forceable {
		return unfit
	}
	if lost := checkQuorum(status, m, next); lost != nil { // takes precedence, since it stops all destinations
		return lost
	}
	return unfit
}

// LeaderCandidates returns the members that may lead. It leaves out witnesses, and members that
// have no role because no node.json lists them any more.
func LeaderCandidates(s *v1.Status) []v1.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m v1.Member) bool {
		return m.Role == roleWitness || m.Role == ""
	})
}

// Successor returns the member that would lead without the given node. It prefers the current
// leader.
func Successor(s *v1.Status, node string) (next v1.Member, exists bool) {
	for _, m := range LeaderCandidates(s) {
		isPreferred := !exists || m.Node == s.Leader
		if m.Node != node && isPreferred {
			next = m
			exists = true
		}
	}
	return next, exists
}

// checkQuorum checks that next would have the votes to lead without the stopped member.
func checkQuorum(status *v1.Status, stopped, next v1.Member) *Blocker {
	switch isPair := len(status.Members) == 2; {
	case next.Part != "", !stopped.Voter: // with etcd (Part is set), the quorum is etcd's; a non-voter takes no vote away
		return nil
	case isPair && next.ClaimFault != "":
		return &Blocker{
			Reason:    next.Label() + " could not continue alone: " + next.ClaimFault,
			Remedy:    "restore its access to ClaimDir",
			Forceable: true,
		}
	case isPair: // the leader of a pair continues alone
		return nil
	}

	voters := 0
	votes := 0
	var missing *Blocker
	for _, m := range status.Members {
		if m.Voter {
			voters++
		}
		// A member that the leader cannot reach counts as absent too, so that every node reaches
		// the same result.
		switch absent := cmp.Or(CheckPresent(status, m), CheckLink(next, m), CheckLink(status.Member(status.Leader), m)); {
		case m.Node == stopped.Node:
		case absent != nil:
			missing = absent
		default:
			votes++
		}
	}
	if missing == nil || 2*votes > voters {
		return nil
	}
	return &Blocker{
		Reason:    "the other nodes would have no majority, because " + missing.Reason,
		Remedy:    missing.Remedy,
		Forceable: true,
	}
}

// MarkSafeToStop stores the result of CheckStop in each member.
func MarkSafeToStop(s *v1.Status) {
	for i := range s.Members {
		m := &s.Members[i]
		blocker := CheckStop(s, *m)
		m.SafeToStop = new(blocker == nil)
		if blocker != nil {
			m.WhyUnsafe = blocker.Reason
		}
	}
}

// StopWarning returns the warning about a node that is not safe to stop.
func StopWarning(node, why string) string {
	return fmt.Sprintf("Delivery will stop if you stop %s: %s", node, why)
}
