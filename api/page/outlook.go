package page

import (
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// Loss is what a takeover by the node of this status may cost, a sentence each, without its warnings.
func Loss(s v1.Status) []string {
	age := "This node has not heard from a leader since it started, so the age of its copy of the state is not known."
	if heard := s.Takeover.LastHeard; !heard.IsZero() {
		age = fmt.Sprintf("This node's copy of the state is as old as its last contact with a leader: %s, from %s.", human.Duration(s.Time.Sub(heard)), InText(heard))
	}
	return []string{
		age,
		"Alerts that the other node has delivered since then are sent again, with the same signatures.",
		"Close requests that the other node has accepted since then and not yet carried out wait until it returns; if it never does, they are lost.",
	}
}

// ends says when maintenance ends without an order.
func ends(sticky bool) string {
	if sticky {
		return "Its maintenance lasts until you end it, even across restarts."
	}
	return "Its maintenance ends when it restarts (after a crash, 5 minutes later), or when you end it."
}

// prospect is what an order for a node would do, as this node sees the cluster.
type prospect struct {
	Node    string
	Action  string // the one that changes something: a node in maintenance can leave it
	Text    string
	Refused bool // also with force
}

// Title names the order.
func (p prospect) Title() string {
	if p.Action == "leave" {
		return "End maintenance of " + p.Node
	}
	return "Start maintenance of " + p.Node
}

// prospects has one entry for each node that could lead.
func prospects(s v1.Status) []prospect {
	var all []prospect
	for _, m := range Workers(s) {
		p := prospect{Node: m.Node, Action: "enter"}
		if m.Maintenance {
			p.Action, p.Text = "leave", leaving(s, m)
		} else {
			p.Text, p.Refused = entering(s, m)
		}
		all = append(all, p)
	}
	return all
}

// Workers are the members that may lead: all but a witness.
func Workers(s v1.Status) []v1.Member {
	return slices.DeleteFunc(slices.Clone(s.Members), func(m v1.Member) bool { return m.Role == "Witness" })
}

// sibling is the other member that could lead; its name is empty if there is none.
func sibling(s v1.Status, node string) v1.Member {
	for _, m := range Workers(s) {
		if m.Node != node {
			return m
		}
	}
	return v1.Member{}
}

// HandingOver is what a transfer would do, in a cluster with a leader and another node that could lead.
func HandingOver(s v1.Status) []string {
	other := sibling(s, s.Leader)
	text := []string{
		failingOver(s.Leader, other.Node) + " No node enters maintenance.", checkedFirst(other.Node),
	}
	if why := unable(other); why != "" {
		return append(text, "Now it would be refused: "+why+".")
	}
	if other.Maintenance {
		return append(text, fmt.Sprintf("Now it would be refused: %s is in maintenance.", other.Node))
	}
	if other.NotReady != "" {
		return append(text, fmt.Sprintf("Now it would be refused unless forced: %s is not ready for a failover: %s.", other.Node, other.NotReady))
	}
	return text
}

func failingOver(from, to string) string {
	return fmt.Sprintf("%s finishes its work in progress, and %s becomes the leader. Nothing is lost or sent twice.", from, to)
}

func checkedFirst(node string) string {
	return fmt.Sprintf("If %s cannot reach SCOM and a destination, this is refused unless forced.", node)
}

// entering says what maintenance of a node would do, and whether it would be refused.
func entering(s v1.Status, m v1.Member) (text string, refused bool) {
	other := sibling(s, m.Node)
	switch {
	case other.Node == "":
		return fmt.Sprintf("This is refused: the cluster has no other node that can become leader. You can still stop %s. Nothing is delivered "+
			"until it restarts, but nothing is lost, because SCOM keeps the alerts.", m.Node), true
	case other.Maintenance:
		return fmt.Sprintf("This is refused, even with force: %s is in maintenance. End that first, so that one node can be leader.", other.Node), true
	case s.Leader == "":
		return "This is refused while there is no leader.", true
	case s.Leader != m.Node:
		return fmt.Sprintf("%s remains the leader, and you can stop %s. There is no failover to %[2]s until its maintenance ends.", s.Leader, m.Node), false
	}
	if why := unable(other); why != "" {
		return fmt.Sprintf("This is refused, even with force: %s. Fix that first. If you stop %s anyway, "+
			"nothing is delivered until one of the two nodes is available, or until you take over on the maintenance page of %s.", why, m.Node, other.Node), true
	}
	if other.NotReady != "" {
		return fmt.Sprintf("This is refused unless forced: %s is not ready for a failover: %s.", other.Node, other.NotReady), true
	}
	text = fmt.Sprintf("%s You can then stop %s. %s", failingOver(m.Node, other.Node), m.Node, checkedFirst(other.Node))
	if other.Behind > 0 {
		text += fmt.Sprintf(" At the moment %s is %s behind and catches up first.", other.Node, human.Count(other.Behind, "entry", "entries"))
	}
	return text, false
}

// unable says why a node cannot become leader now. Being behind is no reason: a handover waits for that.
func unable(m v1.Member) string {
	switch {
	case m.Fault != "":
		return fmt.Sprintf("%s is unreachable (%s)", m.Node, Brief(m.Fault))
	case m.Part == v1.PartAway:
		return m.Node + " is unreachable"
	case m.Part == v1.PartWithout:
		return fmt.Sprintf("%s cannot reach etcd", m.Node)
	case !m.Voter:
		return fmt.Sprintf("%s has no vote yet: it is still catching up", m.Node)
	}
	return ""
}

func leaving(s v1.Status, m v1.Member) string {
	if s.Leader == "" {
		return fmt.Sprintf("This is refused while there is no leader. A takeover on %s also ends its maintenance.", m.Node)
	}
	text := fmt.Sprintf("%s can become leader again. %s remains the leader", m.Node, s.Leader)
	if m.Role == "Primary" && s.Leader != m.Node {
		text += fmt.Sprintf(` until %s has been healthy for FailbackDelay (60 s by default) or, with Failback "manual", until a planned failover`, m.Node)
	}
	return text + "."
}

// Happened says what an order of the maintenance page has done, and what can be done next.
func Happened(action, node string, sticky bool, leader string, s v1.Status) (text, next string) {
	leads := "There is no leader at the moment"
	if leader != "" {
		leads = leader + " is the leader"
	}
	switch {
	case action == "takeover":
		return leads + ".", "When the other node returns, check on the Cluster page what was merged from it."
	case action == "leave":
		return fmt.Sprintf("%s has left maintenance and can become leader again. %s.", node, leads), ""
	case leader == "" || leader == node:
		return fmt.Sprintf("%s is in maintenance. %s.", node, leads), "Do not stop it until the other node is the leader; the status page shows that."
	}
	return fmt.Sprintf("%s is in maintenance. %s.", node, leads), fmt.Sprintf("You can stop %s now. %s", node, ends(isSticky(s, node, sticky)))
}

// isSticky is what the cluster says, if this node knows it already.
func isSticky(s v1.Status, node string, asked bool) bool {
	for _, m := range s.Members {
		if m.Node == node && m.Maintenance {
			return m.Sticky
		}
	}
	return asked
}
