package page

import (
	"fmt"
	"slices"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/human"
)

// Maintenance is what the maintenance page is made of.
type Maintenance struct {
	Frame
	Outcome      *Outcome // nil: nothing was sent yet
	Node, Action string   // what the address, or a refused form, asks for
	Sticky       bool
	Barred       string // why the form would be refused from where it is read
	AsksToken    bool
	Code         string
	TakeoverCode string
}

// maintenanceView is what the template of the maintenance page sees.
type maintenanceView struct {
	v1.Status
	Form      Maintenance
	Prospects []prospect
	Selected  prospect // of the form; its text is what pressing the button does
	Notice    string   // the address asks for something that does not exist
	Loss      []string
}

// Maintenance is the page that shows who leads and what maintenance would change, with the forms for it.
func (p *Pages) Maintenance(m Maintenance) (string, error) {
	v := maintenanceView{Status: m.Status, Form: m, Prospects: prospects(m.Status), Loss: Loss(m.Status)}
	v.Selected, v.Notice = v.selected(m.Node, m.Action)
	return p.render(m.Frame, layout{Page: "maintenance", Title: m.Outcome.titled("Maintenance"), Form: true}, v)
}

// selected is what the form shows first: what the address asks for, else the leader's way into maintenance.
// An address that asks for something that does not exist presets nothing, so that nobody who mistyped
// presses the button for something else.
func (v maintenanceView) selected(node, action string) (p prospect, notice string) {
	if len(v.Prospects) == 0 {
		return prospect{}, ""
	}
	find := func(node string) int {
		return slices.IndexFunc(v.Prospects, func(p prospect) bool { return p.Node == node })
	}
	if i := max(0, find(v.Leader)); node == "" {
		p = v.Prospects[i]
	} else if i := find(node); i >= 0 {
		p = v.Prospects[i]
	} else {
		return prospect{}, fmt.Sprintf("There is no node %.64q that could lead; choose node and action below.", node)
	}
	switch action {
	case "", "takeover", p.Action:
	case "enter": // it is in maintenance already
		p.Action, p.Text = "enter", fmt.Sprintf("%s is in maintenance already; to enter again changes only whether a restart ends it.", p.Node)
	case "leave":
		p.Action, p.Text, p.Refused = "leave", fmt.Sprintf("%s is not in maintenance; to leave it changes nothing.", p.Node), false
	default:
		return prospect{}, fmt.Sprintf("There is no action %.40q: a node can enter maintenance or leave it; choose node and action below.", action)
	}
	return p, notice
}

// Moment is a time both as a time of day and as how far off it is.
func (v maintenanceView) Moment(t time.Time) string {
	return fmt.Sprintf("in %s, at %s", human.Duration(t.Sub(v.Time)), t.In(v.Form.Zone).Format(time.TimeOnly))
}
