package page

import (
	"cmp"
	"slices"
	"strings"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
)

// OpenAlerts is the content of the Alerts page.
type OpenAlerts struct {
	Frame
	Filter  v1.AlertQuery
	List    v1.AlertList
	Outcome *Outcome // set if the filter is not valid
}

// OpenAlerts renders the list of open alerts.
func (p *Pages) OpenAlerts(a OpenAlerts) (string, error) {
	return p.render(a.Frame, layout{Page: "alerts", Title: "Alerts", Live: true}, a)
}

// alertRow is a row of the list, with its texts for display.
type alertRow struct {
	v1.AlertRow
	Key    string // stays the same while a group changes
	URL    string
	Now    time.Time
	Status string // SCOM's state and owner, or their counts in a group
	Marks  []teamMark
}

// teamMark says what one or more destinations have of a row's alerts.
type teamMark struct{ Fate, Word string }

// maxNamedTeams limits the destinations that a mark names.
const maxNamedTeams = 4

// alertRows prepares rows for display. A group links to its alerts within the filter.
func (f Frame) alertRows(rows []v1.AlertRow, filter v1.AlertQuery) []alertRow {
	return lists.Map(rows, func(r v1.AlertRow) alertRow {
		row := alertRow{AlertRow: r, Key: r.Alert, URL: "/alerts/" + r.Alert, Now: f.Time, Status: alertStatus(r), Marks: f.teamMarks(r)}
		if r.Count > 1 {
			ofGroup := filter
			ofGroup.Name = r.Name
			ofGroup.Page = 0
			if r.Standing == v1.StandingOther {
				ofGroup.State = cmp.Or(filter.State, string(r.Standing))
			}
			row.URL = alertsURL(ofGroup)
			row.Key = row.URL
		}
		return row
	})
}

func alertsURL(q v1.AlertQuery) string { return human.Join("?", "/alerts", q.Values().Encode()) }

func alertStatus(r v1.AlertRow) string {
	if r.Count > 1 {
		return groupStatus(r)
	}
	parts := []string{v1.StateName(r.State)}
	if r.Owner != "" {
		parts = append(parts, "owner "+r.Owner)
	}
	if r.InMaintenance {
		parts = append(parts, "in maintenance mode")
	}
	if r.Muted > 0 {
		parts = append(parts, "muted")
	}
	return strings.Join(parts, " · ")
}

func groupStatus(r v1.AlertRow) string {
	return human.Join(" · ", countIfAny(r.Acknowledged, "acknowledged"), countIfAny(r.Muted, "muted"))
}

func countIfAny(n int, label string) string {
	if n == 0 {
		return ""
	}
	return human.Number(n) + " " + label
}

// teamMarks returns a mark for each outcome that occurs in the row, problems first. A destination has a
// count if the outcome applies to only some of the row's alerts.
func (f Frame) teamMarks(r v1.AlertRow) (marks []teamMark) {
	if r.Standing == v1.StandingUntold {
		marks = append(marks, teamMark{Fate: v1.TracedParked, Word: "Nobody was paged"})
	}
	add := func(fate, word string, count func(v1.AlertTeam) int) {
		var names []string
		for _, team := range r.Destinations {
			if n := count(team); n == r.Count {
				names = append(names, f.DestinationLabel(team.Destination))
			} else if n > 0 {
				names = append(names, f.DestinationLabel(team.Destination)+" ("+human.Number(n)+")")
			}
		}
		if len(names) > maxNamedTeams+1 {
			names = append(names[:maxNamedTeams], human.Number(len(names)-maxNamedTeams)+" more")
		}
		if len(names) > 0 {
			marks = append(marks, teamMark{Fate: fate, Word: word + " " + strings.Join(names, ", ")})
		}
	}
	add(v1.TracedParked, "Rejected by", func(t v1.AlertTeam) int { return t.Parked })
	add(v1.TracedWaiting, "Waiting for", func(t v1.AlertTeam) int { return t.Waiting })
	add(v1.TracedDelivered, "Told", func(t v1.AlertTeam) int { return t.Told })
	return marks
}

// Urgent returns the rows of this page that are not folded.
func (a OpenAlerts) Urgent() []alertRow { return a.alertRows(urgentRows(a.List), a.Filter) }

// Others returns the rows of this page whose alerts page nobody.
func (a OpenAlerts) Others() []alertRow {
	return a.alertRows(a.List.Rows[len(urgentRows(a.List)):], a.Filter)
}

func urgentRows(list v1.AlertList) []v1.AlertRow {
	return lists.Filter(list.Rows, func(r v1.AlertRow) bool { return r.Standing != v1.StandingOther })
}

// IsFiltered reports whether the user has asked for more than the first page of everything.
func (a OpenAlerts) IsFiltered() bool { return len(a.Filter.Values()) > 0 }

// PageURL returns the address of the page that is offset pages away, or "" if there is none.
func (a OpenAlerts) PageURL(offset int) string {
	q := a.Filter
	q.Page = a.List.Page + offset
	if q.Page < 1 || q.Page > a.List.Pages {
		return ""
	}
	return alertsURL(q)
}

// JSON returns the API's address of the same list.
func (a OpenAlerts) JSON() string {
	return human.Join("?", "/api/v1/alerts", a.Filter.Values().Encode())
}

// filterField is a drop-down list of the filter form. Its first option selects all.
type filterField struct {
	Name, Label, Selected string
	Options               []Radio
}

// Fields returns the drop-down lists of the filter form.
func (a OpenAlerts) Fields() []filterField {
	teams := lists.Map(a.Destinations, func(d v1.Destination) Radio { return Radio{Value: d.Name, Label: d.Label()} })
	severities := lists.Map(v1.Severities, func(s string) Radio { return Radio{Value: s, Label: v1.SeverityWord(s)} })
	return []filterField{
		{Name: "destination", Label: "Any team", Selected: a.Filter.Destination, Options: teams},
		{Name: "severity", Label: "Any severity", Selected: a.Filter.Severity, Options: severities},
		{Name: "state", Label: "Any state", Selected: a.Filter.State, Options: []Radio{
			{Value: string(v1.StandingUntold), Label: "Nobody was paged"},
			{Value: string(v1.StandingWaiting), Label: "Waiting"},
			{Value: string(v1.StandingPaged), Label: "Paged"},
			{Value: string(v1.StandingOther), Label: "Needs no page"},
			{Value: v1.StateAcknowledged, Label: "Acknowledged"},
			{Value: v1.StateMuted, Label: "Muted"},
		}},
	}
}

// HasPager reports whether any destination pages people.
func (f Frame) HasPager() bool {
	return slices.ContainsFunc(f.Destinations, func(d v1.Destination) bool { return d.Pager })
}

// CountsText lists the standings that occur, such as "2 waiting · 14 paged".
func (f Frame) CountsText(c v1.AlertCounts) string {
	paged := "sent"
	if f.HasPager() {
		paged = "paged"
	}
	return human.Join(" · ", countIfAny(c.Untold, "that nobody was paged for"), countIfAny(c.Waiting, "waiting"),
		countIfAny(c.Paged, paged))
}

// OthersText describes the alerts that page nobody.
func (f Frame) OthersText(c v1.AlertCounts) string {
	text := human.Count(c.Other, "alert that was not sent", "alerts that were not sent")
	if f.HasPager() {
		text = human.Count(c.Other, "alert that pages nobody", "alerts that page nobody")
	}
	if c.OtherCritical > 0 {
		text += ", " + human.Number(c.OtherCritical) + " Critical"
	}
	return text
}
