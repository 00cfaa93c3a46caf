package page

import (
	"fmt"

	"scomconnector/api/safety"
	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
)

// TakeoverEffects returns sentences on what happens, and on the data that may be lost or sent twice,
// if the node of this status is forced to lead without a quorum. They do not include
// s.Takeover.Warnings.
func TakeoverEffects(s v1.Status) []string {
	summary := s.Node + " becomes the leader without a majority. " +
		"First make sure that the other nodes are really down: if one of them is still the leader, both deliver."
	if at := s.Takeover.At; !at.IsZero() {
		summary += fmt.Sprintf(" It takes over automatically %s, at %s.", human.Ago(s.Time, at), human.UTC(at))
	}
	age := "This node has not heard from a leader since it started, so the age of its copy of the state is not known."
	if lastContact := s.Takeover.LastHeard; !lastContact.IsZero() {
		age = fmt.Sprintf("This node's copy of the state is as old as its last contact with a leader: %s, from %s.",
			human.Duration(s.Time.Sub(lastContact)), human.UTC(lastContact))
	}
	return []string{
		summary,
		age,
		"Alerts that the other node has delivered since then are sent again, with the same signatures.",
		"Close requests that the other node has accepted since then and not yet carried out wait until it returns; if it never does, they are lost.",
	}
}

// maintenanceEndText describes when a node's maintenance ends.
func maintenanceEndText(sticky bool) string {
	if sticky {
		return "Its maintenance lasts until you end it, even across restarts."
	}
	return "Its maintenance ends when it restarts (after a crash, 5 minutes later), or when you end it."
}

// maintenancePreview holds the effects of starting or ending a node's maintenance, as far as this
// node can tell.
type maintenancePreview struct {
	Node      string
	Action    string // "leave" if the node is in maintenance, otherwise "enter"; see selectPreview for exceptions
	Text      string
	Refused   bool   // the request would be rejected
	forceable bool   // force would overcome that
	label     string // the node's name with its host
}

// Title returns the heading for the action.
func (p maintenancePreview) Title() string {
	if p.Action == "leave" {
		return "End maintenance of " + p.label
	}
	return "Start maintenance of " + p.label
}

// maintenancePreviews returns a preview for each node that could lead.
func maintenancePreviews(s v1.Status) []maintenancePreview {
	var previews []maintenancePreview
	for _, m := range safety.LeaderCandidates(&s) {
		p := maintenancePreview{Node: m.Node, label: m.Label(), Action: "enter"}
		if m.Maintenance {
			p.Action = "leave"
			p.Text = previewLeaveMaintenance(s, m)
			p.Refused = s.Leader == ""
		} else if blocker := safety.CheckStop(&s, m); blocker != nil {
			p.Text = fmt.Sprintf("It is not safe to stop %s. %s", m.Node, rejectionText(blocker))
			p.Refused = true
			p.forceable = blocker.Forceable
		} else {
			p.Text = previewEnterMaintenance(s, m)
		}
		previews = append(previews, p)
	}
	return previews
}

// MaintenancePreview returns the page's text for the order, and whether the order would be rejected.
// The order must name its node by the NodeID.
func MaintenancePreview(s v1.Status, order v1.MaintenanceOrder) (text string, refused bool) {
	preview, _ := selectPreview(maintenancePreviews(s), s.Leader, order.Node, order.Action)
	if preview.Node == "" {
		return order.Node + " cannot become leader, so it needs no maintenance.", true
	}
	isForced := order.Force && preview.forceable
	return preview.Text, preview.Refused && !isForced
}

// HandoverPreview returns the effects of a planned failover. blocker may be nil.
func HandoverPreview(leader string, successor v1.Member, blocker *safety.Blocker) []string {
	text := []string{
		failoverText(leader, successor.Label()) + " No node enters maintenance.", readinessCheckText(successor.Node),
	}
	if blocker != nil {
		text = append(text, rejectionText(blocker))
	}
	return text
}

func rejectionText(blocker *safety.Blocker) string {
	forceClause := ", even with force"
	if blocker.Forceable {
		forceClause = " unless forced"
	}
	return fmt.Sprintf("This is refused%s: %s What to do: %s.",
		forceClause, human.Sentence(ClipError(blocker.Reason)), blocker.Remedy)
}

func failoverText(from, to string) string {
	return fmt.Sprintf("%s finishes its work in progress, and %s becomes the leader. Nothing is lost.", from, to)
}

func readinessCheckText(node string) string {
	return fmt.Sprintf("If %s cannot reach SCOM and a destination, this is refused unless forced.", node)
}

// previewEnterMaintenance returns the effects of starting the maintenance of a node that is safe to
// stop.
func previewEnterMaintenance(s v1.Status, m v1.Member) string {
	if s.Leader != m.Node {
		return fmt.Sprintf(
			"%s remains the leader, and you can stop %s. There is no failover to %[2]s until its maintenance ends.",
			s.Leader, m.Node)
	}

	successor, _ := safety.Successor(&s, m.Node)
	text := fmt.Sprintf("%s You can then stop %s. %s",
		failoverText(m.Node, successor.Node), m.Node, readinessCheckText(successor.Node))
	if successor.Behind > 0 {
		text += fmt.Sprintf(" At the moment %s is %s behind and catches up first.",
			successor.Node, human.Count(successor.Behind, "entry", "entries"))
	}
	return text
}

func previewLeaveMaintenance(s v1.Status, m v1.Member) string {
	if s.Leader == "" {
		return fmt.Sprintf("This is refused while there is no leader. A takeover on %s also ends its maintenance.", m.Node)
	}
	text := fmt.Sprintf("%s can become leader again. %s remains the leader", m.Node, s.Leader)
	if m.Role == "Primary" && s.Leader != m.Node {
		text += fmt.Sprintf(` until %s has been healthy for FailbackDelay (60 s by default) or, with Failback "manual", until a planned failover`, m.Node)
	}
	return text + "."
}

// LeaderText returns a sentence that names the leader, which may be empty.
func LeaderText(leader string) string {
	if leader == "" {
		return "There is no leader at the moment."
	}
	return leader + " is the leader."
}

// MaintenanceResult describes the result of an order on the maintenance page, and the next step.
func MaintenanceResult(order v1.MaintenanceOrder, result v1.Leadership, s v1.Status) (text, next string) {
	node := order.Node
	text = node + " is in maintenance. " + LeaderText(result.Leader)
	switch {
	case order.Action == "leave":
		return node + " has left maintenance and can become leader again. " + LeaderText(result.Leader), ""
	case result.Warning != "":
		return text, "Fix that before you stop " + node + ", or end its maintenance."
	case result.Leader == "" || result.Leader == node:
		return text, "Do not stop it until the other node is the leader; the status page shows that."
	}
	return text, fmt.Sprintf("You can stop %s now. %s", node, maintenanceEndText(isSticky(s, node, order.Sticky)))
}

// isSticky reports whether the node's maintenance survives a restart. If the status does not show
// the maintenance yet, it returns the requested value.
func isSticky(s v1.Status, node string, requested bool) bool {
	if m := s.Member(node); m.Maintenance {
		return m.Sticky
	}
	return requested
}
