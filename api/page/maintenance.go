package page

import (
	"fmt"
	"slices"

	v1 "scomconnector/api/v1"
)

// Maintenance is the input of the maintenance page.
type Maintenance struct {
	Frame
	Outcome      *Outcome // nil until a form is submitted
	Node, Action string   // requested by the URL, or by a rejected form
	Sticky       bool     // the checkbox that makes the maintenance survive a restart is ticked
	Access       Access
	Code         string // one-time code of the maintenance form
	TakeoverCode string // one-time code of the takeover form
}

// maintenanceView is the data for maintenance.html.
type maintenanceView struct {
	v1.Status
	Form            Maintenance
	Selected        maintenancePreview   // the action that the form submits
	Others          []maintenancePreview // the actions for the other nodes
	Notice          string               // set if the URL names an unknown node or action
	TakeoverEffects []string
}

// Maintenance renders the page that previews, starts and ends a node's maintenance, and offers a
// takeover.
func (p *Pages) Maintenance(m Maintenance) (string, error) {
	view := maintenanceView{Status: m.Status, Form: m, TakeoverEffects: TakeoverEffects(m.Status)}
	if member, err := v1.FindMember(m.Members, m.Node); m.Node != "" && err == nil {
		m.Node = member.Node
	}
	previews := maintenancePreviews(m.Status)
	view.Selected, view.Notice = selectPreview(previews, m.Leader, m.Node, m.Action)
	view.Others = slices.DeleteFunc(previews, func(p maintenancePreview) bool { return p.Node == view.Selected.Node })
	return p.render(m.Frame, layout{Page: "maintenance", Tab: "system", Title: m.Outcome.prefixTitle("Maintenance"), Form: true}, view)
}

// selectPreview returns the action that the form offers: the node and action from the URL, with
// defaults for those that it omits. If the URL names an unknown node or action, it returns only a
// notice, so that a typing error cannot lead to the wrong action.
func selectPreview(
	previews []maintenancePreview, leader, node, action string,
) (preview maintenancePreview, notice string) {
	if len(previews) == 0 {
		return maintenancePreview{}, ""
	}

	find := func(node string) int {
		return slices.IndexFunc(previews, func(p maintenancePreview) bool { return p.Node == node })
	}
	if node == "" {
		preview = previews[max(0, find(defaultNode(previews, leader, action)))]
	} else if i := find(node); i >= 0 {
		preview = previews[i]
	} else {
		return maintenancePreview{}, fmt.Sprintf("There is no node %.64q that can become leader. Choose one below.", node)
	}

	switch action {
	case "", "takeover", preview.Action:
	case "enter": // the node is already in maintenance
		preview.Action = "enter"
		preview.Text = preview.Node + " is already in maintenance. Starting it again only changes whether it is sticky."
	case "leave":
		preview.Action = "leave"
		preview.Text = fmt.Sprintf("%s is not in maintenance, so this changes nothing.", preview.Node)
		preview.Refused = false
	default:
		return maintenancePreview{}, fmt.Sprintf("There is no action %.40q: it must be enter or leave. Choose one below.", action)
	}
	return preview, notice
}

// defaultNode returns the node that the form offers if the URL names none. A node in maintenance is
// preferred to the leader, whose own maintenance is rejected while no other node can take over.
func defaultNode(previews []maintenancePreview, leader, action string) string {
	inMaintenance := slices.IndexFunc(previews, func(p maintenancePreview) bool { return p.Action == "leave" })
	if inMaintenance < 0 || action == "enter" {
		return leader
	}
	return previews[inMaintenance].Node
}
