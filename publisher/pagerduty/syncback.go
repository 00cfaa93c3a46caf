package pagerduty

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"slices"
	"time"

	"scomconnector/poller/kit/lists"
	"scomconnector/poller/syncback"
)

// startupWindow covers a failover and the look-ups of single alerts after it. A scan leaves an
// uncached incident to the look-ups if it last changed more than this time before the reader's
// start, or was resolved without a person. For this time after the start, a scan may also list the
// most recently resolved incidents of the whole account.
const startupWindow = 10 * time.Minute

// Source is the syncback.Source for PagerDuty. It reads the incidents of the services in which it
// has found the connector's alerts, which it recognises by Tag (see SyncBackTag). Each poll lists
// all open incidents of those services, so a single alert in a service with thousands of incidents
// can degrade the status.
type Source struct{ Tag string }

// Test implements syncback.Source.
func (Source) Test(ctx context.Context, api syncback.API) error {
	_, _, err := readPage[incident](ctx, api, "/incidents", url.Values{}, 1)
	return err
}

// NewReader implements syncback.Source.
func (s Source) NewReader(api syncback.API) (syncback.Reader, int) {
	return &reader{
		Source:    s,
		api:       api,
		startedAt: time.Now(),
		services:  map[string]bool{},
		incidents: map[string]*cachedIncident{},
	}, 1
}

// reader is the syncback.Reader for PagerDuty. It caches incidents, to detect their changes and to
// save requests.
type reader struct {
	Source
	api       syncback.API
	startedAt time.Time
	// IDs, learned from our alerts, because PagerDuty does not list a routing key's services.
	services  map[string]bool
	incidents map[string]*cachedIncident // by ID: the incidents of the last lists, and those looked up since
}

// cachedIncident is an incident as it was last seen, with its alerts if they have been read.
type cachedIncident struct {
	incident
	alertCount, openCount int             // both 0 if the alerts have not been read
	ourAlerts             []incidentAlert // the alerts with this destination's tag
	resolvedByTimer       *bool           // nil until the incident's log has been read
}

// localTime converts a time of PagerDuty's clock to this machine's clock.
func (r *reader) localTime(t time.Time) time.Time { return t.Add(-r.api.ClockLead()) }

// Scan implements syncback.Reader. It compares the open and the most recently resolved incidents
// with the cache.
func (r *reader) Scan(ctx context.Context, _ string) (changes syncback.Changes, err error) {
	if len(r.services) == 0 {
		return changes, nil
	}

	query := func(services []string, order string, statuses ...string) url.Values {
		return url.Values{"service_ids[]": services, "statuses[]": statuses, "date_range": {"all"}, "sort_by": {order}}
	}
	serviceIDs := slices.Sorted(maps.Keys(r.services))
	ended, _, err := readPage[incident](ctx, r.api, "/incidents", query(serviceIDs, "resolved_at:desc", resolved),
		pageSize)
	if err != nil {
		return changes, err
	}
	// If event rules choose the service, the look-ups may not have found every service yet, so list
	// the whole account too. An error is ignored, because the look-ups will catch up.
	if len(serviceIDs) > 1 && time.Since(r.startedAt) < startupWindow {
		anywhere, _, _ := readPage[incident](ctx, r.api, "/incidents", query(nil, "resolved_at:desc", resolved), pageSize)
		ended = append(ended, anywhere...)
	}
	open, more, err := readAllPages[incident](ctx, r.api, "/incidents",
		query(serviceIDs, "incident_number:desc", triggered, acknowledged))

	listed := map[string]bool{}
	for _, i := range slices.Concat(ended, open) {
		if !listed[i.ID] {
			r.observeListed(i, &changes)
		}
		listed[i.ID] = true
	}

	for id, cached := range r.incidents {
		isOpenAndOurs := cached.Status != resolved && len(cached.ourAlerts) > 0
		mayBeOnUnreadPage := more && isOpenAndOurs
		if listed[id] || err != nil || mayBeOnUnreadPage {
			continue
		}
		delete(r.incidents, id)
		if isOpenAndOurs { // resolved among many others, moved to another service, or missed between two pages
			changes.States = append(changes.States, cached.lookUpRequests(true)...)
		}
	}
	return changes, err
}

// observeListed compares a listed incident with the cache. If the state of its alerts may have
// changed, it adds requests for look-ups to changes, or a hint: a function that reads the alerts
// later.
func (r *reader) observeListed(listed incident, changes *syncback.Changes) {
	cached := r.incidents[listed.ID]
	personActed := listed.Status != triggered && listed.changedByPerson()
	resolvedWithoutPerson := listed.Status == resolved && !personActed
	hint := func(ctx context.Context) ([]syncback.State, error) { return r.readChanged(ctx, listed) }
	switch {
	// Left to the look-ups.
	case cached == nil && (r.startedAt.Sub(r.localTime(listed.Changed)) > startupWindow || resolvedWithoutPerson):
		r.incidents[listed.ID] = &cachedIncident{incident: listed}
	case cached != nil && cached.sameState(listed):
		// Usually resolved by our own event, so not worth a request.
	case cached != nil && cached.alertCount == listed.Counts.All && cached.alertCount > 0 && listed.Status == resolved:
		changes.States = append(changes.States, cached.lookUpRequests(personActed)...)
		if !cached.tryUpdate(listed) {
			r.incidents[listed.ID] = &cachedIncident{incident: listed}
		}
	case cached != nil && len(cached.ourAlerts) > 0:
		changes.UrgentHints = slices.Insert(changes.UrgentHints, 0, hint)
	case personActed && r.services[listed.Service.ID]:
		changes.ActedHints = append(changes.ActedHints, hint)
	default:
		changes.LaterHints = append(changes.LaterHints, hint)
	}
}

func (c *cachedIncident) sameState(i incident) bool {
	return c.Status == i.Status && c.Counts == i.Counts && c.Changed.Equal(i.Changed)
}

// lookUpRequests returns a state without a phase for each of our alerts in the incident. Such a
// state makes syncback look the alert up.
func (c *cachedIncident) lookUpRequests(urgent bool) (states []syncback.State) {
	return lists.Map(c.ourAlerts, func(a incidentAlert) syncback.State { return syncback.State{Key: a.Key, Urgent: urgent} })
}

// readChanged returns the states of our open alerts in a changed incident. For alerts that have
// ended or left the incident, it requests a look-up, because they may be open in another incident.
func (r *reader) readChanged(ctx context.Context, i incident) ([]syncback.State, error) {
	before := cmp.Or(r.incidents[i.ID], &cachedIncident{})
	if before.Changed.After(i.Changed) { // a look-up has seen a newer state since the list was read
		return nil, nil
	}
	c, err := r.loadIncident(ctx, i)
	if err != nil {
		return nil, err
	}

	states := slices.Concat(before.lookUpRequests(i.changedByPerson()), c.lookUpRequests(i.changedByPerson()))
	for _, a := range c.ourAlerts {
		if a.Status != resolved && i.Status != resolved {
			states = append(states, r.stateIn(i, a)) // overrides the look-up request, because a key's last state counts
		}
	}
	return states, nil
}

// tryUpdate applies a newer state of the incident if its alerts can be inferred without reading
// them. It reports whether it has.
func (c *cachedIncident) tryUpdate(i incident) bool {
	switch {
	case c.alertCount == 0 || c.alertCount != i.Counts.All:
		return false
	case c.Counts == i.Counts && (i.Status != resolved || c.Changed.Equal(i.Changed)):
		// This halves the requests when people resolve a storm.
	case c.alertCount == 1 && i.Status == resolved && i.Counts.Resolved == 1:
		c.openCount = 0
		c.resolvedByTimer = nil
		for n := range c.ourAlerts {
			c.ourAlerts[n].Status = resolved
			c.ourAlerts[n].ResolvedAt = i.Changed
		}
	default:
		return false
	}
	c.incident = i
	return true
}

// loadIncident returns the incident with its alerts, and caches it. It reads the alerts only if the
// cache cannot supply them.
func (r *reader) loadIncident(ctx context.Context, i incident) (*cachedIncident, error) {
	cached := r.incidents[i.ID]
	if cached == nil || !cached.tryUpdate(i) {
		alerts, _, err := readAllPages[incidentAlert](ctx, r.api, "/incidents/"+url.PathEscape(i.ID)+"/alerts", url.Values{})
		if err != nil {
			return nil, err
		}
		cached = &cachedIncident{incident: i, alertCount: len(alerts)}
		for _, a := range alerts {
			if a.Status != resolved {
				cached.openCount++
			}
			if string(a.Body.Details) == r.Tag {
				cached.ourAlerts = append(cached.ourAlerts, a)
			}
		}
	}

	r.incidents[i.ID] = cached
	if len(cached.ourAlerts) > 0 {
		r.services[i.Service.ID] = true
	}
	return cached, nil
}
