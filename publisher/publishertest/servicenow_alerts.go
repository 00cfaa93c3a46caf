package publishertest

import (
	"cmp"
	"fmt"
	"maps"
	"time"
)

const (
	activeInterval   = time.Hour        // an event reopens a closed row for this long after the row's last update
	closeJobInterval = 11 * time.Second // of the job that closes the alerts of resolved incidents
	// The job skips an alert that changed more recently; the incident's age does not count.
	closeJobMinAge = 5 * time.Second
)

// ServiceNowSetup configures an instance.
type ServiceNowSetup struct {
	NoReadRole bool                  // the user lacks evt_mgmt_user, and a read gets 403
	HideRow    func(key string) bool // an access rule, which applies after the limit; it must not call the instance
	// Omitted from rows, and conditions on them are ignored; "incident.*" hides all of the incident's.
	HiddenFields []string
	NoConditions bool // ignore every condition of a query, and apply only its order

	AlwaysNewRow bool         // an event never reopens a closed row
	OnReopen     IncidentRule // evt_mgmt.alert_reopens_incident
	NoAckOnClose bool         // evt_mgmt.alert_ack_on_close is off

	// ServiceNow's reference does not specify the following, so a client must work with any value.
	JobUser          string // sys_updated_by for events and jobs; default "system"
	ClearKeepsFields bool   // a closing event leaves description and additional_info as they were
	PlatformTime     bool   // last_remote_time is the time of processing instead of time_of_event
	// Whoever closes an alert adds a work note to its resolved incident, and so becomes its last writer.
	NoteOnClose          bool
	JobClosesSecondaries bool // the job, not whoever closed the primary alert, is recorded as closing its secondaries
	HiddenAreEmpty       bool // HiddenFields appear in rows, with empty values
}

// IncidentRule determines what happens to an alert's incident when the alert reopens.
type IncidentRule int

// The possible values of IncidentRule.
const (
	NewIncident IncidentRule = iota
	ReopenIncident
	LeaveIncident // a resolved incident stays resolved, and so soon closes the alert again
)

// snowUpdate records who changed a record, and when.
type snowUpdate struct {
	by string
	at time.Time
}

// snowAlertRow is a row of the table em_alert.
type snowAlertRow struct {
	lastEvent    ServiceNowAlert
	columns      map[string]string // the columns that events fill
	id, number   string
	state        string
	acknowledged bool
	updated      snowUpdate
	incident     *snowIncident
	secondaries  []*snowAlertRow // the alerts that close together with this one
}

func (r *snowAlertRow) closed() bool { return r.state == "Closed" }

type snowIncident struct {
	number     string
	resolution snowUpdate // zero while it is open
	updated    snowUpdate
}

func (i *snowIncident) resolved() bool { return !i.resolution.at.IsZero() }

// Configure replaces the setup.
func (s *ServiceNow) Configure(setup ServiceNowSetup) {
	defer s.lockAndUpdate()()
	s.setup = setup
}

// Alerts lists all alerts, oldest first. By default, an event reopens a closed alert that has
// changed within the last hour. A clear never creates an alert.
func (s *ServiceNow) Alerts() []ServiceNowAlert {
	defer s.lockAndUpdate()()
	var all []ServiceNowAlert
	for _, r := range s.rows {
		all = append(all, r.alert())
	}
	return all
}

// AlertOf returns the newest alert with this message key.
func (s *ServiceNow) AlertOf(key string) (alert ServiceNowAlert, found bool) {
	defer s.lockAndUpdate()()
	if r := s.newest[key]; r != nil {
		return r.alert(), true
	}
	return ServiceNowAlert{}, false
}

func (r *snowAlertRow) alert() ServiceNowAlert {
	a := r.lastEvent
	a.Closed = r.closed()
	a.Acknowledged = r.acknowledged
	a.UpdatedBy = r.updated.by
	if r.incident != nil {
		a.Incident = r.incident.number
	}
	return a
}

// CloseAlert has a person close the open alert with this message key, and reports whether there was
// one.
func (s *ServiceNow) CloseAlert(key, person string) bool {
	return s.changeOpenAlert(key, func(r *snowAlertRow) {
		r.acknowledged = r.acknowledged || !s.setup.NoAckOnClose
		s.closeRow(r, s.updateBy(person))
	})
}

// Acknowledge has a person acknowledge an open alert, and reports whether there is one. If person
// is empty, a rule does it.
func (s *ServiceNow) Acknowledge(key, person string) bool {
	return s.changeOpenAlert(key, func(r *snowAlertRow) {
		r.acknowledged = true
		r.updated = s.updateBy(person)
	})
}

// OpenIncident gives an open alert an incident unless it has one, and returns the incident's
// number. If person is empty, a rule does it.
func (s *ServiceNow) OpenIncident(key, person string) (number string) {
	s.changeOpenAlert(key, func(r *snowAlertRow) {
		if r.incident == nil {
			r.updated = s.updateBy(person)
			s.addIncident(r)
		}
		number = r.incident.number
	})
	return number
}

// ResolveIncident has a person resolve the incident of an open alert. A job closes the alert within
// 16 seconds, in its own name, unless the alert has severity 5.
func (s *ServiceNow) ResolveIncident(key, person string) (done bool) {
	s.changeOpenAlert(key, func(r *snowAlertRow) { done = r.resolveIncident(s.updateBy(person)) })
	return done
}

// EditIncident saves the incident of the newest alert with this key again, as adding a work note
// does, and reports whether there is such an incident. That changes the incident's last writer, but
// not its resolver, nor the alert. If person is empty, a job does it.
func (s *ServiceNow) EditIncident(key, person string) bool {
	defer s.lockAndUpdate()()
	r := s.newest[key]
	if r == nil || r.incident == nil {
		return false
	}
	r.incident.updated = s.updateBy(person)
	return true
}

// ReopenIncident has a person reopen the incident of the newest alert with this key. The alert
// stays as it is.
func (s *ServiceNow) ReopenIncident(key, person string) {
	defer s.lockAndUpdate()()
	if r := s.newest[key]; r != nil && r.incident != nil {
		r.incident.resolution = snowUpdate{}
		r.incident.updated = s.updateBy(person)
	}
}

// Group makes one open alert a secondary of another. Closing the primary then closes both.
func (s *ServiceNow) Group(key, primaryKey string) (done bool) {
	s.changeOpenAlert(key, func(r *snowAlertRow) {
		if primary := s.newest[primaryKey]; primary != nil && primary != r && !primary.closed() {
			primary.secondaries = append(primary.secondaries, r)
			r.updated = s.updateBy("")
			done = true
		}
	})
	return done
}

// Reopen has a person reopen an alert, and reports whether it was closed.
func (s *ServiceNow) Reopen(key, person string) bool {
	defer s.lockAndUpdate()()
	r := s.newest[key]
	if r == nil || !r.closed() {
		return false
	}
	s.reopen(r, person)
	return true
}

// Annotate adds a note to every row with this key, even a closed one. If person is empty, a job
// does it.
func (s *ServiceNow) Annotate(key, person string) {
	defer s.lockAndUpdate()()
	for _, r := range s.rows {
		if r.columns["message_key"] == key {
			r.updated = s.updateBy(person)
		}
	}
}

// CloseIdle runs the job that closes alerts which have not changed for the time idle, and returns
// their keys. ServiceNow's default is 7 days.
func (s *ServiceNow) CloseIdle(idle time.Duration) (keys []string) {
	defer s.lockAndUpdate()()
	for _, r := range s.rows {
		if !r.closed() && s.now().Sub(r.updated.at) >= idle {
			s.closeRow(r, s.updateBy(""))
			keys = append(keys, r.columns["message_key"])
		}
	}
	return keys
}

// AddForeignAlert processes an event of another tool.
func (s *ServiceNow) AddForeignAlert(key string) {
	defer s.lockAndUpdate()()
	s.applyEvent(ServiceNowAlert{Fields: map[string]string{
		"message_key":     key,
		"source":          "Another tool",
		"severity":        "2",
		"additional_info": "not JSON",
	}})
}

// AddOldRows adds n alerts that were closed the time age ago. Each key is the prefix followed by a
// number.
func (s *ServiceNow) AddOldRows(n int, prefix string, age time.Duration) {
	defer s.lockAndUpdate()()
	now := s.simulatedTime
	s.simulatedTime = now.Add(-age)
	for range n {
		key := fmt.Sprint(prefix, len(s.rows))
		s.applyEvent(ServiceNowAlert{Fields: map[string]string{"message_key": key, "severity": "2"}})
		s.closeRow(s.newest[key], s.updateBy(""))
	}
	s.simulatedTime = now
}

func (s *ServiceNow) changeOpenAlert(key string, change func(*snowAlertRow)) bool {
	defer s.lockAndUpdate()()
	r := s.newest[key]
	if r == nil || r.closed() {
		return false
	}
	change(r)
	return true
}

// updateBy returns a change made now by the person or, if person is empty, by the job's user.
func (s *ServiceNow) updateBy(person string) snowUpdate {
	return snowUpdate{by: cmp.Or(person, s.setup.JobUser, "system"), at: s.now()}
}

func (s *ServiceNow) processEvent(body []byte) {
	event, _ := parseRecord(body) // scan has accepted it
	s.applyEvent(event)
}

func (s *ServiceNow) applyEvent(event ServiceNowAlert) {
	key := event.Fields["message_key"]
	row := s.newest[key]
	switch {
	case event.Closed && row == nil:
		return
	case event.Closed:
		s.closeRow(row, s.updateBy(""))
	case row == nil, row.closed() && !s.mayReopen(row):
		number := fmt.Sprintf("Alert%07d", 10_001+len(s.rows))
		row = &snowAlertRow{
			id:      sysID(number),
			number:  number,
			state:   "Open",
			columns: map[string]string{"sys_created_on": s.now().Format(time.DateTime)},
		}
		row.columns["sys_created_by"] = s.updateBy("").by
		s.rows = append(s.rows, row)
		s.newest[key] = row
	case row.closed():
		s.reopen(row, "")
	case maps.Equal(event.Fields, row.lastEvent.Fields) && s.now().Sub(row.updated.at) < 24*time.Hour:
		return
	}

	row.lastEvent = event
	row.updated = s.updateBy("")
	s.fillColumns(row.columns, event)
}

// mayReopen reports whether an event reopens this closed row, instead of creating a new one.
func (s *ServiceNow) mayReopen(row *snowAlertRow) bool {
	return !s.setup.AlwaysNewRow && s.now().Sub(row.updated.at) <= activeInterval
}

func (s *ServiceNow) fillColumns(columns map[string]string, event ServiceNowAlert) {
	processed := s.now().Format(time.DateTime)
	remote := event.Fields["time_of_event"]
	if remote == "" || s.setup.PlatformTime {
		remote = processed
	}
	columns["last_event_time"] = processed
	columns["last_remote_time"] = remote
	if columns["initial_event_time"] == "" {
		columns["initial_event_time"] = processed
		columns["initial_remote_time"] = remote
	}

	if !event.Closed {
		columns["severity"] = event.Fields["severity"]
	}
	if !event.Closed || !s.setup.ClearKeepsFields {
		for _, name := range []string{"message_key", "source", "event_class", "node", "type", "resource", "metric_name",
			"description", "additional_info"} {
			columns[name] = event.Fields[name]
		}
	}
}

func (s *ServiceNow) closeRow(r *snowAlertRow, update snowUpdate) {
	if r.closed() {
		return
	}
	r.state = "Closed"
	r.updated = update
	resolvedNow := r.resolveIncident(update)
	if !resolvedNow && r.incident != nil && s.setup.NoteOnClose {
		r.incident.updated = update
	}

	if s.setup.JobClosesSecondaries {
		update.by = s.updateBy("").by
	}
	for _, secondary := range r.secondaries {
		s.closeRow(secondary, update)
	}
	r.secondaries = nil
}

func (r *snowAlertRow) resolveIncident(u snowUpdate) bool {
	if r.incident == nil || r.incident.resolved() {
		return false
	}
	r.incident.resolution = u
	r.incident.updated = u
	return true
}

func (s *ServiceNow) reopen(r *snowAlertRow, person string) {
	r.state = "Reopen"
	r.acknowledged = false
	r.updated = s.updateBy(person)
	switch {
	case r.incident == nil:
	case s.setup.OnReopen == NewIncident:
		s.addIncident(r)
	case s.setup.OnReopen == ReopenIncident:
		r.incident.resolution = snowUpdate{}
		r.incident.updated = r.updated
	}
}

func (s *ServiceNow) addIncident(r *snowAlertRow) {
	s.incidentCount++
	r.incident = &snowIncident{number: fmt.Sprintf("INC%07d", 10_000+s.incidentCount), updated: r.updated}
}

// closeAfterIncidents is the job that closes the alerts of resolved incidents. Like the real job,
// it skips alerts with severity 5.
func (s *ServiceNow) closeAfterIncidents() {
	for _, r := range s.rows {
		if r.incident == nil || r.closed() || !r.incident.resolved() || r.columns["severity"] == "5" {
			continue
		}
		due := r.updated.at.Add(closeJobMinAge)
		if r.incident.resolution.at.After(due) {
			due = r.incident.resolution.at
		}
		u := s.updateBy("")
		u.at = due.Truncate(closeJobInterval).Add(closeJobInterval)
		if !u.at.After(s.now()) {
			s.closeRow(r, u)
		}
	}
}
