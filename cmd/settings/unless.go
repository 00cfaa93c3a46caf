package settings

import (
	"fmt"
	"slices"

	"scomconnector/poller/kit/lists"
	"scomconnector/publisher/normalise"
)

// A destination with Unless is a catch-all. The destinations that it names are its teams.

// IsCatchAll reports whether the destination leaves alerts to teams.
func (d Destination) IsCatchAll() bool { return len(d.Unless) > 0 }

// hasOrHadName reports whether a name in Unless means the destination. Its PreviousName counts too,
// so that a rename needs no second edit.
func (d Destination) hasOrHadName(name string) bool {
	return name != "" && slices.Contains([]string{d.Name, d.PreviousName}, name)
}

// selectsOnlySomeAlerts reports whether the destination's own keys leave any alert to a catch-all.
func (d Destination) selectsOnlySomeAlerts() bool {
	return trimmed(d.Filter) != "" || len(d.Computers)+len(d.Groups) > 0
}

// resolveUnless gives each catch-all its teams.
func resolveUnless(all []Destination) {
	for i := range all {
		if len(all[i].unlessNames) == 0 {
			continue
		}
		for _, team := range all {
			isNamed := slices.ContainsFunc(all[i].unlessNames, team.hasOrHadName)
			if isNamed && len(team.unlessNames) == 0 { // checkUnless refuses chains
				all[i].Unless = append(all[i].Unless, team)
			}
		}
	}
}

// TeamSelections returns the selections of the destinations that Unless names.
func (d Destination) TeamSelections() []normalise.Team {
	var teams []normalise.Team
	for _, team := range d.Unless {
		teams = append(teams, normalise.Team{Name: team.Name, Filter: team.Filter, Computers: team.Computers, Groups: team.Groups})
	}
	return teams
}

// GroupsOfTeams returns the sorted SCOM groups of the destinations that Unless names.
func (d Destination) GroupsOfTeams() []string { return groupsOf(d.Unless) }

// checkUnless checks that Unless names only destinations that are sent alerts, and that have no
// Unless themselves. That rules out cycles.
func (c *Cluster) checkUnless(r *reader) {
	all := c.AlertPipelines()
	for i, e := range c.Destinations {
		key := fmt.Sprintf("Destinations[%d].%s", i, normalise.UnlessKey)
		for _, name := range e.Unless {
			switch team, found := lists.Find(all, func(d Destination) bool { return d.hasOrHadName(name) }); {
			case !found:
				r.addFault(key, "", "%q is no destination of alerts: write its present name, or remove it so that %s gets its alerts", name, e.Name)
			case team.Name == e.Name:
				r.addFault(key, "", "%q is this destination itself: name only the others", name)
			case len(team.unlessNames) > 0:
				r.addFault(key, "", "%q has an Unless itself: name only destinations without one", name)
			case !team.selectsOnlySomeAlerts():
				r.addFault(key, "", "%q selects every alert, so %s would get none: give it a Filter, Computers or Groups", name, e.Name)
			}
		}
	}
}

// unnamedTeamNotes returns a note for each added pager whose alerts would also page a catch-all.
func unnamedTeamNotes(before, after *Cluster) (notes []string) {
	pagers := lists.Filter(after.AlertPipelines(), func(d Destination) bool { return d.LifeCycle().IsPager() })
	for _, added := range pagers {
		if _, existed := before.pipeline(added.Pipeline()); existed || added.IsCatchAll() {
			continue
		}
		for _, catchAll := range lists.Filter(pagers, Destination.IsCatchAll) {
			if !slices.ContainsFunc(catchAll.unlessNames, added.hasOrHadName) {
				notes = append(notes, fmt.Sprintf("the alerts of %s may also page the catch-all %s, until you add %[1]s to its Unless",
					added.Name, catchAll.Name))
			}
		}
	}
	return notes
}

// PossibleTeams returns the names of the pagers for which the new entry could be the catch-all. It
// returns none if the entry is no pager, if it has Unless, Computers or Groups, or if a catch-all
// pages already.
func (n *EntryBuilder) PossibleTeams() (names []string) {
	if !n.IsPager() || slices.ContainsFunc([]string{normalise.UnlessKey, "Computers", "Groups"}, n.Has) {
		return nil
	}
	c, _ := n.Parse("") // faults are reported when the change is previewed
	all := c.AllDestinations()
	added := all[len(all)-1]
	for _, d := range c.AlertPipelines() {
		switch {
		case !d.LifeCycle().IsPager():
		case d.IsCatchAll():
			return nil
		case d.selectsOnlySomeAlerts() && d.SelectionText() != added.SelectionText(): // an equal one would leave it nothing
			names = append(names, d.Name)
		}
	}
	return names
}
