package receiving

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// alertDetail is the alert that the visitor has selected, with its state in each system.
type alertDetail struct {
	Title  string // empty if SCOM does not have the alert
	Text   string
	States []systemState
	Note   string // explains why SCOM still shows the alert as open, if a destination has closed it
}

// systemState is an alert's state in one system, such as SCOM or Slack. Tone is its colour in the
// style sheet.
type systemState struct{ System, Text, Tone string }

// detailOf returns the alert's state in SCOM and in each destination that the page shows. The
// result is empty if SCOM does not have the alert.
func (p *Page) detailOf(id string) *alertDetail {
	a, found := p.scom.Get(id)
	if !found {
		return &alertDetail{}
	}

	inMoogsoft, sentToMoogsoft := p.Moogsoft.find(id)
	inPager, sentToPager := p.pager.find(id)
	inSCOM := entryOfAlert(a)
	detail := &alertDetail{Title: inSCOM.Title, Text: a.Description, States: []systemState{
		stateOf("SCOM", inSCOM, true), stateOf("Moogsoft", inMoogsoft, sentToMoogsoft), stateOf("PagerDuty",
			inPager, sentToPager),
		p.slack.stateOf(id),
	}}

	switch {
	case inSCOM.Closed:
	case inMoogsoft.Closed:
		detail.Note = "The connector has the close request, and repeats it until SCOM answers."
	case inPager.Closed:
		detail.Note = "The connector asks PagerDuty every 15 seconds, and then closes the alert in SCOM."
	}
	return detail
}

func stateOf(system string, e entry, found bool) systemState {
	if !found {
		return systemState{System: system, Text: "Not here"}
	}
	return systemState{System: system, Text: e.State, Tone: e.Tone()}
}

func entryOfAlert(a scomtest.Alert) entry {
	object := a.ObjectDisplayName
	if object == a.PrincipalName {
		object = ""
	}
	e := entry{Title: alert.Title(a.Name, a.PrincipalName, object), State: "Open"}
	e.Severity = map[int]string{scomtest.Warning: "Warning", scomtest.Error: "Critical"}[a.Severity]
	if a.ResolutionState == int(alert.StateAcknowledged) {
		e.State = "Acknowledged"
	}
	if a.ResolutionState == scomtest.Closed {
		e.Closed = true
		e.State = "Closed by " + a.ResolvedBy
	}
	return e
}
