package convergence

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/scom/scomtest"
)

// The checks of other histories rely on an alert that every destination selects, which a catch-all
// rules out. So a site with teams has a history of its own.

const (
	teamHistoryTime    = 8 * time.Minute
	teamRemindInterval = 2 * time.Minute
)

// withoutTeam is a server in no group, and outside the domain that a team selects.
const withoutTeam = "dc4.apac.contoso.com"

var aboutBackups = filter{"name startsWith 'Backup'", func(a scomtest.Alert) bool { return strings.HasPrefix(a.Name, "Backup") }}

// teamSite is a site whose last pager is the catch-all of the others.
type teamSite struct {
	*site
	teams    []destination
	catchAll destination
	lateTeam destination // not in the settings until the teams are split
	raised   []scomtest.Alert
	closed   map[string]bool // by ID
}

func runTeams(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		s := &teamSite{site: newSite(t, seed), closed: map[string]bool{}}
		s.drawTeams()
		s.install(pick(s.site, 1, 2, 3), config{destinations: append(slices.Clone(s.teams), s.lateTeam, s.catchAll), reconcile: byDefault})
		defer s.close()
		for _, n := range s.nodes {
			s.start(n)
		}
		s.pass(time.Minute)
		s.liveWithTeams()
		s.settleTeams()
		s.splitTeams()
		s.checkToldJournal()
	})
}

// drawTeams draws one to three teams, whose selections may overlap.
func (s *teamSite) drawTeams() {
	newPager := func(name string) destination {
		sending := sending{changes: "open-close", remind: teamRemindInterval}
		return destination{receiver: s.newReceiver(name, pagerDuty), name: name, filter: filters[0], sending: sending}
	}
	for i := range pick(s.site, 1, 2, 3, 3) {
		team := newPager(fmt.Sprint("team", i+1))
		switch s.rand.IntN(4) {
		case 0:
			team.filter = aboutBackups
		case 1:
			team.emeaOnly = true
		default:
			team.groups = pick(s.site, groupChoices[1:]...)
			team.filter = pick(s.site, filters[0], filters[0], aboutBackups)
		}
		s.teams = append(s.teams, team)
	}
	s.lateTeam = newPager("late")
	s.lateTeam.removed, s.lateTeam.startNow = true, true
	s.catchAll = newPager("rest")
	s.catchAll.isCatchAll = true
}

// teamNames are the value of a catch-all's Unless.
func (c config) teamNames() (names []string) {
	for _, d := range c.active() {
		if !d.isCatchAll {
			names = append(names, d.name)
		}
	}
	return names
}

func (s *teamSite) liveWithTeams() {
	for range 40 {
		s.after(s.between(0, teamHistoryTime), pick(s.site, s.raiseOne, s.raiseOne, s.raiseOne, s.closeOne))
	}
	faults := []func(*site){
		(*site).breakReceiver, (*site).breakReceiver, (*site).breakSCOM, apply((*site).rename), muteOneDestination,
		ifWhole((*site).restart), ifWhole((*site).isolate), ifWhole(crashLeader),
	}
	for range 10 {
		fault := pick(s.site, faults...)
		s.after(s.between(0, teamHistoryTime), func() { fault(s.site) })
	}
	s.pass(teamHistoryTime)
}

func muteOneDestination(s *site) {
	if c, inUse := s.settingsAt(s.nodes[0], 0); inUse != 0 {
		selection := v1.MuteSelection{All: true, Destination: pick(s, c.active()...).name}
		s.muteThrough(s.nodes[0], v1.MuteOrder{MuteSelection: selection}, s.between(20*time.Second, 3*time.Minute))
	}
}

func (s *teamSite) raiseOne() {
	host := pick(s.site, db1, app2, web3, withoutTeam)
	a := scomtest.Alert{
		Name:     fmt.Sprintf("%s %d has failed", pick(s.site, "Backup", "Service", "Service"), len(s.raised)+1),
		Severity: scomtest.Error, PrincipalName: host, ObjectID: objectIDs[host], IsMonitorAlert: len(s.raised)%2 == 0,
	}
	a.ID = s.scom.Raise(a)
	s.raised = append(s.raised, a)
	s.note(a.Name, "SCOM raises it on %s", host)
}

func (s *teamSite) closeOne() {
	if len(s.raised) == 0 {
		return
	}
	a := pick(s.site, s.raised...)
	s.scom.SetState(a.ID, scomtest.Closed, "System")
	s.closed[a.ID] = true
	s.note(a.Name, "SCOM closes it")
}

// isFor reports whether the alert must page the destination.
func (s *teamSite) isFor(d destination, a scomtest.Alert) bool {
	selects := func(team destination) bool { return team.selects(version{Alert: a, groups: s.groupsOf(a.ObjectID)}) }
	if d.isCatchAll {
		return !slices.ContainsFunc(s.teams, selects)
	}
	return selects(d)
}

// settleTeams checks that each open alert has an incident where it belongs, and that no alert has
// ever paged anybody else.
func (s *teamSite) settleTeams() {
	all := s.versions[0].active()
	for _, d := range all {
		s.setUsual(d, healthy)
	}
	s.awaitMutes()
	s.awaitWhole()
	s.pass(twoReconciles)

	for _, a := range s.raised {
		for _, d := range all {
			open, received := d.state("CONTOSO-MG::" + a.ID)
			paged := slices.ContainsFunc(received, func(e event) bool { return !e.closes })
			switch belongs := s.isFor(d, a); {
			case paged && !belongs:
				s.fail(a.Name, "%s has paged %s, which it is not for", a.Name, d.host)
			case belongs && open == s.closed[a.ID]:
				s.fail(a.Name, "%s is closed in SCOM: %t, and open at %s: %t", a.Name, s.closed[a.ID], d.host, open)
			}
		}
	}
}

// splitTeams narrows a team, and may add another in a second step. Then people resolve all incidents,
// and all rules fail again. Each fault must page a pager that selects it, or else one that had it.
func (s *teamSite) splitTeams() {
	s.changeTeams(func(all []destination) {
		switch team := &all[0]; s.rand.IntN(3) {
		case 0:
			team.filter = filter{"name startsWith 'Service'", func(a scomtest.Alert) bool { return !aboutBackups.passes(a) }}
		case 1:
			team.groups = []string{webServers}
		default:
			team.groups, team.emeaOnly = []string{databases}, true
		}
	})
	if s.oneIn(2) {
		s.changeTeams(func(all []destination) {
			late := &all[len(all)-2]
			late.removed = false
			late.emeaOnly = s.oneIn(2)
			if !late.emeaOnly {
				late.groups = []string{backends, webServers}
			}
		})
	}
	pick(s.site, ifWhole(crashLeader), apply((*site).rename))(s.site)
	s.pass(twoReconciles)
	s.awaitWhole()

	all := append(slices.Clone(s.teams), s.catchAll)
	open := slices.DeleteFunc(slices.Clone(s.raised), func(a scomtest.Alert) bool { return s.closed[a.ID] })
	for _, a := range open {
		for _, d := range all {
			d.change(func() { d.open["CONTOSO-MG::"+a.ID] = false })
		}
		if !a.IsMonitorAlert {
			s.scom.Repeat(a.ID)
		}
	}
	s.note("", "people resolve all incidents, and all rules fail again")
	s.pass(2*teamRemindInterval + twoReconciles)
	for _, a := range open {
		s.checkHandover(all, a)
	}
	if _, status := s.leader(); status.Verdict.Level != v1.OK {
		s.fail("", "after the split, the status is %s: %s", status.Verdict.Level, status.Verdict.Text)
	}
}

func (s *teamSite) changeTeams(change func(all []destination)) {
	leader := s.awaitWhole()
	c, inUse := s.settingsAt(leader, 0)
	c.destinations = slices.Clone(c.destinations)
	change(c.destinations)
	s.putSettings(leader, "apply", c, inUse)
	s.teams = slices.DeleteFunc(c.active(), func(d destination) bool { return d.isCatchAll })
	s.pass(overdue)
}

func (s *teamSite) checkHandover(all []destination, a scomtest.Alert) {
	var owners, others []string // the pagers with an open incident, by whether the alert is for them
	for _, d := range all {
		switch open, _ := d.state("CONTOSO-MG::" + a.ID); {
		case open && s.isFor(d, a):
			owners = append(owners, d.host)
		case d.isCatchAll && !a.IsMonitorAlert: // it may read the failure before a new team has stopped skipping the alert
		case open:
			others = append(others, d.host)
		}
	}
	switch {
	case len(owners)+len(others) == 0:
		s.fail(a.Name, "the fault of %s lasts, and has paged nobody again", a.Name)
	case len(owners) > 0 && len(others) > 0:
		s.fail(a.Name, "%s has paged %q again, although %q have it", a.Name, others, owners)
	}
}
