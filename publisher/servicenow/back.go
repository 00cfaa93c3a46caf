package servicenow

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"scomconnector/poller/syncback"
)

// Source reads the table of alerts. It is a syncback.Source.
//
// A row does not say why it was closed, and names only its last writer. So a close counts only if the row or its incident points to a person.
type Source struct {
	User string // the connector's own, if it is known
}

const (
	closed = "Closed"
	// mayBeIdle is a day less than the week after which ServiceNow closes an idle alert, under whichever user its job runs as.
	mayBeIdle = 6 * 24 * time.Hour
	// A job closes the alert of a resolved incident after at least jobLeast. A close of the alert resolves the incident at once.
	jobLeast, jobMost = 2 * time.Second, 10 * time.Minute
)

// Test is part of syncback.Source.
func (Source) Test(ctx context.Context, api syncback.API) error {
	_, _, err := page(ctx, api, "", columns, 0, 1)
	return err
}

// Shows is part of syncback.Source.
func (Source) Shows(ctx context.Context, api syncback.API, key string) (bool, error) {
	rows, err := rowsOf(ctx, api, key)
	return len(rows) > 0, err
}

// List is part of syncback.Source. A relative time avoids the user's time zone.
func (s Source) List(ctx context.Context, api syncback.API, prefix string, since time.Time) (updates []syncback.Update, err error) {
	query := fmt.Sprintf("message_keySTARTSWITH%s^sys_updated_onRELATIVEGT@minute@ago@%d", escape(prefix), int(time.Since(since).Minutes())+1)
	rows, err := list(ctx, api, query, columns)
	for _, r := range rows {
		at := r.Updated.Add(-api.Ahead())
		if at.Before(since) || !strings.HasPrefix(r.Key, prefix) {
			continue
		}
		updates = append(updates, syncback.Update{
			ID:  strings.Join([]string{r.ID, r.Updated.String(), r.State, r.Acknowledged, r.Incident}, " "),
			Key: r.Key, At: at, Urgent: r.State == closed || r.Acknowledged == "true",
			Read: func(ctx context.Context) ([]syncback.Change, bool, error) {
				changes, err := s.read(ctx, api, &r)
				return changes, true, err
			},
		})
	}
	return updates, err
}

func (s Source) read(ctx context.Context, api syncback.API, r *row) (changes []syncback.Change, err error) {
	if r.State == closed {
		if r, err = lastClosed(ctx, api, r); r == nil {
			return nil, err
		}
	}
	c := syncback.Change{Key: r.Key, At: r.Updated.Add(-api.Ahead()), Number: cmp.Or(r.Incident, r.Number), Ended: r.State == closed}
	add := func(action syncback.Action, id string) {
		c.Action, c.ID = action, id
		changes = append(changes, c)
	}
	if r.Incident != "" {
		add(syncback.Ticket, r.Incident)
	}
	occurrence := r.ID + r.LastEvent.String() // an event reopens the same row
	if c.Ended {
		var at time.Time
		c.Who, at, c.Doubt = s.closer(r)
		c.At = at.Add(-api.Ahead())
		add(syncback.Close, occurrence)
		return changes, nil
	}
	add(syncback.Open, occurrence)
	if r.Acknowledged == "true" && s.isPerson(r, r.UpdatedBy) { // a rule's acknowledgement must not silence a pager
		c.Who = r.UpdatedBy
		add(syncback.Acknowledge, occurrence)
	}
	return changes, nil
}

// lastClosed reads a closed row again. It returns nil if its key has an open or a newer row, or if our own event has closed it.
func lastClosed(ctx context.Context, api syncback.API, r *row) (*row, error) {
	rows, err := rowsOf(ctx, api, r.Key)
	i := slices.IndexFunc(rows, func(o row) bool { return o.ID == r.ID })
	if err != nil || i < 0 || slices.ContainsFunc(rows, func(o row) bool { return o.State != closed || o.Created.After(r.Created.Time) }) {
		return nil, err
	}
	var info struct{ ResolutionState string }
	_ = json.Unmarshal([]byte(rows[i].Info), &info) // an event rule may have replaced it
	if state, err := strconv.ParseUint(info.ResolutionState, 10, 8); err == nil && LifeCycle.Ends(uint8(state)) {
		return nil, nil
	}
	return &rows[i], nil
}

// closer is who has closed a row and when, or why that is in doubt.
func (s Source) closer(r *row) (who string, at time.Time, doubt string) {
	lastEvent := cmp.Or(r.LastEvent, r.Created).Time
	idle := r.Updated.Sub(lastEvent) > mayBeIdle
	delay := r.Updated.Sub(r.IncidentUpdated.Time)
	// The job also closes a reopened alert whose incident has stayed resolved.
	resolved := (r.IncidentState == "6" || r.IncidentState == "7") && !r.IncidentUpdated.Before(lastEvent) && delay >= 0 && delay <= jobMost
	switch {
	case resolved && s.isPerson(r, r.IncidentUpdatedBy) && (!idle || delay >= jobLeast):
		return r.IncidentUpdatedBy, r.IncidentUpdated.Time, ""
	case idle:
		return "", r.Updated.Time, "it had no event for 6 days, so ServiceNow may have closed it as idle"
	case s.isPerson(r, r.UpdatedBy):
		return r.UpdatedBy, r.Updated.Time, ""
	}
	return "", r.Updated.Time, "ServiceNow does not show that a person has closed it"
}

// isPerson leaves out the users of jobs, one of which has created the row.
func (s Source) isPerson(r *row, user string) bool {
	return !slices.ContainsFunc([]string{"", "system", "guest", r.CreatedBy, s.User}, func(other string) bool { return strings.EqualFold(user, other) })
}
