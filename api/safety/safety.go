// Package safety answers two questions about a node: can it take over, and is it safe to stop? Commands, pages and the nodes themselves
// all ask here, so their answers agree. The input is a status, because commands also ask nodes of earlier releases.
package safety

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
)

// Obstacle is the reason for a no.
type Obstacle struct {
	Why, Do string // a clause each
	// Forceable: an order with force goes on. The other obstacles leave no node that could be the leader.
	Forceable bool
}

// inContact is how long ago a reachable member was last heard from, as in cluster.MemberView.Present.
const inContact = 1500 * time.Millisecond

const witness = "Witness"

// Absent says why the member takes no part in the cluster now; nil: it does.
func Absent(s *v1.Status, m v1.Member) *Obstacle {
	start := "start " + m.Node + " or fix the network between the nodes"
	switch {
	case m.Retired != "":
		return &Obstacle{Why: m.Label() + " was " + m.Retired, Do: RetiredAdvice(m)}
	case m.Fault != "":
		return &Obstacle{Why: fmt.Sprintf("%s is unreachable (%s)", m.Label(), m.Fault), Do: start}
	case m.Part == v1.PartAway, m.Node != s.Node && s.Time.Sub(m.LastContact) >= inContact:
		return &Obstacle{Why: m.Label() + " is unreachable", Do: start}
	case m.Part == v1.PartWithout:
		return &Obstacle{Why: m.Label() + " cannot reach etcd", Do: "fix the network between " + m.Node + " and etcd"}
	case !m.Voter:
		return &Obstacle{Why: m.Label() + " has no vote yet: it is catching up", Do: "wait until it has a vote, usually for a few seconds"}
	}
	return nil
}

// RetiredAdvice is for a node that still lists the retired member.
func RetiredAdvice(m v1.Member) string {
	if m.Retired == "replaced" {
		return "run scomconnector join here, with this node's file of the last members add"
	}
	return "run scomconnector members remove " + m.Node + " on each node that stays, and restart those nodes"
}

// Cut says that one member cannot reach the other, by its own report; nil: it can.
func Cut(from, to v1.Member) *Obstacle {
	if !slices.Contains(strings.Fields(from.Unreached), to.Node) {
		return nil
	}
	return &Obstacle{Why: from.Label() + " cannot reach " + to.Label(), Do: "fix the network between the two"}
}

// TakeOver says why the member could not become the leader and deliver; nil: it could. Being behind is no obstacle: a failover waits for that.
func TakeOver(s *v1.Status, m v1.Member) *Obstacle {
	switch absent := Absent(s, m); {
	case m.Role == witness:
		return &Obstacle{Why: m.Label() + " is a witness, which cannot become leader", Do: "name the Primary or the Secondary"}
	case m.Maintenance:
		return &Obstacle{Why: m.Label() + " is in maintenance", Do: "end that first: scomconnector maintenance leave " + m.Node}
	case absent != nil:
		return absent
	case m.NotReady != "":
		return &Obstacle{Why: m.Label() + " is not ready for a failover: " + m.NotReady, Do: "fix that first", Forceable: true}
	}
	return nil
}

// Stop says why delivery would end if the member were stopped now; nil: it would go on.
// It is cautious: while a link between two nodes is broken, it can name an obstacle although delivery would go on.
func Stop(s *v1.Status, m v1.Member) *Obstacle {
	next, exists := Successor(s, m.Node)
	switch {
	case !exists:
		return &Obstacle{
			Why: "this cluster has only one node that can be the leader",
			Do:  "stop it when you must: nothing is delivered until it runs again, and nothing is lost, since SCOM keeps the alerts",
		}
	case s.Leader == "":
		return &Obstacle{Why: "the cluster has no leader", Do: "follow the advice of scomconnector status first"}
	}
	unfit := TakeOver(s, next)
	if unfit != nil && !unfit.Forceable {
		return unfit
	}
	if lost := majority(s, m, next); lost != nil { // first, since it stops all destinations
		return lost
	}
	return unfit
}

// Workers are the members that may lead. One that is in no node.json any more has no role.
func Workers(s *v1.Status) []v1.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m v1.Member) bool { return m.Role == witness || m.Role == "" })
}

// Successor is the member that would lead without this node.
func Successor(s *v1.Status, node string) (next v1.Member, exists bool) {
	for _, m := range Workers(s) {
		if m.Node != node && (!exists || m.Node == s.Leader) {
			next, exists = m, true
		}
	}
	return next, exists
}

// majority says why next could not remain the leader without the stopped member.
func majority(s *v1.Status, stopped, next v1.Member) *Obstacle {
	switch pair := len(s.Members) == 2; {
	case next.Part != "", !stopped.Voter: // etcd decides, or no vote is lost
		return nil
	case pair && next.ClaimFault != "":
		return &Obstacle{Why: next.Label() + " could not continue alone: " + next.ClaimFault, Do: "restore its access to ClaimDir", Forceable: true}
	case pair: // its leader continues alone
		return nil
	}
	voters, votes := 0, 0
	var missing *Obstacle
	for _, m := range s.Members {
		if m.Voter {
			voters++
		}
		// The leader's links count too, so that it does not matter which node is asked.
		switch absent := cmp.Or(Absent(s, m), Cut(next, m), Cut(s.Member(s.Leader), m)); {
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
	return &Obstacle{Why: "the other nodes would have no majority, because " + missing.Why, Do: missing.Do, Forceable: true}
}

// Mark puts the answer of Stop into each member.
func Mark(s *v1.Status) {
	for i := range s.Members {
		m := &s.Members[i]
		obstacle := Stop(s, *m)
		if m.SafeToStop = new(obstacle == nil); obstacle != nil {
			m.WhyUnsafe = obstacle.Why
		}
	}
}

// Warning is the sentence about a node that is not safe to stop.
func Warning(node, why string) string {
	return fmt.Sprintf("Delivery will stop if you stop %s: %s", node, why)
}
