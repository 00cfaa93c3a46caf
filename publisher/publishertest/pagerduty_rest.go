package publishertest

import (
	"cmp"
	"fmt"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"
)

// accountZone is deliberately not UTC, so that a client must parse the offsets.
var accountZone = time.FixedZone("", -6*60*60)

func (p *PagerDuty) serveOther(w http.ResponseWriter, r *http.Request) bool {
	p.setDate(w)
	if r.URL.Path != "/log_entries" && !strings.HasPrefix(r.URL.Path, "/incidents") {
		return false
	}

	p.stateMu.Lock()
	target := cmp.Or(p.otherAccounts[apiKeyOf(r)], p)
	p.stateMu.Unlock()
	target.serveRead(w, r, target.handleRead)
	return true
}

func apiKeyOf(r *http.Request) string {
	if key, is := strings.CutPrefix(r.Header.Get("Authorization"), "Token token="); is {
		return key
	}
	return ""
}

func (p *PagerDuty) handleRead(header http.Header, r *http.Request) (int, object) {
	mediaType, parameters, _ := mime.ParseMediaType(r.Header.Get("Accept"))
	key := apiKeyOf(r)
	isAccountKey := key == p.setup.APIKey || slices.Contains(p.setup.MoreAPIKeys, key)
	switch {
	case p.conditions.ReadStatus != 0:
		return pagerError(p.conditions.ReadStatus, 2000, "a simulated fault")
	case key == "" || !isAccountKey:
		return pagerError(http.StatusUnauthorized, 2006, "the key is not known")
	case !p.countRead(header, key):
		return pagerError(http.StatusTooManyRequests, 2020, "the key has used its quota")
	case r.Method != http.MethodGet:
		return pagerError(http.StatusForbidden, 2010, "the key is read-only")
		// The real API would choose a version by the key.
	case mediaType != "application/vnd.pagerduty+json" || parameters["version"] != "2":
		return pagerError(http.StatusBadRequest, 2001, "Accept does not name version 2")
	}

	choices, list := p.resource(r.URL.Path)
	if list == nil {
		return pagerError(http.StatusNotFound, 2100, "there is no such incident")
	}
	q, err := parsePagerQuery(r.URL.Query(), choices)
	if err == nil && r.URL.Path == "/incidents" {
		err = q.limitRange(p.now())
	}
	if err != nil {
		return pagerError(http.StatusBadRequest, 2001, err.Error())
	}
	return http.StatusOK, list(q)
}

// resource returns the allowed parameters and the handler for a path. The handler is nil if the
// path does not exist.
func (p *PagerDuty) resource(path string) (pagerChoices, func(pagerQuery) object) {
	id, part, _ := strings.Cut(strings.TrimPrefix(path, "/incidents/"), "/")
	switch i := p.byID[id]; {
	case path == "/log_entries":
		return entryChoices, func(q pagerQuery) object { return p.listEntries(q, p.entries) }
	case path == "/incidents":
		return incidentChoices, p.listIncidents
	case i != nil && part == "":
		return nil, func(pagerQuery) object { return object{"incident": i.render()} }
	case i != nil && part == "alerts":
		return alertChoices, i.listAlerts
	case i != nil && part == "log_entries":
		return entryChoices, func(q pagerQuery) object { return p.listEntries(q, i.entries) }
	}
	return nil, nil
}

func pagerError(status, code int, detail string) (int, object) {
	return status, object{"error": object{"message": http.StatusText(status), "code": code, "errors": []string{detail}}}
}

func (p *PagerDuty) listEntries(q pagerQuery, all []*pagerLogEntry) object {
	var found []*pagerLogEntry
	overview := q.Get("is_overview") == "true"
	for _, e := range all {
		isOmitted := overview && e.action == "notify"
		if q.covers(e.created) && !e.visibleAt.After(p.simulatedTime) && !isOmitted {
			found = append(found, e)
		}
	}
	if !p.setup.OldestFirst {
		slices.Reverse(found)
	}
	return pagerPage(q, "log_entries", found, q.renderEntry)
}

func (p *PagerDuty) listIncidents(q pagerQuery) object {
	found := slices.DeleteFunc(p.candidates(q), func(i *pagerIncident) bool {
		return !q.covers(i.created) || !q.allows("statuses[]", i.Status) || !q.allows("service_ids[]", i.Service) ||
			!q.allows("urgencies[]", "high")
	})
	sortBy(q, found, func(i *pagerIncident, field string) int64 {
		switch {
		case field == "incident_number":
			return int64(i.Number)
		case field == "created_at":
			return i.created.Unix()
		case field == "resolved_at" && !i.open():
			return i.lastChange.created.Unix()
		}
		return 0
	})
	return pagerPage(q, "incidents", found, (*pagerIncident).render)
}

// candidates returns a new slice of the incidents with the query's key or, without a key, of its
// services, oldest first.
func (p *PagerDuty) candidates(q pagerQuery) (all []*pagerIncident) {
	switch key := q.Get("incident_key"); {
	case key != "":
		for _, a := range p.byKey[key] {
			all = append(all, a.incident)
		}
	case q.Has("service_ids[]"):
		for _, service := range q.Values["service_ids[]"] {
			all = append(all, p.byService[service]...)
		}
	default:
		return slices.Clone(p.incidents)
	}
	slices.SortFunc(all, func(a, b *pagerIncident) int { return a.Number - b.Number })
	return slices.Compact(all)
}

func (i *pagerIncident) listAlerts(q pagerQuery) object {
	var found []*pagerAlert
	for _, a := range i.alerts {
		if q.allows("alert_key", a.Key) && q.allows("statuses[]", a.status()) {
			found = append(found, a)
		}
	}
	sortBy(q, found, func(a *pagerAlert, field string) int64 {
		if field == "resolved_at" {
			return a.resolved.Unix()
		}
		return a.created.Unix()
	})
	return pagerPage(q, "alerts", found, (*pagerAlert).render)
}

func (q pagerQuery) renderEntry(e *pagerLogEntry) object {
	entry := object{
		"id":         fmt.Sprintf("R%025d", e.number),
		"type":       e.action + "_log_entry",
		"created_at": e.created.In(accountZone),
		"agent":      e.agent(),
		"channel":    object{"type": e.channel},
		"service":    serviceReference(e.incident.Service),
		"incident":   e.incident.reference(),
	}
	if q.Get("time_zone") == "UTC" {
		entry["created_at"] = e.created
	}
	if slices.Contains(q.Values["include[]"], "incidents") {
		entry["incident"] = e.incident.render()
	}
	return entry
}

func (e *pagerLogEntry) agent() object {
	if e.isIntegration {
		return object{"id": "PINTEG1", "type": "integration_reference", "summary": "Events API v2"}
	}
	if e.person == "" {
		return serviceReference(e.incident.Service)
	}
	return object{"id": fmt.Sprintf("P%.3X", hashID([]byte(e.person))), "type": "user_reference", "summary": e.person}
}

func serviceReference(id string) object {
	return object{"id": id, "type": "service_reference", "summary": "Service " + id}
}

func (i *pagerIncident) reference() object {
	return object{
		"id": i.id, "type": "incident_reference", "summary": fmt.Sprintf("[#%d] %s", i.Number, i.Summary),
		"html_url": "https://pagerduty.example/incidents/" + i.id,
	}
}

func (i *pagerIncident) render() object {
	counts := map[string]int{"all": len(i.alerts), pagerTriggered: 0, pagerResolved: 0}
	for _, a := range i.alerts {
		counts[a.status()]++
	}
	reference := i.reference()
	last := i.lastChange
	rendered := object{
		"id":                    i.id,
		"type":                  "incident",
		"summary":               reference["summary"],
		"html_url":              reference["html_url"],
		"service":               serviceReference(i.Service),
		"incident_number":       i.Number,
		"title":                 i.Summary,
		"status":                i.Status,
		"created_at":            i.created,
		"alert_counts":          counts,
		"last_status_change_at": last.created,
		"last_status_change_by": last.agent(),
		"updated_at":            i.updated,
		"urgency":               "high",
		"incident_key":          nil,
		"resolved_at":           nil,
		"resolve_reason":        nil,
		"acknowledgements":      []object{},
	}
	switch i.Status {
	case pagerTriggered: // as PagerDuty's API reference specifies
		rendered["last_status_change_at"] = i.updated
	case pagerAcknowledged:
		rendered["acknowledgements"] = []object{{"at": last.created, "acknowledger": last.agent()}}
	case pagerResolved:
		rendered["resolved_at"] = last.created
	}
	if i.mergedInto != nil {
		rendered["resolve_reason"] = object{"type": "merge_resolve_reason", "incident": i.mergedInto.reference()}
	}
	return rendered
}

func (a *pagerAlert) status() string {
	if a.open() {
		return pagerTriggered
	}
	return pagerResolved
}

func (a *pagerAlert) render() object {
	rendered := object{
		"id": fmt.Sprintf("QA%012d", a.number), "type": "alert", "summary": a.Payload.Summary, "severity": a.Payload.Severity,
		"alert_key": a.Key, "status": a.status(), "created_at": a.created.In(accountZone), "resolved_at": nil,
		"service": serviceReference(a.service), "incident": a.incident.reference(), "integration": nil, "suppressed": false,
		"body": object{"type": "alert_body", "details": a.Payload.Details},
	}
	if a.ofOtherTool {
		rendered["body"] = object{"type": "alert_body", "details": "Other tools may send a text instead of an object."}
	}
	if !a.open() {
		rendered["resolved_at"] = a.resolved.In(accountZone)
	}
	return rendered
}
