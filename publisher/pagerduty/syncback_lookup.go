package pagerduty

import (
	"context"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/syncback"
)

// The reasons why an alert's end may not be a person's decision.
var (
	doubtByTimer = syncback.Doubt{Cause: syncback.EndByTimer, Why: "PagerDuty's timer has resolved its incident"}
	doubtByTool  = syncback.Doubt{
		Cause: syncback.EndNoPerson,
		Why:   "an event or another tool has resolved its incident",
	}
	doubtResolvedAlone = syncback.Doubt{
		Cause: syncback.EndNoPerson,
		Why:   "it was not resolved together with its incident, and PagerDuty does not show by whom",
	}
)

// LookUp implements syncback.Reader, for a single key. After reopenings, groupings and merges, a
// key can have several alerts. An open alert takes precedence, and otherwise the last alert to end.
func (r *reader) LookUp(ctx context.Context, keys []string) ([]syncback.State, error) {
	query := url.Values{"incident_key": {keys[0]}, "date_range": {"all"}, "sort_by": {"incident_number:desc"}}
	found, _, err := readPage[incident](ctx, r.api, "/incidents", query, pageSize)
	if err != nil {
		return nil, err
	}

	// Scan will miss a change that is first seen here, so report it for the other alerts of the
	// incident too.
	var states []syncback.State
	for _, i := range found {
		if c := r.incidents[i.ID]; c != nil && len(c.ourAlerts) > 0 && !c.sameState(i) {
			changed, err := r.readChanged(ctx, i)
			if err != nil {
				return states, err
			}
			states = append(states, changed...)
		}
	}

	state, err := r.stateOf(ctx, keys[0], found)
	if err != nil {
		return states, err
	}
	return append(slices.Concat(states, r.changedTogether(state)), state), nil
}

// minLargeGroup is the smallest number of our alerts in an incident for which one look-up reports
// them all. With that many, a look-up for each would delay other resolves.
const minLargeGroup = 20

// changedTogether returns the states of the other alerts that a person has resolved or acknowledged
// together with s. It returns nil unless the incident is a large group.
func (r *reader) changedTogether(s syncback.State) (others []syncback.State) {
	c := r.incidents[strings.TrimPrefix(s.Ticket, r.Tag)]
	isEndedOrAcknowledged := s.Phase == syncback.PhaseEnded || s.Phase == syncback.PhaseAcknowledged
	if !isEndedOrAcknowledged || s.Doubt != (syncback.Doubt{}) || len(c.ourAlerts) < minLargeGroup {
		return nil
	}
	for _, a := range c.ourAlerts {
		together := a.Status == resolved && !a.ResolvedAt.Before(c.Changed)
		if s.Phase == syncback.PhaseAcknowledged {
			together = a.Status != resolved && r.stateIn(c.incident, a).Phase == s.Phase
		}
		if together && a.Key != s.Key {
			other := s
			other.Key = a.Key
			other.FoundViaIncident = true
			others = append(others, other)
		}
	}
	return others
}

// stateOf returns the state of a key, given the incidents that contain it.
func (r *reader) stateOf(ctx context.Context, key string, found []incident) (syncback.State, error) {
	if len(found) == 0 {
		return syncback.State{Key: key, Phase: syncback.PhaseAbsent}, nil
	}

	slices.SortStableFunc(found, func(a, b incident) int { return b.latestEnd().Compare(a.latestEnd()) })
	var lastEnded incidentAlert
	var lastIncident *cachedIncident
	for _, i := range found {
		if lastEnded.ResolvedAt.After(i.latestEnd()) {
			break
		}
		c, err := r.loadIncident(ctx, i)
		if err != nil {
			return syncback.State{}, err
		}
		for _, a := range c.ourAlerts {
			switch {
			case a.Key != key:
			case a.Status != resolved && i.Status == resolved: // an alert may be resolved a moment after its incident
				delete(r.incidents, i.ID)
				return syncback.State{Key: key, Urgent: true}, nil
				// A reopened incident's alerts may stay resolved.
			case a.Status != resolved, i.Status != resolved && c.openCount == 0:
				return r.stateIn(i, a), nil
			case lastIncident == nil, a.ResolvedAt.After(lastEnded.ResolvedAt), a.ResolvedAt.Equal(lastEnded.ResolvedAt) &&
				i.Number > lastIncident.Number:
				lastEnded = a
				lastIncident = c
			}
		}
	}

	if lastIncident == nil {
		return syncback.State{Key: key, Phase: syncback.PhaseUnmarked}, nil
	}
	return r.endedState(ctx, lastIncident, lastEnded)
}

// latestEnd returns a time after which none of the incident's alerts has ended, apart from a short
// delay. For an open incident, that is the far future.
func (i *incident) latestEnd() time.Time {
	if i.Status != resolved {
		return time.Date(9999, 1, 1, 0, 0, 0, 0, time.UTC)
	}
	return i.Changed
}

// stateIn returns the state of an open alert in the incident.
func (r *reader) stateIn(i incident, a incidentAlert) syncback.State {
	// All accounts share one server, so the tag keeps their incident IDs apart.
	s := syncback.State{
		Key:    a.Key,
		Phase:  syncback.PhaseOpen,
		Ticket: r.Tag + i.ID,
		At:     r.localTime(i.Changed),
		Actor:  i.By.Summary,
	}
	s.ID = fmt.Sprint(s.Ticket, " ", i.Changed.Unix())
	s.Number = strconv.FormatInt(i.Number, 10)
	// An alert that joined later was not acknowledged.
	if i.Status == acknowledged && i.changedByPerson() && !a.CreatedAt.After(i.Changed) {
		s.Phase = syncback.PhaseAcknowledged
		s.HasExactTime = true
	}
	return s
}

// endedState returns the state of an ended alert, including who ended it or why that is in doubt. A
// merge does not count, although it resolves an incident in a person's name, because the merged
// alerts follow the other incident.
//
// If a grouped incident is reopened and resolved again before SCOM is updated, its alerts can count
// as resolved alone, and stay open in SCOM.
func (r *reader) endedState(ctx context.Context, c *cachedIncident, a incidentAlert) (state syncback.State, err error) {
	state = r.stateIn(c.incident, a)
	state.Phase = syncback.PhaseEnded
	switch {
	case c.Status != resolved, c.Reason.Type == "merge_resolve_reason", c.alertCount > 1 && a.ResolvedAt.Before(c.Changed):
		// An alert that ended even one second before its incident may have been ended by the
		// connector's own delayed resolve.
		state.ID = fmt.Sprint(state.Ticket, " alone ", a.ResolvedAt.Unix())
		state.At = r.localTime(a.ResolvedAt)
		state.Actor = ""
		state.Doubt = doubtResolvedAlone
	case c.changedByPerson():
		state.ID += " resolved"
		state.Ambiguous = c.alertCount > 1 // the alert may have ended alone within the same second
		return state, nil
	default:
		state.Doubt = doubtByTool
	}

	if r.startedAt.Sub(state.At) > syncback.OutboxRetention {
		state.Doubt = syncback.DoubtTooOld
	}
	if state.Doubt != doubtByTool {
		return state, nil
	}

	if c.resolvedByTimer == nil {
		c.resolvedByTimer, err = r.endedByTimer(ctx, c.incident)
		if c.resolvedByTimer == nil {
			return syncback.State{Key: a.Key}, err
		}
	}
	if *c.resolvedByTimer {
		state.Doubt = doubtByTimer
	}
	return state, nil
}

// endedByTimer reports whether PagerDuty's timer has resolved the incident, or returns nil while
// the log entry is still missing. It reads the log, because the incident itself names its service
// as the resolver for both a timer and an event.
func (r *reader) endedByTimer(ctx context.Context, i incident) (*bool, error) {
	const maxEntryDelay = 5 * time.Minute
	changedPlus := func(d time.Duration) []string { return []string{i.Changed.Add(d).UTC().Format(time.RFC3339)} }
	query := url.Values{"since": changedPlus(-time.Minute), "until": changedPlus(time.Minute)}
	log, _, err := readAllPages[logEntry](ctx, r.api, "/incidents/"+url.PathEscape(i.ID)+"/log_entries", query)
	log = slices.DeleteFunc(log, func(e logEntry) bool { return e.Type != "resolve_log_entry" })
	isEntryPending := len(log) == 0 && time.Since(r.localTime(i.Changed)) < maxEntryDelay
	if err != nil || isEntryPending {
		return nil, err
	}
	return new(slices.ContainsFunc(log, func(e logEntry) bool {
		return e.Channel.Type == "timeout" || e.Channel.Type == "auto"
	})), nil
}
