package pagerduty

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"time"

	"scomconnector/poller/alert"
	"scomconnector/poller/syncback"
	"scomconnector/publisher"
)

// markField is in the details of each alert of a destination with SyncBack. The REST API covers the whole account, where another
// destination or connector may use the same dedup_key, and it does not show an alert's routing key.
const markField = "scomconnectorSyncBack"

// Mark is the value of markField. It does not reveal the key.
func Mark(routingKey string) string {
	sum := sha256.Sum256([]byte(markField + routingKey))
	return hex.EncodeToString(sum[:8])
}

// marked returns the payload with the mark in its details.
func marked(payload json.RawMessage, mark string) json.RawMessage {
	var fields, details map[string]json.RawMessage
	if json.Unmarshal(payload, &fields) != nil || json.Unmarshal(fields["custom_details"], &details) != nil || details == nil {
		return payload
	}
	details[markField] = publisher.Compact(mark)
	fields["custom_details"] = publisher.Compact(details)
	return publisher.Compact(fields)
}

// Source reads the account's log. It is a syncback.Source.
type Source struct{ Mark string }

type reference struct{ ID, Type, Summary string }

type logEntry struct {
	ID, Type       string
	CreatedAt      time.Time `json:"created_at"`
	Agent, Channel reference
	Incident       incident
}

type incident struct {
	ID, Status    string
	Number        int64 `json:"incident_number"`
	Service       reference
	ResolveReason reference `json:"resolve_reason"`
}

type incidentAlert struct {
	Key        string `json:"alert_key"`
	Status     string
	ResolvedAt time.Time `json:"resolved_at"`
	Body       struct{ Details mark }
}

// mark is the markField of an alert's details, which other senders fill with anything.
type mark string

func (m *mark) UnmarshalJSON(text []byte) error {
	var details map[string]json.RawMessage
	if json.Unmarshal(text, &details) == nil {
		_ = json.Unmarshal(details[markField], (*string)(m)) // without one it stays empty
	}
	return nil
}

const (
	resolved = "resolved"
	// groupWait postpones the resolve of a grouped incident. One of its alerts may have ended in the same second by our own delayed event,
	// with the trigger of its reopening still behind that.
	groupWait = 30 * time.Second
)

// Test is part of syncback.Source.
func (Source) Test(ctx context.Context, api syncback.API) error {
	_, _, err := page[logEntry](ctx, api, "/log_entries", url.Values{"limit": {"1"}})
	return err
}

// Shows is part of syncback.Source.
func (s Source) Shows(ctx context.Context, api syncback.API, key string) (bool, error) {
	some, _, err := page[incident](ctx, api, "/incidents", url.Values{"incident_key": {key}, "date_range": {"all"}})
	for _, i := range some {
		alerts, err := alertsOf(ctx, api, i.ID, url.Values{"alert_key": {key}})
		if err != nil || slices.ContainsFunc(alerts, func(a incidentAlert) bool { return string(a.Body.Details) == s.Mark }) {
			return err == nil, err
		}
	}
	return false, err
}

func alertsOf(ctx context.Context, api syncback.API, incident string, query url.Values) ([]incidentAlert, error) {
	return list[incidentAlert](ctx, api, "/incidents/"+url.PathEscape(incident)+"/alerts", query)
}

// List is part of syncback.Source.
func (s Source) List(ctx context.Context, api syncback.API, _ string, since time.Time) (updates []syncback.Update, err error) {
	const rounding = 2 * time.Second // of the server's clock, and of the bound
	entries, err := appendLog(ctx, api, nil, since.Add(api.Ahead()), time.Now().Add(api.Ahead()+rounding))
	for _, e := range entries {
		if action := e.action(); action != "" {
			at := e.CreatedAt.Add(-api.Ahead())
			read := func(ctx context.Context) ([]syncback.Change, bool, error) { return s.read(ctx, api, &e, at) }
			updates = append(updates, syncback.Update{ID: e.ID, At: at, Urgent: action != syncback.Open, Read: read})
		}
	}
	return updates, err
}

// appendLog halves a span that has more entries than paging reaches. It leaves out is_overview, whose selection is not documented.
func appendLog(ctx context.Context, api syncback.API, entries []logEntry, from, to time.Time) ([]logEntry, error) {
	more, err := list[logEntry](ctx, api, "/log_entries", url.Values{
		"since": {from.UTC().Format(time.RFC3339)}, "until": {to.UTC().Format(time.RFC3339)}, "time_zone": {"UTC"}, "include[]": {"incidents"},
	})
	if len(entries) > syncback.MaxUpdates {
		return nil, syncback.ErrTooMany
	}
	if !errors.Is(err, errTooLong) || to.Sub(from) < time.Minute {
		return append(entries, more...), err
	}
	middle := from.Add(to.Sub(from) / 2)
	if entries, err = appendLog(ctx, api, entries, from, middle.Add(time.Second)); err != nil {
		return nil, err
	}
	return appendLog(ctx, api, entries, middle, to)
}

func (e *logEntry) byPerson() bool { return e.Agent.Type == "user_reference" || e.Agent.Type == "user" }

// action is what the entry did, if its incident is still in that state; else empty. A merge resolves an incident in a person's name.
func (e *logEntry) action() syncback.Action {
	switch i := &e.Incident; {
	case e.Type == "trigger_log_entry" && i.Status != resolved:
		return syncback.Open
	case e.Type == "acknowledge_log_entry" && i.Status == "acknowledged" && e.byPerson():
		return syncback.Acknowledge
	case e.Type != "resolve_log_entry", i.Status != resolved, i.ResolveReason.Type == "merge_resolve_reason":
		return ""
	case e.byPerson(), e.Channel.Type == "timeout":
		return syncback.Close
	}
	return ""
}

// read reads the incident's alerts anew for each entry, since grouping and merging move them.
func (s Source) read(ctx context.Context, api syncback.API, e *logEntry, at time.Time) (changes []syncback.Change, complete bool, err error) {
	alerts, err := alertsOf(ctx, api, e.Incident.ID, url.Values{})
	if away, is := errors.AsType[*alert.Away](err); is && away.Status == http.StatusNotFound {
		return nil, false, nil
	} else if err != nil {
		return nil, false, err
	}
	if len(alerts) > 1 && e.action() == syncback.Close && time.Since(at) < groupWait {
		return nil, false, nil
	}
	complete = true
	for _, a := range s.ours(alerts) {
		// All accounts have the same server, so the mark keeps their IDs apart.
		c := syncback.Change{Action: e.action(), Key: a.Key, ID: s.Mark + e.ID, At: at, Who: e.Agent.Summary, Ended: a.Status == resolved}
		c.Number = strconv.FormatInt(e.Incident.Number, 10)
		if closes := c.Action == syncback.Close; closes != c.Ended {
			complete = complete && !closes // an alert may be resolved a moment after its incident
			continue
		}
		if c.Ended {
			if open, err := isOpen(ctx, api, a.Key, &e.Incident); err != nil {
				return nil, false, err
			} else if open {
				continue
			}
			c.Doubt = e.doubt(a, len(alerts))
		}
		ticket := syncback.Change{Action: syncback.Ticket, Key: a.Key, ID: s.Mark + e.Incident.ID, At: at, Number: c.Number, Ended: c.Ended}
		changes = append(changes, ticket, c)
	}
	return changes, complete, nil
}

// ours are the alerts with our mark, and of each key only the last: a reopened alert can join the incident that it was in before.
func (s Source) ours(alerts []incidentAlert) (ours []incidentAlert) {
	place := map[string]int{}
	for _, a := range alerts {
		switch i, twice := place[a.Key]; {
		case string(a.Body.Details) != s.Mark:
		case !twice:
			place[a.Key], ours = len(ours), append(ours, a)
		case ours[i].Status == resolved && (a.Status != resolved || a.ResolvedAt.After(ours[i].ResolvedAt)):
			ours[i] = a
		}
	}
	return ours
}

// doubt says why the resolve of an incident with so many alerts may not be a person's wish for this one.
func (e *logEntry) doubt(a incidentAlert, alerts int) string {
	switch {
	case !e.byPerson():
		return "PagerDuty's timer has resolved its incident"
	case alerts > 1 && a.ResolvedAt.Before(e.CreatedAt): // even a second earlier, it may have been our own delayed resolve
		return "it was not resolved together with its incident, and PagerDuty does not show by whom"
	}
	return ""
}

// isOpen reports whether the service of a resolved incident has the key open. An older incident may be open for other alerts that were
// grouped or merged with an earlier life of this one.
func isOpen(ctx context.Context, api syncback.API, key string, ended *incident) (bool, error) {
	all, err := list[incident](ctx, api, "/incidents", url.Values{"incident_key": {key}, "date_range": {"all"}, "statuses[]": {"triggered", "acknowledged"}})
	for _, i := range all {
		if i.Status == resolved || ended.Service.ID != "" && i.Service.ID != ended.Service.ID {
			continue
		}
		if i.Number >= ended.Number {
			return true, nil
		}
		alerts, err := alertsOf(ctx, api, i.ID, url.Values{"alert_key": {key}})
		if err != nil || slices.ContainsFunc(alerts, func(a incidentAlert) bool { return a.Key == key && a.Status != resolved }) {
			return err == nil, err
		}
	}
	return false, err
}
