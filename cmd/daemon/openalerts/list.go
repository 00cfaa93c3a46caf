package openalerts

import (
	"slices"
	"strings"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/human"
	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

const (
	rowsPerPage = 50
	// maxUngrouped is how many alerts of one name get a row each, as they would page by name.
	maxUngrouped = 3
)

// List implements api.Alerts.
func (a *Alerts) List(q v1.AlertQuery) v1.AlertList {
	s, err := a.current()
	if err != nil {
		return v1.AlertList{Incomplete: human.Sentence("The open alerts are unknown: " + err.Error()), Page: 1, Pages: 1}
	}

	matches := lists.Filter(s.items, s.matcher(q))
	rows := s.rowsOf(matches, q.Name == "" && q.Summary == "")
	list := v1.AlertList{Incomplete: s.incomplete, Counts: countItems(matches), Pages: max(1, (len(rows)+rowsPerPage-1)/rowsPerPage)}
	list.Page = min(max(q.Page, 1), list.Pages)
	rows = rows[(list.Page-1)*rowsPerPage:]
	list.Rows = lists.Map(rows[:min(len(rows), rowsPerPage)], s.describe)
	return list
}

func (s *snapshot) matcher(q v1.AlertQuery) func(*item) bool {
	var team teamSet
	if i := slices.IndexFunc(s.teams, func(name string) bool { return strings.EqualFold(name, q.Destination) }); i >= 0 {
		team = 1 << i
	}
	var held map[alert.ID]bool
	if id, err := alert.ParseID(q.Summary); err == nil {
		held = s.session.State.HeldBy(id)
	}
	words := strings.Fields(strings.ToLower(strings.ReplaceAll(q.Text, "*", " ")))

	return func(it *item) bool {
		switch {
		case q.Destination != "" && (it.told|it.waiting|it.parked)&team == 0,
			q.Severity != "" && q.Severity != it.severity.String(),
			q.Name != "" && q.Name != it.name && q.Name != displayText(it.name),
			q.Summary != "" && !held[it.row.ID],
			q.State != "" && !it.hasState(q.State):
			return false
		}
		return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(s.searchTexts()[it.index], word) })
	}
}

func (it *item) hasState(state string) bool {
	switch state {
	case v1.StateAcknowledged:
		return it.row.State == alert.StateAcknowledged
	case v1.StateMuted:
		return it.isMuted
	}
	return state == string(it.standing())
}

// makeSearchTexts returns the text that a filter searches, for each item.
func (s *snapshot) makeSearchTexts() []string {
	texts := make([]string, len(s.items))
	var a alert.Alert
	for _, it := range s.items {
		it.row.Unpack(&a)
		texts[it.index] = strings.ToLower(a.Name + " " + normalise.HostOf(&a) + " " + normalise.ObjectOf(&a) + " " + a.Owner)
	}
	return texts
}

// rowsOf splits sorted items into rows. A group takes the place of its first item.
func (s *snapshot) rowsOf(items []*item, isGrouped bool) (rows [][]*item) {
	members := make([][]*item, s.groups)
	for _, it := range items {
		members[it.group] = append(members[it.group], it)
	}
	for i, it := range items {
		switch group := members[it.group]; {
		case !isGrouped || len(group) <= maxUngrouped:
			rows = append(rows, items[i:i+1])
		case group[0] == it:
			rows = append(rows, group)
		}
	}
	return rows
}

func countItems(items []*item) v1.AlertCounts {
	counts := v1.AlertCounts{Total: len(items)}
	byRank := []*int{&counts.Untold, &counts.Waiting, &counts.Paged, &counts.Other}
	for _, it := range items {
		*byRank[it.rank]++
		if it.standing() == v1.StandingOther && it.severity == alert.Error {
			counts.OtherCritical++
		}
	}
	return counts
}

// describe returns the row of one or more items.
func (s *snapshot) describe(items []*item) v1.AlertRow {
	row := describeAlert(items[0].row.Unpack(new(alert.Alert)).Alert)
	s.addCounts(&row, items)
	return row
}

func describeAlert(a *alert.Alert) v1.AlertRow {
	return v1.AlertRow{
		Alert:         a.ID.String(),
		Name:          displayText(a.Name),
		Host:          displayText(normalise.HostOf(a)),
		Object:        displayText(normalise.ObjectOf(a)),
		Severity:      a.Severity.String(),
		Raised:        a.TimeAdded,
		State:         a.ResolutionState,
		Owner:         displayText(a.Owner),
		InMaintenance: a.InMaintenance,
		Standing:      v1.StandingOther,
		Count:         1,
	}
}

func displayText(text string) string { return human.Clip(v1.OneLine(text), alert.MaxTitleLength) }

// addCounts sets the row's standing, counts and teams.
func (s *snapshot) addCounts(row *v1.AlertRow, items []*item) {
	row.Count = len(items)
	if len(items) > 0 {
		row.Standing = items[0].standing()
	}
	// The alerts of a group mostly have the same teams, so count those sets before their teams.
	type teamSets struct{ told, waiting, parked teamSet }
	bySets := map[teamSets]int{}
	for _, it := range items {
		bySets[teamSets{told: it.told, waiting: it.waiting, parked: it.parked}]++
		if it.hasState(v1.StateAcknowledged) {
			row.Acknowledged++
		}
		if it.isMuted {
			row.Muted++
		}
	}

	for i, name := range s.teams {
		team := v1.AlertTeam{Destination: name}
		for sets, count := range bySets {
			team.Told += count * int(sets.told>>i&1)
			team.Waiting += count * int(sets.waiting>>i&1)
			team.Parked += count * int(sets.parked>>i&1)
		}
		if team.Told+team.Waiting+team.Parked > 0 {
			row.Destinations = append(row.Destinations, team)
		}
	}
}
