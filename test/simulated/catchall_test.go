package simulated

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "scomconnector/api/v1"
	"scomconnector/poller/alert"
	"scomconnector/poller/kit/wording/wordingtest"
	"scomconnector/poller/scom/scomtest"
	"scomconnector/publisher/publishertest"
	"scomconnector/test/rig"
	"scomconnector/test/testmain"
)

const teamsRoutingKey = "0123456789abcdef0123456789abcdef"

// teamSelections are the keys of three teams and their catch-all.
var teamSelections = map[string]string{
	"dba":   `"Filter": "name startsWith 'Database' and severity == 'Error' and !inMaintenance"`,
	"web":   `"Computers": ["web*", "iis*"]`,
	"print": `"Groups": ["Print Servers"]`,
	"noc":   `"Filter": "severity != 'Information'", "Unless": ["dba", "web", "print"]`,
}

// teamSite is a world with a pager for each of teamSelections.
type teamSite struct {
	*world
	pagers map[string]*publishertest.PagerDuty // by host, which is the destination's first name
	wanted map[string][]string                 // by alert: the hosts of the pagers that it must have paged
}

func withTeams(t *testing.T, s site, f func(s *teamSite)) {
	s.home = t.TempDir()
	for _, id := range []string{"primary", "secondary"} {
		rig.WriteSecret(t, s.home+"/"+id, "key", teamsRoutingKey)
	}
	var entries []string
	for _, name := range slices.Sorted(maps.Keys(teamSelections)) {
		entries = append(entries, fmt.Sprintf(
			`{"Name": %q, "Type": "pagerduty", "Url": "http://%[1]s:80", "RoutingKey": "file:key", "SummariseAfter": 0, %s}`,
			name, teamSelections[name]))
	}
	s.settings += quick + `"Destinations": [` + strings.Join(entries, ",") + "],"
	s.scom = withComputers(scomtest.ComputersDocumented)
	s.lams = noLAM

	inWorld(t, s, func(w *world) {
		teams := &teamSite{world: w, pagers: map[string]*publishertest.PagerDuty{}, wanted: map[string][]string{}}
		for name := range teamSelections {
			ln, err := w.net.Listen(name + ":80")
			if err != nil {
				t.Fatal(err)
			}
			teams.pagers[name] = publishertest.NewPagerDuty(teamsRoutingKey)
			teams.pagers[name].Serve(ln)
			defer teams.pagers[name].Close()
		}
		w.pass(20 * time.Second) // a pager gets what changes after its start
		f(teams)
	})
}

func (s *teamSite) raiseOn(host, name string) string {
	return s.group.Raise(scomtest.Alert{Name: name, Severity: scomtest.Error, PrincipalName: host + ".contoso.corp"})
}

// raiseForEach raises alerts for each team and for the catch-all.
func (s *teamSite) raiseForEach() {
	s.wanted[s.raiseOn("sql07", "Database is offline")] = []string{"dba"}
	s.wanted[s.raiseOn("iis08", "Site is down")] = []string{"web"}
	s.wanted[s.printerFails()] = []string{"print"}
	s.wanted[s.serverDies("prn2.contoso.corp")] = []string{"print"}
	s.wanted[s.serverDies("dc1.contoso.corp")] = []string{"noc"}
	s.wanted[s.raiseOn("dc2", "Disk is full")] = []string{"noc"}
}

// paged returns a pager's host for each incident of the alert.
func (s *teamSite) paged(id string) (hosts []string) {
	for _, name := range slices.Sorted(maps.Keys(s.pagers)) {
		for _, incident := range s.pagers[name].Incidents() {
			if strings.Contains(incident.Key, id) {
				hosts = append(hosts, name)
			}
		}
	}
	return hosts
}

// expectPages lets two reconciles of the catch-all pass, and compares the incidents with wanted.
func (s *teamSite) expectPages(when string) {
	s.t.Helper()
	s.pass(100 * time.Second)
	for id, want := range s.wanted {
		if got := s.paged(id); !slices.Equal(got, want) {
			s.t.Fatalf("%s: alert %s has paged %q, want %q", when, id, got, want)
		}
	}
}

func TestEachAlertPagesOneOfThreeTeamsOrTheCatchAll(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{nodes: 3, node: fewHeartbeats()}, func(s *teamSite) {
		s.awaitVoters()
		s.raiseForEach()
		lessSevere := s.raiseOn("sql08", "Database is slow")
		s.wanted[lessSevere] = []string{"dba"}
		s.expectPages("at first")
		s.group.Update(lessSevere, "System", func(a *scomtest.Alert) { a.Severity = scomtest.Warning })

		for _, id := range s.members {
			s.sever(id, "web")
		}
		mute := s.muteForMinutes(60, v1.MuteSelection{Destination: "print", All: true})
		s.raiseForEach()
		s.pass(time.Minute)
		s.crash(s.leader())
		s.raiseForEach()
		s.pass(2 * time.Minute)
		for _, id := range s.members {
			s.restore(id, "web")
		}
		if _, err := s.operator(s.leader()).EndMute(s.t.Context(), mute.ID); err != nil {
			t.Fatal(err)
		}
		s.expectPages("after an outage, a mute and a failover")

		s.raiseForEach()
		s.change(s.leader(), `"Name": "dba"`, `"Name": "sql", "PreviousName": "dba"`, `"Name": "print"`, `"Name": "output"`, `"print"]`, `"output"]`)
		s.raiseForEach()
		s.expectPages("after two renames")
	})
}

func TestACatchAllLeavesAnAlertInMaintenanceToItsTeam(t *testing.T) {
	withTeams(t, site{}, func(s *teamSite) {
		id := s.group.Raise(scomtest.Alert{Name: "Database is offline", Severity: scomtest.Error, InMaintenance: true})
		s.wanted[id] = nil
		s.expectPages("in maintenance mode")
		if said := fmt.Sprint(s.trace("primary", id)); !strings.Contains(said, "`Unless` leaves it to destination dba.") {
			t.Errorf("trace says %s, want the team's name", said)
		}
	})
}

func TestACatchAllGetsAMutedAlertThatLeavesItsTeamsGroup_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		sent := s.printerFails()
		s.wanted[sent] = []string{"print"}
		s.pass(10 * time.Second)
		s.muteForMinutes(60, v1.MuteSelection{Destination: "print", All: true})
		muted := s.printerFails()
		s.wanted[muted] = nil
		s.expectPages("in the group")

		s.group.SetMembers(printServers, nil)
		s.wanted[muted] = []string{"noc"}
		s.expectPages("outside the group")
	})
}

func TestACatchAllGetsOnlyTheNewAlertsOfAGroupThatCannotBeRead_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		s.muteForMinutes(60, v1.MuteSelection{Destination: "print", All: true})
		s.wanted[s.printerFails()] = nil
		s.pass(15 * time.Minute) // until the catch-all's cursor has passed the alert

		s.group.DeleteGroup(printServers)
		s.wanted[s.raiseOn("iis08", "Site is down")] = []string{"web"}
		s.pass(12 * time.Minute) // until the group's cached id has expired
		s.wanted[s.printerFails()] = []string{"noc"}
		s.wanted[s.raiseOn("dc2", "Disk is full")] = []string{"noc"}
		s.expectPages("without the group")
		if !wordingtest.HasExplanation(s.log.String(), alert.CauseTeamGroup) {
			t.Error("no finding says that the catch-all gets the group's alerts")
		}

		s.crashAndStart("primary")
		s.wanted[s.printerFails()] = []string{"noc"}
		s.expectPages("after a restart")

		s.group.SetMembers(printServers, []string{onePrinter})
		s.awaitLevelOK(5 * time.Minute)
	})
}

// simulated previews an edit of the settings in use.
func (s *teamSite) simulated(edit ...string) v1.Simulation {
	s.t.Helper()
	text := strings.NewReplacer(edit...).Replace(s.settingsOf("primary").Text)
	result, err := s.operator("primary").Simulate(s.t.Context(), []byte(text), v1.SimulateQuery{})
	if err != nil {
		s.t.Fatal(err)
	}
	return result
}

func TestAPreviewSaysWhatACatchAllWouldGet(t *testing.T) {
	withTeams(t, site{}, func(s *teamSite) {
		s.raiseForEach()
		s.expectPages("at first")
		catchAllAfter := func(edit ...string) v1.SimulatedDestination { return s.simulated(edit...).Destinations[1] }

		if got := catchAllAfter(`, "iis*"`, ""); got.SentNow != 2 || got.SentThen != 3 || got.Effect.Opened != 0 {
			t.Errorf("with a narrower team: got %+v and %+v, want one more alert, which stays with its team", got, got.Effect)
		}
		if got := catchAllAfter(`, "print"]`, "]"); got.SentThen != 4 || got.Effect.Opened != 2 {
			t.Errorf("without the team of a group: got %+v and %+v, want two more alerts, which page", got, got.Effect)
		}
		got := catchAllAfter(`"iis*"`, `"iis*", "dc*"`)
		if got.SentThen != 0 || got.LeftToTeams != 6 || len(got.Warnings) != 1 || !strings.HasPrefix(got.Warnings[0], "Only 6 alerts") {
			t.Errorf("without a gap: got %+v, want an idle catch-all, and no warning of that", got)
		}
	})
}

func TestAPreviewNamesTheCriticalAlertsThatWouldLoseTheirLastPager(t *testing.T) {
	withTeams(t, site{}, func(s *teamSite) {
		s.raiseForEach()
		s.group.Raise(scomtest.Alert{Name: "Site is slow", Severity: scomtest.Warning, PrincipalName: "iis08.contoso.corp"})
		s.pass(10 * time.Second)
		if got := s.simulated(`, "iis*"`, "").Orphans; got.Count != 0 {
			t.Errorf("with a catch-all: got %+v, want none", got)
		}

		s.change("primary", `"Unless": ["dba", "web", "print"]`, `"Computers": ["dc*"]`)
		if got := s.simulated(`, "iis*"`, "").Orphans; got.Count != 1 || got.Examples[0].Name != "Site is down" {
			t.Errorf("with a gap in Computers: got %+v, want the Critical alert of iis08", got)
		}
		if got := s.simulated(`, "iis*"`, "", `"dc*"`, `"dc*", "iis*"`).Orphans; got.Count != 0 {
			t.Errorf("with a handover: got %+v, want none", got)
		}
		if got := s.simulated(`"Groups": ["Print Servers"]`, `"Computers": ["prn1"]`).Orphans; got.Count != 1 {
			t.Errorf("without the group: got %+v, want its dead server", got)
		}
	})
}

func TestTwoDestinationsEachListFifteenHundredServers_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{nodes: 2}, func(s *teamSite) {
		var hosts []string
		for i := range 1500 {
			hosts = append(hosts, fmt.Sprintf(`"application%04d.production.emea.contoso.corp"`, i))
		}
		computers := `"Computers": [` + strings.Join(hosts, ", ") + "]"
		s.change("secondary", teamSelections["web"], computers, teamSelections["print"], computers)
		s.pass(20 * time.Second)

		s.wanted[s.raiseOn("application1499.production.emea", "Site is down")] = []string{"print", "web"}
		s.wanted[s.raiseOn("application1500.production.emea", "Site is down")] = []string{"noc"}
		s.expectPages("with long lists")
		s.simulated("application0000", "application1500")
	})
}

// found returns the ids of the alerts that a search finds.
func (s *teamSite) found(q v1.TraceQuery) (ids []string) {
	s.t.Helper()
	result, err := s.operator("primary").Trace(s.t.Context(), q)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, lines := range result.ByAlert() {
		ids = append(ids, lines[0].Alert)
	}
	return ids
}

func TestACriticalAlertThatNoPagerSelectsIsMarked(t *testing.T) {
	withTeams(t, site{}, func(s *teamSite) {
		s.change("primary", `"Unless": ["dba", "web", "print"]`, `"Computers": ["dc*"]`)
		s.raiseForEach()
		s.group.Raise(scomtest.Alert{Name: "Database is offline", Severity: scomtest.Error, InMaintenance: true})
		s.group.Raise(scomtest.Alert{Name: "Backup is late", Severity: scomtest.Warning})
		orphan := s.raiseOn("app1", "Service has stopped")
		s.expectPages("without a catch-all")

		if got := s.found(v1.TraceQuery{What: v1.TracedNoPager}); !slices.Equal(got, []string{orphan}) {
			t.Errorf("the search finds %q, want only %s", got, orphan)
		}
		if got := s.trace("primary", orphan).Summary; !strings.Contains(got, "No pager selects 1 Critical alert.") {
			t.Errorf("trace says %q", got)
		}
		if got := strings.Count(s.get("primary", "/alerts"), "Nobody was paged</span>"); got != 1 {
			t.Errorf("the Alerts page marks %d alerts, want 1", got)
		}
	})
}

func TestAnAlertThatWentToItsTeamIsDeliveredAndFoundByThatTeam_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		s.raiseForEach()
		warning := s.group.Raise(scomtest.Alert{Name: "Site is slow", Severity: scomtest.Warning, PrincipalName: "iis08.contoso.corp"})
		s.expectPages("at first")
		for id := range s.wanted {
			if got := s.trace("primary", id).Summary; !strings.HasSuffix(got, `". It was delivered to each destination that selects it.`) {
				t.Errorf("trace says %q", got)
			}
		}

		s.change("primary", `"Name": "web"`, `"Name": "iis", "PreviousName": "web"`)
		s.pass(10 * time.Second)
		if got := s.found(v1.TraceQuery{Destination: "iis"}); len(got) != 2 {
			t.Errorf("got %q for the renamed team, want its two alerts", got)
		}
		if got := s.found(v1.TraceQuery{Severity: "Warning"}); !slices.Equal(got, []string{warning}) {
			t.Errorf("got the warnings %q, want %s", got, warning)
		}
		page := s.get("primary", "/alerts?destination=iis&severity=Error&from=1h")
		if !strings.Contains(page, "1 alert of severity Critical for destination iis since") || strings.Contains(page, "Site is slow") {
			t.Errorf("the page does not show only the team's Critical alert:\n%s", mainText(page))
		}
	})
}

func TestANewTeamLeavesTheCatchAllAnAlertThatItWouldSkip_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		s.muteForMinutes(5, v1.MuteSelection{Host: "web01"})
		s.change("primary", `"web", "print"]`, `"print"]`, `"Computers": ["web*", "iis*"]`, `"Computers": ["iis*"]`)
		muted := s.raiseOn("web01", "Site is down")
		s.pass(time.Minute)

		const newTeam = `{"Name": "app", "Type": "pagerduty", "Url": "http://dba:80", "RoutingKey": "file:key", "Computers": ["web*"]},`
		s.change("primary", `"Destinations": [`, `"Destinations": [`+newTeam, `"print"]`, `"print", "app"]`)
		s.pass(time.Minute)
		s.wanted[s.raiseOn("web02", "Site is down")] = []string{"dba"}
		s.wanted[muted] = []string{"noc"}
		s.pass(3 * time.Minute)
		s.expectPages("after the mute")
	})
}

func TestARuleThatFailsAgainPagesTheCatchAllOnceItsTeamNoLongerSelectsIt_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		byHost, byGroup := s.raiseOn("iis08", "Backup has failed"), s.printerFails()
		s.wanted[byHost] = []string{"web"}
		s.wanted[byGroup] = []string{"print"}
		s.pass(10 * time.Minute)
		s.group.Repeat(byHost)
		s.expectPages("after a failure that the team is sent")

		s.change("primary", `, "iis*"`, "")
		s.group.SetMembers(printServers, nil)
		s.expectPages("after the teams were narrowed")

		// The teams read the failures long before the catch-all may send them.
		s.muteForMinutes(3, v1.MuteSelection{Destination: "noc", All: true})
		s.group.Repeat(byHost)
		s.group.Repeat(byGroup)
		s.pass(3 * time.Minute)
		s.wanted[byHost] = []string{"noc", "web"}
		s.wanted[byGroup] = []string{"noc", "print"}
		s.expectPages("after the next failures")
	})
}

func TestAMonitorsAlertKeepsItsRemindersAtItsTeamUntilAnotherPagerHasIt_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		s.change("primary", `"Computers": ["web*", "iis*"]`, `"RemindMinutes": 2, "Computers": ["web*", "iis*"]`,
			`"Filter": "severity != 'Information'"`, `"Computers": ["dc*"]`)
		// This pager gets every alert, but reminds nobody.
		s.serveAt("ntfy:80", publishertest.NewNtfy(publishertest.NtfySetup{}))
		s.change("primary", `"Destinations": [`, `"Destinations": [{"Name": "phone", "Type": "ntfy", "Url": "http://ntfy:80", "Topic": "scom"},`)
		s.pass(10 * time.Second)
		id := s.group.Raise(scomtest.Alert{Name: "Site is down", Severity: scomtest.Error, PrincipalName: "web01.contoso.corp", IsMonitorAlert: true})
		s.wanted[id] = []string{"web"}
		s.expectPages("at first")
		resolveAndExpect := func(when string, pagers ...string) {
			s.t.Helper()
			for _, incident := range s.pagers["web"].Incidents() {
				s.pagers["web"].Resolve(incident.Key, onCall)
			}
			s.pass(time.Minute)
			s.wanted[id] = pagers
			s.expectPages(when)
		}

		s.change("primary", `"web*", "iis*"`, `"iis*"`)
		resolveAndExpect("while no pager selects it", "web")

		const newTeam = `{"Name": "app", "Type": "pagerduty", "Url": "http://dba:80", "RoutingKey": "file:key", "Computers": ["web*"]},`
		edit := []string{`"Destinations": [`, `"Destinations": [` + newTeam}
		preview := s.simulated(edit...).Destinations
		if got := preview[len(preview)-1].Effect; got == nil || *got != (v1.SimulatedEffect{Pager: true, Kept: 1}) {
			s.t.Errorf("the preview for the previous team is %+v, want one alert that it keeps", got)
		}
		s.change("primary", edit...)
		s.wanted[id] = []string{"web", "web"}
		s.pass(time.Minute)
		s.expectPages("after a new team has skipped it")

		if _, err := s.operator("primary").Send(s.t.Context(), v1.SendOrder{Alert: id, Destination: "app"}); err != nil {
			s.t.Fatal(err)
		}
		resolveAndExpect("once the new team has it", "dba", "web", "web")
	})
}

func TestNoPagerIsMarkedBesideAQuietGroupAndALaterCatchAll_Slow(t *testing.T) {
	testmain.SkipUnlessReal(t)
	withTeams(t, site{}, func(s *teamSite) {
		s.change("primary", `"Unless": ["dba", "web", "print"]`, `"Computers": ["dc*"]`)
		s.pass(time.Minute)
		orphan := s.raiseOn("app1", "Service has stopped")
		expectMark := func(when string) {
			s.pass(2 * time.Minute)
			if got := s.found(v1.TraceQuery{What: v1.TracedNoPager}); !slices.Equal(got, []string{orphan}) {
				t.Errorf("%s: the search finds %q, want %s", when, got, orphan)
			}
		}
		expectMark("while the group has no alerts")

		const catchAll = `{"Name": "rest", "Type": "pagerduty", "Url": "http://noc:80", "RoutingKey": "file:key", "Unless": ["web"]},`
		s.change("primary", `"Destinations": [`, `"Destinations": [`+catchAll)
		expectMark("after a catch-all was added, which skips it")
	})
}
