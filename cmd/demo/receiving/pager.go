package receiving

import (
	"slices"

	"scomconnector/publisher/publishertest"
)

// pager reads the simulated PagerDuty's incidents.
type pager struct{ account *publishertest.PagerDuty }

var incidentStates = map[string]string{"triggered": "Triggered", "acknowledged": "Acknowledged", "resolved": "Resolved"}

func (p pager) list() list {
	return listOf(slices.Backward(p.account.Incidents()), isResolved, entryOfIncident)
}

func (p pager) find(id string) (entry, bool) {
	i, found := p.incidentOf(id)
	return entryOfIncident(i), found
}

// resolve tells the connector nothing: it finds out by SyncBack.
func (p pager) resolve(id string) {
	if i, found := p.incidentOf(id); found {
		p.account.Resolve(i.Key, "Demo Visitor")
	}
}

// incidentOf is the newest incident of an alert.
func (p pager) incidentOf(id string) (publishertest.Incident, bool) {
	for _, i := range slices.Backward(p.account.Incidents()) {
		if detail(i, "scomAlertId") == id {
			return i, true
		}
	}
	return publishertest.Incident{}, false
}

func isResolved(i publishertest.Incident) bool { return i.Status == "resolved" }

func detail(i publishertest.Incident, name string) string {
	text, _ := i.Details[name].(string)
	return text
}

func entryOfIncident(i publishertest.Incident) entry {
	e := entry{
		AlertID: detail(i, "scomAlertId"), Number: i.Number, Title: i.Summary, Text: detail(i, "description"),
		Severity: i.Severity, State: incidentStates[i.Status], Closed: isResolved(i),
	}
	label := "Open in SCOM"
	if e.AlertID == "" {
		label = "Open the status page"
	}
	for _, url := range i.Links {
		e.Links = append(e.Links, link{Label: label, URL: url})
	}
	return e
}
