package publishertest

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"time"
)

// The statuses of an incident. An alert within an incident is only triggered or resolved.
const (
	pagerTriggered    = "triggered"
	pagerAcknowledged = "acknowledged"
	pagerResolved     = "resolved"
)

// maxAlertsPerIncident is PagerDuty's limit.
const maxAlertsPerIncident = 1000

// PagerSetup configures an account. The settings for services apply to every service that has a
// routing key.
type PagerSetup struct {
	APIKey      string   // of the REST API; if empty, it matches no request
	MoreAPIKeys []string // further keys of the account, each with its own rate limit

	// A new alert joins the service's newest open incident, without a log entry.
	Group        bool
	NobodyOnCall bool // triggers are accepted and dropped
	// An event rule: if true, the alert gets no incident; it must not call the account.
	Suppress     func(key string, p PagerPayload) bool
	ResolveAfter time.Duration // auto_resolve_timeout, for later incidents; 0 means off
	AckTimeout   time.Duration // acknowledgement_timeout, for later acknowledgements; 0 means off

	// PagerDuty's reference does not specify the following, so a client must work with any value.
	EntryDelay       time.Duration // until a new log entry is listed; it keeps the time of its change
	OldestFirst      bool          // list log entries oldest first
	TimerChannel     string        // in the log entries of timers; default "timeout"
	NamesIntegration bool          // log entries name the integration as an event's agent, instead of the service
}

type pagerIncident struct {
	Incident
	id               string
	created, updated time.Time
	lastChange       *pagerLogEntry // the entry of the last change of status
	entries          []*pagerLogEntry
	alerts           []*pagerAlert
	mergedInto       *pagerIncident
}

func (i *pagerIncident) open() bool { return i.Status != pagerResolved }

type pagerAlert struct {
	pagerEvent
	number            int
	service           string // unchanged when the incident moves to another service
	ofOtherTool       bool
	created, resolved time.Time
	incident          *pagerIncident
}

func (a *pagerAlert) open() bool { return a.resolved.IsZero() }

// pagerAgent records who made a change, and through which channel. If person is empty, the agent is
// the service or its integration.
type pagerAgent struct {
	person, channel string
	isIntegration   bool
}

func byPerson(person string) pagerAgent { return pagerAgent{person: person, channel: "website"} }

func (p *PagerDuty) byEvent() pagerAgent {
	return pagerAgent{channel: "api", isIntegration: p.setup.NamesIntegration}
}

func (p *PagerDuty) byTimer() pagerAgent {
	return pagerAgent{channel: cmp.Or(p.setup.TimerChannel, "timeout")}
}

// pagerLogEntry is an entry in an incident's log.
type pagerLogEntry struct {
	pagerAgent
	number    int
	action    string
	incident  *pagerIncident
	created   time.Time
	visibleAt time.Time // when the API begins to list it, by the test's clock
}

type pagerTimer struct {
	due time.Time // by the test's clock
	run func()
}

// Configure replaces the setup.
func (p *PagerDuty) Configure(setup PagerSetup) {
	defer p.lockAndUpdate()()
	p.setup = setup
}

// AddForeignIncident adds an incident to another team's service. Its key may equal a key that the
// connector uses. If resolvedBy is set, that person resolves it.
func (p *PagerDuty) AddForeignIncident(key, resolvedBy string) {
	defer p.lockAndUpdate()()
	p.addForeign(p.otherTeamServiceID(0), key, resolvedBy)
}

// AddOtherTeamIncidents adds n incidents, spread over 40 services of other teams. Nine in ten are
// already resolved by a person.
func (p *PagerDuty) AddOtherTeamIncidents(n int) {
	defer p.lockAndUpdate()()
	for k := range n {
		person := "somebody else"
		if k%10 == 9 {
			person = ""
		}
		p.addForeign(p.otherTeamServiceID(len(p.incidents)%40), fmt.Sprint("other-", len(p.incidents)), person)
	}
}

func (p *PagerDuty) otherTeamServiceID(n int) string {
	return fmt.Sprintf("PT%d%04d", p.accountNumber, n)
}

func (p *PagerDuty) addForeign(service, key, resolvedBy string) *pagerIncident {
	e := pagerEvent{Key: key, Payload: PagerPayload{Summary: "An alert of another tool", Severity: "error"}}
	i := p.addIncident(service, e)
	p.addAlert(i, e).ofOtherTool = true
	if resolvedBy != "" {
		p.setStatus(i, pagerResolved, byPerson(resolvedBy))
	}
	return i
}

func (p *PagerDuty) processEvent(body []byte) {
	var e pagerEvent
	_ = decodeUTF8(body, &e) // scan has accepted it
	s := p.services[e.RoutingKey]
	switch a := s.openAlert(e.Key); {
	case a == nil && e.Action == "trigger":
		if p.setup.NobodyOnCall {
			return
		}
		if p.setup.Suppress != nil && p.setup.Suppress(e.Key, e.Payload) {
			return
		}
		s.newest[e.Key] = p.addAlert(p.joinOrOpenIncident(s, e), e)
	case a != nil && e.Action == "acknowledge" && a.incident.Status == pagerTriggered:
		p.setStatus(a.incident, pagerAcknowledged, p.byEvent())
	case a != nil && e.Action == "resolve":
		p.resolveAlert(a, p.byEvent())
	}
}

// joinOrOpenIncident returns the incident for a new alert: an open one if alerts are grouped, and
// otherwise a new one.
func (p *PagerDuty) joinOrOpenIncident(s *PagerService, e pagerEvent) *pagerIncident {
	if p.setup.Group {
		for _, i := range slices.Backward(p.byService[s.id]) {
			if i.open() && len(i.alerts) < maxAlertsPerIncident {
				return i
			}
		}
	}

	i := p.addIncident(s.id, e)
	s.opened = append(s.opened, i)
	p.startTimer(p.setup.ResolveAfter, func() {
		if i.open() {
			p.setStatus(i, pagerResolved, p.byTimer())
		}
	})
	return i
}

func (p *PagerDuty) addIncident(service string, e pagerEvent) *pagerIncident {
	p.incidentCount++
	incident := &pagerIncident{
		Incident: Incident{Number: p.incidentCount, Key: e.Key, Service: service, PagerPayload: e.Payload},
		created:  p.now(),
	}
	incident.id = fmt.Sprintf("Q%d%012d", p.accountNumber, incident.Number)
	for _, l := range e.Links {
		incident.Links = append(incident.Links, l.Href)
	}
	p.incidents = append(p.incidents, incident)
	p.byID[incident.id] = incident
	p.byService[service] = append(p.byService[service], incident)
	p.setStatus(incident, pagerTriggered, p.byEvent())
	p.addLogEntry(incident, "notify", pagerAgent{channel: "auto"})
	return incident
}

func (p *PagerDuty) addAlert(i *pagerIncident, e pagerEvent) *pagerAlert {
	p.alertCount++
	a := &pagerAlert{pagerEvent: e, number: p.alertCount, service: i.Service, created: p.now(), incident: i}
	i.alerts = append(i.alerts, a)
	i.updated = p.now()
	p.byKey[e.Key] = append(p.byKey[e.Key], a)
	return a
}

func (p *PagerDuty) resolveAlert(a *pagerAlert, by pagerAgent) {
	a.resolved = p.now()
	a.incident.updated = p.now()
	if !slices.ContainsFunc(a.incident.alerts, (*pagerAlert).open) {
		p.setStatus(a.incident, pagerResolved, by)
	}
}

func (p *PagerDuty) merge(source, target *pagerIncident, person string) bool {
	if source == target || len(source.alerts)+len(target.alerts) > maxAlertsPerIncident {
		return false
	}
	for _, a := range source.alerts {
		a.incident = target
	}
	target.alerts = append(target.alerts, source.alerts...)
	target.updated = p.now()
	source.alerts = nil
	source.mergedInto = target
	p.setStatus(source, pagerResolved, byPerson(person))
	return true
}

var pagerActions = map[string]string{
	pagerTriggered:    "trigger",
	pagerAcknowledged: "acknowledge",
	pagerResolved:     "resolve",
}

func (p *PagerDuty) setStatus(incident *pagerIncident, status string, by pagerAgent) {
	entry := p.addLogEntry(incident, pagerActions[status], by)
	incident.Status = status
	incident.lastChange = entry
	switch status {
	case pagerResolved:
		for _, a := range incident.alerts {
			if a.open() {
				a.resolved = p.now()
			}
		}
	case pagerAcknowledged:
		p.startTimer(p.setup.AckTimeout, func() {
			if incident.lastChange == entry {
				p.triggerAgain(incident, "unacknowledge", p.byTimer())
			}
		})
	}
}

// triggerAgain ends an acknowledgement, if there is one, and pages somebody.
func (p *PagerDuty) triggerAgain(i *pagerIncident, action string, by pagerAgent) {
	entry := p.addLogEntry(i, action, by)
	if i.Status == pagerAcknowledged {
		i.Status = pagerTriggered
		i.lastChange = entry
	}
	p.addLogEntry(i, "notify", pagerAgent{channel: "auto"})
}

func (p *PagerDuty) addLogEntry(i *pagerIncident, action string, by pagerAgent) *pagerLogEntry {
	p.entryCount++
	e := &pagerLogEntry{
		pagerAgent: by,
		number:     p.entryCount,
		action:     action,
		incident:   i,
		created:    p.now(),
		visibleAt:  p.simulatedTime.Add(p.setup.EntryDelay),
	}
	p.entries = append(p.entries, e)
	i.entries = append(i.entries, e)
	i.updated = e.created
	return e
}

// startTimer schedules run after d. It does nothing unless d is positive.
func (p *PagerDuty) startTimer(d time.Duration, run func()) {
	if d <= 0 {
		return
	}
	due := p.simulatedTime.Add(d)
	index := sort.Search(len(p.timers), func(n int) bool { return p.timers[n].due.After(due) })
	p.timers = slices.Insert(p.timers, index, pagerTimer{due: due, run: run})
}

// runTimers runs the timers that are due. Each change is dated at its timer's due time, however
// late the account is read.
func (p *PagerDuty) runTimers() {
	now := p.simulatedTime
	for len(p.timers) > 0 && !p.timers[0].due.After(now) {
		t := p.timers[0]
		p.timers = p.timers[1:]
		p.simulatedTime = t.due
		t.run()
	}
	p.simulatedTime = now
}
