package summary

import (
	"cmp"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"slices"
	"strings"

	"scomconnector/poller/alert"
	"scomconnector/poller/decide"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/ledger"
)

const (
	maxNamedMembers = 20
	// hostRule is the HostRule of a storm's summary, whose host is a number of objects.
	hostRule = "summary"
)

// encodeTemplate returns the fields of a member that its summary repeats. They include those by which
// the receiver may choose a team.
func encodeTemplate(a *alert.Alert, flaps bool) (string, error) {
	template := alert.Alert{
		Name: a.Name, Severity: a.Severity, Priority: a.Priority, IsMonitorAlert: a.IsMonitorAlert,
		Category: a.Category, SiteName: a.SiteName, MonitorName: a.MonitorName, CustomFields: a.CustomFields,
	}
	if a.Workflow != nil {
		template.Workflow = new(*a.Workflow)
		template.Workflow.Knowledge = "" // it is long, and the alerts that were sent have it
	}
	if flaps {
		template.ObjectID = a.ObjectID
		template.ObjectName = a.ObjectName
		template.ObjectDisplayName = a.ObjectDisplayName
		template.ObjectPath = a.ObjectPath
		template.PrincipalName = a.PrincipalName
		template.NetbiosComputer = a.NetbiosComputer
		template.NetbiosDomain = a.NetbiosDomain
		template.Host = a.Computer
	}
	encoded, err := json.Marshal(template, json.OmitZeroStructFields(true), jsontext.AllowInvalidUTF8(true))
	return string(encoded), err
}

// Heading returns the fields of the summary's row that stay the same once it is sent.
func (s *Summary) Heading() *alert.Alert {
	a := &alert.Alert{}
	_ = json.Unmarshal([]byte(s.TemplateJSON), a) // encodeTemplate has written it
	a.ID = s.ID()
	a.Route = s.Route
	if s.Flaps {
		a.Name += " (keeps returning)"
		return a
	}
	a.Host = human.Number(cmp.Or(s.HeldAtOpening, s.Held)) + " or more other objects"
	a.HostRule = hostRule
	return a
}

// State returns the summary's resolution state. last is its newest version that is sent or in flight.
func (s *Summary) State(last ledger.Last) uint8 {
	switch {
	case s.HasEnded():
		return alert.StateClosed
	case !last.MayBeOpen():
	case len(s.members) == 0 || s.inherited:
		return last.State
	case !s.hasMember(func(m member) bool { return !m.acknowledged }):
		return alert.StateAcknowledged
	}
	return alert.StateNew
}

// Row returns the summary as SCOM would return an alert. No alert counts as new before floor.
//
// The version changes only with the State, because each update would be a message in a chat. So only a
// reminder has the current count.
func (s *Summary) Row(last ledger.Last, now, floor alert.Millis) *alert.Alert {
	s.HeldAtOpening = cmp.Or(s.HeldAtOpening, s.Held)
	s.unproven = false
	a := s.Heading()
	a.ResolutionState = s.State(last)
	modified := last.LastModified
	if !last.Exists() || a.ResolutionState != last.State {
		modified = max(now, floor, modified+1)
	}
	a.LastModified = modified.Time()
	a.TimeAdded = min(max(s.BeganAt, floor), modified).Time()
	if a.Closed() {
		a.TimeResolved = a.LastModified
	}
	a.Description = s.describe()
	return a
}

// Amend changes the decision about the summary's own row, so that it pages only when a member would.
func (s *Summary) Amend(d decide.Decision, isOpen bool, now alert.Millis) decide.Decision {
	switch {
	case s.HasEnded():
		return d
	case !isOpen && !s.IsDue(now):
		return decide.Decision{Action: decide.Ignore}
	case isOpen && s.IsDueAgain(now) && d.Action.IsHandled():
		d = decide.Decision{Action: decide.Send, Reminder: decide.RemindNow}
	case isOpen && !d.Reminder.IsSent():
		return d
	}
	s.HasNews = false
	s.triggeredAt = now
	return d
}

func (s *Summary) describe() string {
	switch {
	case s.HasEnded(), s.Held == 0 && !s.Flaps:
		return "The held alerts have ended, or were sent one by one. Those that were sent stay open."
	case s.Flaps:
		return "This alert keeps opening and closing. Its next returns are held back, " +
			"until it has not changed for 30 minutes."
	}

	var labels []string
	for _, m := range s.members {
		labels = append(labels, m.label)
	}
	slices.Sort(labels)
	text := human.Count(s.Held, "open alert of this name is", "open alerts of this name are") + " held back"
	if len(labels) > 0 {
		text += ": " + strings.Join(labels[:min(len(labels), maxNamedMembers)], ", ")
	}
	if unnamed := s.Held - maxNamedMembers; unnamed > 0 && len(labels) >= maxNamedMembers {
		text += fmt.Sprintf(" and %s more", human.Number(unnamed))
	}
	return text + "."
}
