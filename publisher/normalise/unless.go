package normalise

import "scomconnector/poller/alert"

// UnlessKey is the settings key that makes a destination a catch-all. It is also the Condition for
// an alert that a catch-all leaves to a team, and that value is stored in records.
const UnlessKey = "Unless"

// Team is the selection of a destination that Unless names. GlobalFilter is no part of it, because
// the catch-all applies that too.
type Team struct {
	Name      string
	Filter    string
	Computers []string
	Groups    []string // compared with Alert.Groups
}

// compiledTeam is a Team with a Normaliser for its Filter and Computers.
type compiledTeam struct {
	Team
	selection *Normaliser
}

func (n *Normaliser) compileTeams() (faults []error) {
	for _, team := range n.cfg.Unless {
		selection, err := Compile(Config{ManagementGroup: n.cfg.ManagementGroup, Filter: team.Filter, Computers: team.Computers})
		if err != nil {
			faults = append(faults, &Fault{Key: UnlessKey, Err: err})
			continue
		}
		n.teams = append(n.teams, compiledTeam{Team: team, selection: selection})
		n.needs.Filter = max(n.needs.Filter, selection.needs.Filter)
	}
	return faults
}

// TeamLedgers tells a catch-all what its teams have done with an alert so far.
type TeamLedgers interface {
	// Keeps reports whether the team has the alert, even if it no longer selects it. Otherwise a fall
	// in severity would page the catch-all.
	Keeps(team string, a *alert.Alert) bool
	// Skips reports whether the team does not send the alert, even if it selects it.
	Skips(team string, a *alert.Alert) bool
}

// UseTeamLedgers makes a catch-all consider its teams' past, and not only their selections. Call it
// before the Normaliser is used.
func (n *Normaliser) UseTeamLedgers(ledgers TeamLedgers) { n.teamLedgers = ledgers }

// TeamOf returns the team to which a catch-all leaves an alert that it would otherwise select, or "".
func (n *Normaliser) TeamOf(a *alert.Alert) string {
	if len(n.teams) == 0 || n.evaluateOwnSelection(a) == mayBeFalse {
		return ""
	}
	_, team := n.evaluateTeams(a)
	return team
}

// evaluateTeams reports whether the teams leave the alert to the catch-all. If they surely do not, it
// also returns the first team that has the alert.
func (n *Normaliser) evaluateTeams(a *alert.Alert) (isLeft truthSet, team string) {
	isLeft = mayBeTrue
	for i := range n.teams {
		t := &n.teams[i]
		selects := t.evaluate(a)
		if selects != mayBeFalse && n.teamLedgers != nil && n.teamLedgers.Skips(t.Name, a) {
			continue
		}
		if selects == mayBeTrue {
			return mayBeFalse, t.Name
		}
		if n.teamLedgers != nil && n.teamLedgers.Keeps(t.Name, a) {
			return mayBeFalse, t.Name
		}
		if selects == mayBeEither {
			isLeft = mayBeEither
		}
	}
	return isLeft, ""
}

// evaluate reports whether the team selects the alert. An alert in maintenance mode also belongs to
// the team that selects it after that mode.
func (t *compiledTeam) evaluate(a *alert.Alert) truthSet {
	if !a.Groups.IsSelectedBy(t.Groups) {
		return mayBeFalse
	}
	selects := t.selection.evaluate(a)
	if selects != mayBeFalse || !a.InMaintenance {
		return selects
	}
	afterMaintenance := *a
	afterMaintenance.InMaintenance = false
	return t.selection.evaluate(&afterMaintenance)
}
