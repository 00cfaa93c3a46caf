package servicenow

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"scomconnector/poller/syncback"
)

// Source is the syncback.Source for ServiceNow. It reads the table of alerts.
//
// A row does not record why it was closed, and names only its last writer. So a close counts only
// if the row or its incident points to a person. That has these limits:
//   - An edit before the leader reads the row changes the attribution. A person's edit claims a
//     job's close, and a job's edit hides a person's close.
//   - A row that is reopened and closed again between two polls keeps its first close.
//   - A second close of the same row may be missed after a restart or failover, or if the first was
//     already applied to SCOM.
//   - A person's edit of a closed row also gives the close the time of that edit.
type Source struct {
	User string // the connector's own user, if it is known
}

const (
	stateClosed = "Closed"
	adminUser   = "admin" // both people and jobs use this name
	// scanOverlap is how late a change may appear in a list.
	scanOverlap = 5 * time.Minute
	// minIdleAge is the age from which a close may be the work of ServiceNow's job for idle alerts,
	// whichever user that job runs as. It is a day less than the job's default of a week.
	minIdleAge = 6 * 24 * time.Hour
	// maxJobDelay is how long a job may take to close the alert of a resolved incident. The job can
	// also act within the same second.
	maxJobDelay = 10 * time.Minute
)

// The reasons why a close or an acknowledgement may not be a person's decision.
var (
	doubtIdle = syncback.Doubt{
		Cause: syncback.EndByTimer,
		Why:   "it had no event for 6 days, so ServiceNow may have closed it as idle",
	}
	doubtNoPerson = syncback.Doubt{
		Cause: syncback.EndNoPerson,
		Why:   "ServiceNow does not show that a person has closed it",
	}
	doubtClearedByEvent = syncback.Doubt{
		Cause: syncback.EndNoPerson,
		Why:   "an earlier event has closed it, and ServiceNow does not show its reopening",
	}
)

// Test implements syncback.Source.
func (Source) Test(ctx context.Context, api syncback.API) error {
	_, _, err := readPage(ctx, api, "", columns, 0, 1)
	return err
}

// NewReader implements syncback.Source.
func (s Source) NewReader(api syncback.API) (syncback.Reader, int) {
	return &reader{
		Source:     s,
		api:        api,
		startedAt:  time.Now(),
		lastScanAt: time.Now(),
		lastOpen:   map[string]time.Time{},
	}, keysPerQuery
}

// reader is the syncback.Reader for ServiceNow.
type reader struct {
	Source
	api          syncback.API
	startedAt    time.Time
	lastScanAt   time.Time // start of the last complete scan
	lastScanRows map[row]bool
	// lastOpen holds, by row ID, the update time of each row when it was last seen open. An entry
	// is kept until the row's close is too old for a scan.
	lastOpen map[string]time.Time
}

// Scan implements syncback.Reader. The query uses a relative time, which is independent of the
// user's time zone. Scan also stops at the first old row, because ServiceNow ignores a condition
// that it does not understand.
func (s *reader) Scan(ctx context.Context, prefix string) (changes syncback.Changes, err error) {
	scanStart := time.Now()
	listed := map[row]bool{}
	maxAge := scanStart.Sub(s.lastScanAt) + scanOverlap
	query := fmt.Sprintf("message_keySTARTSWITH%s^sys_updated_onRELATIVEGT@minute@ago@%d",
		escape(prefix), int(maxAge.Minutes())+1)

	for offset, more := 0, true; more && offset < maxRows; offset += pageSize {
		var rows []row
		if rows, more, err = readPage(ctx, s.api, query, columns, offset, pageSize); err != nil {
			return changes, err
		}
		for _, r := range rows {
			if scanStart.Sub(s.localTime(r.Updated)) > maxAge {
				more = false
				break
			}
			listed[r] = true
			switch {
			case s.lastScanRows[r], !strings.HasPrefix(r.Key, prefix):
			case r.State == stateClosed: // request a look-up, because the key may have an open or a newer row
				changes.States = append(changes.States, syncback.State{Key: r.Key, Urgent: true})
			default:
				changes.States = append(changes.States, s.stateOf(r))
			}
		}
	}

	for r := range s.lastScanRows {
		if r.State == stateClosed && scanStart.Sub(s.localTime(r.Updated)) > maxAge {
			delete(s.lastOpen, r.ID)
		}
	}
	s.lastScanAt = scanStart
	s.lastScanRows = listed
	slices.Reverse(changes.States) // oldest first, because a key's last state counts
	return changes, nil
}

// LookUp implements syncback.Reader. If a key has several rows, an open row takes precedence, and
// otherwise the newest.
func (s *reader) LookUp(ctx context.Context, keys []string) (states []syncback.State, err error) {
	query := "message_keyIN" + escape(strings.Join(keys, ","))
	if strings.Contains(keys[0], ",") { // IN cannot express a comma, which the management group's name may contain
		query = "message_key=" + strings.ReplaceAll(escape(strings.Join(keys, "\n")), "\n", "^ORmessage_key=")
	}
	rows, more, err := readPage(ctx, s.api, query, columns+",additional_info", 0, pageSize)
	if err != nil {
		return nil, err
	}

	rowByKey := map[string]row{}
	for _, r := range rows {
		other, isDuplicate := rowByKey[r.Key]
		takesPrecedence := other.State == stateClosed && (r.State != stateClosed || r.Created.After(other.Created.Time))
		if !isDuplicate || takesPrecedence {
			rowByKey[r.Key] = r
		}
	}

	for _, key := range keys {
		switch r, found := rowByKey[key]; {
		case found:
			states = append(states, s.stateOf(r))
		case !more:
			states = append(states, syncback.State{Key: key, Phase: syncback.PhaseAbsent})
		case slices.ContainsFunc(rows, func(r row) bool { return !slices.Contains(keys, r.Key) }):
			return states, errors.New("it ignores the condition on message_key")
		default: // other keys have filled the page
			states = append(states, syncback.State{Key: key})
		}
	}
	return states, nil
}

// localTime converts a time of ServiceNow's clock to this machine's clock.
func (s *reader) localTime(t timestamp) time.Time { return t.Add(-s.api.ClockLead()) }

// stateOf returns the state that a row shows. It records an open row in lastOpen.
func (s *reader) stateOf(r row) syncback.State {
	state := syncback.State{
		Key:    r.Key,
		Phase:  syncback.PhaseOpen,
		At:     s.localTime(r.Updated),
		Number: cmp.Or(r.Incident, r.Number),
		Ticket: r.Incident,
	}
	state.ID = r.ID + r.LastEvent.String() // a new event reopens the same row
	if r.State != stateClosed {
		s.lastOpen[r.ID] = r.Updated.Time
	}

	switch {
	case r.State == stateClosed:
		state.Phase = syncback.PhaseEnded
		s.attributeClose(r, &state)
	case r.Acknowledged != "true":
		return state
	case s.isPerson(r, r.UpdatedBy):
		state.Phase = syncback.PhaseAcknowledged
		state.Actor = r.UpdatedBy
	default: // a rule's acknowledgement must not silence a pager
		state.Phase = syncback.PhaseAcknowledged
		state.Doubt = doubtNoPerson
	}

	// The outbox remembers completed close requests only for OutboxRetention. For an older change,
	// it is unknown whether a job had acted before the row's last edit. Only a close with
	// resolved_by still identifies the person.
	hasCertainCloser := state.Phase == syncback.PhaseEnded && state.Actor != "" && !state.Ambiguous
	if s.startedAt.Sub(state.At) > syncback.OutboxRetention && !hasCertainCloser {
		state.Doubt = syncback.DoubtTooOld
	}
	return state
}

// attributeClose sets in state who closed the row and when, or why that is in doubt. A group's
// secondary alerts count only if ServiceNow closes them in a person's name. It does not do so when
// the primary alert is closed by its incident or by an event.
func (s *reader) attributeClose(r row, state *syncback.State) {
	resolver := r.IncidentUpdatedBy
	resolvedAt := r.IncidentUpdated
	// Later edits change neither field, but not every instance exposes them.
	if r.ResolvedBy != "" && !r.Resolved.IsZero() {
		resolver = r.ResolvedBy
		resolvedAt = r.Resolved
	}

	lastEvent := cmp.Or(r.LastEvent, r.Created).Time
	isIdle := r.Updated.Sub(lastEvent) > minIdleAge
	delay := r.Updated.Sub(resolvedAt.Time)
	state.IncidentOpen = !slices.Contains([]string{"6", "7", "8"}, r.IncidentState) // Resolved, Closed, Canceled
	// The job for resolved incidents also closes a reopened alert whose incident has stayed
	// resolved, so the resolve must not be older than the last event.
	closedByIncident := !state.IncidentOpen && !resolvedAt.Before(lastEvent) && delay >= 0 && delay <= maxJobDelay
	// The job for idle alerts closes the alert and resolves its incident under the same user. After
	// a person's resolve, the users differ.
	timerResolved := isIdle && (resolver == r.UpdatedBy || resolver == adminUser)

	switch {
	case bool(r.Cleared):
		state.Doubt = doubtClearedByEvent
	case closedByIncident && s.isPerson(r, resolver) && !timerResolved:
		state.Actor = resolver
		state.At = s.localTime(resolvedAt)
		state.Ambiguous = resolver != r.ResolvedBy
		state.EndedByIncident = true
	case isIdle && s.mayBeTimer(r):
		state.Doubt = doubtIdle
	case s.isPerson(r, r.UpdatedBy):
		state.Actor = r.UpdatedBy
		state.Ambiguous = true
	default:
		state.Doubt = doubtNoPerson
	}
}

// mayBeTimer reports whether the writer or the time of a close fits the job for idle alerts. A site
// can change the job's user and its idle period, so neither alone rules the job out. The period
// counts from the row's last change and is normally whole days, and the job runs every 10 minutes.
//
// A new leader has not seen the row open, so it doubts a close whose row is idle or was edited by a
// job. It may therefore stop retrying a close that SCOM rejects because the monitor is unhealthy.
func (s *reader) mayBeTimer(r row) bool {
	changed, seen := s.lastOpen[r.ID]
	if !seen || !s.isPerson(r, r.UpdatedBy) || r.UpdatedBy == adminUser {
		return true
	}
	idleTime := r.Updated.Sub(changed)
	return idleTime > minIdleAge && idleTime%(24*time.Hour) < time.Hour
}

// isPerson reports whether user is not one of the known technical users, which include the row's
// creator.
func (s Source) isPerson(r row, user string) bool {
	return !slices.ContainsFunc([]string{"", "system", "guest", r.CreatedBy, s.User}, func(other string) bool {
		return strings.EqualFold(user, other)
	})
}
