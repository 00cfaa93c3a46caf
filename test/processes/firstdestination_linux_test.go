package processes

import (
	"fmt"
	"regexp"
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

// install answers the questions of init --install, up to those of destination add. partners are the answers about the other nodes.
func (m *emptyMachine) install(typ string, partners ...string) {
	fmt.Fprintln(m.keyboard, "./scomconnector init --install")
	m.answer("of this machine", "scomc1")
	for _, host := range partners {
		m.answer("(leave empty if there is none)", host)
	}
	m.answer("web console", "scom1")
	m.answer("Account", scomtest.DefaultAccount.User)
	m.answer("decide later", typ)
	m.answerHidden("the password", "simulated")
}

func (m *emptyMachine) answerForPagerDuty(confirmation string) {
	m.answer("Shall SCOM follow", "")
	m.answerHidden("Integration Key", integrationKey)
	m.answer("Proposed Filter", "")
	m.answer("Apply this", confirmation)
}

// raise waits for the first poll, since a new pager or chat skips earlier alerts.
func (m *emptyMachine) raise(name string) string {
	m.run("until scomconnector cursors show | grep -q '^alerts/[a-z]* *20'; do sleep 0.1; done")
	return m.group.Raise(rig.NewAlert(name))
}

// checkNothingNamesMoogsoft reads the screen since the choice, the generated files, and the output of the first day's commands.
func (m *emptyMachine) checkNothingNamesMoogsoft() {
	m.run("grep -v sealed: /etc/scomconnector/*.json /etc/systemd/system/*.service -h; ls *-setup; for c in check doctor status; do scomconnector $c; done")
	_, shown, _ := strings.Cut(m.screen.String(), "decide later")
	if found := regexp.MustCompile(`.*(Moog|\sLAMs?\b|moobot|AlertMgr).*`).FindAllString(shown, -1); found != nil {
		m.t.Errorf("a site without Moogsoft reads %q", found)
	}
}

func TestOneCommandLeadsToAnIncidentInPagerDuty_Slow(t *testing.T) {
	for name, partners := range map[string][]string{"one node": {""}, "a pair": {"scomc2", ""}, "three nodes": {"scomc2", "scomw"}} {
		t.Run(name, func(t *testing.T) {
			m := newEmptyMachine(t)
			m.install("pagerduty", partners...)
			m.answerForPagerDuty("y")
			m.answer("Open a test incident", "")
			m.awaitExit("0")
			awaitIncident(t, m.pager, m.raise("Disk is full"), "triggered")
			m.checkNothingNamesMoogsoft()
		})
	}
}

func TestOneCommandLeadsToACardInTeams_Slow(t *testing.T) {
	const workflow = "https://" + workflowHost + publishertest.TeamsPath + publishertest.TeamsQuery
	m := newEmptyMachine(t)
	m.install("teams", "")
	m.answerHidden("workflow URL", workflow)
	m.answer("Apply this", "y")
	m.answer("Send a test message", "")
	m.awaitExit("0")
	if cards := m.teams.Messages(); len(cards) != 1 || !strings.Contains(cards[0].Text, "Test") {
		t.Errorf("got %v, want a test card", cards)
	}
	m.raise("Disk is full")
	rig.Await(t, "the channel has the alert", time.Minute, func() bool {
		return slices.ContainsFunc(m.teams.Messages(), func(card publishertest.Message) bool { return strings.Contains(card.Text, "Disk is full") })
	})
	m.checkNothingNamesMoogsoft()
}

func TestAScriptAddsTheDestinationInItsNextLine_Slow(t *testing.T) {
	m := newEmptyMachine(t)
	fmt.Fprintf(m.keyboard, "echo simulated | ./scomconnector init --install --primary scomc1 --scom scom1 --scom-user '%s' && "+
		"echo %s | ./scomconnector destination add pagerduty --yes\n", scomtest.DefaultAccount.User, integrationKey)
	m.await("Version 2 is in use")
	m.awaitExit("0")
}

func TestACancelledDestinationLeavesTheNodeInstalled_Slow(t *testing.T) {
	m := newEmptyMachine(t)
	m.install("pagerduty", "")
	m.await("repeat only that step:\r\n    sudo ")
	command := m.await("\r\n")
	m.answerForPagerDuty("n")
	m.awaitExit("1")
	fmt.Fprintln(m.keyboard, command)
	m.answerForPagerDuty("y")
	m.answer("Open a test incident", "")
	m.awaitExit("0")
}

func TestCtrlCEndsTheTestPageOfANewPager_Slow(t *testing.T) {
	m := newEmptyMachine(t)
	m.install("pagerduty", "")
	m.answerForPagerDuty("y")
	m.answer("Open a test incident", "y")
	m.await("or at Ctrl-C")
	fmt.Fprint(m.keyboard, "\x03")
	m.await("The test incident has ended")
	m.awaitExit("0")
	if got := m.pager.Incidents(); len(got) != 1 || got[0].Status != "resolved" {
		t.Errorf("got %+v, want one resolved incident", got)
	}
}

// newPagerSite is for scripts that install without a destination, and then add PagerDuty with the returned arguments.
func newPagerSite(t *testing.T) (s *emptySite, pager *rig.Pager, add []string) {
	testmain.SkipUnlessReal(t)
	s, pager = newEmptySite(t), rig.NewPager(t)
	address := regexp.MustCompile(`http://[^"]+`).FindString(pager.Entry)
	return s, pager, []string{"destination", "add", "pagerduty", "--address", address, "--filter", "severity == 'Error'", "--yes", "--node"}
}

// startWithoutDestination also returns the JSON of init --install.
func (s *emptySite) startWithoutDestination(dir string, more ...string) (*rig.Process, []byte) {
	args := s.initArgs(dir, append(more, s.servers()[:4]...)...)
	s.run(1, "simulated", args, "CaFile")
	s.trustConsole(dir)
	out := s.run(0, "", args, "destination add TYPE --node "+s.Path(dir, "node.json"))
	node := s.start(dir, 0)
	s.awaitNoDestination(node)
	return node, out
}

func (s *emptySite) awaitNoDestination(node *rig.Process) {
	rig.Await(s.T, node.ID+" says that there is no destination", time.Minute, func() bool {
		now, err := node.Status()
		return err == nil && now.Verdict.Level == v1.Degraded && wordingtest.HasExplanation(now.Verdict.Text, alert.CauseNoDestination)
	})
}

func (s *emptySite) awaitFirstPoll(dir string) {
	rig.Await(s.T, "the pager has a cursor", time.Minute, func() bool {
		return regexp.MustCompile(`alerts/pagerduty +20`).Match(s.run(0, "", []string{"cursors", "show", "--node", dir + "/node.json"}))
	})
}

func awaitIncident(t *testing.T, pager *publishertest.PagerDuty, id, status string) {
	t.Helper()
	p := rig.Pager{PagerDuty: pager}
	rig.Await(t, "the incident is "+status, time.Minute, func() bool { return slices.Equal(p.Statuses()[strings.ToLower(id)], []string{status}) })
}

func TestJoinFilesFromBeforeTheFirstDestinationStayValid_Slow(t *testing.T) {
	s, pager, add := newPagerSite(t)
	primary, out := s.startWithoutDestination("a", "--secondary", s.host(1), "--witness", s.host(2))
	s.run(0, integrationKey, append(add, "a/node.json"))
	s.awaitFirstPoll("a")
	for i, id := range []string{"secondary", "witness"} {
		file := s.handouts(out)[id]
		if said := string(s.run(0, file.Passphrase, []string{"join", file.Path, "--dir", id})); strings.Contains(said, "destination add") {
			t.Errorf("join asks for a destination, although the cluster has one:\n%s", said)
		}
		s.start(id, i+1)
	}
	rig.AwaitVoters(t, primary, 3)
	s.run(0, "", []string{"check", "--node", "secondary/node.json"})
	must(t, primary.Stop())
	awaitIncident(t, pager.PagerDuty, s.Group.Raise(rig.NewAlert("delivered by the Secondary")), "triggered")
}

// These are the steps of "Install again without a backup" in docs/lost-disk.md.
func TestANewInstallationResolvesTheIncidentsOfALostOne_Slow(t *testing.T) {
	s, pager, add := newPagerSite(t)
	lost, _ := s.startWithoutDestination("lost")
	s.run(0, integrationKey, append(add, "lost/node.json"))
	s.awaitFirstPoll("lost")
	during, after := s.Group.Raise(rig.NewAlert("closed during the outage")), s.Group.Raise(rig.NewAlert("closed after it"))
	awaitIncident(t, pager.PagerDuty, during, "triggered")
	awaitIncident(t, pager.PagerDuty, after, "triggered")
	lost.Kill()
	s.Group.Update(during, "anna", func(a *scomtest.Alert) { // it is older than the rewind's time
		a.TimeRaised, a.TimeAdded = a.TimeRaised.AddDate(0, 0, -9), a.TimeAdded.AddDate(0, 0, -9)
	})
	s.Group.SetState(during, scomtest.Closed, "anna")
	missed := s.Group.Raise(rig.NewAlert("raised during the outage"))

	s.startWithoutDestination("new")
	s.run(0, integrationKey, append(add, "new/node.json"))
	s.awaitFirstPoll("new")
	s.Group.SetState(after, scomtest.Closed, "anna")
	awaitIncident(t, pager.PagerDuty, after, "resolved")
	s.run(0, "", strings.Fields("cursors rewind alerts/pagerduty --to 2d --yes --node new/node.json"))
	awaitIncident(t, pager.PagerDuty, during, "resolved")
	awaitIncident(t, pager.PagerDuty, missed, "triggered")
}
