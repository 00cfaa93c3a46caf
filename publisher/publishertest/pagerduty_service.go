package publishertest

import (
	"fmt"
	"slices"
	"time"
)

// PagerService is a PagerDuty service with one integration of the Events API. Its methods simulate
// the actions of people, timers and other tools. They identify an incident by the dedup_key of one
// of its alerts. The same key in another service is a different alert.
type PagerService struct {
	owner *PagerDuty
	id    string
	quota quota // of events

	// Guarded by the account's stateMu.
	newest map[string]*pagerAlert // the integration's newest alert for each key
	opened []*pagerIncident       // the incidents that the integration's events have opened
}

// AddService adds a service whose integration has this key.
func (p *PagerDuty) AddService(routingKey string) *PagerService {
	defer p.lockAndUpdate()()
	s := &PagerService{
		owner:  p,
		id:     fmt.Sprintf("PS%d%04d", p.accountNumber, len(p.services)+1),
		quota:  quota{maxRequests: 120, period: time.Minute},
		newest: map[string]*pagerAlert{},
	}
	p.services[routingKey] = s
	return s
}

// ServiceID returns the service's id in the REST API.
func (s *PagerService) ServiceID() string { return s.id }

// Incidents lists the incidents that the integration's events have opened, oldest first.
func (s *PagerService) Incidents() []Incident {
	defer s.owner.lockAndUpdate()()
	var all []Incident
	for _, i := range s.opened {
		all = append(all, i.Incident)
	}
	return all
}

// IncidentOf returns the incident that has the newest alert with this key, and whether that alert is open.
func (s *PagerService) IncidentOf(key string) (incident Incident, open bool) {
	defer s.owner.lockAndUpdate()()
	if a := s.newest[key]; a != nil {
		return a.incident.Incident, a.open()
	}
	return Incident{}, false
}

// Acknowledge has a person acknowledge the incident of an open alert. It returns the keys of the
// alerts that this affects.
func (s *PagerService) Acknowledge(key, person string) []string {
	defer s.owner.lockAndUpdate()()
	return s.setIncidentStatus(key, pagerAcknowledged, byPerson(person))
}

// Resolve has a person resolve the incident of an open alert. It returns the keys of the alerts
// that this resolves.
func (s *PagerService) Resolve(key, person string) []string {
	defer s.owner.lockAndUpdate()()
	return s.setIncidentStatus(key, pagerResolved, byPerson(person))
}

// AutoResolve is like Resolve, but the service's timer does it, without waiting for ResolveAfter.
func (s *PagerService) AutoResolve(key string) []string {
	defer s.owner.lockAndUpdate()()
	return s.setIncidentStatus(key, pagerResolved, s.owner.byTimer())
}

// ResolveByTool is like Resolve, but another integration does it. Its log entry looks like that of
// a resolve event from this service's own integration.
func (s *PagerService) ResolveByTool(key string) []string {
	defer s.owner.lockAndUpdate()()
	return s.setIncidentStatus(key, pagerResolved, s.owner.byEvent())
}

// setIncidentStatus changes the status of an open alert's incident. It returns the keys of the
// incident's alerts that were open, except those of other tools, or nil if nothing changes.
func (s *PagerService) setIncidentStatus(key, status string, by pagerAgent) (keys []string) {
	named := s.openAlert(key)
	if named == nil || named.incident.Status == status {
		return nil
	}
	for _, a := range named.incident.alerts {
		if a.open() && !a.ofOtherTool {
			keys = append(keys, a.Key)
		}
	}
	s.owner.setStatus(named.incident, status, by)
	return keys
}

// ResolveAlert has a person resolve one alert. A log entry is written only if that resolves the
// incident. Like Reassign, Merge and Move, it reports whether the alert was open and the action
// possible.
func (s *PagerService) ResolveAlert(key, person string) bool {
	return s.changeOpenAlert(key, func(a *pagerAlert) bool {
		s.owner.resolveAlert(a, byPerson(person))
		return true
	})
}

// Reassign has a person assign the incident to somebody else. An acknowledged incident becomes triggered.
func (s *PagerService) Reassign(key, person string) bool {
	return s.changeOpenAlert(key, func(a *pagerAlert) bool {
		s.owner.triggerAgain(a.incident, "assign", byPerson(person))
		return true
	})
}

// Merge has a person merge the incident of one open alert into that of another. The log entry looks
// like that of Resolve.
func (s *PagerService) Merge(key, intoKey, person string) bool {
	return s.changeOpenAlert(key, func(a *pagerAlert) bool {
		into := s.openAlert(intoKey)
		return into != nil && s.owner.merge(a.incident, into.incident, person)
	})
}

// MergeIntoOtherTeam is like Merge, but the target is a new incident in another team's service.
func (s *PagerService) MergeIntoOtherTeam(key, person string) bool {
	p := s.owner
	return s.changeOpenAlert(key, func(a *pagerAlert) bool {
		return p.merge(a.incident, p.addForeign(p.otherTeamServiceID(0), "target", ""), person)
	})
}

// Move moves the incident to the service to, or to another team's service if to is nil. PagerDuty's
// API reference does not specify what else changes. Here the status stays, and the original
// integration's events still reach the alerts.
func (s *PagerService) Move(key string, to *PagerService) bool {
	p := s.owner
	service := p.otherTeamServiceID(0)
	if to != nil {
		service = to.id
	}
	return s.changeOpenAlert(key, func(a *pagerAlert) bool {
		i := a.incident
		p.byService[i.Service] = slices.DeleteFunc(p.byService[i.Service],
			func(other *pagerIncident) bool { return other == i })
		i.Service = service
		i.updated = p.now()
		p.byService[service] = append(p.byService[service], i)
		return true
	})
}

// Reopen has a person reopen an alert's incident, and reports whether it was resolved. PagerDuty's
// API reference does not specify what happens to its alerts. Here they stay resolved.
func (s *PagerService) Reopen(key, person string) bool {
	defer s.owner.lockAndUpdate()()
	a := s.newest[key]
	if a == nil || a.incident.open() {
		return false
	}
	s.owner.setStatus(a.incident, pagerTriggered, byPerson(person))
	return true
}

// AddOtherToolIncident is like AddForeignIncident, but the incident comes from another integration
// of this service.
func (s *PagerService) AddOtherToolIncident(key, resolvedBy string) {
	defer s.owner.lockAndUpdate()()
	s.owner.addForeign(s.id, key, resolvedBy)
}

// AddOtherToolStorm adds n incidents of another tool, which the person has acknowledged.
func (s *PagerService) AddOtherToolStorm(n int, person string) {
	defer s.owner.lockAndUpdate()()
	for range n {
		s.owner.setStatus(s.owner.addForeign(s.id, "storm", ""), pagerAcknowledged, byPerson(person))
	}
}

func (s *PagerService) changeOpenAlert(key string, change func(*pagerAlert) bool) bool {
	defer s.owner.lockAndUpdate()()
	a := s.openAlert(key)
	return a != nil && change(a)
}

func (s *PagerService) openAlert(key string) *pagerAlert {
	if a := s.newest[key]; a != nil && a.open() && key != "" {
		return a
	}
	return nil
}
