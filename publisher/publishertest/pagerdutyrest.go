package publishertest

import (
	"cmp"
	"errors"
	"fmt"
	"mime"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"
)

// accountZone is not UTC, so that a client must read the offsets.
var accountZone = time.FixedZone("", -6*60*60)

func (p *PagerDuty) front(w http.ResponseWriter, r *http.Request) bool {
	p.setDate(w)
	if r.URL.Path != "/log_entries" && !strings.HasPrefix(r.URL.Path, "/incidents") {
		return false
	}
	p.serveRead(w, r, p.read)
	return true
}

func (p *PagerDuty) read(h http.Header, r *http.Request) (int, object) {
	kind, parameters, _ := mime.ParseMediaType(r.Header.Get("Accept"))
	q, err := parsePagerQuery(r.URL.Query())
	switch {
	case p.conditions.ReadStatus != 0:
		return pagerError(p.conditions.ReadStatus, 2000, "a simulated fault")
	case p.setup.APIKey == "" || r.Header.Get("Authorization") != "Token token="+p.setup.APIKey:
		return pagerError(http.StatusUnauthorized, 2006, "the key is not known")
	case !p.readQuota.take():
		h.Set("Ratelimit-Remaining", "0")
		h.Set("Ratelimit-Reset", "60")
		return pagerError(http.StatusTooManyRequests, 2020, "the key has used its quota")
	case r.Method != http.MethodGet:
		return pagerError(http.StatusForbidden, 2010, "the key is read-only")
	case kind != "application/vnd.pagerduty+json" || parameters["version"] != "2": // the real one would choose a version by the key
		return pagerError(http.StatusBadRequest, 2001, "Accept does not name version 2")
	case err != nil:
		return pagerError(http.StatusBadRequest, 2001, err.Error())
	case r.URL.Path == "/log_entries":
		return http.StatusOK, p.listEntries(q)
	case r.URL.Path == "/incidents":
		return http.StatusOK, p.listIncidents(q)
	}
	for _, i := range p.incidents {
		switch r.URL.Path {
		case "/incidents/" + i.id():
			return http.StatusOK, object{"incident": i.render()}
		case "/incidents/" + i.id() + "/alerts":
			return http.StatusOK, i.listAlerts(q)
		}
	}
	return pagerError(http.StatusNotFound, 2100, "there is no such incident")
}

func pagerError(status, code int, detail string) (int, object) {
	return status, object{"error": object{"message": http.StatusText(status), "code": code, "errors": []string{detail}}}
}

type pagerQuery struct {
	url.Values
	offset, limit int
	since, until  time.Time // zero: no bound
}

func parsePagerQuery(v url.Values) (pagerQuery, error) {
	offset, badOffset := strconv.Atoi(cmp.Or(v.Get("offset"), "0"))
	limit, badLimit := strconv.Atoi(cmp.Or(v.Get("limit"), "25"))
	unbounded := time.Time{}.Format(time.RFC3339)
	since, badSince := time.Parse(time.RFC3339, cmp.Or(v.Get("since"), unbounded))
	until, badUntil := time.Parse(time.RFC3339, cmp.Or(v.Get("until"), unbounded))
	q := pagerQuery{Values: v, offset: offset, limit: min(limit, 100), since: since, until: until}
	if q.offset < 0 || q.limit < 1 || q.offset+q.limit > 10_000 {
		return q, errors.New("offset and limit are out of range")
	}
	for _, status := range v["statuses[]"] {
		if !slices.Contains([]string{pagerTriggered, pagerAcknowledged, pagerResolved}, status) {
			return q, fmt.Errorf("the status %q is not known", status)
		}
	}
	return q, errors.Join(badOffset, badLimit, badSince, badUntil)
}

func (q pagerQuery) covers(t time.Time) bool {
	return !t.Before(q.since) && (q.until.IsZero() || t.Before(q.until))
}

func (q pagerQuery) allows(filter, value string) bool {
	return !q.Has(filter) || slices.Contains(q.Values[filter], value)
}

func pagerPage[T any](q pagerQuery, name string, all []T, render func(T) object) object {
	items := []object{}
	for _, item := range pageOf(all, q.offset, q.limit) {
		items = append(items, render(item))
	}
	answer := object{name: items, "limit": q.limit, "offset": q.offset, "more": q.offset+q.limit < len(all), "total": nil}
	if q.Get("total") == "true" {
		answer["total"] = len(all)
	}
	return answer
}

func (p *PagerDuty) listEntries(q pagerQuery) object {
	var found []pagerEntry
	overview := q.Get("is_overview") == "true"
	for _, e := range p.entries {
		if q.covers(e.created) && !e.listed.After(p.reached) && (!overview || e.action != "notify") {
			found = append(found, e)
		}
	}
	if !p.setup.OldestFirst {
		slices.Reverse(found)
	}
	return pagerPage(q, "log_entries", found, q.renderEntry)
}

func (p *PagerDuty) listIncidents(q pagerQuery) object {
	if q.Get("date_range") == "all" {
		q.since, q.until = time.Time{}, time.Time{}
	} else if q.since.IsZero() {
		q.since = p.now().AddDate(0, -1, 0)
	}
	var found []*pagerIncident
	key := q.Get("incident_key")
	for _, i := range p.incidents {
		hasKey := key == "" || slices.ContainsFunc(i.alerts, func(a *pagerAlert) bool { return a.Key == key })
		if hasKey && q.covers(i.created) && q.allows("statuses[]", i.Status) && q.allows("service_ids[]", i.service) {
			found = append(found, i)
		}
	}
	if order := q.Get("sort_by"); order == "created_at:desc" || order == "incident_number:desc" {
		slices.Reverse(found)
	}
	return pagerPage(q, "incidents", found, (*pagerIncident).render)
}

func (i *pagerIncident) listAlerts(q pagerQuery) object {
	var found []*pagerAlert
	for _, a := range i.alerts {
		if q.allows("alert_key", a.Key) && q.allows("statuses[]", a.status()) {
			found = append(found, a)
		}
	}
	return pagerPage(q, "alerts", found, (*pagerAlert).render)
}

func (q pagerQuery) renderEntry(e pagerEntry) object {
	o := object{
		"id": fmt.Sprintf("R%025d", e.number), "type": e.action + "_log_entry", "created_at": e.created.In(accountZone),
		"agent": e.agent(), "channel": object{"type": e.channel}, "service": e.incident.serviceReference(), "incident": e.incident.reference(),
	}
	if q.Get("time_zone") == "UTC" {
		o["created_at"] = e.created
	}
	if slices.Contains(q.Values["include[]"], "incidents") {
		o["incident"] = e.incident.render()
	}
	return o
}

func (e pagerEntry) agent() object {
	if e.person == "" {
		return e.incident.serviceReference()
	}
	return object{"id": fmt.Sprintf("P%.3X", hashed([]byte(e.person))), "type": "user_reference", "summary": e.person}
}

func (i *pagerIncident) id() string { return fmt.Sprintf("Q%013d", i.Number) }

func (i *pagerIncident) serviceReference() object {
	return object{"id": i.service, "type": "service_reference", "summary": "Service " + i.service}
}

func (i *pagerIncident) reference() object {
	return object{
		"id": i.id(), "type": "incident_reference", "summary": fmt.Sprintf("[#%d] %s", i.Number, i.Summary),
		"html_url": "https://pagerduty.example/incidents/" + i.id(),
	}
}

func (i *pagerIncident) render() object {
	counts := map[string]int{"all": len(i.alerts), pagerTriggered: 0, pagerResolved: 0}
	for _, a := range i.alerts {
		counts[a.status()]++
	}
	reference, last := i.reference(), i.lastChange
	o := object{
		"id": i.id(), "type": "incident", "summary": reference["summary"], "html_url": reference["html_url"], "service": i.serviceReference(),
		"incident_number": i.Number, "title": i.Summary, "status": i.Status, "created_at": i.created, "alert_counts": counts,
		"last_status_change_at": last.created, "last_status_change_by": last.agent(),
		"incident_key": nil, "resolved_at": nil, "resolve_reason": nil, "acknowledgements": []object{},
	}
	switch i.Status {
	case pagerAcknowledged:
		o["acknowledgements"] = []object{{"at": last.created, "acknowledger": last.agent()}}
	case pagerResolved:
		o["resolved_at"] = last.created
	}
	if i.mergedInto != nil {
		o["resolve_reason"] = object{"type": "merge_resolve_reason", "incident": i.mergedInto.reference()}
	}
	return o
}

func (a *pagerAlert) status() string {
	if a.open() {
		return pagerTriggered
	}
	return pagerResolved
}

func (a *pagerAlert) render() object {
	o := object{
		"id": fmt.Sprintf("QA%012d", a.number), "type": "alert", "summary": a.Payload.Summary, "severity": a.Payload.Severity,
		"alert_key": a.Key, "status": a.status(), "created_at": a.created.In(accountZone), "resolved_at": nil,
		"service": a.incident.serviceReference(), "incident": a.incident.reference(), "integration": nil,
		"body": object{"type": "alert_body", "details": a.Payload.Details},
	}
	if a.incident.service == foreignService {
		o["body"] = object{"type": "alert_body", "details": "Other tools may send a text instead of an object."}
	}
	if !a.open() {
		o["resolved_at"] = a.resolved.In(accountZone)
	}
	return o
}
