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

const teamHistoryTime = 8 * time.Minute

// withoutTeam is a server in no group, and outside the domain that a team selects.
const withoutTeam = "dc4.apac.contoso.com"

var aboutBackups = filter{"name startsWith 'Backup'", func(a scomtest.Alert) bool { return strings.HasPrefix(a.Name, "Backup") }}

// teamSite is a site whose last pager is the catch-all of the others.
type teamSite struct {
	*site
	teams    []destination
	catchAll destination
	raised   []scomtest.Alert
	closed   map[string]bool // by ID
}

func runTeams(t *testing.T, seed uint64) {
	synctest.Test(t, func(t *testing.T) {
		s := &teamSite{site: newSite(t, seed), closed: map[string]bool{}}
		s.drawTeams()
		s.install(pick(s.site, 1, 2, 3), config{destinations: append(slices.Clone(s.teams), s.catchAll), reconcile: byDefault})
		defer s.close()
		for _, n := range s.nodes {
			s.start(n)
		}
		s.pass(time.Minute)
		s.liveWithTeams()
		s.settleTeams()
	})
}

// drawTeams draws one to three teams, whose selections may overlap.
func (s *teamSite) drawTeams() {
	newPager := func(name string) destination {
		return destination{receiver: s.newReceiver(name, pagerDuty), name: name, filter: filters[0]}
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
		Severity: scomtest.Error, PrincipalName: host, ObjectID: objectIDs[host],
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
	all := s.versions[0].destinations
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
