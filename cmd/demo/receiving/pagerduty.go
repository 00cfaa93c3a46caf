package receiving

import (
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/publisher/publishertest"
)

// pager reads the simulated PagerDuty's incidents.
type pager struct{ account *publishertest.PagerDuty }

var incidentStates = map[string]string{"triggered": "Triggered", "acknowledged": "Acknowledged", "resolved": "Resolved"}

func (p pager) list() entryList {
	return newEntryList(slices.Backward(p.account.Incidents()), isResolved, entryOfIncident)
}

func (p pager) find(id string) (entry, bool) {
	i, found := p.incidentOf(id)
	return entryOfIncident(i), found
}

// resolve resolves the alert's incident, as a person would. The connector is not notified, and
// finds the change when it polls PagerDuty (SyncBack).
func (p pager) resolve(id string) {
	if i, found := p.incidentOf(id); found {
		p.account.Resolve(i.Key, "Demo Visitor")
	}
}

// incidentOf returns the newest incident of an alert.
func (p pager) incidentOf(id string) (publishertest.Incident, bool) {
	for _, i := range slices.Backward(p.account.Incidents()) {
		if incidentDetail(i, "scomAlertId") == id {
			return i, true
		}
	}
	return publishertest.Incident{}, false
}

func isResolved(i publishertest.Incident) bool { return i.Status == "resolved" }

func incidentDetail(i publishertest.Incident, name string) string {
	text, _ := i.Details[name].(string)
	return text
}

func entryOfIncident(incident publishertest.Incident) entry {
	e := entry{
		AlertID:  incidentDetail(incident, "scomAlertId"),
		Number:   incident.Number,
		Title:    incident.Summary,
		Text:     incidentDetail(incident, "description"),
		Severity: incident.Severity,
		State:    incidentStates[incident.Status],
		Closed:   isResolved(incident),
	}
	id, err := alert.ParseID(e.AlertID)
	for _, url := range incident.Links {
		label := "Open in SCOM"
		if err != nil { // an alarm
			label = "Open the status page"
		} else if strings.HasSuffix(url, "/alerts/"+id.String()) {
			label = "Details and actions"
		}
		e.Links = append(e.Links, link{Label: label, URL: url})
	}
	return e
}
