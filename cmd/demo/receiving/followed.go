package receiving

import (
	"scomconnector/poller/alert"
	"scomconnector/poller/scom/scomtest"
)

// followed is one alert, with its state in each system.
type followed struct {
	Title  string // empty if SCOM does not have the alert
	Text   string
	States []state
	Note   string // why SCOM still shows it as open
}

type state struct{ System, Text, Tone string }

func (p *Page) follow(id string) *followed {
	a, found := p.scom.Get(id)
	if !found {
		return &followed{}
	}
	inMoogsoft, sentToMoogsoft := p.Moogsoft.find(id)
	inPager, sentToPager := p.pager.find(id)
	inSCOM := entryOfAlert(a)
	f := &followed{Title: inSCOM.Title, Text: a.Description, States: []state{
		stateOf("SCOM", inSCOM, true), stateOf("Moogsoft", inMoogsoft, sentToMoogsoft), stateOf("PagerDuty", inPager, sentToPager),
		p.channel.stateOf(id),
	}}
	switch {
	case inSCOM.Closed:
	case inMoogsoft.Closed:
		f.Note = "The connector has the close request, and repeats it until SCOM answers."
	case inPager.Closed:
		f.Note = "The connector asks PagerDuty every 15 seconds, and then closes the alert in SCOM."
	}
	return f
}

func stateOf(system string, e entry, found bool) state {
	if !found {
		return state{System: system, Text: "Not here"}
	}
	return state{System: system, Text: e.State, Tone: e.Tone()}
}

func entryOfAlert(a scomtest.Alert) entry {
	object := a.ObjectDisplayName
	if object == a.PrincipalName {
		object = ""
	}
	e := entry{Title: alert.Title(a.Name, a.PrincipalName, object), State: "Open"}
	e.Severity = map[int]string{scomtest.Warning: "Warning", scomtest.Error: "Critical"}[a.Severity]
	if a.ResolutionState == scomtest.Closed {
		e.Closed = true
		e.State = "Closed by " + a.ResolvedBy
	}
	return e
}
