package publishertest

import (
	"slices"
	"time"
)

// The statuses of an incident. An alert is never acknowledged.
const (
	pagerTriggered    = "triggered"
	pagerAcknowledged = "acknowledged"
	pagerResolved     = "resolved"
)

// The services of the account. Events arrive at the first.
const (
	ownService     = "PSCOM01"
	foreignService = "POTHER1"
)

// PagerSetup is how an account behaves.
type PagerSetup struct {
	APIKey       string        // of the REST API; "" admits nobody
	Group        bool          // a new alert joins the service's newest open incident, without a log entry
	NobodyOnCall bool          // triggers are accepted and dropped
	EntryDelay   time.Duration // until a new log entry is listed; it keeps the time of its change
	OldestFirst  bool          // the order of log entries, which the reference leaves open
}

type pagerIncident struct {
	Incident
	service    string
	created    time.Time
	lastChange pagerEntry
	alerts     []*pagerAlert
	mergedInto *pagerIncident
}

type pagerAlert struct {
	pagerEvent
	number            int
	created, resolved time.Time
	incident          *pagerIncident
}

func (a *pagerAlert) open() bool { return a.resolved.IsZero() }

// pagerAgent is who made a change, and how. Without a person it is the service.
type pagerAgent struct{ person, channel string }

func onWebsite(person string) pagerAgent { return pagerAgent{person: person, channel: "website"} }

type pagerEntry struct {
	pagerAgent
	number   int
	action   string
	incident *pagerIncident
	created  time.Time
	listed   time.Time // by the test's clock
}

// Configure replaces the setup.
func (p *PagerDuty) Configure(setup PagerSetup) {
	defer p.enter()()
	p.setup = setup
}

// Incidents lists the incidents of the integration's service, oldest first.
func (p *PagerDuty) Incidents() []Incident {
	defer p.enter()()
	var all []Incident
	for _, i := range p.incidents {
		if i.service == ownService {
			all = append(all, i.Incident)
		}
	}
	return all
}

// IncidentOf returns the incident that has the newest alert with this key, and whether that alert is open.
func (p *PagerDuty) IncidentOf(key string) (incident Incident, open bool) {
	defer p.enter()()
	if a := p.newest[key]; a != nil {
		return a.incident.Incident, a.open()
	}
	return Incident{}, false
}

// Acknowledge has a person acknowledge the incident of an open alert. It returns the keys of the alerts that this affects.
func (p *PagerDuty) Acknowledge(key, person string) []string {
	return p.respond(key, pagerAcknowledged, onWebsite(person))
}

// Resolve has a person resolve the incident of an open alert. It returns the keys of the alerts that this resolves.
func (p *PagerDuty) Resolve(key, person string) []string {
	return p.respond(key, pagerResolved, onWebsite(person))
}

// AutoResolve is like Resolve, but the service's timeout does it.
func (p *PagerDuty) AutoResolve(key string) []string {
	return p.respond(key, pagerResolved, pagerAgent{channel: "timeout"})
}

func (p *PagerDuty) respond(key, status string, by pagerAgent) (keys []string) {
	defer p.enter()()
	named := p.openAlert(key)
	if named == nil || named.incident.Status == status {
		return nil
	}
	for _, a := range named.incident.alerts {
		if a.open() {
			keys = append(keys, a.Key)
		}
	}
	p.setStatus(named.incident, status, by)
	return keys
}

// ResolveAlert has a person resolve one alert, and reports whether it was open. Only an incident's last alert leaves a log entry.
func (p *PagerDuty) ResolveAlert(key, person string) bool {
	defer p.enter()()
	a := p.openAlert(key)
	if a != nil {
		p.resolveAlert(a, onWebsite(person))
	}
	return a != nil
}

// Merge has a person merge the incident of one open alert into that of another, and reports whether that was possible.
// The log entry looks like that of Resolve.
func (p *PagerDuty) Merge(key, intoKey, person string) bool {
	defer p.enter()()
	from, into := p.openAlert(key), p.openAlert(intoKey)
	if from == nil || into == nil || from.incident == into.incident {
		return false
	}
	source, target := from.incident, into.incident
	for _, a := range source.alerts {
		a.incident = target
	}
	target.alerts = append(target.alerts, source.alerts...)
	source.alerts, source.mergedInto = nil, target
	p.setStatus(source, pagerResolved, onWebsite(person))
	return true
}

// Reopen has a person reopen an alert's incident, and reports whether it was resolved.
// The reference does not say what becomes of its alerts. Here they stay resolved.
func (p *PagerDuty) Reopen(key, person string) bool {
	defer p.enter()()
	a := p.newest[key]
	if a == nil || a.incident.Status != pagerResolved {
		return false
	}
	p.setStatus(a.incident, pagerTriggered, onWebsite(person))
	return true
}

// Foreign adds an incident of another service, whose key may equal one of the integration's. If resolvedBy is set, that person resolves it.
func (p *PagerDuty) Foreign(key, resolvedBy string) {
	defer p.enter()()
	e := pagerEvent{Key: key, Payload: PagerPayload{Summary: "An alert of another tool", Severity: "error"}}
	i := p.addIncident(foreignService, e)
	p.addAlert(i, e)
	if resolvedBy != "" {
		p.setStatus(i, pagerResolved, onWebsite(resolvedBy))
	}
}

func (p *PagerDuty) processEvent(body []byte) {
	var e pagerEvent
	_ = decode(body, &e) // scan has done so
	a, by := p.openAlert(e.Key), pagerAgent{channel: "api"}
	switch {
	case a == nil && e.Action == "trigger" && !p.setup.NobodyOnCall:
		p.newest[e.Key] = p.addAlert(p.incidentFor(e), e)
	case a != nil && e.Action == "acknowledge" && a.incident.Status == pagerTriggered:
		p.setStatus(a.incident, pagerAcknowledged, by)
	case a != nil && e.Action == "resolve":
		p.resolveAlert(a, by)
	}
}

func (p *PagerDuty) openAlert(key string) *pagerAlert {
	if a := p.newest[key]; a != nil && a.open() && key != "" {
		return a
	}
	return nil
}

func (p *PagerDuty) incidentFor(e pagerEvent) *pagerIncident {
	if p.setup.Group {
		for _, i := range slices.Backward(p.incidents) {
			if i.service == ownService && i.Status != pagerResolved {
				return i
			}
		}
	}
	return p.addIncident(ownService, e)
}

func (p *PagerDuty) addIncident(service string, e pagerEvent) *pagerIncident {
	i := &pagerIncident{Incident: Incident{Number: len(p.incidents) + 1, Key: e.Key, PagerPayload: e.Payload}, service: service, created: p.now()}
	for _, l := range e.Links {
		i.Links = append(i.Links, l.Href)
	}
	p.incidents = append(p.incidents, i)
	p.setStatus(i, pagerTriggered, pagerAgent{channel: "api"})
	p.log(i, "notify", pagerAgent{channel: "auto"})
	return i
}

func (p *PagerDuty) addAlert(i *pagerIncident, e pagerEvent) *pagerAlert {
	p.alertCount++
	a := &pagerAlert{pagerEvent: e, number: p.alertCount, created: p.now(), incident: i}
	i.alerts = append(i.alerts, a)
	return a
}

func (p *PagerDuty) resolveAlert(a *pagerAlert, by pagerAgent) {
	a.resolved = p.now()
	if !slices.ContainsFunc(a.incident.alerts, (*pagerAlert).open) {
		p.setStatus(a.incident, pagerResolved, by)
	}
}

func (p *PagerDuty) setStatus(i *pagerIncident, status string, by pagerAgent) {
	actions := map[string]string{pagerTriggered: "trigger", pagerAcknowledged: "acknowledge", pagerResolved: "resolve"}
	i.Status, i.lastChange = status, p.log(i, actions[status], by)
	for _, a := range i.alerts {
		if status == pagerResolved && a.open() {
			a.resolved = p.now()
		}
	}
}

func (p *PagerDuty) log(i *pagerIncident, action string, by pagerAgent) pagerEntry {
	e := pagerEntry{pagerAgent: by, number: len(p.entries) + 1, action: action, incident: i, created: p.now(), listed: p.reached.Add(p.setup.EntryDelay)}
	p.entries = append(p.entries, e)
	return e
}
